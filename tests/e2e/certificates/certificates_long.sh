#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# OpenSSL, Go and Java verify what each type of key issues under each profile. Then come bad input, the forms of a
# subject, and the report and the metric with 10,000 certificates.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/certificates.sh
. "$here/tests/lib/certificates.sh"
MEMBERS=1 t "a member is up" up
mkdir -m 700 "$DIR/files" && cd "$DIR/files" || exit 1

# -- verifiers --
hierarchy() { # hierarchy NAME TYPE: makes the files that tests/clients/x509 reads
    local profile
    root "$1" "$2" && key create --label "$1-sub" --type "$2" && cert request "$1-sub" --subject "/O=Bücher/CN=$1-sub" --out sub.csr &&
        cert issue "$1" --request sub.csr --issuer "$1.crt" --profile ca --out "$1-sub.crt" &&
        key create --label "$1-leaf" --type "$2" && cert request "$1-leaf" --subject /CN=host.example --out leaf.csr &&
        cert issue "$1-leaf" --self-signed --from leaf.csr --profile server --out "$1-self.crt" || return 1
    for profile in server client code-signing; do
        cert issue "$1-sub" --request leaf.csr --issuer "$1-sub.crt" --profile $profile --out "$1-$profile.crt" || return 1
    done
    stand_in "$1-sub" && openssl x509 -req -in leaf.csr -CA once.crt -CAkey once.key -out leaf.draft &&
        cert sign "$1-sub" --in leaf.draft --issuer "$1-sub.crt" --out "$1-revoked.crt" &&
        draft_list "$1" && cert sign "$1" --in crl.draft --issuer "$1.crt" --out "$1.crl" &&
        draft_list "$1-sub" "$(serial_of "$1-revoked.crt")" && cert sign "$1-sub" --in crl.draft --issuer "$1-sub.crt" --out "$1-sub.crl"
}
by_openssl() {
    local verify=(strict "$1.crt" -untrusted "$1-sub.crt") lists=(-crl_check_all -CRLfile "$1.crl" -CRLfile "$1-sub.crl")
    "${verify[@]}" "${lists[@]}" -purpose sslserver -verify_hostname host.example "$1-server.crt" &&
        "${verify[@]}" "${lists[@]}" -purpose sslclient "$1-client.crt" && "${verify[@]}" "$1-code-signing.crt" "$1-revoked.crt" &&
        refused_text 2 'certificate revoked' "${verify[@]}" "${lists[@]}" "$1-revoked.crt" && strict "$1-self.crt" "$1-self.crt"
}
types=(rsa:2048 ec:P-256 ec:P-384 ec:P-521 ec:Ed25519 ec:Ed448)
openssl_has_ml_kem && types+=(ml-dsa:44)
for type in "${types[@]}"; do
    t "$type: a hierarchy is issued" hierarchy "k${type#*:}" "$type"
    t "$type: OpenSSL accepts it" by_openssl "k${type#*:}"
done
common=(k2048 kP-256 kP-384 kP-521 kEd25519) # Go has no Ed448
t "Go accepts them" "$here/build/go/x509_verify" "${common[@]}"
t "Java accepts them" java "$here/tests/clients/x509/Verify.java" "${common[@]}" kEd448
long_list() {
    draft_list "$1" {100000..150000} && cert sign "$1" --in crl.draft --issuer "$1.crt" --out long.crl &&
        strict "$1.crt" -crl_check -CRLfile long.crl "$1-sub.crt"
}
t "a list of 50,000 entries is signed" long_list kP-384
t "Ed25519 names its limit" refused_text 1 'signs at most 64 KiB' long_list kEd25519

