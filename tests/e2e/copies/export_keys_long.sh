#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Exports every classical key type from a new backup with an installed ringkeep-export, and uses the keys in OpenSSL, in SoftHSM
# and through a transit engine's import. It runs the blocks of docs/operations/leaving.md.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/export.sh
. "$here/tests/lib/export.sh"
# shellcheck source=tests/lib/export_transit.sh
. "$here/tests/lib/export_transit.sh"
curves=(ec:{P-256,P-384,P-521,secp256k1,brainpoolP{256,384,512}r1}) edwards=(ec:Ed25519 ec:Ed448) montgomery=(ec:X25519 ec:X448)
rsas=(rsa:2048 rsa:3072) aeses=(aes:128 aes:192 aes:256)
cbc=(--mechanism AES-CBC-PAD --iv 000102030405060708090a0b0c0d0e0f)
id_of() { printf %s "$1" | hex; }
old_token() { PIN=$(<"$(pin demo)") foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label types --login --pin env:PIN "$@"; }
new_token() { pkcs11-tool --module /usr/lib/softhsm/libsofthsm2.so --token-label new --login --pin 123456 "$@"; }
create() { as_user key create "$1" --type "$2" --label "${3:-$2}" --id "$(id_of "${3:-$2}")"; }

make_types() {
    local type
    echo "from before" >text && new_keyring types || return
    for type in "${curves[@]}" "${edwards[@]}" "${montgomery[@]}" "${rsas[@]}"; do
        create types "$type" && as_user key export-public types "$type" --out "$type.pem" || return
    done
    for type in "${aeses[@]}"; do create types "$type" && old_token --encrypt "${cbc[@]}" --id "$(id_of "$type")" -i text -o "$type.enc" || return; done
    create types chacha20 && as_user encrypt types chacha20 --in text --out chacha20.enc &&
        create types hmac:256 && old_token --sign --mechanism SHA256-HMAC --id "$(id_of hmac:256)" -i text -o mac &&
        openssl pkeyutl -encrypt -pubin -inkey rsa:2048.pem -in text -out rsa.enc
}
# The keyring `web` has what the page's recipe for a token moves entirely.
make_chain() {
    local new=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
    new_keyring web key_grace_days=7 && "${new[@]}" -subj /CN=root -keyout root.key -out root.crt &&
        "${new[@]}" -subj /CN=leaf -CA root.crt -CAkey root.key -keyout leaf.key -out leaf.crt && cat leaf.key leaf.crt root.crt >leaf.pem &&
        as_user key import web leaf.pem --label leaf && create web aes:256 other &&
        create web ec:P-256 gone && as_user key export-public web gone --out gone.pem && as_user key destroy web gone &&
        create web aes:256 again && as_user key destroy web again && create web aes:128 again &&
        as_user key create web pruned && as_user encrypt web pruned --in text --out pruned.enc && as_user key rotate web pruned &&
        as_user key config web pruned --min-decryption 2 --min-encryption 2 && as_user key trim web pruned 2
}
make_guards() {
    local name
    new_keyring guarded && ssh-keygen -q -N '' -t ed25519 -f approver || return
    for name in free all one; do as_user key create guarded "$name" && as_user key rotate guarded "$name" || return; done
    (umask 077 && echo authorization-data >owner) && create guarded ec:P-256 owned && as_user key assign guarded owned --new-key-secret-file owner &&
        create guarded aes:256 $'odd\e[2J' &&
        admin m1 approval rule key 1 approver.pub --keyring guarded --key all "${po[@]}" &&
        admin m1 approval rule key 1 approver.pub --keyring guarded --key one@2 "${po[@]}"
}
make_kmip() {
    new_keyring databases readable_derived=1 && gateway_configure gateway-kmip $((BASE + 1807)) &&
        sed -i 's/^keyring = .*/keyring = databases/' gateway-kmip/gateway.conf &&
        { recipe kmip ini | sed "s/0.0.0.0:5696/127.0.0.1:$((BASE + 1809))/; s/^keyring = .*/keyring = databases/" && kmip_certify gateway-kmip &&
            printf '%s = yes\n' export_keys export_private_keys; } >>gateway-kmip/gateway.conf && gateway_start gateway-kmip &&
        /usr/bin/python3 -B -W ignore "$here/tests/lib/export_kmip.py" gateway-kmip $((BASE + 1809))
}
make_shares() {
    (umask 077 && echo pin-of-alice >alice.pin && echo pin-of-bob >bob.pin) &&
        admin m1 backup key 2 alice,bob --out locked --share-pin-file alice.pin --share-pin-file bob.pin "${po[@]}" &&
        admin m1 backup create --out locked.rkbackup &&
        admin m1 backup key 2 alice,bob,carol --out shares "${po[@]}" && cp shares/share-1.txt alice.txt && cp shares/share-2.txt bob.txt
}

