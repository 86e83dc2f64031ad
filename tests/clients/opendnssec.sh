#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# OpenDNSSEC's ods-hsmutil: DNSSEC key types and sizes, randomness, and its built-in test.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
command -v ods-hsmutil >/dev/null || { echo "skip opendnssec: of Debian 12 alone"; exit 0; }
cat >conf.xml <<END
<?xml version="1.0" encoding="UTF-8"?>
<Configuration>
  <RepositoryList>
    <Repository name="hsm">
      <Module>$MODULE</Module>
      <TokenLabel>$TOKEN</TokenLabel>
      <PIN>$PIN</PIN>
      <SkipPublicKey/>
    </Repository>
  </RepositoryList>
</Configuration>
END
hsm() { within ods-hsmutil -c conf.xml "$@"; }
t "info" hsm info
for kind in "rsa 2048" "rsa 3072" "rsa 4096" "ecdsa 256" "ecdsa 384"; do
    # shellcheck disable=SC2086
    t "generate $kind" hsm generate hsm $kind
done
lists() { [ "$(hsm list | tee /dev/stderr | grep -cE '(RSA|ECDSA|EDDSA)/')" -ge 5 ]; }
t "list" lists
# The test goes on after a failure and says each: what it made and signed.
hsm test hsm >test.log 2>&1
says() { # FROM THE LINE, THIS
    sed -n "/Generating $1 key/,/^\$/p" test.log | tee /dev/stderr | grep -q "$2"
}
cat test.log
t "test: RSA 2048, signed with SHA-256" says '2048-bit RSA' 'RSA/SHA256) with key\.\.\. OK'
t "test: RSA 4096, signed with SHA-512" says '4096-bit RSA' 'RSA/SHA512) with key\.\.\. OK'
# Of ECDSA the tool prints no verdict on the signature.
t "test: P-256" says 'ECDSA Curve P-256' 'identifier\.\.\. OK'
t "test: P-384" says 'ECDSA Curve P-384' 'identifier\.\.\. OK'
t "test: Ed25519, signed" says 'ED25519' 'Signing with key\.\.\. OK'
t "test: Ed448, signed" says 'ED448' 'Signing with key\.\.\. OK'
random() { grep 'bytes of random data\.\.\. OK' test.log; }
t "test: random" random
removes() { hsm purge hsm < <(printf 'YES\n') && prints_no hsm hsm list; }
t "purge" removes
e2e_finish
