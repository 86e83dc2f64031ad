# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of ringkeep-export, which work in $DIR; source after e2e.sh. OpenSSL is the recipient.
cd "$DIR" || exit
EXPORT=${here:?}/export/ringkeep-export
ringkeep-export() { "$EXPORT" "$@" --allow-swap; } # the machine of a test may have swap
new_recipient() { openssl genpkey -quiet -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out openssl.key && openssl pkey -in openssl.key -pubout -out openssl.pub; }
# unpack_release COMMIT: its recording goes into the directory COMMIT, without the members' data.
unpack_release() { mkdir "$1" && tar -C "$1" -xJf "$here/tests/vectors/release-$1/data.tar.xz" --exclude=./m1 --exclude=./other; }

# entry EXPORT CONDITION FIELD: prints a field of the only object that meets jq's condition.
entry() { jq -er "[.objects[] | select($2)] | if length == 1 then .[0] | $3 else error(\"\(length) objects match\") end" "$1/manifest.json"; }
labels() { jq -r "[.objects[] | select(${2:-true}) | .label] | unique | join(\" \")" "$1/manifest.json"; } # EXPORT [CONDITION]
unwrap() { # EXPORT CONDITION: prints that object's key
    local file temporary
    file=$1/$(entry "$1" ".file and ($2)" .file) &&
        temporary=$(head -c 256 "$file" | openssl pkeyutl -decrypt -inkey openssl.key -pkeyopt rsa_padding_mode:oaep \
            -pkeyopt rsa_oaep_md:sha256 -pkeyopt rsa_mgf1_md:sha256 | hex) && [ "${#temporary}" -eq 64 ] &&
        tail -c +257 "$file" >kwp && openssl enc -d -id-aes256-wrap-pad -K "$temporary" -iv A65959A6 -in kwp
}
key_hex() { unwrap "$@" >raw.key && hex <raw.key; }
# has_public_key EXPORT LABEL PEM: the unwrapped key, now in key.der, and both entries of the manifest have this public key.
has_public_key() {
    unwrap "$1" ".label == \"$2\"" >key.der && openssl pkey -inform DER -in key.der -pubout | cmp - "$3" &&
        is "$(entry "$1" ".label == \"$2\" and .class == \"private key\"" .public_key)" "$(<"$3")" &&
        is "$(entry "$1" ".label == \"$2\" and .class == \"public key\"" .public_key)" "$(<"$3")"
}
signs_for() { # EXPORT LABEL PEM
    has_public_key "$@" && openssl pkeyutl -sign -rawin -keyform DER -inkey key.der -in "$3" -out signature &&
        openssl pkeyutl -verify -rawin -pubin -inkey "$3" -in "$3" -sigfile signature
}
# transit_opens EXPORT CONDITION CIPHERTEXT: decrypts vault:vN:... with version N of an AES key.
transit_opens() {
    local key version=${3#vault:v}
    key=$(key_hex "$1" "($2) and .version == ${version%%:*}") && /usr/bin/python3 -c 'import base64, sys
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
data = base64.b64decode(sys.argv[2])
sys.stdout.buffer.write(AESGCM(bytes.fromhex(sys.argv[1])).decrypt(data[:12], data[12:], None))' "$key" "${3##*:}"
}
file_opens() { # EXPORT LABEL aes|chacha FILE: decrypts a file of `ringkeep encrypt`
    local key
    key=$(key_hex "$1" ".label == \"$2\"") && /usr/bin/python3 "$here/tests/lib/encrypted_file.py" open "$3" "$key" <"$4"
}
