#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs ringkeep-export on the recorded backup of 0.7.0: its keys, guards, selection and refusals. It needs no cluster.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/export.sh
. "$here/tests/lib/export.sh"
t "the recording is unpacked" unpack_release 3ff1b52
t "a recipient has a key" new_recipient
made=3ff1b52/made-with password=3ff1b52/secrets/demo.pin
backup=$made/all.rkbackup alice=$made/shares/share-1.txt carol=$made/shares/share-3.txt
wrap() { ringkeep-export wrap "${BACKUP:-$backup}" --share "$alice" --share "${SHARE:-$carol}" --keyring demo --pin-file "$password" --to openssl.pub --out "$@"; }
fails() { refused_text "$1" "$2" wrap failed "${@:3}" </dev/null && prints_nothing find . -name 'failed*'; }

t "guarded keys are named, and the exit code says so" refused_text 8 "left out 'stopped'.*it is disabled.*--allow disabled" wrap plain
t "the manifest lists what was left out" is "$(jq .complete plain/manifest.json) $(labels plain '.left_out and (.file | not)')" \
    "false  marked payment probe retired retired@1/hmac stopped"
rsa_signs() { unwrap plain '.label == "rsa"' >key.der && openssl dgst -sha256 -keyform DER -sign key.der "$made/data" | cmp - "$made/rsa.sig"; }
t "the RSA key makes its recorded signature" rsa_signs
t "a rotated key decrypts its transit ciphertext" cmp "$made/short" <(transit_opens plain '.name == "files" and .part == "key"' "$(<"$made/transit.enc")")
in_no_file() {
    local key
    key=$(key_hex plain '.label == "aes"') && [ "${#key}" -eq 64 ] && cat plain/manifest.json plain/keys/* >everything &&
        hex <everything | no_match "$key" && no_match -aiF -e "$key" -e "$(base64 raw.key | cut -c-40)" everything
}
t "no file holds a key in plaintext" in_no_file
t "a selection with its guard allowed is complete" wrap some --key stopped --key files@2 --key 01 --allow disabled
t "a selection brings public keys and certificates" is "$(jq -c '[.complete, .wrapped, (.objects | length)]' some/manifest.json) $(labels some)" \
    "[true,4,7] files@2 files@2/hmac rsa stopped"
t "the allowed key signs for its old public key" signs_for some stopped "$made/stopped.pem"
keeps_output() { cp some/manifest.json before && refused_text 6 'never overwritten' wrap some && cmp before some/manifest.json; }
t "an earlier export is not overwritten" keeps_output

t "a key that is too long for OAEP alone is left out" refused_text 8 "left out 'rsa'.*at most 190 bytes" wrap direct --key aes --key rsa --mechanism RSA_PKCS_OAEP
under_oaep() { openssl pkeyutl -decrypt -inkey openssl.key -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 -in direct/keys/*; }
t "an AES key leaves directly under OAEP, as AWS KMS needs it" is "$(under_oaep | hex)" "$(key_hex plain '.label == "aes"')"
t "under OAEP alone, a version leaves without its HMAC secret" eval 'wrap version --key files@2 --mechanism RSA_PKCS_OAEP && is "$(labels version)" files@2'
t "that secret leaves by its own label" eval 'wrap secret --key files@2/hmac --mechanism RSA_PKCS_OAEP && is "$(labels secret)" files@2/hmac'
decrypt() { "$here/examples/decrypt_exported.py" plain openssl.key "${@:2}" <"$1"; }
for file in files.v1 files.v2; do t "the example decrypts the recorded $file" cmp "$made/data" <(decrypt "$made/$file"); done
t "the example decrypts the recorded transit ciphertext" cmp "$made/short" <(decrypt "$made/transit.enc" --key files)
head -c -1 "$made/files.v1" >truncated
t "the example refuses a truncated file" refused_text 1 'cannot decrypt' eval 'decrypt truncated >partial'

t "a key that does not exist is refused" fails 5 "no key 'absent'" --key rsa --key absent
t "a wrong password is refused" fails 4 'wrong password' --pin-file 3ff1b52/secrets/po.pin
SHARE=$made/guided/shares/share-2.txt t "another cluster's share is named" fails 4 'share-2.txt does not belong'
SHARE=$alice t "a share counts once" fails 2 'needs 2 shares, and has 1 .*bob, carol'
t "key holders are named as out of reach" fails 1 'has key holders' --keyring quorum
cp "$backup" damaged && flip_byte damaged 210
BACKUP=damaged t "a damaged share manifest is not blamed on a share" fails 1 'it is damaged'
t "the recipient's private key is refused" fails 2 'holds a private key' --to openssl.key

t "the tables match the product's, and the process is protected" /usr/bin/python3 "$here/tests/lib/export_checks.py"
t "the parsers survive mutated input" \
    /usr/bin/python3 "$here/tests/fuzz/export_mutations.py" 3ff1b52 150 1
e2e_finish
