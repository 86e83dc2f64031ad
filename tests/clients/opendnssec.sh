#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# OpenDNSSEC's ods-hsmutil: DNSSEC key types and sizes, randomness, and its built-in test.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
command -v ods-hsmutil >/dev/null || { echo "skip opendnssec: available only in Debian 12"; exit 0; }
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
t "ods-hsmutil info succeeds" hsm info
for kind in "rsa 2048" "rsa 3072" "rsa 4096" "ecdsa 256" "ecdsa 384"; do
    # shellcheck disable=SC2086
    t "ods-hsmutil generates an $kind key" hsm generate hsm $kind
done
lists() { [ "$(hsm list | tee /dev/stderr | grep -cE '(RSA|ECDSA|EDDSA)/')" -ge 5 ]; }
t "ods-hsmutil lists the generated keys" lists
# The built-in test continues after a failure, so each result is checked in its output.
hsm test hsm >test.log 2>&1
section_has() { # KEY_TYPE PATTERN: searches that key's section of the output
    sed -n "/Generating $1 key/,/^\$/p" test.log | tee /dev/stderr | grep -q "$2"
}
cat test.log
t "ods-hsmutil test signs with RSA-2048 and SHA-256" section_has '2048-bit RSA' 'RSA/SHA256) with key\.\.\. OK'
t "ods-hsmutil test signs with RSA-4096 and SHA-512" section_has '4096-bit RSA' 'RSA/SHA512) with key\.\.\. OK'
# The tool prints no result for ECDSA signatures.
t "ods-hsmutil test generates a P-256 key" section_has 'ECDSA Curve P-256' 'identifier\.\.\. OK'
t "ods-hsmutil test generates a P-384 key" section_has 'ECDSA Curve P-384' 'identifier\.\.\. OK'
t "ods-hsmutil test signs with Ed25519" section_has 'ED25519' 'Signing with key\.\.\. OK'
t "ods-hsmutil test signs with Ed448" section_has 'ED448' 'Signing with key\.\.\. OK'
random() { grep 'bytes of random data\.\.\. OK' test.log; }
t "ods-hsmutil test generates random bytes" random
removes() { hsm purge hsm < <(printf 'YES\n') && prints_no hsm hsm list; }
t "ods-hsmutil purge removes all keys" removes
e2e_finish
