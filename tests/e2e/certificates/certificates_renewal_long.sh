#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Renews other programs' certificates: Debian's CA bundle, CAs of Easy-RSA and `openssl ca`, and unusual ones. Each result
# differs from its source only as printed. OTHER_CA may name a directory with one more CA, in the files that `renews` lists.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/certificates.sh
. "$here/tests/lib/certificates.sh"
MEMBERS=1 t "a member is up" up
mkdir -m 700 "$DIR/files" && cd "$DIR/files" || exit 1
shows() { refused_text 0 "$@"; }
merged() { "$@" 2>&1; }
USUAL='serial number|validity' KEY='public key|subjectKeyIdentifier' SIGNER='signature algorithm|authorityKeyIdentifier'
EC=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)

# -- Debian's bundle --
t "an RSA root is made" root rsa rsa:2048
t "an EC root is made" root ec ec:P-384
bundle() {
    local file signer n=0 weak=() strong=()
    for file in /usr/share/ca-certificates/mozilla/*.crt; do
        n=$((n + 1)) signer=rsa
        case $(openssl x509 -in "$file" -noout -text) in
        *sha1WithRSA*) weak+=("$file" "$n.crt" "$n.said") ;;
        *ecdsa-with*) signer=ec ;&
        *) strong+=("$file" "$n.crt" "$n.said") ;;
        esac
        cert issue $signer --self-signed --profile ca --from "$file" --out $n.crt 2>$n.said || { cat $n.said; return 1; }
        openssl verify -check_ss_sig -trusted $n.crt $n.crt || return 1
    done
    [ $n -gt 100 ] &&
        differences "$USUAL|$KEY|authorityKeyIdentifier" "${strong[@]}" && differences "$USUAL|$KEY|$SIGNER" "${weak[@]}" "${strong[@]}"
}
t "each root of the bundle is renewed, and only SHA-1 is replaced" bundle

# -- other programs' CAs --
easy_rsa() (
    export EASYRSA_BATCH=1 EASYRSA_ALGO=ec EASYRSA_CURVE=prime256v1
    run() { /usr/share/easy-rsa/easyrsa --pki-dir="$PWD/$1" "${@:2}"; }
    mkdir easy && cd easy && run top init-pki && run top build-ca nopass && run low init-pki && run low --req-cn=Issuing build-ca nopass subca &&
        run top import-req low/reqs/ca.req sub && run top sign-req ca sub && cp top/issued/sub.crt low/ca.crt &&
        run low build-server-full host.example nopass && cp top/ca.crt root.crt && cp top/private/ca.key root.key &&
        cp low/ca.crt sub.crt && cp low/private/ca.key sub.key && cp low/issued/host.example.crt leaf.crt
)
cat >ca.cnf <<'CONF'
[ca]
default_ca = d
[d]
database = index
serial = serial
new_certs_dir = .
default_md = sha384
default_days = 30
policy = names
[names]
organizationName = optional
commonName = supplied
[req]
distinguished_name = names
string_mask = default
[root]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign, cRLSign
subjectKeyIdentifier = 0102
[bare]
basicConstraints = CA:true
subjectKeyIdentifier = none
authorityKeyIdentifier = none
[sub]
basicConstraints = critical, CA:true, pathlen:0
keyUsage = critical, keyCertSign
authorityKeyIdentifier = keyid, issuer
nameConstraints = critical, permitted;DNS:example
crlDistributionPoints = URI:http://pki.example/root.crl
authorityInfoAccess = OCSP;URI:http://ocsp.example
certificatePolicies = 1.2.3.4
[leaf]
subjectAltName = DNS:host.example
CONF
openssl_ca() ( # openssl_ca NAME ROOT-OPTION...: the root's name has a T61String and a BMPString
    sign() { openssl ca -config ../ca.cnf -batch -notext -in "$1.csr" -out "$1.crt" -keyfile "$2.key" "${@:3}"; }
    mkdir "$1" && cd "$1" && touch index && echo 01 >serial &&
        openssl req -config ../ca.cnf -new -newkey rsa:2048 -nodes -keyout root.key -utf8 -subj "/O=Bücher/CN=東$1" -out root.csr &&
        openssl req -new "${EC[@]}" -keyout sub.key -subj "/CN=$1 issuing" -out sub.csr && request leaf /CN=host.example &&
        sign root root -selfsign "${@:2}" && sign sub root -cert root.crt -extensions sub && sign leaf sub -cert sub.crt -extensions leaf
)
renews() { # renews NAME: the directory has root.crt, root.key, sub.crt, sub.key and leaf.crt
    local top low
    cat "$1"/root.{key,crt} >"$1.pem" && key import "$1.pem" --label "$1" && openssl req -new -key "$1/sub.key" -subj /CN=ignored -out sub.csr &&
        changes "$USUAL" "$1/root.crt" issue "$1" --self-signed --profile ca && mv result.crt "$1/root2.crt" &&
        prints_no 'no longer chain' merged cert import "$1/root2.crt" --replace &&
        changes "$USUAL" "$1/sub.crt" issue "$1" --request sub.csr --from "$1/sub.crt" && mv result.crt "$1/sub2.crt" || return 1
    for top in root root2; do
        for low in sub sub2; do
            openssl verify -check_ss_sig -trusted "$1/$top.crt" -untrusted "$1/$low.crt" "$1/leaf.crt" || return 1
            echo "$1/$top,$1/$low,$1/leaf" >>chains
        done
    done
}
t "Easy-RSA makes a CA" easy_rsa
t "openssl ca makes one" openssl_ca plain -extensions root
t "it makes one with PSS" openssl_ca pss -extensions root -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest
t "it makes one without key identifiers" openssl_ca bare -extensions bare
t "it makes one without extensions, which is version 1 before OpenSSL 3.2" openssl_ca first
cas=(easy plain pss bare)
openssl x509 -in first/root.crt -noout -text | grep -q 'Version: 1' && cas+=(first)
[ -z "${OTHER_CA:-}" ] || { cp -r "$OTHER_CA" other; cas+=(other); }
for name in "${cas[@]}"; do t "$name: both levels are renewed, and OpenSSL verifies the old leaf" renews "$name"; done
mapfile -t chains <chains
t "Go verifies them" "$here/build/go/x509_verify" "${chains[@]}"
t "Java verifies them" java "$here/tests/clients/x509/Verify.java" "${chains[@]}"
[ ! -e first.pem ] || t "a root of version 1 can get extensions" changes "$USUAL|version|basicConstraints|keyUsage|nsComment" first/root.crt \
    issue first --self-signed --profile ca --from first/root.crt --extension nsComment=a
t "a repeated subject keeps its string types" changes "$USUAL" plain/root2.crt issue plain --self-signed --profile ca --subject /O=Bücher/CN=東plain

again() { cert issue easy --self-signed --profile ca --out again.crt "$@"; }
t "a kept serial number is explained" shows 'the CA keeps its serial number' again
t "Easy-RSA's intermediate is stored" cert import easy/sub.crt
t "a new number names what breaks" shows "CN=Issuing names the CA's old serial number" again --serial new
t "the warning says how to keep the chains" shows "will not chain to the new certificate; .*--serial keep" again --serial new
t "it does break" refused 2 openssl verify -trusted again.crt easy/sub.crt
t "the import warns too" shows 'now has another serial number' cert import again.crt --replace
t "any CA can keep its number" changes validity plain/root2.crt issue plain --self-signed --profile ca --serial keep
t "a CA with another key cannot keep it" refused_text 1 'serial keep needs' cert issue ec --self-signed --from easy/root.crt --serial keep

links_keys() { # a root that allows no CA below it certifies its next key
    key create --label z1 --type ec:P-256 && key create --label z2 --type ec:P-256 && request last /CN=last &&
        cert issue z1 --self-signed --profile ca --path-length 0 --subject /CN=Z --out z1.crt &&
        cert issue z2 --self-signed --from z1.crt --out z2.crt && cert request z2 --from z2.crt --out z2.csr &&
        cert issue z1 --issuer z1.crt --request z2.csr --from z2.crt --out link.crt &&
        cert issue z2 --issuer z2.crt --request last.csr --profile server --out last.crt &&
        strict z1.crt -untrusted link.crt last.crt && [ "$(serial_of link.crt)" != "$(serial_of z2.crt)" ]
}
t "a root's old key certifies its new one, whatever its path length" links_keys
t "it still certifies no other CA" refused_text 1 'path length' cert issue z1 --issuer z1.crt --request last.csr --profile ca
from_pss() { merged cert issue pss --request last.csr --profile server --out last.crt "$@"; }
t "a new certificate notes that its root signs in another way" shows 'another hash or padding' from_pss
t "a chosen algorithm needs no such note" prints_no 'another hash' from_pss --mechanism SHA384_RSA_PKCS_PSS

# -- unusual certificates --
unusual() { # makes odd.crt with unique ids, and odd.csr for its key
    openssl req -x509 -config ca.cnf "${EC[@]}" -keyout odd.key -subj /CN=odd -set_serial -5 -sha1 -CA plain/root.crt -CAkey plain/root.key \
        -addext 'subjectAltName=otherName:msUPN;UTF8:a@b,DNS:odd.example' -addext extendedKeyUsage=serverAuth,emailProtection \
        -addext 1.2.3.4=critical,DER:0500 -addext ct_precert_scts=DER:04020000 -outform DER -out odd.der &&
        openssl req -new -key odd.key -subj /CN=odd -out odd.csr && python3 - <<'PYTHON' | openssl x509 -inform DER -out odd.crt
import re, sys
der = open("odd.der", "rb").read()
at = re.search(rb"\xa3\x81.\x30\x81", der, re.DOTALL).start()
grown = [(int.from_bytes(der[i:i + 4], "big") + 8).to_bytes(4, "big") for i in (0, 4)]
sys.stdout.buffer.write(b"".join(grown) + der[8:at] + bytes.fromhex("8102000182020400") + der[at:])
PYTHON
}
odd() { changes "$USUAL|ct_precert_scts$1" odd.crt issue plain --request odd.csr --from odd.crt "${@:2}"; }
t "a leaf with unique ids, timestamps and unknown extensions is made" unusual
t "its renewal loses only the timestamps and SHA-1" shows 'removed ct_precert_scts' odd '|signature algorithm'
t "a profile that it serves changes nothing" odd '|signature algorithm' --profile server
t "another one changes its purpose" shows 'changed extendedKeyUsage' odd '|signature algorithm|extendedKeyUsage' --profile client
t "as a draft it keeps its timestamps" shows 'timestamps stay valid only if' changes 'signature algorithm' odd.crt sign plain --in odd.crt
t "a leaf from a CA's certificate is no CA" shows 'CA:FALSE' cert issue plain --request odd.csr --from plain/sub.crt --profile client
t "another issuer doubts the old addresses" shows 'crlDistributionPoints is kept, but another issuer' cert issue pss --request odd.csr --from plain/sub.crt

# -- algorithms --
list() { # list OPTION...: drafts a list with entry extensions, under a longer key than the CA's
    printf 'R\t491231000000Z\t250101000000Z,keyTime,20240101000000Z\t%s\tunknown\t/CN=gone\n' 09 03 >index
    openssl ca -gencrl -config ca.cnf -cert long.crt -keyfile long.key -crldays 30 -out crl.draft "$@"
}
listed() { list "${@:2}" && changes "$1" crl.draft sign rsa --issuer rsa.crt --in crl.draft && openssl verify -trusted rsa.crt -crl_check -CRLfile result.crt rsa.crt; }
openssl req -x509 -newkey rsa:3072 -nodes -keyout long.key -utf8 -subj /O=Bücher/CN=rsa -out long.crt 2>/dev/null
PSS=(-sigopt rsa_padding_mode:pss)
for hash in sha224 sha384 sha512 sha3-256; do t "a list keeps its entries and $hash" listed authorityKeyIdentifier -md $hash; done
t "it keeps unusual PSS parameters" shows 'Go accepts PSS only' listed authorityKeyIdentifier "${PSS[@]}" -sigopt rsa_pss_saltlen:20 -sigopt rsa_mgf1_md:sha1
t "a salt that the key cannot hold is shortened" shows ' -> rsassaPss .*sha384 .*0x30' listed "$SIGNER" "${PSS[@]}" -sigopt rsa_pss_saltlen:max
t "MD5 is replaced" shows ' -> sha256WithRSA' listed "$SIGNER" -md md5
t "the policy refuses SHA-1" refused_text 1 'sha1_sign' cert sign rsa --issuer rsa.crt --in crl.draft --hash sha1
only_pss() {
    RINGKEEP_CONF=$DIR/client/ringkeep.conf PIN=$(cat "$(pin demo)") pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo \
        --login --pin env:PIN --keypairgen --key-type rsa:2048 --usage-sign --label only --allowed-mechanisms SHA512-RSA-PKCS-PSS &&
        cert issue only --self-signed --from plain/root.crt
}
t "a key's allowed mechanisms are obeyed" shows ' -> rsassaPss .*sha512' only_pss

# -- names and extensions --
leaf() { cert issue ec --self-signed --profile server --subject "${SUBJECT:-/CN=a}" "$@"; }
for name in example.com. 'a.*.example.com' 'a*.example' "$(printf 'a%.0s' {1..66}).example" xn--0.example xn--.example xn--999999999a.example a-.example a_b.example; do
    t "the name $name gets a warning" shows 'zlint reject' leaf --san "$name"
done
for subject in /C=de/CN=a /CN=a/emailAddress=a@b.example; do SUBJECT=$subject t "$subject gets one" shows 'zlint reject' leaf; done
mapfile -t good < <(python3 -c 'for name in "bücher", "東京都の例", "пример-сайта", "ü", "a😀b": print("--san=*.xn--" + name.encode("punycode").decode() + ".example")')
SUBJECT=/C=DE/CN=a/emailAddress=a@b.example t "good names get none" prints_no warning merged leaf "${good[@]}" --san email:a@b.example
for bad in keyUsage nothing=1 keyUsage=fly keyUsage=DER:00 certificatePolicies=@section subjectKeyIdentifier=none authorityKeyIdentifier=keyid crlDistributionPoints=URI:http://ü; do
    t "the extension $bad is refused" refused_text 2 "extension '${bad%=*}'" leaf --extension "$bad"
done
t "a repeated extension is refused" refused_text 2 'is given twice' leaf --extension nsComment=a --extension nsComment=b
t "a leaf cannot be made a CA" refused_text 1 'contradicts the profile' leaf --extension basicConstraints=CA:true
t "replacing the profile's usage is said" shows 'overrides extendedKeyUsage: TLS Web Server' leaf --extension extendedKeyUsage=clientAuth

# -- cross-certificates --
cross() { cert request plain --out cross.csr && cert issue "$1" --issuer "$1.crt" --request cross.csr --from plain/root.crt --out "by-$1.crt"; }
stores() { # stores FILE...: imports the first with --replace; the key then has exactly these
    local file
    cert import "$1" --replace &&
        is "$(cert list --json | json '"\n".join(r["serial"] for r in d["rows"] if "東plain" in r["subject"])' | sort)" "$(for file; do serial_of "$file"; done | sort)"
}
crossed() { cross "$1" && stores "by-$1.crt" "${@:2}"; }
t "a cross-certificate leaves the root" shows "kept this CA's certificate" crossed rsa plain/root2.crt
t "a second one leaves both" crossed ec by-rsa.crt plain/root2.crt
t "a renewed one replaces only its predecessor" crossed rsa by-ec.crt plain/root2.crt
t "the root is renewed from the root" changes "$USUAL" plain/root2.crt issue plain --self-signed --profile ca
t "the renewed root replaces only the root" stores result.crt by-rsa.crt by-ec.crt
t "the old leaf chains to the other root" openssl verify -trusted ec.crt -untrusted by-ec.crt -untrusted plain/sub.crt plain/leaf.crt

# -- policies --
policy() { client policy set --keyring demo --pin-file "$(pin demo)" --policy "$@"; }
t "SHA-1 is allowed" policy sha1_sign=1
t "SHA-1 is then kept, with a warning" shows 'many verifiers accept only' listed authorityKeyIdentifier -md sha1
t "FIPS mode is turned on" policy non_fips=0
t "it shortens a long salt" shows ' -> rsassaPss .*0x30' listed "$SIGNER" "${PSS[@]}" -sigopt rsa_pss_saltlen:64
e2e_finish
