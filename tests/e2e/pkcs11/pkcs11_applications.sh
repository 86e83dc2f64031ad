#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests what applications need from the PKCS#11 module: the documented examples, run as printed; daemons;
# CKA_PUBLIC_KEY_INFO; mechanism parameters; the TLS 1.3 key schedule; and debug output.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export MEMBERS=1 RINGKEEP_CONF=$DIR/client/ringkeep.conf
module=$BUILD/libringkeep-pkcs11.so
web=$DIR/etc/web
suite() { "$BUILD/tests/conformance/conformance" "$module" demo "$(pin demo)" "$@"; }
t "a cluster is up" up

# -- the module's calls -------------------------------------------------------------------------
if printf '3.2\n%s\n' "$(openssl version | cut -d' ' -f2)" | sort -CV; then
    export CONFORMANCE_EDDSA_FORMS=yes
fi
suite parameters || e2e_failed=1
suite public-keys || e2e_failed=1
(cd "$DIR" && RINGKEEP_CONF=client/ringkeep.conf suite daemon) || e2e_failed=1
# An application that changes directory before it loads the module.
late() {
    cd "$DIR" && RINGKEEP_CONF=client/ringkeep.conf env -C / \
        "$BUILD/tests/conformance/conformance" "$module" demo "$(pin demo)" list
}
t "a relative RINGKEEP_CONF is found in the directory where the application started" late

for group in reasons hkdf-data-refused; do
    RINGKEEP_DEBUG=1 suite "$group" 2>>"$DIR/debug" || e2e_failed=1
done
while read -r line; do
    t "RINGKEEP_DEBUG says: $line" grep -F -- "$line" "$DIR/debug"
done <<'END'
CKA_PUBLIC_EXPONENT = 1 bytes: the exponent must be odd, at least 65537
CKA_MODULUS_BITS = 1024: an RSA key must have 2048 to 8192 bits
CKA_EC_PARAMS = 10 bytes: the curve must be P-256
CKA_VALUE = 20 bytes: a key of this type must have 16 to 32 bytes
CKA_PARAMETER_SET = 99: this key type has no such parameter set
C_GenerateKey: no login: call C_Login first
C_SetPIN: the new PIN equals the old one
C_Login: the PIN ends with a blank
C_Login: the PIN has more than one line
CKM_HKDF_DATA needs keyring policy readable_derived=1
CKA_SENSITIVE = false: a key derived from a sensitive one is readable only
END
wrapping_pair() {
    RINGKEEP_DEBUG=1 foreign pkcs11-tool --module "$module" --login --pin "$(<"$(pin demo)")" --keypairgen --key-type rsa:2048 --usage-wrap "$@"
}
t "RINGKEEP_DEBUG says what a public wrapping key needs" refused_text 1 'have CKA_PRIVATE' wrapping_pair
t "RINGKEEP_DEBUG says why it cannot be extractable" refused_text 1 'sensitive and not extractable' wrapping_pair --private --extractable
t "following that advice works" wrapping_pair --private
discreet() { no_match -F -e "$(cat "$(pin demo)")" -e "objects of this class do not have it" "$DIR/debug"; }
t "debug output shows no PIN and no misleading error about CKA_VALUE" discreet

# import_key LABEL GENPKEY_OPTIONS: generates LABEL.key and imports it into the keyring.
import_key() {
    openssl genpkey -quiet "${@:2}" -out "$DIR/$1.key" &&
        client key import demo "$DIR/$1.key" --label "$1" --pin-file "$(pin demo)"
}
import_keys() {
    import_key rsa -algorithm RSA && import_key ed25519 -algorithm ED25519 &&
        import_key x448 -algorithm X448 &&
        import_key p256 -algorithm EC -pkeyopt ec_paramgen_curve:P-256 &&
        import_key p521 -algorithm EC -pkeyopt ec_paramgen_curve:P-521 &&
        openssl req -x509 -key "$DIR/p256.key" -subj /CN=p256 -out "$DIR/p256.crt" &&
        client cert import demo "$DIR/p256.crt" --label p256 --pin-file "$(pin demo)" &&
        suite key-info >"$DIR/info"
}
has_info() { # LABEL CLASS
    grep -x "info $1 $2 $(openssl pkey -in "$DIR/$1.key" -pubout -outform DER | hex)" "$DIR/info"
}
t "keys and a certificate from openssl are imported" import_keys
for key in rsa ed25519 x448 p256 p521; do
    t "CKA_PUBLIC_KEY_INFO of the public key is openssl's, $key" has_info "$key" 2
    t "CKA_PUBLIC_KEY_INFO of the private key is openssl's, $key" has_info "$key" 3
