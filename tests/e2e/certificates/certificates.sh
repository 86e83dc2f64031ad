#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The life of a certificate on the command line: requested, issued, stored, reported, renewed, revoked and deleted.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/certificates.sh
. "$here/tests/lib/certificates.sh"
MEMBERS=1 t "a member is up" up
mkdir -m 700 "$DIR/files" && cd "$DIR/files" || exit 1
shows() { refused_text 0 "$@"; }

t "a root is made" root ca ec:P-384
t "a server's key is made" key create --label tls
t "it is requested" cert request tls --subject 'subject=C = DE, O = "Shop, Inc.", CN = shop' --san shop.example --san ::1 --out tls.csr
for name in a..example 10.0.0.256; do t "the name $name is refused" refused_text 2 'invalid --san' cert request tls --subject /CN=a --san $name; done
issue() { cert issue ca --request tls.csr --profile server "$@"; }
t "issuing needs the CA's certificate" refused_text 5 "the CA's certificate is not stored with" issue
t "the root is stored" cert import ca.crt
t "nothing expires yet" admin m1 cert expiry --check
t "the certificate is issued" shows 'serial number .*shop.example' issue --days 5 --out tls.crt
t "it passes strict verification" strict ca.crt -purpose sslserver -verify_hostname shop.example tls.crt
t "a key without a certificate says so" refused_text 5 'has no readable certificate' cert export tls
t "the certificate is stored" cert import tls.crt

ends=$(date -u +%F -d "$(openssl x509 -in tls.crt -noout -enddate | cut -d= -f2)")
facts="$ends.*CN=shop,O=Shop., Inc.,C=DE +DNS:shop.example IP:::1"
t "cert list gives expiry, subject and names, and exits with 8" refused_text 8 "$facts" cert list --check
t "cert expiry gives them without a login" refused_text 8 "stored +demo +$facts" admin m1 cert expiry --check
t "a shorter horizon finds nothing" admin m1 cert expiry --check --ending 4
t "an invalid one is refused" refused_text 2 "ending must be a number of days" admin m1 cert expiry --ending soon
t "a long one includes the CA and the clients" is "$(admin m1 --json cert expiry --ending 9000 | json 'sorted({r["kind"] for r in d["rows"]})')" "['ca', 'client', 'stored']"
t "app show gives them" shows "$facts" admin m1 app show "$(admin m1 --json app list | json 'd["rows"][0]["name"]')"
t "key show gives them" is "$(key show tls --json | json 'd["certificate_ends"][:10] + d["certificate_names"]')" "${ends}DNS:shop.example IP:::1"
t "cert show gives the chain" is "$(cert show tls --json | json '[r["serial"] for r in d["rows"]]')" "['$(serial_of tls.crt)', '$(serial_of ca.crt)']"
t "cert export writes it" is "$(cert export tls)" "$(cat tls.crt ca.crt)"
t "--out - is standard output" cmp <(cert export tls --out -) <(cat tls.crt ca.crt)
t "it carries nothing else, even with --json" cmp <(key export-public tls --out - --json) <(openssl x509 -in tls.crt -noout -pubkey)
t "a request goes there" openssl req -noout -verify -in <(cert request tls --out -)
client sign demo tls --in ca.crt --out - --pin-file "$(pin demo)" >signature
t "a signature goes there" openssl dgst -sha256 -verify <(key export-public tls) -signature signature ca.crt
t "an HMAC key is made" key create --label mac --type hmac:256
mac() { client hmac demo mac --in ca.crt --pin-file "$(pin demo)" "$@"; }
t "an HMAC goes there" is "$(mac --out - | od -An -v -tx1 | tr -d ' \n')" "$(mac || echo failed)"
t "no file is named -" test ! -e ./-

body() { openssl req -noout -text -reqopt no_sigdump; }
cat ca.crt tls.crt | sed 's/$/\r/' | iconv -t UTF-16 >chain.pem
t "a request copies the stored certificate" is "$(cert request tls | body)" "$(body <tls.csr)"
t "--from copies the leaf of a file in UTF-16" is "$(cert request tls --from chain.pem | body)" "$(body <tls.csr)"
beside() { # LABEL FILE: PKCS#11 stores a second certificate for the key
    RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo --login \
        --pin "$(cat "$(pin demo)")" --write-object "$2" --type cert --label "$1" \
        --id "$(key list --objects --json | json "[r['id'] for r in d['rows'] if r['label'] == '$1'][0]")"
}
renew() { issue --out new.crt && beside tls new.crt; }
t "a second certificate is stored" renew
t "cert show warns of the old one" shows 'and programs may use an older one' cert show tls
t "cert delete does not choose between them" refused_text 2 'has several certificates, so nothing' cert delete tls
t "the old one is deleted" cert delete "$(cert list --ending 30 --json | json 'd["rows"][0]["object"]')"
t "the report is clear again" admin m1 cert expiry --check
replace_with() { cert import "$1" --replace 2>&1; }
t "a replacement that expires earlier gets a warning" shows 'expires before the old one' replace_with tls.crt
t "one that expires later gets none" prints_no warning replace_with new.crt

