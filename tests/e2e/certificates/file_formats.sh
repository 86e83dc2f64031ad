#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests common file formats against openssl: importing keys and certificates in every format, signing files of any
# size, and exporting public keys. Invalid files are rejected with a reason.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export MEMBERS=1
t "a member is up" up
W=$DIR/files
mkdir -m 700 "$W" && cd "$W" || exit 1
umask 077
printf 'file-pass-1' >pass

ring() { client "$1" "$2" demo "${@:3}" --pin-file "$(pin demo)"; }
import() { ring key import "$@"; }
use() { client "$1" demo "${@:2}" --pin-file "$(pin demo)"; }

# -- keys of every kind and form ------------------------------------------------------------
openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out rsa.pem 2>/dev/null
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ec.pem 2>/dev/null
openssl genpkey -algorithm ED25519 -out ed.pem
head -c 300000 /dev/urandom >big
echo hello >small

# fresh_ec FILE [CURVE]: generates a new key for each format, because importing a key twice is refused.
fresh_ec() { openssl ecparam -name "${2:-prime256v1}" -genkey -out "$1" 2>/dev/null; }

# signs LABEL PUB MECHANISM DIGEST FILE [OPENSSL OPTIONS]
signs() {
    use sign "$1" --in "$5" --mechanism "$3" --out sig >/dev/null &&
        openssl dgst "-$4" -verify "$2" -signature sig "${@:6}" "$5" | grep -qx 'Verified OK' &&
        use verify "$1" --in "$5" --mechanism "$3" --signature sig >/dev/null
}
# imported FILE LABEL [OPTIONS]: imports and signs, then verifies with the key in $KEY (default: FILE).
imported() {
    import "$1" --label "$2" "${@:3}" >/dev/null && openssl pkey -in "${KEY:-$1}" -pubout -out pub 2>/dev/null &&
        signs "$2" pub "${MECHANISM:-ECDSA_SHA256}" sha256 small
}

t "a PKCS#8 EC key is imported and signs" imported ec.pem ec
t "openssl verifies an ECDSA signature from ringkeep sign" signs ec pub ECDSA_SHA256 sha256 small
t "a 300 KB file is signed with ECDSA" signs ec pub ECDSA_SHA256 sha256 big
t "a large file is signed with ECDSA and SHA-3" signs ec pub ECDSA_SHA3_384 sha3-384 big
MECHANISM=SHA256_RSA_PKCS t "an RSA key is imported and signs" imported rsa.pem rsa
t "a large file is signed with RSA" signs rsa pub SHA512_RSA_PKCS sha512 big
t "a large file is signed with RSA and SHA-3" signs rsa pub SHA3_256_RSA_PKCS sha3-256 big
t "a small file is signed with RSA-PSS" signs rsa pub SHA256_RSA_PKCS_PSS sha256 small -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:32
t "a large file is signed with RSA-PSS" signs rsa pub SHA384_RSA_PKCS_PSS sha384 big -sigopt rsa_padding_mode:pss
raw_form() {
    use sign ec --in small --mechanism ECDSA_SHA256 --raw --out sig >/dev/null && is "$(stat -c %s sig)" 64 &&
        use verify ec --in small --mechanism ECDSA_SHA256 --signature sig >/dev/null
}
t "--raw gives a 64-byte ECDSA signature that verify accepts" raw_form
ed25519() {
    import ed.pem --label ed >/dev/null && use sign ed --in small --mechanism EDDSA --out sig >/dev/null &&
        openssl pkey -in ed.pem -pubout -out pub && openssl pkeyutl -verify -rawin -pubin -inkey pub -in small -sigfile sig >/dev/null
}
t "an Ed25519 key is imported and signs" ed25519
t "a single-part mechanism names its limit" refused_text 1 'limit of a single-part mechanism' use sign ed --in big --mechanism EDDSA
changed() { use sign ec --in big --out sig >/dev/null && printf x >>big && refused_text 1 'does not match' use verify ec --in big --signature sig; }
t "a modified large file fails verification" changed