MEMBERS=1 t "a cluster is up" up
t "the program is installed" make -C "$here" -s install-export DESTDIR="$DIR/root" PREFIX=/usr
EXPORT=$DIR/root/usr/bin/ringkeep-export
t "the installed program knows its version" is "$("$EXPORT" --version)" "ringkeep-export $(<"$here/VERSION")"
t "no other Debian package claims its files" /usr/bin/python3 "$here/tests/lib/export_checks.py" packaging
t "a recipient has a key" new_recipient
t "a keyring has a key of every type" make_types
t "a keyring has a chain and deleted keys" make_chain
t "a recovery key is made with PINs, and then one without" make_shares
t "a keyring has guarded keys" make_guards
t "a KMIP client stores an object of each kind" make_kmip
t "a gateway is up" gateway_up gateway $((BASE + 1797))
t "transit keys of every kind are used and rotated" make_transit_keys
t "keys of the other types encrypt, and files are encrypted" make_encrypted_data
t "a backup is taken" admin m1 backup create --out latest.rkbackup
cp "$(pin demo)" web.pin
from=(--share alice.txt --share bob.txt --pin-file web.pin)
wrap() { ringkeep-export wrap "${BACKUP:-latest.rkbackup}" "${from[@]}" --to "${TO:-openssl.pub}" --keyring "$1" --out "${@:2}"; }

# -- every type, in OpenSSL --
t "the keys of every type are exported" wrap types all
agrees() {
    has_public_key all "$1" "$1.pem" && openssl genpkey -algorithm "${1#ec:}" -out peer.key && openssl pkey -in peer.key -pubout -out peer.pub &&
        openssl pkeyutl -derive -keyform DER -inkey key.der -peerkey peer.pub -out shared &&
        openssl pkeyutl -derive -inkey peer.key -peerkey "$1.pem" | cmp - shared
}
for type in "${curves[@]}" "${edwards[@]}" "${rsas[@]}"; do t "$type signs in OpenSSL for its old public key" signs_for all "$type" "$type.pem"; done
for type in "${montgomery[@]}"; do t "$type agrees in OpenSSL with a peer of its old public key" agrees "$type"; done
t "the ChaCha20 key decrypts its old file" cmp text <(file_opens all chacha20 chacha chacha20.enc)
t "the manifest has each key's type, ID and usages" is "$(entry all '.label == "ec:P-384" and .file' '[.type, .id, .usages[], .state] | join(" ")')" \
    "ec:P-384 $(id_of ec:P-384) sign derive enabled"

# -- SoftHSM --
export SOFTHSM2_CONF=$DIR/softhsm.conf
mkdir tokens && echo "directories.tokendir = $DIR/tokens" >softhsm.conf && echo 123456 >token.pin
page() { "$here/tests/lib/docs_block.py" "$@" | sed "s|/usr/share/ringkeep-export/|$DIR/root&|"; }
import_all() { root/usr/share/ringkeep-export/pkcs11_import.py import "$1" --module /usr/lib/softhsm/libsofthsm2.so --token new --pin-file token.pin; }
token_signs() { # TYPE [PEM [ID]]
    local mechanism=(--mechanism ECDSA --signature-format openssl -i digest)
    [[ $1 != rsa:* ]] || mechanism=(--mechanism SHA256-RSA-PKCS -i text)
    openssl dgst -sha256 -binary -out digest text && new_token --sign "${mechanism[@]}" --id "${3:-$(id_of "$1")}" -o signature &&
        openssl dgst -sha256 -verify "${2:-$1.pem}" -signature signature text
}
token_gives() { new_token "${@:3}" --id "$(id_of "$2")" -o result && cmp result "$1"; } # FILE TYPE OPTION...
t "SoftHSM has a token" softhsm2-util --init-token --free --label new --so-pin 123456 --pin 123456
t "the page's commands list the keyrings and the keys" refused_text 0 'private key .*wrapped +leaf' follows 'ringkeep-export list'
t "the page's commands move a keyring into the token" follows 'token=(--module'
t "the key in the token signs for its certificate" token_signs ec <(openssl x509 -in leaf.crt -noout -pubkey) "$(entry for-token '.label == "leaf" and .file' .id)"
t "the token has the certificate" cmp <(openssl x509 -in leaf.crt -outform DER) <(new_token --read-object --type cert --label leaf)
has_serial_number() { new_token --list-objects --type cert | grep -i "serial: *$(openssl x509 -in leaf.crt -noout -serial | cut -d= -f2)"; }
t "the certificate has the serial number by which NSS finds it" has_serial_number
t "a repeated import replaces nothing, and says so" refused_text 8 'imported 0 of' import_all for-token
t "the script refuses an export for another recipient" refused_text 1 "not wrapped for this token" import_all all
TO=recipient.pub t "keys are exported with a hash that the token lacks" wrap types sha256
t "the script names the hash as the cause" refused_text 1 'another --hash' import_all sha256
TO=recipient.pub t "a deleted key and its successor are exported" wrap web again --key again --with-deleted --hash sha1
t "the successor is taken out of the token" new_token --delete-object --type secrkey --label again
t "the script does not store the deleted key beside its successor" refused_text 8 'imported 1 of 2' import_all again
TO=recipient.pub t "the keys of every type are exported for the token" wrap types types --hash sha1
t "the script names a key that the token lacks the algorithm for" refused_text 8 "not imported: secret key 'chacha20'" import_all types
for type in "${curves[@]}" "${rsas[@]}"; do t "$type signs in SoftHSM for its old public key" token_signs "$type"; done
for type in "${aeses[@]}"; do t "$type decrypts its old ciphertext in SoftHSM" token_gives text "$type" --decrypt "${cbc[@]}" -i "$type.enc"; done
t "the RSA key decrypts its old ciphertext in SoftHSM" token_gives text rsa:2048 --decrypt --mechanism RSA-PKCS -i rsa.enc
t "the HMAC key gives its old MAC in SoftHSM" token_gives mac hmac:256 --sign --mechanism SHA256-HMAC -i text

