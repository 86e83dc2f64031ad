#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests `keyring adopt`, which copies objects from SoftHSM2 and from the NSS soft token.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/partition.sh
. "$here/tests/lib/partition.sh"
MEMBERS=1 t "a member starts" start
softhsm=/usr/lib/softhsm/libsofthsm2.so
export SOFTHSM2_CONF=$DIR/softhsm.conf
mkdir "$DIR/tokens" "$DIR/nss"
echo "directories.tokendir = $DIR/tokens" >"$SOFTHSM2_CONF"
old() { pkcs11-tool --module "$softhsm" --token-label old --login --pin the-tenant-password "$@"; }
fill_nss() {
    local db=(-d "sql:$DIR/nss" -f "$(pin tenant)") k
    certutil -N "${db[@]}" || return
    for k in "rsa -g 2048" "ec -q nistp256"; do
        # shellcheck disable=SC2086
        certutil -S "${db[@]}" -z "$SOFTHSM2_CONF" -x -t ,, -n "nss-${k%% *}" -s "CN=${k%% *}" -k $k || return
    done
    certutil -M "${db[@]}" -n nss-rsa -t C,p,P && certutil -L "${db[@]}" -n nss-ec -r >"$DIR/cert"
}
fill_softhsm() {
    softhsm2-util --init-token --free --label old --pin the-tenant-password --so-pin the-first-password &&
        old --keypairgen --key-type rsa:2048 --label rsa --id 01 --extractable &&
        old --keypairgen --key-type EC:prime256v1 --label ec --id 02 --extractable &&
        old --keygen --key-type AES:32 --label aes --extractable &&
        old --keygen --key-type AES:16 --label aes --extractable &&
        old --keygen --key-type AES:32 --label fixed &&
        old --write-object "$DIR/cert" --type cert --label cert &&
        old --write-object "$DIR/cert" --type data --label open &&
        old --write-object "$DIR/cert" --type data --label hidden --private
}
t "an NSS database is filled with keys and certificates" fill_nss
t "a SoftHSM token is filled with objects" fill_softhsm
sources() { cat "$DIR"/tokens/*/*-*.object "$DIR"/nss/*.db | sha256sum; }
before=$(sources)
adopt() { as_user keyring adopt "$@" --module "${MODULE:-$softhsm}" --source-pin-file "$(pin "${PIN:-tenant}")"; }
t "a small partition is created" new_partition shop --size 3K
t "adopt requires --module" refused_text 2 'keyring adopt requires --module' as_user keyring adopt shop
MODULE=$DIR/cert t "adopt refuses a file that is not a PKCS#11 library" refused_text 2 'not a PKCS#11 library' adopt shop
PIN=first t "adopt reports a wrong source PIN" refused_text 4 'wrong PIN for the source' adopt shop
SOFTHSM2_CONF=$DIR/none t "adopt reports a library that fails to initialize" refused_text 1 "check the library's configuration" adopt shop
t "adopt lists the available tokens when the named one is missing" refused_text 2 "name one token with --source-token; the library has 'old'" adopt shop --source-token new
t "adopt --dry-run counts the objects that it would copy" refused_text 8 '9 would be copied, 0 already present, 1 cannot' adopt shop --dry-run
t "adopt --dry-run stores nothing" is "$(figure shop objects)" 0
t "adopt stops when the partition is full" refused_text 1 'partition is full' adopt shop
t "the partition is enlarged" partition resize shop --size 64K
t "adopt resumes and names the non-extractable key" refused_text 8 "'fixed'.*not extractable" adopt shop
t "repeating a finished adopt copies nothing" refused_text 8 '^0 copied, 9 already present' adopt shop
t "repeated adopts create no duplicates" is "$(figure shop objects)" 9
signs_for_old() {
    as_user sign shop "$1" --in "$DIR/cert" --out "$DIR/signature" --raw &&
        succeeds_with 'signature is valid' old --verify --id "$2" -m "$3" -i "$4" --signature-file "$DIR/signature"
}
openssl dgst -sha256 -binary -out "$DIR/hash" "$DIR/cert"
t "the RSA key matches its old public key" signs_for_old rsa 01 SHA256-RSA-PKCS "$DIR/cert"
t "the adopted EC key matches its old public key" signs_for_old ec 02 ECDSA "$DIR/hash"
echo 'slots.mechanisms = CKM_AES_KEY_GEN,CKM_RSA_PKCS_OAEP' >>"$SOFTHSM2_CONF"
t "adopt reports a source token that refuses to wrap" refused_text 8 'refuses to wrap' adopt demo --dry-run
nss() {
    MODULE=libsoftokn3.so adopt demo --source-token 'NSS Certificate DB' --source-config "configdir=sql:$DIR/nss flags=readOnly"
}
t "adopt copies NSS's objects, except for its trust records" refused_text 8 '^6 copied' nss
t "a second adopt from NSS copies nothing" refused_text 8 '^0 copied, 6 already present' nss
t "adopt reports a certificate's trust in NSS" refused_text 8 'trust is not copied: trusted CA for TLS servers, trusted peer for code signing, distrusted for email$' nss
t "a certificate without trust has no such line" is "$(nss | grep -c 'trust is not copied')" 1
for k in rsa ec; do
    certutil -L -d "sql:$DIR/nss" -n "nss-$k" -a | openssl x509 -pubkey -noout >"$DIR/public"
    id=$(nss | sed -n "s/.*certificate 'nss-$k' id //p") # NSS labels only the certificate
    t "NSS's $k key matches its certificate" signs_as demo "$id" "$DIR/public"
done
t "adopt leaves the source tokens unchanged" is "$(sources)" "$before"

# -- HMAC keys and CKA_TRUSTED --
sed -i /slots.mechanisms/d "$SOFTHSM2_CONF"
fill_macs() {
    softhsm2-util --init-token --free --label macs --pin the-tenant-password --so-pin the-first-password &&
        python3 "$here/tests/e2e/ha/partition_adopt.py" "$softhsm" macs "$(pin tenant)" "$(pin first)" "$DIR/cert"
}
macs() { adopt shop --source-token macs "$@"; }
same_mac() { # same_mac LABEL HASH KEY_BYTES
    as_user sign shop "$1" --mechanism "$2_HMAC" --in "$DIR/cert" --out "$DIR/$1.mac" &&
        openssl dgst "-$2" -binary -hmac "$(printf "%0$3d" 0)" "$DIR/cert" | cmp - "$DIR/$1.mac"
}
t "a second token is filled with HMAC keys and a trusted certificate" fill_macs
t "adopt copies the extractable HMAC keys" refused_text 8 '^6 copied, 0 already present, 3 cannot' macs
t "adopt recognizes HMAC keys that it has copied" refused_text 8 '^0 copied, 6 already present' macs
t "a generic secret gives OpenSSL's HMAC" same_mac generic SHA256 32
t "a key for one hash gives OpenSSL's HMAC" same_mac sha512 SHA512 64
t "a short key of an odd length gives OpenSSL's HMAC" same_mac odd SHA256 20
t "a key longer than a block gives OpenSSL's HMAC" same_mac long SHA256 72
t "adopt refuses a long key that the source pads" refused_text 8 "cannot move.*'padded'.*pads it" macs
t "a key that only verifies still cannot sign" refused_text 1 'allow|permit' same_mac checker SHA256 32
t "adopt names the HMAC key that is too short" refused_text 8 "'tiny'.*size" macs
t "adopt reports CKA_TRUSTED" is "$(macs --json | json '[(r["label"], r["source_trust"]) for r in d["rows"] if r["source_trust"]]')" "[('anchor', 'CKA_TRUSTED')]"
e2e_finish
