#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key, its public key and its chain are stored once, and a renewal takes effect. entries_long.sh has the rarer cases.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/application_key.sh
. "$here/tests/lib/application_key.sh"
# shellcheck source=tests/lib/entries.sh
. "$here/tests/lib/entries.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1

t "four replicas create a key if it is absent" ends_with '0 0 0 0' ring key create --label once --type rsa:2048 --if-absent
t "they have created one key" has once 'private key,public key'
openssl rand -out data.bin 32
t "one of four imports of a secret key succeeds" ends_with '0 6 6 6' ring key import data.bin --type aes:256
t "the secret key is stored once" has data 'secret key'
t "one of four creations succeeds" ends_with '0 6 6 6' ring key create --label single-run
for i in 1 2 3 4; do new_key "rival$i"; done
t "one of four different keys takes a label" ends_with '0 6 6 6' ring key import 'rival{}.key' --label rival
t "that label has one pair" has rival 'private key,public key'
new_key late && openssl pkey -in late.key -pubout -out late.pub
for file in late.key late.pub "data.bin --type aes:256 --id 07"; do
    # shellcheck disable=SC2086
    t "an import of $file cannot take it" stores_nothing 6 "key with the label 'rival'" ring key import $file --label rival
done
trimmed() { ring key create short && ring key rotate short && ring key config short --min-decryption 2 --min-encryption 2 && ring key trim short 2; }
t "a named key loses the version that has its label" trimmed
t "its name stays taken" stores_nothing 6 "key with the label 'short'" ring key create --label short
t "PKCS#11 still allows a second key under a label" application_key demo single-run

issue root 900 && issue middle 5 root && issue web 5 middle && issue other 5 middle
{ cat root.crt web.key && openssl req -new -key web.key -subj /CN=web && cat middle.crt web.crt; } >web.pem
t "an import names a request in the file" refused_text 0 'block 3 \(CERTIFICATE REQUEST\).*left out' ring key import web.pem
t "the certificate after the request is stored" serves web
t "another key's certificate is refused under this label" stores_nothing 1 "public key of 'web'" ring cert import other.crt --label web --replace
issue middle 500 root && issue web 400 middle && cat root.crt middle.crt web.crt >renewed.pem
t "without --replace, a second certificate is refused" stores_nothing 6 'already has certificate.*--replace' ring cert import web.crt
t "a chain in reverse order replaces the old one" ring cert import renewed.pem --replace
for name in web middle root; do t "only the current certificate of '$name' is left" serves $name; done
t "repeating the renewal changes nothing" stores_nothing 0 'already had 3' ring cert import renewed.pem --replace
dated() { # START END: writes dated.crt for the key 'web'
    : >index && printf '[ca]\ndefault_ca=d\n[d]\ndatabase=index\nserial=serial\npolicy=p\n[p]\nCN=supplied\n' >ca.cnf &&
        openssl ca -batch -config ca.cnf -cert middle.crt -keyfile middle.key -md sha256 -rand_serial -outdir . -notext \
            -in <(openssl req -new -key web.key -subj /CN=web) -startdate "${1}0101000000Z" -enddate "${2}0101000000Z" -out dated.crt
}
replace_dated() { dated "$@" && ring cert import dated.crt --replace; }
t "an expired certificate does not replace a valid one" stores_nothing 1 'replacement has expired' replace_dated 2001 2002
t "a future certificate does not replace a valid one" stores_nothing 1 'is not valid yet' replace_dated 2090 2091
t "a CU is created" add_crypto_user
issue middle 600 root && issue web 500 middle && cat web.crt middle.crt >renewed.pem
t "the CU renews the chain" ring cert import renewed.pem --label web --replace --role cu
for name in web middle; do t "the CU's '$name' has taken effect" serves $name; done
cat other.key other.crt >other.pem
t "the CU's import of a key stores no part of the entry" stores_nothing 1 'nothing was stored' ring key import other.pem --role cu
t "cert import names the key that it leaves out" refused_text 0 "left out; 'ringkeep key import' stores keys" ring cert import other.pem
{ cat other.key && openssl genrsa 512; } >weak.pem
t "a file whose second key is refused stores nothing" stores_nothing 1 'nothing was stored' ring key import weak.pem

issue ca 9 root && issue leaf 5 ca && cat ca.key ca.crt >ca.pem
t "an intermediate CA is imported" ring key import ca.pem
t "a certificate that it has issued is imported" ring cert import leaf.crt
t "destroying the CA's key keeps its certificate" refused_text 0 "stays, because the chain of 'leaf'" ring key destroy ca
t "nothing else of the CA is left" has ca certificate
t "the leaf has its chain" is "$(ring cert export leaf)" "$(cat leaf.crt ca.crt root.crt)"
unused_ca() { ring key import ca.pem && ring cert delete leaf && ring key destroy ca && has ca ''; }
t "an unused CA's certificate is destroyed with its key" unused_ca
named_ca() {
    ring key create signer --type ec:P-256 && ring key config signer --deletion allow &&
        ring cert issue signer --self-signed --profile ca --subject /CN=Authority --days 9 --out signer.crt &&
        ring cert import signer.crt --label signer --replace && openssl req -new -key leaf.key -subj /CN=sub -out sub.csr &&
        ring cert issue signer --request sub.csr --profile ca --days 5 --out sub.crt && ring cert import sub.crt
}
t "a named key issues a certificate" named_ca
cat leaf.key signer.crt >with_issuer.pem
t "a key import finds an issuer under its key's names" refused_text 0 'already had 1 ' ring key import with_issuer.pem
t "that issuer is not stored again" has Authority ''
t "the named key is destroyed" ring key destroy signer
t "that certificate has its chain" is "$(ring cert export sub)" "$(cat sub.crt signer.crt)"
mislabeled() { # NAME: gives the key a certificate with the label 'reply', and destroys the key
    ring cert issue "$1" --self-signed --profile server --subject /CN=a --out reply.crt && ring cert import reply.crt &&
        ring key destroy "$1" 2>said && has reply certificate &&
        ring key destroy "$(sed -n "s/.*'reply' is left out.* with //p" said)" && has reply ''
}
t "an ordinary key is created" ring key create --label plain
t "its destruction names a certificate with another label" mislabeled plain
deletable() { ring key create "$1" --type ec:P-256 && ring key config "$1" --deletion allow; }
t "a named key is created" deletable versioned
t "its destruction names one too" mislabeled versioned

usages() { p11 --login --pin "$(cat "$(pin demo)")" -O --type privkey | grep -A2 "label: *$1\$" | sed -n 's/ *Usage: *//p'; }
gets() { ring key create --type ec:P-256 "${@:2}" && is "$(usages "${*: -1}")" "$1"; }
t "an imported EC key signs and derives" is "$(usages web)" 'sign, derive'
t "a generated EC key signs and derives" gets 'sign, derive' --label both
t "a named EC key signs and derives" gets 'sign, derive' named
t "the KRSO allows one purpose for each key" krso --policy multipurpose=0
t "a generated EC key then only signs" gets sign --label single
t "a named EC key then only signs" gets sign named-single
t "an EC key can still be imported" ring key import other.key
e2e_finish