form() { # NAME COMMAND...: COMMAND converts a new e.pem to the file `form`, which is imported
    fresh_ec e.pem && "${@:2}" && KEY=e.pem imported form "$1" --file-pin-file pass
}
t "a key preceded by EC PARAMETERS is imported" form sec1 cp e.pem form
t "a DER key is imported" form der openssl pkey -in e.pem -outform DER -out form
t "an encrypted PKCS#8 PEM key is imported" form p8 openssl pkcs8 -topk8 -in e.pem -passout file:pass -out form
t "an encrypted PKCS#8 DER key is imported" form p8der openssl pkcs8 -topk8 -in e.pem -passout file:pass -outform DER -out form
t "a key with legacy PEM encryption is imported" form oldpem openssl ec -in e.pem -aes128 -passout file:pass -out form
crlf() { sed 's/$/\r/' e.pem >form; }
t "a PEM key with CRLF line endings is imported" form crlf crlf
utf16() { { printf '\xff\xfe'; iconv -t UTF-16LE e.pem; } >form; }
t "a PEM key in UTF-16 is imported" form utf16 utf16
bom() { { printf '\xef\xbb\xbf'; openssl pkey -in e.pem; } >form; }
t "a PEM key with a byte-order mark is imported" form bom bom
ssh_form() { # NAME MECHANISM TYPE..
    rm -f s s.pub && ssh-keygen -q -N '' -C '' -f s "${@:3}" && import s --label "$1" >/dev/null &&
        ssh-keygen -e -m PKCS8 -f s.pub >pub 2>/dev/null && signs "$1" pub "$2" sha256 small
}
t "an OpenSSH ECDSA key is imported" ssh_form ssh-ec ECDSA_SHA256 -t ecdsa
t "an OpenSSH RSA key is imported" ssh_form ssh-rsa SHA256_RSA_PKCS -t rsa -b 2048
ssh_ed() {
    rm -f s s.pub && ssh-keygen -q -N '' -C '' -t ed25519 -f s && import s --label ssh-ed >/dev/null &&
        ring key export-public ssh-ed --out pub >/dev/null && is "$(openssl pkey -pubin -in pub -outform DER | tail -c 32 | base64)" \
        "$(cut -d' ' -f2 s.pub | base64 -d | tail -c 32 | base64)"
}

# -- certificates and PKCS#12 ------------------------------------------------------------------
openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -subj /CN=authority -days 9 -out ca.crt 2>/dev/null
fresh_ec web.key
openssl req -new -key web.key -subj /CN=web.example -out web.csr 2>/dev/null
openssl x509 -req -in web.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 9 -out web.crt 2>/dev/null
cat web.crt ca.crt >chain.pem
openssl pkcs12 -export -inkey web.key -in web.crt -certfile ca.crt -passout file:pass -out web.p12
ids() { ring key list --json | json "len({r['id'] for r in d['rows'] if r['label'] == '$1'}), sorted(r['class'] for r in d['rows'] if r['label'] == '$1')"; }
meet() {
    import web.key --label web && client cert import demo chain.pem --label web --pin-file "$(pin demo)" &&
        is "$(ids web)" "(1, ['certificate', 'private key', 'public key'])" && is "$(ids authority)" "(1, ['certificate'])"
}
t "an imported key and its certificate share an id, and the chain is stored" meet
t "importing the same key twice is refused" refused_text 6 'already contains this object' import web.key
pkcs12() { # NAME OPTIONS..
    fresh_ec p.key && openssl req -x509 -key p.key -subj "/CN=$1" -days 9 -out p.crt 2>/dev/null &&
        openssl pkcs12 -export -inkey p.key -in p.crt -passout file:pass -out "$1.p12" "${@:2}" &&
        import "$1.p12" --file-pin-file pass && is "$(ids "$1")" "(1, ['certificate', 'private key', 'public key'])" &&
        openssl pkey -in p.key -pubout -out pub && signs "$1" pub ECDSA_SHA256 sha256 small
}
t "objects imported from PKCS#12 are labeled after the file" pkcs12 shop
t "PKCS#12 with legacy ciphers is imported" pkcs12 old -legacy
exported() { ring key export-public web >out.pem && openssl pkey -in web.key -pubout | cmp - out.pem; }
t "an EC public key is exported as PEM" exported
exported_rsa() { ring key export-public rsa >out.pem && openssl pkey -in rsa.pem -pubout | cmp - out.pem; }
t "an RSA public key is exported as PEM" exported_rsa
t "an OpenSSH Ed25519 key is imported" ssh_ed