# -- selection, deleted keys and guards --
t "one key is selected" wrap web leaf --key leaf
t "a selected key brings its chain" is "$(jq -jr '.objects[].certificate // empty' leaf/manifest.json | sort)" "$(sort leaf.crt root.crt)"
t "deleted keys are omitted by default" is "$(labels for-token '.label | test("gone|pruned")')" "pruned@2 pruned@2/hmac"
t "selecting a deleted key names the option" refused_text 5 'add --with-deleted' wrap web failed --key gone
t "deleted keys are exported on request" wrap web deleted --with-deleted
t "the deleted key signs for its old public key" signs_for deleted gone gone.pem
t "a trimmed version decrypts its old file" cmp text <(file_opens deleted pruned aes pruned.enc)
t "a trimmed version has its number" is "$(entry deleted '.label == "pruned"' '"\(.name) \(.version) \(.deleted)"')" "pruned 1 true"
t "guarded keys are left out" refused_text 8 "left out 'owned'.*--allow authorization" wrap guarded guards
t "a rule covers the versions that it names" is "$(labels guards '.guards == ["approval"] and .left_out')" \
    "all all@1/hmac all@2 all@2/hmac one@2 one@2/hmac"
t "one guard's option does not allow another's" refused_text 8 '1 left out' wrap guarded approved --allow approval
t "all guards can be allowed" refused_text 0 ' 0 left out' wrap guarded allowed --allow approval,authorization
t "a listing shows a label's control characters as text" refused_text 0 'odd\\x1b\[2J' ringkeep-export list latest.rkbackup "${from[@]}" --keyring guarded --allow all

# -- KMIP --
t "the KMIP objects are exported" wrap databases objects --allow decrypt-only # as a compromised key is
for name in k-aes k-xts k-secret k-opaque k-private; do
    t "$name has the value that its client knows" cmp "kmip/$name" <(unwrap objects ".kmip.names == [\"$name\"]")
done
t "a registered public key is in the manifest" is "$(entry objects '.kmip.names == ["k-public"]' .public_key)" "$(<kmip/k-public)"
t "the manifest has the KMIP states, and no digest" is "$(jq -r '[.objects[].kmip | select(.names[0] // "" | test("aes|xts|secret")) | .state] | sort | join(" ")' objects/manifest.json
    grep -c Digest objects/manifest.json)" $'active compromised pre-active\n0'
t "after two ReKeys, the current key has the name" cmp kmip/k-master <(unwrap objects '.label == "k-master"')
t "the key that had the name as its label has another" cmp kmip/k-first <(unwrap objects '.label == "k-master.replaced-\(.object)" and .former_label == "k-master"')
t "the key between them has one too" cmp kmip/k-second <(unwrap objects '.label == "k-master.replaced-\(.object)" and .former_label == ""')
t "the name selects all three" refused_text 0 ' 3 wrapped, 0 only' wrap databases rekeyed --key k-master
TO=recipient.pub t "KMIP keys are exported for the token" wrap databases moved --key k-master --key k-private --key k-public --hash sha1
t "the token takes them, also those that KMIP keeps as data" refused_text 0 'imported 5 of 5' import_all moved
t "a registered private key signs in the token" token_signs rsa:2048 kmip/k-public "$(sha256sum <kmip/k-public | cut -c-32)"
t "a KMIP name selects its object" refused_text 0 ' 1 wrapped, 0 only' wrap databases secret --key k-secret