stand_in ca && request sub /CN=Issuing
printf 'basicConstraints = critical, CA:true\nkeyUsage = critical, keyCertSign\nsubjectKeyIdentifier = hash\nauthorityKeyIdentifier = keyid, issuer:always\n' >sub.ext
openssl x509 -req -in sub.csr -CA once.crt -CAkey once.key -extfile sub.ext -out sub.draft 2>/dev/null
t "a draft is signed" cert sign ca --in sub.draft --out sub.crt
t "it has the root's identifier, not the throwaway key's" strict ca.crt sub.crt
t "the wrong key is refused" refused_text 1 'names another issuer' cert sign tls --in sub.draft --out wrong.crt
t "a key's certificate is deleted" shows 'deleted certificate' cert delete tls
t "the wrong key is refused without a certificate of its own" refused_text 1 "issuer is for another key" cert sign tls --in sub.draft --out wrong.crt
t "the wrong key is refused for a root" refused_text 1 'self-signed, but for another key' cert sign tls --in ca.crt --out wrong.crt
t "the wrong key is refused with --issuer" refused_text 1 'has no certificate for the key' cert sign tls --in sub.draft --issuer ca.crt --out wrong.crt
t "no refusal wrote a file" test ! -e wrong.crt

revoke() { draft_list ca "$(serial_of tls.crt)" && cert sign ca --in crl.draft --out ca.crl; }
t "a revocation list is signed" revoke
t "it revokes one certificate" refused_text 2 'certificate revoked' strict ca.crt -crl_check -CRLfile ca.crl tls.crt
t "the other certificate stays valid" strict ca.crt -crl_check -CRLfile ca.crl new.crt

foreign_ca() { # LABEL: imports LABEL.key with a certificate that OpenSSL makes
    openssl req -x509 -key "$1.key" -subj "/O=Bücher/CN=$1" -utf8 -addext keyUsage=keyCertSign,cRLSign -out "$1.crt" &&
        cat "$1.key" "$1.crt" >"$1.pem" && key import "$1.pem"
}
works() { # LABEL: signs its own certificate, a request and a revocation list
    cert sign "$1" --in "$1.crt" --out again.crt && cert issue "$1" --request tls.csr --profile server --out leaf.crt &&
        draft_list "$1" && cert sign "$1" --in crl.draft --out leaf.crl && strict again.crt -crl_check -CRLfile leaf.crl leaf.crt
}
pss_ca() { openssl genpkey -quiet -algorithm RSA-PSS -out "$1.key" "${@:2}" && foreign_ca "$1" && works "$1"; }
t "a CA with an RSA-PSS key works" pss_ca pss
t "its restrictions are obeyed" pss_ca pss384 -pkeyopt rsa_pss_keygen_md:sha384 -pkeyopt rsa_pss_keygen_mgf1_md:sha384 -pkeyopt rsa_pss_keygen_saltlen:50
t "another hash for MGF1 is obeyed" pss_ca mixed -pkeyopt rsa_pss_keygen_md:sha256 -pkeyopt rsa_pss_keygen_mgf1_md:sha1
t "a choice against them is refused" refused_text 1 'demands another padding or hash' cert sign pss384 --in pss384.crt --hash sha256
t "a renewal keeps them" shows 'this renews the stored certificate' changes 'serial number|validity' pss384.crt issue pss384 --self-signed --profile ca
openssl ecparam -name prime256v1 -genkey | openssl ec -conv_form compressed -out short.key 2>/dev/null
t "a compressed point gets a warning" shows 'Java cannot open' foreign_ca short
t "that CA works" works short

rekey() { # LABEL: stores a leaf under a new intermediate, whose subject is always the same
    request "$1" /CN=Twin && cert issue ca --request "$1.csr" --profile ca --out "$1.crt" &&
        request "$1-leaf" "/CN=$1" && openssl x509 -req -in "$1-leaf.csr" -CA "$1.crt" -CAkey "$1.key" | cat - "$1.crt" >"$1.pem" && cert import "$1.pem" 2>&1
}
t "an intermediate is stored without a warning" prints_no Java rekey first
t "a second with its subject gets one" shows 'Java may build the wrong chain' rekey second

