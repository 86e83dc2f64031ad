#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs OpenSC's pkcs11-tool, which declares every structure itself, and checks its results with OpenSSL. Also covers
# the Crypto User and the Secure Trusted Channel.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
wine_begin
MEMBERS=1 t "a cluster is up" up
use_config "$DIR/client/ringkeep.conf"
token=demo password=$(pin demo)
tool() { PIN=$(<"$password") pkcs11_tool --token-label $token --login --pin env:PIN "$@"; }
echo "a message" >message
generates() { tool --keypairgen --key-type "$2" --id "$1" --label "key$1" "${@:3}" && plain key export-public demo "key$1" --out "$1.pem"; }
signs() { # signs ID MECHANISM [OPENSSL_OPTION...]
    rm -f signature
    tool --sign --id "$1" -m "$2" -i message -o signature --signature-format openssl &&
        openssl dgst -sha256 "${@:3}" -verify "$1.pem" -signature signature message
}
decrypts() {
    openssl pkeyutl -encrypt -pubin -inkey 02.pem -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha256 -in message -out secret &&
        tool --decrypt --id 02 -m RSA-PKCS-OAEP --hash-algorithm SHA256 --mgf MGF1-SHA256 -i secret -o back && cmp message back
}
gcm_round_trip() {
    local gcm=(--id 03 -m AES-GCM --iv 000102030405060708090a0b --aad 0102 --tag-bits-len 128)
    tool --keygen --key-type AES:32 --id 03 --sensitive --private && tool --encrypt "${gcm[@]}" -i message -o sealed &&
        tool --decrypt "${gcm[@]}" -i sealed -o opened && cmp message opened && is "$(wc -c <sealed)" $(($(wc -c <message) + 16))
}
t "the library's version is shown" refused_text 0 'Library .*\(ver 0\.1\)' pkcs11_tool --show-info
t "the 3.0 interfaces are listed" refused_text 0 'version: 3\.0' pkcs11_tool --list-interfaces
t "the token is listed" refused_text 0 'token label +: demo' pkcs11_tool --list-slots
t "the mechanisms are listed" refused_text 0 'AES-GCM, keySize=\{16,32\}' pkcs11_tool --list-mechanisms
t "an EC pair is generated" generates 01 EC:prime256v1 --usage-sign
t "an RSA pair is generated" generates 02 rsa:2048 --usage-sign --usage-decrypt
t "the objects are listed" refused_text 0 'Public Key Object; RSA 2048 bits' tool --list-objects
t "an ECDSA signature verifies" signs 01 ECDSA-SHA256
t "an RSA-PSS signature verifies" signs 02 SHA256-RSA-PKCS-PSS -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:32
t "RSA-OAEP decrypts" decrypts
t "AES-GCM encrypts and decrypts" gcm_round_trip
password=$(pin po) t "a wrong password is refused" refused_text 1 CKR_PIN_INCORRECT tool --list-objects

t "an STC client is registered" register_secure
t "the keyring requires STC" secure policy set --keyring demo --policy 37=1
t "a client without STC is refused" refused_text 1 'C_Login failed' tool --list-objects
use_config "$DIR/secure/ringkeep.conf"
t "the STC client signs" signs 01 ECDSA-SHA256

t "an application is added" admin m1 app add web --po-pin-file "$(pin po)" --co-pin-file "$(pin co)" --key tls </dev/null
t "its role is the Crypto User" grep -x 'role = cu' web/ringkeep.conf
token=web password=web/pin
use_config "$DIR/web/ringkeep.conf"
"$BUILD/ringkeep" --config web/ringkeep.conf --pin-file web/pin key export-public web tls --out web.pem >/dev/null
id=$(tool --list-objects --type privkey | awk '$1 == "ID:" { print $2 }')
t "the Crypto User finds the key" test -n "$id"
mv web.pem "$id.pem"
t "the Crypto User signs" signs "$id" ECDSA-SHA256
t "the Crypto User cannot destroy the key" refused_text 1 'C_DestroyObject.* failed' tool --delete-object --type privkey --id "$id"
e2e_finish
