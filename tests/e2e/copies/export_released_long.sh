#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Exports the keys from the recorded backup of each release, and checks them against that release's signatures and
# ciphertexts. Also runs the long form of the mutation test.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/export.sh
. "$here/tests/lib/export.sh"
t "a recipient has a key" new_recipient
wrap() { # wrap KEYRING OUT [OPTION...]
    ringkeep-export wrap "$made/all.rkbackup" --share "$made/shares/share-1.txt" --share "$made/shares/share-3.txt" \
        --pin-file "$commit/secrets/demo.pin" --to openssl.pub --keyring "$1" --out "${@:2}"
}
# The first release made no backups, so this build makes one of its data.
back_up() {
    local po=(--po-pin-file "$(pin po)")
    tar -xJf "$release/data.tar.xz" && chmod 711 . || return
    [ "$(id -u)" -ne 0 ] || { chown -R ringkeep: m1/{store,raft,tls} && chown -R ringkeep-core: m1/core; } || return
    start_member m1 && wait_ok 30 "the member" member_is m1 sealed && admin m1 cluster unseal --co-pin-file "$(pin co)" &&
        wait_ok 60 "the member" member_is m1 authorized && admin m1 backup key 2 alice,bob,carol --out "$made/shares" "${po[@]}" &&
        admin m1 backup create --out "$made/all.rkbackup" && stop_member m1
}
rsa_works() {
    unwrap "$keys" '.label == "rsa"' >key.der && openssl dgst -sha256 -keyform DER -sign key.der "$made/data" | cmp - "$made/rsa.sig" &&
        openssl pkeyutl -decrypt -keyform DER -inkey key.der -in "$made/rsa.enc" | cmp - "$made/short"
}
cbc_opens() { openssl enc -d -aes-256-cbc -K "$(key_hex "$keys" "$1")" -iv "$2" | cmp - "$made/short"; } # CONDITION IV
signs_for_its_public_key() { entry "$keys" ".label == \"$1\" and .class == \"public key\"" '.public_key | rtrimstr("\n")' >public.pem && signs_for "$keys" "$1" public.pem; }
kmip_opens() { jq -r '.[1]' "$made/kmip.json" | unhex | cbc_opens ".kmip.unique_identifier == $(jq '.[0]' "$made/kmip.json")" "$(jq -r '.[2]' "$made/kmip.json")"; }

for release in "$here"/tests/vectors/release-*; do
    commit=${release##*-}
    made=$commit/made-with keys=$commit/keys
    t "$commit: the recording is unpacked" unpack_release "$commit"
    [ -e "$made/all.rkbackup" ] || t "$commit: its data is backed up" back_up
    t "$commit: every key is exported" wrap demo "$keys" --allow all
    t "$commit: the RSA key makes its old signature, and decrypts" rsa_works
    t "$commit: the AES key decrypts" cbc_opens '.label == "aes"' 000102030405060708090a0b0c0d0e0f <"$made/aes.enc"
    for label in ec ed; do t "$commit: the key $label signs for its public key" signs_for_its_public_key "$label"; done
    for label in public-data private-data; do t "$commit: $label has its value" cmp "$made/short" <(unwrap "$keys" ".label == \"$label\""); done
    t "$commit: the manifest has the certificate" is "$(entry "$keys" .certificate .certificate)" "$(openssl x509 -inform DER -in "$made/cert.der")"
    [ -e "$made/blob" ] || continue
    t "$commit: version 1 decrypts its file" cmp "$made/data" <(file_opens "$keys" files aes "$made/files.v1")
    t "$commit: version 2 decrypts its transit ciphertext" cmp "$made/short" <(transit_opens "$keys" '.name == "files" and .part == "key"' "$(<"$made/transit.enc")")
    t "$commit: the KMIP key decrypts" kmip_opens
    t "$commit: the module's key signs for its old public key" signs_for "$keys" payment "$made/payment.pem"
    t "$commit: the key under an approval rule needs the option" refused_text 8 "'guarded'.*--allow approval" wrap shop "$commit/shop"
    t "$commit: key holders are out of reach" refused_text 1 'has key holders' wrap quorum "$commit/quorum"
    [ -e "$made/web.officer.pin" ] || continue
    t "$commit: an application's password is refused" refused_text 4 'wrong password' wrap web "$commit/web" --pin-file "$made/web/pin"
    t "$commit: the application's deleted key is exported" refused_text 0 ' 1 wrapped' wrap web "$commit/web" --pin-file "$made/web.officer.pin" --with-deleted
done
t "the parsers survive mutated input" /usr/bin/python3 "$here/tests/fuzz/export_mutations.py" 3ff1b52 5000 2
e2e_finish