request aged /CN=Aged
printf 'basicConstraints = critical, CA:true\nkeyUsage = keyCertSign\nsubjectKeyIdentifier = 0102\n' >aged.ext
openssl x509 -req -in aged.csr -CA once.crt -CAkey once.key -extfile aged.ext -out aged.crt 2>/dev/null
reissue() { cert issue ca --request aged.csr --profile ca --out "$@" 2>&1; }
t "an unknown intermediate gets advice" shows 'if this renews a CA' reissue changed.crt
t "its certificate from another issuer is stored" cert import aged.crt
t "a renewal that changes its key identifier warns" shows 'has another key identifier' reissue changed.crt
t "a renewal with --from does not warn" prints_no 'another key identifier' reissue kept.crt --from aged.crt
t "an import that keeps the identifier does not warn" prints_no 'another key identifier' replace_with kept.crt
t "an import that changes it warns" shows 'now has another key identifier' replace_with changed.crt

request team /CN=Team -addext extendedKeyUsage=codeSigning && request next /CN=Team
t "what a request does not get is named" shows 'not taken from the request: extendedKeyUsage: Code Signing' \
    cert issue ca --request team.csr --profile ca --hash sha512 --out team.crt --extension 'nameConstraints=critical,permitted;DNS:team.example' \
    --extension crlDistributionPoints=URI:http://pki.example/ca.crl --extension 'authorityInfoAccess=OCSP;URI:http://ocsp.example' --extension certificatePolicies=1.2.3
flat() { openssl x509 -in "$1" -noout -text | tr -d '\n'; }
t "the hash and extensions are as chosen" shows 'with-SHA512.*DNS:team.example.*ca.crl.*ocsp.example.*Policy: 1.2.3' flat team.crt
renewal() { changes "serial number|validity$1" team.crt issue ca --from team.crt --request "${@:2}"; }
t "a renewal keeps them all" renewal '' team.csr
t "a renewal with a new key keeps them" shows 'old certificate has another key,' renewal '|public key|subjectKeyIdentifier' next.csr --profile ca
t "one can be removed" shows 'removed crlDistributionPoints: .*ca.crl' renewal '|crlDistributionPoints' team.csr --extension crlDistributionPoints=
t "that CA is stored" cert import team.crt
t "a request with only its name inherits nothing" shows 'an old certificate with this subject is not renewed' changes '.*' team.crt issue ca --request next.csr --profile ca
t "a draft keeps its algorithm" changes '' team.crt sign ca --in team.crt
t "the padding can be chosen" cert issue pss --self-signed --profile client --subject /CN=a --mechanism SHA384_RSA_PKCS_PSS --draft --out pss.draft
t "the draft has it" shows 'rsassaPss.*sha384' flat pss.draft
t "signing the draft keeps its padding" changes '' pss.draft sign pss --in pss.draft
t "two choices are refused" refused_text 2 'includes the hash, as in' cert sign ca --in team.crt --mechanism ECDSA_SHA256 --hash sha384
t "a name that linters reject gets a warning" shows 'ends with a dot' issue --san example.com.

