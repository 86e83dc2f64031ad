#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Moves every kind of key into another keyring with examples/pkcs11_import.py, and compares the exports of both keyrings. Keys with
# limits also move to SoftHSM. Post-quantum keys need OpenSSL 3.5.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/export.sh
. "$here/tests/lib/export.sh"
# shellcheck source=tests/lib/key_config.sh
. "$here/tests/lib/key_config.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf SOFTHSM2_CONF=$DIR/softhsm.conf
module=$BUILD/libringkeep-pkcs11.so softhsm=/usr/lib/softhsm/libsofthsm2.so
types=(ec:{P-256,P-384,P-521,secp256k1,brainpoolP{256,384,512}r1,Ed25519,Ed448,X25519,X448} rsa:2048 aes:{128,192,256} chacha20 hmac:{160,256})
python() { foreign /usr/bin/python3 -B "$@"; }
arrival() { python "$here/tests/lib/export_arrival.py" "$@"; }
into() { python "$here/examples/pkcs11_import.py" "${@:3}" --module "$1" --token "$2" --pin-file "$(pin demo)"; } # MODULE TOKEN ARGUMENT...
wrap() { ringkeep-export wrap "$1" --share shares/share-1.txt --pin-file "$(pin demo)" --keyring "$2" --to "$3" --out "${@:4}"; }
make_keys() {
    local type
    for type in "${types[@]}"; do as_user key create demo --type "$type" --label "$type" || return; done
    as_user key create demo orders && as_user key rotate demo orders && as_user cert issue demo ec:P-256 --self-signed --profile ca --subject /CN=test &&
        arrival make "$module" demo "$(pin demo)"
}

MEMBERS=1 t "a cluster is up" up
if openssl_has_ml_kem; then
    types+=(ml-kem:{512,768,1024} ml-dsa:{44,65,87} slh-dsa:{sha2,shake}-{128,192,256}{s,f})
    t "the member has the post-quantum algorithms" wait_ok 20 "their report" members_report "ML-KEM ML-DSA SLH-DSA"
else
    skip "post-quantum keys" "they need OpenSSL 3.5"
fi
t "a keyring has every kind of key" make_keys
t "a recovery key is made" admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
t "a backup is taken" admin m1 backup create --out before.rkbackup
t "OpenSSL has a recipient's key" new_recipient
t "keys with limits are left out" refused_text 8 "left out 'limited-pin'.*--allow limits" wrap before.rkbackup demo openssl.pub guarded
t "no other key is" is "$(labels guarded .left_out)" "limited-aes-base limited-base limited-dates limited-oaep limited-pin"
t "they can be allowed" wrap before.rkbackup demo openssl.pub source --allow limits
t "only they lack the hash that the importer of 1.0.0 needs" is "$(labels source '.file and (.sha256 | not)')" "$(labels guarded .left_out)"

# -- into a keyring --
t "another keyring is created" new_keyring target
t "it generates a recipient's key" eval 'into "$module" target recipient >target.pub'
t "the keys are exported for it" wrap before.rkbackup demo target.pub for-target --allow limits
imports() { into "$1" "$2" import "$3" 2>complaints; }
t "the import exits with 8" refused_text 8 '^imported' imports "$module" target for-target
t "it names only the keys that Ringkeep must restrict" is "$(grep -E '^(not )?imported' complaints | sed 's/ ([0-9a-f]*)//')" \
    "imported, but narrowed: secret key 'other-base': the keys that it derives cannot be read or wrapped
imported, but narrowed: secret key 'other-mixed': it cannot derive
not imported: secret key 'other-wrapper': Ringkeep unwraps no key that can only wrap and unwrap: clone it, or create another"
t "another backup is taken" admin m1 backup create --out after.rkbackup
t "the recipient's key counts as having no limits" wrap after.rkbackup target openssl.pub recipient --key ringkeep-recipient
t "that keyring is exported too" wrap after.rkbackup target openssl.pub target --allow limits
t "both keyrings have the same keys, public keys, certificates, usages and limits" arrival same source target openssl.key
t "the keyring enforces the limits" arrival enforced "$module" target "$(pin demo)"
signs() { as_user sign target "$1" --in target.pub --out signature && as_user verify demo "$1" --in target.pub --signature signature; }
for type in "${types[@]}"; do
    case $type in ec:P-256 | ec:Ed448 | rsa:* | ml-dsa:* | slh-dsa:*128f) t "$type signs in its new keyring" signs "$type" ;; esac
done
t "a key is exported under OAEP alone" wrap before.rkbackup demo target.pub direct --key aes:256 --mechanism RSA_PKCS_OAEP
t "the script refuses that form" refused_text 1 'without --mechanism' into "$module" target import direct

retire() { as_user key create demo aged && as_user key rotate demo aged && as_user key rotate demo aged &&
    as_user key config demo aged --min-decryption 2 --min-encryption 3 && admin m1 backup create --out aged.rkbackup; }
t "a backup has a key with retired versions" retire
t "all its versions leave" wrap aged.rkbackup demo target.pub aged --key aged
t "the version that may do nothing is not stored" refused_text 8 '^imported 4 of 6' imports "$module" target aged
KEYRING=target t "the others arrive with their limits" can "decrypt all decrypt" aged@2 aged@3 aged@2/hmac

# -- into SoftHSM --
mkdir tokens && echo "directories.tokendir = $DIR/tokens" >softhsm.conf
t "SoftHSM has a token" softhsm2-util --init-token --free --label new --so-pin 123456 --pin "$(<"$(pin demo)")"
t "it generates a recipient's key" eval 'into "$softhsm" new recipient >softhsm.pub'
t "keys with limits are exported for it" wrap before.rkbackup demo softhsm.pub for-softhsm --hash sha1 --allow limits --key=limited-{pin,oaep,dates,base} --key=fixed --key=other-wrapper
t "a key is not stored without a limit that SoftHSM lacks" refused_text 8 '^imported' imports "$softhsm" new for-softhsm
t "the others are stored" is "$(sed 's/ ([0-9a-f]*):/:/; s/ (0x.*//' complaints)" "not imported: secret key 'limited-base': CKR_ATTRIBUTE_TYPE_INVALID"
t "SoftHSM enforces the limits" arrival enforced "$softhsm" new "$(pin demo)"
e2e_finish
