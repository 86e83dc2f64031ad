#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every new key gets its own CKA_ID, which its public key and certificates share. `key set-id` repairs keys without one.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/application_key.sh
. "$here/tests/lib/application_key.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" || exit 1
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
module=$BUILD/libringkeep-pkcs11.so

key() { client key "$1" demo "${@:2}" --pin-file "$(pin demo)"; }
field() { key list --json | json "[r['$1'] for r in d['rows'] if (r['label'], r['class']) == ('$2', '$3')][0]"; }
paired() { # LABEL COUNT: COUNT objects have the label, and share an id that no other has
    key list --json | python3 -c '
import json, sys
rows = json.load(sys.stdin)["rows"]
own = [r for r in rows if r["label"] == sys.argv[1]]
assert len(own) == int(sys.argv[2]) and own[0]["id"] and own == [r for r in rows if r["id"] == own[0]["id"]], own' "$@"
}
gives() { "${@:3}" && paired "$1" "$2"; } # LABEL COUNT COMMAND...
certify() { # LABEL [OPTIONS]: stores a certificate that another CA has issued
    key export-public "$1" --out public.pem &&
        openssl x509 -new -subj "/CN=$1" -key ca.key -force_pubkey public.pem -out "$1.crt" &&
        client cert import demo "$1.crt" --pin-file "$(pin demo)" "${@:2}"
}
ssh_signs() { # LABEL...
    local label
    for label; do
        foreign ssh-keygen -D "$module" | grep " $label\$" >ca.pub &&
            SSH_ASKPASS=$DIR/ask SSH_ASKPASS_REQUIRE=force foreign ssh-keygen -qD "$module" -s ca.pub -I user user.pub </dev/null &&
            ssh-keygen -Lf user-cert.pub || return
    done
}
openssl genpkey -algorithm ED25519 -out ca.key
openssl rand -hex 32 >secret.hex
ssh-keygen -qt ed25519 -N '' -f user
printf '#!/bin/sh\ncat "%s"\n' "$(pin demo)" >ask && chmod +x ask
allow_wrapping() { # as scripts for 1.0.0 do it; a destructive change requires a new password
    krso --policy private_wrap=1 --confirm "$(krso --policy private_wrap=1 --dry-run --json | json 'd["word"]')" &&
        client keyring password demo --pin-file "$(pin demo)" --new-pin-file "$(pin co)" && cp "$(pin co)" "$(pin demo)"
}
t "private keys may be wrapped" allow_wrapping

for label in one two; do t "the generated pair '$label' has its own id" gives $label 2 make_key $label; done
t "OpenSSH signs with the right one of two keys" ssh_signs one two
t "--if-absent accepts a key with a default id" gives one 2 key create --label one --if-absent
for type in rsa:2048 ec:P-384 ed25519; do
    t "an $type pair is generated" key create --type $type --label $type --extractable
    t "a certificate takes the id of its $type key" gives $type 3 certify $type
done
t "a certificate is not imported twice" refused 6 client cert import demo ed25519.crt --pin-file "$(pin demo)"
t "a named key is created" key create named --type ec:P-256
t "a plain key cannot take the label of its next version" refused_text 6 'reserved for a version' key create --label named@2
t "a certificate takes the id of its named key" gives named 3 certify named
t "a generated secret key has its own id" gives kek 1 key create --type aes:256 --usage wrap --label kek
t "an imported secret key has its own id" gives secret 1 key import secret.hex --type aes:256
long=$(printf 'l%.0s' {1..1024})
is_whole() { # LABEL
    key create --type aes:256 --label "$1" && paired "$1" 1 && key list | grep -F " $1 " && key show "$1" | grep -F "$1" &&
        key destroy "$1" && key deleted --json | grep -F "\"$1\""
}
for label in "${long:0:200}-"{a,b} "$long"; do t "a label of ${#label} bytes is printed whole (${label: -1})" is_whole "$label"; done
t "an application gives a key a long id" application_secret demo wide --id "$(printf 'ab%.0s' {1..80})"
t "that id is printed whole" is "$(field id wide 'secret key')" "$(printf 'ab%.0s' {1..80})"
t "a private key is wrapped" key wrap ec:P-384 --with kek --out wrapped
t "an unwrapped key and its public key have their own id" gives copy 2 key unwrap --with kek --in wrapped --type ec:P-384 --label copy
t "a key is not unwrapped twice" refused 6 key unwrap --with kek --in wrapped --type ec:P-384 --label copy
t "the copy has the original's public key" is "$(key export-public copy)" "$(key export-public ec:P-384)"
t "a copy does not take the original's public key or certificate" gives ec:P-384 3 key set-id copy
t "the original is destroyed with its certificate" key destroy ec:P-384
t "the public key of the copy is destroyed" key destroy "$(field object copy 'public key')"
t "set-id reports a missing public key" refused_text 0 'no public key was found for this key' key set-id copy
t "a certificate takes the id of an unwrapped key" gives copy 2 client cert import demo ec:P-384.crt --label copy --pin-file "$(pin demo)"
if openssl_has_ml_kem; then
    t "an ML-KEM pair has its own id" gives kem 2 key create --type ml-kem:512 --label kem
    t "an encapsulated key has its own id" gives sent 1 key encapsulate kem --out capsule --label sent
    t "a decapsulated key has its own id" gives received 1 key decapsulate kem --in capsule --label received
    t "a decapsulated key cannot take an id" refused 6 key decapsulate kem --in capsule --label again --id "$(field id sent 'secret key')"
else
    skip "ids of encapsulated keys" "this OpenSSL has no ML-KEM"
fi

without_id() {
    foreign pkcs11-tool --module "$module" --token-label demo --login --pin "$(cat "$(pin demo)")" --keypairgen \
        --key-type EC:prime256v1 --usage-sign --label "$1" && is "$(field id "$1" 'private key')" ""
}
for label in old older; do t "an application generates '$label' without an id" without_id $label; done
t "cert import warns of a key without an id" refused_text 0 'key has no CKA_ID; pair them' certify old
known=$(field id old certificate)
t "set-id does not split a pair" refused_text 2 'this public key has a private key' key set-id "$(field object old 'public key')"
t "set-id repairs a pair with a certificate" gives old 3 key set-id old
t "set-id repairs a pair without a certificate" gives older 2 key set-id older
t "set-id can be repeated" gives old 3 key set-id old
t "the certificate has kept its id" is "$(field id old certificate)" "$known"
t "OpenSSH signs with the repaired keys" ssh_signs old older
t "set-id accepts an explicit id" gives old 3 key set-id old --id 0a
t "the key has the given id" is "$(field id old 'private key')" 0a
t "a new pair cannot take that id" refused_text 6 "'old' already has this CKA_ID" key create --label newer --id 0a
t "--if-absent does not excuse a taken id" refused_text 6 'another key has this name or CKA_ID' key create --label newer --id 0a --if-absent
t "set-id cannot take that id" refused_text 6 'already has this CKA_ID' key set-id older --id 0a
t "the id still selects one pair" paired old 3
race() { for _ in 1 2 3 4; do (key create --id 0c >/dev/null 2>&1 && echo 0 || echo $?) & done | sort | xargs; }
t "one of four concurrent commands takes an id" is "$(race)" '0 6 6 6'

t "the KRSO forbids changes of attributes" krso --policy change_attributes=0
t "a new pair gets an id although attributes cannot be changed" gives late 2 make_key late
t "set-id names the policy that forbids it" refused_text 1 change_attributes key set-id old --id 0b
t "a refused set-id leaves the objects paired" paired old 3
e2e_finish