# -- shares with PINs, prompts, and the machine --
locked() { ringkeep-export list locked.rkbackup --share locked/share-1.txt --share locked/share-2.txt "$@" </dev/null; }
t "PINs open their shares in any order" refused_text 0 '^types ' locked --share-pin-file bob.pin --share-pin-file alice.pin
t "a wrong PIN is named" refused_text 4 'the PIN of locked/share-2.txt is wrong' locked --share-pin-file alice.pin
t "a missing PIN is named" refused_text 2 'share of alice has a PIN' locked
typed() {
    "$here/tests/lib/typist.py" "Share 2=$(grep -v '#' bob.txt | xargs)" "KRCO=$(<web.pin)" -- \
        "$EXPORT" list latest.rkbackup --share alice.txt --keyring web --allow-swap >typed && grep 'wrapped *leaf' typed && no_match -F "$(<web.pin)" typed
}
t "a share and the password can be typed, without an echo" typed
mounted() { unshare -m bash -c "mount $1 && \"\$@\"" - "$EXPORT" wrap latest.rkbackup "${from[@]}" --keyring types --to openssl.pub "${@:2}"; }
if unshare -m true 2>/dev/null; then
    mkdir small && printf 'Filename Type\n/swapfile file\n' >swaps
    t "active swap is refused" refused_text 1 'swap is active on /swapfile' mounted '--bind swaps /proc/swaps' --out failed
    t "an option accepts active swap" mounted '--bind swaps /proc/swaps' --out swapped --allow-swap
    t "a full disk leaves no output" refused_text 0 'No space left' mounted '-t tmpfs -o size=16k none small && trap "[ \$? = 1 ] && [ -z \"\$(ls small)\" ]; exit \$?" EXIT' \
        --out small/out --allow-swap
else
    skip "swap and a full disk" "they need a mount namespace"
fi
t "no failure has left anything behind" prints_nothing find . -name 'failed*' -o -name '*.partial-*'

# -- a transit engine's import: the gateway's, on a keyring of its own, stands in for OpenBao's --
bao() {
    local field=.
    [[ $2 != -field=* ]] || { field=.${2#*=} && set -- "$1" "${@:3}"; }
    if [ "$1" = read ]; then METHOD=GET transit "${2#transit/}"; else transit "${2#transit/}" "${@:3}"; fi >data && jq -r "$field" data
}
move_gateway() {
    admin m1 keyring rename web chain "${co[@]}" && admin m1 keyring rename demo web "${co[@]}" && rm latest.rkbackup && admin m1 backup create --out latest.rkbackup &&
        gateway_stop gateway && new_keyring destination && sed -i 's/^keyring = .*/keyring = destination/' gateway/gateway.conf &&
        gateway_start gateway && gateway_write_token gateway
}
t "the transit keys' keyring is named web, and the gateway serves an empty one" move_gateway
check_transit_recipe
t "the page's command wraps a key for AWS KMS" follows 'ringkeep-export wrap latest.rkbackup --key orders@2'
t "the function for OpenBao refuses that form" refused_text 5 'without --mechanism' to_openbao for-aws aws orders
check_decryption_example
t "a key with the counter KDF has its own type for an import" is "$(entry for-openbao '.label == "counter"' .transit_type)" aes256-gcm96
t "a context is exported from a key with the counter KDF" moved_context counter decrypts counter counter

# -- earlier SMKs, and a deleted keyring --
waits() { [ "$(field keyrings_waiting)" -ge 1 ]; }
t "the SMK is replaced" roll
t "the SMK is replaced again" roll
t "a keyring that nobody has logged in to keeps its earlier SMK" waits
t "that keyring is deleted" admin m1 keyring delete types delete "${co[@]}"
t "another backup is taken" admin m1 backup create --out later.rkbackup
BACKUP=later.rkbackup t "a deleted keyring needs the option" refused_text 5 'add --with-deleted' wrap types failed
BACKUP=later.rkbackup t "keys under an earlier SMK are exported" wrap types earlier --with-deleted
t "a key under an earlier SMK signs for its old public key" signs_for earlier ec:P-256 ec:P-256.pem
e2e_finish
