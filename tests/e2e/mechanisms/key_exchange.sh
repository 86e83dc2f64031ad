#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the recipes of docs/operations/key-exchange.md. OpenSSL plays each receiver.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
umask 077
ringkeep() { client "$@" --pin-file "$(pin demo)" </dev/null; }
key() { ringkeep key "$1" web "${@:2}"; }
make_keyring() {
    admin m1 keyring create web --policy private_wrap=1 --co-pin-file "$(pin co)" --password-pin-file "$(pin po)" &&
        admin m1 keyring assign web demo-client --po-pin-file "$(pin po)" &&
        client keyring password web --pin-file "$(pin po)" --new-pin-file "$(pin demo)"
}
recipe() { # recipe HEADING [KEY]: runs the section's commands until one fails
    local lines
    lines=$(sed -n "/^## $1/,/^\`\`\`\$/p" "$here/docs/operations/key-exchange.md" | sed "1,/^\`\`\`sh/d; \$d; s/web data /web ${2:-data} /; /,\$/!s/\$/ \&\&/")
    [ -n "$lines" ] && eval "$lines :"
}
oaep() { openssl pkeyutl -decrypt -inkey receiver.key -pkeyopt rsa_padding_mode:oaep -pkeyopt "rsa_oaep_md:$1"; }
kwp() { openssl enc -d -id-aes256-wrap-pad -iv A65959A6 -K "$1" -in "$2"; }
rsa_aes() { cat >both && tail -c +257 both >inner && kwp "$(head -c 256 both | oaep "$1" | hex)" inner; }
open_Vault() { base64 -d vault.txt | rsa_aes sha256; }
open_AWS() { oaep sha256 <aws.bin; }
open_Google() { rsa_aes sha256 <google.bin; }
open_Azure() {
    jq -r --arg kid "$KID" 'select(.schema_version == "1.0.0" and .header == {kid: $kid, alg: "dir", enc: "CKM_RSA_AES_KEY_WRAP"}) |
        .ciphertext | . + "=="[:(4 - length % 4) % 4]' azure.byok | basenc -d --base64url | rsa_aes sha1
}
receives() { recipe "$1" "$2" && "open_$1" | cmp - "$2.bin"; }
receives_private() { recipe "$1" "$2" && "open_$1" | openssl pkey -inform DER | cmp - "$2.pem"; }
KID=https://vault.invalid/keys/import/1
openssl genrsa -out receiver.key 2048 && openssl pkey -in receiver.key -pubout -outform DER -out receiver.pub
openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-384 -out ec.pem && openssl genrsa -out rsa.pem 2048
for name in data mac shared; do openssl rand -out $name.bin 32; done
import_keys() {
    key import data.bin --type aes:256 --extractable && key import mac.bin --type hmac:256 --extractable &&
        key import ec.pem --extractable && key import rsa.pem --extractable && key create --type aes:256 --label stays
}
t "a keyring is created" make_keyring
t "keys are imported" import_keys

t "an AES wrapping key needs the policy" refused_text 1 key_exchange=1 key import shared.bin --type aes:256 --usage wrap
t "a dry run warns, also in JSON" refused_text 0 '"warning": *"with key_exchange' ringkeep policy set --keyring web --policy key_exchange=1 --dry-run --json
t "the policy is set with a warning" refused_text 0 'whoever imported a wrapping key can read.*single identity, the KRCO' recipe Prepare
for service in Vault AWS Google Azure; do t "$service receives an AES-256 key" receives $service data; done
t "AWS receives an HMAC key" receives AWS mac
t "Google receives an EC key" receives_private Google ec
t "Azure receives an RSA key" receives_private Azure rsa
wraps_with() { key wrap data --with receiver --hash "$1" --out hashed && rsa_aes "$2" <hashed | cmp - data.bin; }
t "the hash can be chosen" wraps_with SHA-512 sha512
t "an unknown hash is refused" refused_text 2 "unknown --hash" wraps_with md5 md5
t "an unextractable key stays" refused_text 1 'only a key created with --extractable' recipe Vault stays

shares() { "${@:2}" && kwp "$(hex <shared.bin)" data.wrapped | cmp - "$1.bin"; }
t "a shared AES key wraps" shares data recipe 'A shared'
t "an AES key takes no hash" refused_text 2 'applies only to an RSA wrapping key' key wrap data --with shared --hash sha1 --out hashed
t "a key is rewrapped" recipe Rewrap
unwrap_again() { key unwrap --with master --in data.rewrapped --type aes:256 --extractable --label "$1"; }
t "the new master key unwraps it" unwrap_again back
t "the rewrapped key has kept its value" shares data key wrap back --with shared --out data.wrapped
t "the shared key wraps an HMAC key" shares mac key wrap mac --with shared --out data.wrapped
t "the shared key unwraps an HMAC key" key unwrap --with shared --in data.wrapped --type hmac:256 --label mac2

only_as() { # only_as KEY TYPE WRONG_TYPE
    local before unwrap=(key unwrap --with shared --in sized --type)
    before=$(key list --json | jq .rows) && key wrap "$1" --with shared --out sized &&
        refused_text 1 'differs from --type' "${unwrap[@]}" "$3" && is "$(key list --json | jq .rows)" "$before" &&
        "${unwrap[@]}" "$2" --label "$1-exact" && "${unwrap[@]}" "${2%:*}" --label "$1-any"
}
t "another AES size is refused" only_as data aes:256 aes:128
t "another HMAC size is refused" only_as mac hmac:256 hmac:512
t "another RSA size is refused" only_as rsa rsa:2048 rsa:4096
t "another curve is refused" only_as ec ec:P-384 ec:P-256
t "a key that needs padding is created" key create --type ec:P-256 --extractable --label odd
t "AES_KEY_WRAP names the mechanism that pads" refused_text 1 'use --mechanism AES_KEY_WRAP_KWP$' key wrap odd --with shared --mechanism AES_KEY_WRAP --out sized
t "OAEP names the mechanism for long keys" refused_text 1 'use --mechanism RSA_AES_KEY_WRAP; the wrapping key may also be too weak' key wrap rsa --with receiver --mechanism RSA_PKCS_OAEP --out sized

receiver=$(key list --json | jq -r '.rows[] | select(.label == "receiver") | .object')
t "the exchange ends" recipe Finish
t "an untrusted key names both steps" refused_text 1 'key trust.*key_exchange=1' recipe Vault
t "the key is trusted again" key trust "$receiver"
t "the refusal names the policy" refused_text 1 'at least as strong.*key_exchange=1' recipe Vault
t "the command line does not narrow silently" refused_text 1 'stays extractable only if the KRSO has set key_exchange=1' unwrap_again late
e2e_finish