# -- secret keys ---------------------------------------------------------------------------------
hmac_of() { # LABEL FILE
    is "$(use sign "$1" --in "$2" --mechanism SHA256_HMAC)" "$(openssl dgst -sha256 -mac HMAC -macopt hexkey:"$(cat hex)" "$2" | sed 's/.* //')"
}
hmac() { # FILE LABEL
    import "$1" --type hmac:256 --label "$2" >/dev/null &&
        hmac_of "$2" small
}
head -c 32 /dev/urandom >bytes && hex <bytes >hex
t "a secret key is imported from raw bytes" hmac bytes mac1
t "a secret key is imported from hex" hmac hex mac2
t "the HMAC of a large file matches openssl's" hmac_of mac1 big
printf '\xef\xbb\xbf00112233445566778899AABBCCDDEEFF\r\n' >marked.hex
t "hex digits are read after a byte order mark" import marked.hex --type aes:128
t "a secret key's length must match --type" refused_text 1 'requires exactly 16 bytes' import bytes --type aes:128

# -- invalid input --
head -c 32 hex >half
t "hex of half the length is refused" refused_text 1 'it is ambiguous, because its.*128-bit key in hex.*od -An -v -tx1 half' import half --type aes:256
printf 0x%s "$(head -c 30 hex)" >prefixed && head -c 16 hex | base64 | tr -d '\n' >padded
printf 0123456789abcdef | iconv -t UTF-16LE >wide
t "hex in UTF-16 without a mark is not taken for a key's bytes" refused_text 1 'ambiguous.*an encoded, shorter key' import wide --type aes:256
t "hex after 0x is not taken for a key's bytes" refused_text 1 'ambiguous.*an encoded, shorter key' import prefixed --type aes:256
t "base64 is not taken for a key's bytes" refused_text 1 'ambiguous.*an encoded, shorter key' import padded --type aes:192
t "the advised form of such text is a key" eval 'od -An -v -tx1 half >text.hex && import text.hex --type aes:256'
printf '\xef\xbb\xbffile-pass-1\r\n' >windows
for source in pass windows; do
    fresh_ec plain.pem && openssl pkcs8 -topk8 -in plain.pem -passout file:$source -out locked.p8
    KEY=plain.pem t "a password file from Windows opens a key that '$source' encrypted" imported locked.p8 "by-$source" --file-pin-file windows
done
openssl x509 -in ca.crt -outform DER -out part.der && iconv -t UTF-16 ca.crt >part.wide && { cat ca.crt && echo; } >part.longer
for parts in ca.crt+part.der ca.crt+part.wide part.wide+ca.crt part.wide+part.longer; do
    cat "${parts%+*}" "${parts#*+}" >joined
    t "$parts is refused" refused_text 1 'mixes PEM with' ring cert import joined
done
openssl genrsa -primes 3 -out three.pem 2048 2>/dev/null
t "a multi-prime key is named" refused_text 1 'more than two primes' import three.pem
printf wrong >no
t "a wrong PKCS#12 password is reported" refused_text 4 'the password is wrong' import web.p12 --file-pin-file no
t "cert import refuses a certificate request" refused_text 1 'certificate request' client cert import demo web.csr --pin-file "$(pin demo)"
t "importing an OpenSSH public key suggests how to convert it" refused_text 1 'ssh-keygen -e -m PKCS8' import s.pub
ssh-keygen -q -N secret1 -t ed25519 -f locked
t "importing an encrypted OpenSSH key suggests how to decrypt it" refused_text 1 'ssh-keygen -p' import locked
t "key import of a certificate suggests cert import" refused_text 1 'cert import' import ca.crt
t "key import refuses plain text" refused_text 1 'no key or certificate' import small
t "key import refuses an empty file" refused_text 1 'is empty' import /dev/null
t "key import reports a missing file" refused_text 2 'No such file' import nowhere
t "export-public reports an unknown key" refused_text 5 'no object' ring key export-public nobody