# -- files that this CA's key did not sign --
forge() { # forge NAME SUBJECT EXTENSION...: a certificate for team.key from the throwaway key
    printf '%s\n' "${@:3}" >"$1.ext" && stand_in "$2" && openssl x509 -req -in team.csr -CA once.crt -CAkey once.key -extfile "$1.ext" -out "$1.crt"
}
from() { cert issue ca --request team.csr --from "$1.crt" --out from.crt "${@:2}"; }
yields() { from "${@:2}" && flat from.crt | grep -E "$1"; }
drops() { from "${@:2}" && prints_no "$1" flat from.crt; }
OTHER=(subjectAltName=DNS:team.example 'extendedKeyUsage=serverAuth,clientAuth' 'keyUsage=digitalSignature,nonRepudiation' certificatePolicies=1.2.3
    'authorityInfoAccess=OCSP;URI:http://ocsp.other.invalid' crlDistributionPoints=URI:http://other.invalid/a.crl 1.2.3.4=DER:0500)
t "another CA's certificate is made" forge other Other "${OTHER[@]}"
t "one that names this CA is made" forge named ca "${OTHER[@]}"
for file in other named; do
    t "$file: a profile decides the usages, and no address is passed on" drops 'other.invalid|Client Auth|Non Rep|Policy' $file --profile server
done
t "one with further rights is made" forge rights Other subjectAltName=DNS:team.example 1.3.6.1.4.1.311.25.2=DER:0500 1.2.3.5=critical,DER:0500 \
    'subjectInfoAccess=caRepository;URI:http://other.invalid'
t "a profile drops those too" drops 'other.invalid|311\.25\.2|NTDS|1\.2\.3\.5' rights --profile server
t "names and private extensions are kept" yields 'DNS:team.example.*Server Auth|Server Auth.*DNS:team.example' other --profile server
t "the result has the private extension" shows '1.2.3.4' flat from.crt
t "without a profile, the usages are kept" yields 'Client Auth' other
t "the addresses are not" prints_no other.invalid flat from.crt
t "an address is kept on request" yields 'other.invalid/a.crl' other --profile server --extension crlDistributionPoints=keep
t "the other one is not" prints_no ocsp.other flat from.crt
t "a missing one cannot be kept" refused_text 2 'cannot be kept' from other --extension freshestCRL=keep
t "the signer is always questioned" shows "the key 'ca' did not sign other.crt$" from other
t "a CA's certificate is forged" forge forged ca basicConstraints=CA:true "${OTHER[@]:4}"
t "it gives no CA" refused_text 1 "claims a CA's rights" from forged
t "a profile makes one, with a warning" shows 'names this CA as its issuer; it may be forged' from forged --profile ca
t "that CA has the profile's usages" shows 'CA:TRUE.*Certificate Sign' flat from.crt
t "it has none of the addresses" prints_no other.invalid flat from.crt
t "the forger's root is stored" cert import once.crt --label forger
t "that changes nothing without its key" refused_text 1 "claims a CA's rights" from forged
t "its key is imported" key import once.key --label former
t "a former key's certificate is renewed" shows 'another CA key of this keyring did' yields 'CA:TRUE.*other.invalid' forged
t "a responder's certificate is forged" forge responder ca extendedKeyUsage=OCSPSigning
t "it gives no responder" refused_text 1 "claims a CA's rights" from responder

# -- placeholders --
serials() { cert list --json | json '" ".join(sorted(r["serial"] for r in d["rows"] if r["label"] == "'"$1"'"))'; }
holds_place() { # holds_place LABEL FIRST-SUBJECT SUBJECT OPTION...: OpenSSL's defaults give both certificates CA:TRUE
    request "$1" "$2" && key import "$1.key" --label "$1" && openssl req -x509 -key "$1.key" -subj "$2" -out "$1.self" && cert import "$1.self" --label "$1" &&
        openssl req -x509 -key "$1.key" -subj "$3" -CA once.crt -CAkey once.key -out "$1.crt" "${@:4}"
}
replaces() { cert import "$1.crt" --label "$1" --replace && is "$(serials "$1")" "$(serial_of "$1.crt")"; }
t "a placeholder is stored" holds_place one /CN=one /CN=one.example
t "the issued certificate is stored beside it" beside one one.crt
t "--replace then removes the placeholder" replaces one
t "a placeholder has the final subject" holds_place two /CN=two /CN=two -addext subjectAltName=DNS:two.example
t "that placeholder is replaced too" replaces two
t "a placeholder has a host's name" holds_place host /CN=host.example /CN=host.example
t "that name suffices to replace it" replaces host
t "a placeholder gives no CA, although its key is in the keyring" refused_text 1 "claims a CA's rights" cert issue ca --request host.csr --from host.self
by_placeholder() {
    printf 'basicConstraints=CA:true\n' >sub.ext && openssl x509 -req -in team.csr -CA host.crt -CAkey host.key -extfile sub.ext -out sub.crt && from sub
}
t "a certificate that a placeholder's key has signed gives no CA" refused_text 1 "claims a CA's rights" by_placeholder
t "a placeholder has a name without a domain" holds_place tomcat /CN=tomcat /CN=tomcat
t "it is replaced" replaces tomcat
t "it gives no CA" refused_text 1 "claims a CA's rights" cert issue ca --request tomcat.csr --from tomcat.self
t "a root is named like a host" holds_place dotted /CN=ca.example.com /CN=ca.example.com
t "it is kept" shows "kept this CA's certificate" cert import dotted.crt --replace
t "a root has no key usage" holds_place bare '/CN=Bare CA' '/CN=Bare CA'
t "it stays beside its cross-certificate" shows "kept this CA's certificate" cert import bare.crt --replace
e2e_finish