done
t "CKA_PUBLIC_KEY_INFO of the certificate is openssl's" has_info p256 1

# -- examples from the documentation --
# block FIRST_LINE [TEXT]: prints a documented code block, with this test's paths and port substituted.
block() {
    local text
    text=$("$here/tests/lib/docs_block.py" "$@") || return 1
    sed -e "s|/etc/ringkeep|$DIR/etc|g" -e "s|/usr/lib/[^ ]*/libringkeep-pkcs11.so|$module|" \
        -e "s|-accept 4433|-accept 127.0.0.1:$((BASE + 90))|" -e '/^apt-get /d' <<<"$text"
}
# Wrappers for the examples' commands; openssl's also connects to the server.
cat >"$DIR/person.sh" <<END
ringkeep() { "$BUILD/ringkeep" "\$@"; }
openssl() {
    [ "\$1" = s_server ] || { command openssl "\$@"; return; }
    timeout 60 openssl "\$@" -www -naccept 1 &
    until OPENSSL_CONF=/dev/null timeout 60 openssl s_client -connect 127.0.0.1:$((BASE + 90)) \\
        -CAfile web.pem -verify_return_error; do kill -0 \$! && sleep 0.1 || return 1; done
    wait \$!
}
END
run_lines() { (cd "$DIR/etc" && foreign bash -e -c ". $DIR/person.sh; $1" </dev/null); }
recipe() { # FIRST_LINE [TEXT]
    local lines
    lines=$(block "$@") && RINGKEEP_CONF=$web/ringkeep.conf MODULE=$module run_lines "$lines"
}
register() {
    mkdir "$DIR/etc" && admin m1 app add web --role krco --out "$web" --officer-file "$(pin web)" --policy 48=1 \
        --po-pin-file "$(pin po)" --co-pin-file "$(pin co)"
}
check_client() {
    local lines
    lines=$(block '$ export RINGKEEP_CONF=' '$ MODULE=') && run_lines "$(sed -n 's/^\$ //p' <<<"$lines")"
}
# This example also decrypts, so an RSA key replaces the key that the pkcs11-tool example generated.
engine_recipe() {
    local use=("$BUILD/ringkeep" --config "$web/ringkeep.conf")
    "${use[@]}" key destroy web web --pin-file "$web/pin" &&
        "${use[@]}" key import web "$DIR/rsa.key" --label tls --pin-file "$web/pin" &&
        cd "$DIR/etc" &&
        echo text >data &&
        openssl pkeyutl -encrypt -inkey "$DIR/rsa.key" -in data -out secret \
            -pkeyopt rsa_padding_mode:oaep &&
        recipe 'export RINGKEEP_CONF=' 'pkeyutl -decrypt -engine' &&
        openssl dgst -sha256 -prverify "$DIR/rsa.key" -signature sig data
}
t "the client and keyring for the documented examples are created" register
t "the documented client setup runs" check_client
t "the documented PIN file is short enough for libp11" test "$(wc -c <"$web/pin")" -le 31
if [[ $BUILD == */asan ]]; then
    skip "the recipes of applications" "they do not run under AddressSanitizer"
else
    t "the documented pkcs11-tool example runs" recipe 'export PIN=' --keypairgen
    t "the documented OpenSSL engine example runs" engine_recipe
fi
RINGKEEP_CONF=$web/ringkeep.conf "$BUILD/tests/conformance/conformance" "$module" web "$web/pin" \
    hkdf-data || e2e_failed=1
e2e_finish