MOVE='/^## Move an existing CA/,/^## /'
run_page() { # SED_SCRIPT: runs the commands that remain of the reference page, on the keyring demo
    ringkeep() { "$1" "$2" "${@:4}"; }
    eval "$(sed "$1" "$here/docs/reference/certificates.md" | grep -E '^(ringkeep|openssl|printf|touch) ' | sed '/cert expiry/d; s/ *#.*//; s/$/ || exit 1/')"
}
documented() (
    mkdir page && cd page && key create --label root && key create --label tls || exit 1
    run_page "${MOVE}d"
    refused_text 2 'certificate revoked' strict ca.crt -crl_check -CRLfile ca.crl tls.crt && cert delete tls && cert delete root
)
t "the commands of the reference page work" documented
moved() (
    mkdir moved && cd moved && install -m 600 "$(pin demo)" ca.password &&
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout ca.key -passout file:ca.password -subj /CN=moved -out ca.crt || exit 1
    run_page "$MOVE!d; s/ root / moved /"
    cert issue moved --request ../page/tls.csr --profile server --days 1 --out leaf.crt && openssl verify -CAfile ca.crt leaf.crt &&
        cert delete moved
)
t "the reference page moves a CA from a file" moved

# -- requests --
CA=kP-256
issue() { cert issue $CA --issuer $CA.crt --profile server --request "$@"; }
request greedy /CN=a -addext basicConstraints=CA:true -addext keyUsage=keyCertSign
t "a request's own rights are ignored" prints_no 'CA:TRUE|Certificate Sign' openssl x509 -noout -text -in <(issue greedy.csr 2>/dev/null)
openssl req -in greedy.csr -outform DER -out greedy.der && LC_ALL=C sed 's/\x0c\x01a/\x0c\x01b/' greedy.der >forged.der
t "a request in DER is read" issue greedy.der
t "a changed request is refused" refused_text 1 'signature is invalid' issue forged.der
openssl req -new -newkey rsa:1024 -nodes -keyout weak.key -subj /CN=a -out weak.csr 2>/dev/null
t "a weak key is refused" refused_text 1 'weaker than' issue weak.csr
request person '/CN=Jane Doe' && request nameless / -addext subjectAltName=DNS:a.example && cat person.csr greedy.csr >two.csr
t "a server needs a host name" refused_text 1 'add --san' issue person.csr
t "an empty subject is allowed beside a name" strict $CA.crt <(issue nameless.csr 2>/dev/null)
t "two requests are refused" refused_text 1 'items; sign one file for each' issue two.csr
t "two requests are refused as a source of names" refused_text 1 'must have one valid certificate or request' cert request $CA --from two.csr
head -n 3 greedy.csr >cut.csr
t "a truncated request is refused" refused_text 1 'damaged or incomplete' issue cut.csr
t "a certificate is no request" refused_text 1 'is not a certificate request in PEM' issue $CA.crt
t "the path length holds" refused_text 1 'path length' cert issue $CA-sub --issuer $CA-sub.crt --profile ca --request person.csr
t "a leaf issues nothing" refused_text 1 'not that of a CA' cert issue $CA-leaf --issuer $CA-server.crt --profile client --request person.csr
cert issue $CA --self-signed --profile ca --subject /CN=Other | cat - $CA.crt >both.crt
t "two names for the CA are refused" refused_text 2 'has certificates for several subjects' cert issue $CA --issuer both.crt --profile client --request person.csr
t "outlasting the issuer gives a warning" refused_text 0 'certificate expires earlier' issue greedy.csr --days 9000
constrained() { # a root without key usage, for one domain
    printf 'basicConstraints = critical, CA:true\nsubjectKeyIdentifier = 0102\nnameConstraints = permitted;DNS:a.example\n' >old.ext
    key export-public $CA --out ca.pub && openssl x509 -new -subj /CN=Old -force_pubkey ca.pub -key once.key -extfile old.ext -out old.draft &&
        cert sign $CA --in old.draft --out old.crt && cert issue $CA --issuer old.crt --profile server --request "$1" --out under.crt &&
        openssl verify -CAfile old.crt under.crt
}
t "a flawed issuer gives a warning" refused_text 0 'strict verifiers will refuse' constrained nameless.csr
t "name constraints hold" refused_text 1 'permitted subtree violation' constrained leaf.csr
openssl ecparam -name prime256v1 -genkey | openssl ec -conv_form compressed -out short.key 2>/dev/null
openssl req -new -key short.key -subj /CN=a -out short.csr && issue short.csr --out short.crt >/dev/null 2>&1
t "Java reads the certificate for a compressed point" keytool -printcert -file short.crt
t "--from overrides a request's names" refused_text 0 'for CN=host.example' issue greedy.csr --from leaf.csr

limits_of() { openssl x509 -in "$1" -noout -ext subjectKeyIdentifier,basicConstraints,nameConstraints,extendedKeyUsage | sort; }
adopted() { # a root that another program made, and its leaf
    printf '%s\n' basicConstraints=critical,CA:true,pathlen:2 keyUsage=keyCertSign subjectKeyIdentifier=0102 \
        'nameConstraints=permitted;DNS:a.example' extendedKeyUsage=serverAuth >aged.ext
    request aged /CN=Aged && openssl x509 -req -in aged.csr -key aged.key -extfile aged.ext -out aged.crt &&
        cat aged.key aged.crt >aged.pem && key import aged.pem && cert issue aged --request nameless.csr --profile server --out child.crt
}
renews() {
    refused_text 0 'keeps the key identifier' cert issue "$@" --profile ca --out renewed.crt &&
        is "$(limits_of renewed.crt)" "$(limits_of aged.crt)" && strict renewed.crt -partial_chain child.crt
}
t "another program's root is imported" adopted
t "its renewal keeps its leaves and its limits" renews aged --self-signed
t "a renewal that repeats the subject keeps the limits" renews aged --self-signed --subject /CN=Aged
t "a renewal under another issuer keeps the limits" renews $CA --issuer $CA.crt --request aged.csr --from aged.crt
limited() { cert issue "${@:2}" --profile ca --out renewed.crt && limits_of renewed.crt | grep "pathlen:$1"; }
t "--path-length overrides the old one" limited 1 aged --self-signed --path-length 1
said() { cert issue "$@" 2>&1; }
t "a renewal that changes a limit does not claim to keep it" prints_no 'keeps the key' said aged --self-signed --profile ca --extension nameConstraints=
t "a stored certificate of another signer grants nothing" limited 0 $CA --issuer $CA.crt --request aged.csr
t "a purpose that the issuer lacks gives a warning" refused_text 0 'excludes this purpose' cert issue aged --request nameless.csr --profile client
t "that root's certificate is deleted" cert delete aged

signed_part() { openssl asn1parse -in "$1" -strparse 4 -noout -out /dev/stdout | hex; }
approvable() {
    issue greedy.csr --draft --out a.draft && ! strict $CA.crt a.draft && cert sign $CA --issuer $CA.crt --in a.draft --out a.crt &&
        is "$(signed_part a.crt)" "$(signed_part a.draft)" && strict $CA.crt a.crt
}
t "--draft shows exactly what will be signed" approvable
t "without the issuer, a fitting draft is signed with a warning" refused_text 0 'give --issuer' cert sign $CA --in a.draft
t "another key does not sign that draft" refused_text 1 "identifier is not this key's" cert sign $CA-leaf --in a.draft

subject_of() { openssl req -noout -subject "$@"; }
keeps() {
    local given
    request old "$1" || return 1
    for given in "$1" "$(subject_of -in old.csr)" "$(subject_of -in old.csr -nameopt compat)" \
        "$(subject_of -in old.csr -nameopt sep_comma_plus_space,utf8,esc_ctrl)" \
        "$(subject_of -in old.csr -nameopt RFC2253 | cut -d= -f2-)" "$(subject_of -in old.csr -nameopt oneline | cut -d= -f2-)"; do
        is "$(cert request $CA --subject "$given" | subject_of -nameopt RFC2253)" "$(subject_of -in old.csr -nameopt RFC2253)" || { echo "$given"; return 1; }
    done
}
for subject in '/C=DE/O=Bücher AG/CN=shop' /DC=example/UID=7+CN=shop '/CN=*.a/O=Shop, Inc./emailAddress=a@b.c' '/O=C\+\+ "x";/CN=#1 a\/b=東'; do
    t "every form of $subject gives that name" keeps "$subject"
done
for subject in 'C=DE, O=a, CN=b' 'CN=b, O=a, C=DE'; do
    t "$subject begins with the country" is "$(cert request $CA --subject "$subject" 2>/dev/null | subject_of -nameopt RFC2253)" subject=CN=b,O=a,C=DE
done
for subject in 'O=a/CN=b' 'O=a; CN=b' 'CN=a\00b' 'CN=\C3' 'CN=\U00FC' 'CN="a' "CN=a\\"; do
    t "$subject is refused" refused 2 cert request $CA --subject "$subject"
done

# -- the report --
bundle() { # bundle FIRST COUNT: stores certificates of which every tenth has expired
    /usr/bin/python3 - "$@" >bundle.pem <<'PYTHON' && cert import bundle.pem >/dev/null
import datetime, sys
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding
for n in range(int(sys.argv[1]), int(sys.argv[1]) + int(sys.argv[2])):
    key, name = Ed25519PrivateKey.generate(), x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, f"\x1b[2J{n}")])
    builder = x509.CertificateBuilder(name, name, key.public_key(), n, datetime.datetime(2020, 1, 1), datetime.datetime(2099 if n % 10 else 2021, 1, 1))
    names = x509.SubjectAlternativeName([x509.DNSName(f"host{i}.example") for i in range(1 if n % 10 else 30)])
    print(builder.add_extension(names, False).sign(key, None).public_bytes(Encoding.PEM).decode())
PYTHON
}
listing_ms() { local TIMEFORMAT='%3U %3S'; { time cert list >listed; } 2>&1 | awk '{ print int(1000 * ($1 + $2)) }'; }
reported() { admin m1 --json cert expiry | json 'len({r["object"] for r in d["rows"] if r["state"] == "expired"}), len(d["rows"])'; }
t "1,000 certificates are stored" bundle 1 1000
small=$(listing_ms)
t "the report has 100" is "$(reported)" "(100, 100)"
for first in 1001 4001 7001; do t "3,000 more are stored" bundle $first 3000; done
large=$(listing_ms)
t "all are listed" is "$(wc -l <listed)" 10001
t "in linear time ($small ms, then $large ms)" test "$large" -lt $((25 * small))
t "without control characters" prints_no $'\x1b' cat listed
t "the report has 1,000" is "$(reported)" "(1000, 1000)"
printf '[monitoring]\nlisten = 127.0.0.1:%s\n' $((9410 + BASE)) >>"$DIR/m1/ringkeepd.conf"
stop_member m1
MEMBERS=1 t "the member restarts with monitoring" up
counts() { curl -s --noproxy '*' "http://127.0.0.1:$((9410 + BASE))/metrics" | grep -x "ringkeep_stored_certificates_ending $1"; }
t "the metric counts them" wait_ok 200 "the metric" counts 1000
t "one is deleted" cert delete "$(awk 'NR == 2 { print $NF }' listed)"
t "the metric follows" wait_ok 60 "the metric" counts 999
private() {
    cert issue $CA-leaf --self-signed --profile client --subject /CN=hidden --days 1 --out hidden.crt &&
        RINGKEEP_CONF=$DIR/client/ringkeep.conf GNUTLS_PIN=$(cat "$(pin demo)") p11tool --provider "$BUILD/libringkeep-pkcs11.so" --login \
            --write --mark-private --load-certificate hidden.crt --label hidden pkcs11:token=demo &&
        prints_no hidden admin m1 cert expiry && cert list --ending 2 | grep CN=hidden && cert export hidden | cmp - hidden.crt
}
t "a certificate that is a private object is listed and exported" private
t "the keyring is deleted" erase_keyring demo
t "its certificates leave the report" admin m1 cert expiry --check
e2e_finish
