#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Renewals of shared issuers, concurrent renewals, HA groups, Java, unusual files and large bundles.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/entries.sh
. "$here/tests/lib/entries.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters start" two_clusters
t "the HA group is created" make_group
cd "$DIR" || exit 1
umask 077
printf changeit >pass && printf mistaken >wrong
entry='certificate,private key,public key'

# -- through an HA group --
issue root 900 && issue middle 5 root && issue web 5 middle && cat web.key web.crt middle.crt root.crt >web.pem
t "replicas create a key through the group" ends_with '0 0 0 0' grouped key create demo-ha --label once --type rsa:2048 --if-absent
t "both clusters have one such key" both has once 'private key,public key'
t "an entry is imported through the group" grouped key import demo-ha web.pem
cp middle.crt outdated.crt && issue middle 50 root && issue web 40 middle && cat web.crt middle.crt >chain.pem
t "its chain is replaced through the group" grouped cert import demo-ha chain.pem --label web --replace
for name in web middle; do t "both clusters have only the new '$name'" both serves $name; done
issue web 41 middle
t "four replicas renew through the group" ends_with '0 0 0 0' grouped cert import demo-ha web.crt --replace
t "both clusters have that certificate once" both serves web
t "the group's members agree" grouped hagroup list demo-ha --check

# -- renewals --
renews() { cat "$@" >chain.pem && ring cert import chain.pem --replace; }
for i in 1 2 3 4; do issue web "4$i" middle && cp web.crt "web$i.crt"; done
t "four different renewals run at once" ends_with '0 0 0 0' ring cert import 'web{}.crt' --replace
t "one of their certificates is left" has web "$entry"
t "a CU is created" add_crypto_user
t "a client with STC is registered" register_secure
t "four CUs renew at once over STC" ends_with '0 0 0 0' secure cert import demo 'web{}.crt' --replace --role cu
t "one of the CUs' certificates is left" has web "$entry"
issue middle 60 root
t "an intermediate is renewed alone" renews middle.crt
t "a chain with the outdated intermediate is reported" refused_text 0 'has a newer certificate' renews web.crt outdated.crt
t "the renewed intermediate stays" serves middle
t "a file with two certificates for the key is refused" stores_nothing 1 'several certificates' renews web1.crt web2.crt
issue shop 5 middle && cat shop.key shop.crt middle.crt >shop.pem
t "a key is imported without its chain" ring key import shop.key
t "importing the full file adds the rest" ring key import shop.pem
t "a third import is a duplicate" stores_nothing 6 'already contains' ring key import shop.pem
issue next 90 root && issue web 80 next && issue shop 80 next && cat shop.key shop.crt >shop.pem
t "key import of a renewed file names the right command" stores_nothing 6 'cert import --replace' ring key import shop.pem
t "one key moves to another issuer" renews web.crt next.crt
t "the issuer that the other key needs stays" serves middle
t "the other key follows" renews shop.crt
t "the unused issuer is removed" has middle ''
t "the root stays" serves root
issue stranger 9 && cat stranger.key stranger.crt >stranger.pem
t "another key with its certificate cannot take the label" stores_nothing 6 'another key has the label' ring key import stranger.pem --label web
store_private() {
    RINGKEEP_CONF=$DIR/client/ringkeep.conf GNUTLS_PIN=$(cat "$(pin demo)") foreign p11tool --provider "$BUILD/libringkeep-pkcs11.so" \
        --login --write --mark-private --load-certificate hidden.crt --label hidden pkcs11:token=demo
}
issue hidden 5 root
t "an application stores a private certificate" store_private
issue hidden 50 root
t "a CU cannot replace it" stores_nothing 1 'as the KRCO .--role krco' ring cert import hidden.crt --replace --role cu
t "the private certificate is replaced" refused_text 0 'removed the old' renews hidden.crt
t "its successor has its label" has hidden certificate
t "its successor is private" prints_no hidden p11 -O --type cert
rekey() { rm "$1.key" && issue "$@"; }
rekey next 90 root && issue web 80 next && issue shop 80 next
t "both keys move to their issuer's new key" renews web.crt shop.crt next.crt
t "the issuer's old certificate is removed" serves next

# -- forms of files --
form() { # NAME COMMAND...: COMMAND converts a new key and certificate, which must then both be stored
    issue "$1" 9 && cat "$1.key" "$1.crt" >in.pem && "${@:2}" in.pem >"$1.file" &&
        ring key import "$1.file" --file-pin-file pass && has "$1" "$entry"
}
p12() { openssl pkcs12 -export -passout file:pass "$@"; }
t "indented PEM is read" form indented sed 's/^/    /'
t "PEM with blanks for line breaks is read" form blanks paste -sd' '
t "PEM without line breaks is read" form joined paste -sd'\0'
t "PEM in a JSON string is read" form escaped jq -Rs .
t "PKCS#12 without a MAC is read" form nomac p12 -nomac -certpbe AES-128-CBC -in
t "PKCS#12 without encryption is read" form plain p12 -nomac -certpbe NONE -keypbe NONE -in
t "PKCS#12 with an empty password is read" form empty p12 -legacy -passout pass: -in
t "a wrong password is reported without a MAC" refused_text 4 'password is wrong' ring key import nomac.file --file-pin-file wrong
openssl genpkey -quiet -algorithm RSA-PSS -out pss.key
t "an RSA-PSS key is paired with its certificate" form pss cat
openssl genpkey -algorithm ED25519 -out v2.key
last32() { openssl pkey -in v2.key -outform DER "$@" | tail -c 32 | hex; }
unhex <<<"3051020101300506032b657004220420$(last32)812100$(last32 -pubout)" >v2.der
t "a PKCS#8 v2 key is read" ring key import v2.der
t "it has the right public key" is "$(ring key export-public v2)" "$(openssl pkey -in v2.key -pubout)"
for format in DER PEM; do
    issue web 70 next && openssl crl2pkcs7 -nocrl -certfile next.crt -certfile web.crt -outform $format -out web.p7b
    t "a .p7b file in $format is read" ring cert import web.p7b --replace
    t "the leaf of the $format file is stored" serves web
done
openssl pkcs8 -topk8 -in web.key -passout file:pass -outform DER | hex | sed s/60864801650304012a/60864801650304017f/ | unhex >unknown.der
openssl ec -in web.key -aes128 -passout file:pass 2>/dev/null | sed s/AES-128/NEW-128/ >unknown.pem
p12 -legacy -in in.pem -out legacy.p12
for file in unknown.der unknown.pem legacy.p12; do
    OPENSSL_MODULES=$DIR t "the cipher of $file is reported" refused_text 1 'OpenSSL lacks.*on Linux with the legacy provider' ring key import $file --file-pin-file pass
done
new_key a && ssh-keygen -qt ed25519 -N '' -f b.key && cat a.key b.key >two.pem
for edit in 3d '$d' '1s/^-//' '3s/^./"/'; do
    { cat a.key && sed "$edit" web.crt && cat root.crt; } >damaged.pem
    t "a block damaged by $edit refuses the file" stores_nothing 1 'PEM block 2' ring key import damaged.pem
done
t "a file with two keys is imported" ring key import two.pem
t "the second key has its own label" has two-2 'private key,public key'
printf '[req]\nstring_mask = default\ndistinguished_name = dn\n[dn]\n' >old.cnf
for name in Müller 東京; do OPENSSL_CONF=old.cnf issue $name 9; done
issue first 9 && cat first.crt Müller.crt 東京.crt >$'caf\xe9.pem'
t "names in Latin-1 and UCS-2 are imported" ring cert import $'caf\xe9.pem'
for name in 'caf?' Müller 東京; do t "the label $name is UTF-8" has "$name" certificate; done

# -- Java --
kt() { foreign keytool -J-XX:TieredStopAtLevel=1 "$@"; }
keystore() { kt -storetype PKCS12 -storepass:file pass -keystore java.p12 "$@"; }
java_keys() {
    keystore -genkeypair -keyalg EC -alias release -dname CN=one && keystore -genkeypair -keyalg EC -alias upload -dname CN=two &&
        keystore -genseckey -keyalg AES -keysize 256 -alias data && keystore -genseckey -keyalg HmacSHA256 -keysize 256 -alias mac &&
        ring key import java.p12 --file-pin-file pass &&
        has release "$entry" && has upload "$entry" && has data 'secret key' && has mac 'secret key'
}
java_chain() {
    printf 'name = t\nlibrary = %s\nslotListIndex = 0\n' "$BUILD/libringkeep-pkcs11.so" >java.cfg
    RINGKEEP_CONF=$DIR/client/ringkeep.conf kt -list -rfc -alias web -keystore NONE -storetype PKCS11 -storepass:file "$(pin demo)" \
        -addprovider SunPKCS11 -providerArg java.cfg | tr -d '\r' | sed -n '/BEGIN/,/END/p' | cmp - <(cat web.crt next.crt root.crt)
}
if command -v keytool >/dev/null; then
    t "every entry of a Java keystore is stored under its alias" java_keys
    t "the keystore is not stored twice" stores_nothing 6 'already contains' ring key import java.p12 --file-pin-file pass
    t "Java finds the renewed chain" java_chain
    keystore -genseckey -keyalg DESede -alias old 2>/dev/null
    t "an unsupported secret key is named" stores_nothing 1 "entry 'old'" ring key import java.p12 --file-pin-file pass
else
    skip "Java keystores" "keytool is not installed"
fi

# -- bundles --
bundle() { # FIRST COUNT: copies of the system's roots, which differ in their signatures
    python3 -c '
import re, ssl, sys
roots = re.findall("-----BEGIN.*?END CERTIFICATE-----", open("/etc/ssl/certs/ca-certificates.crt").read(), re.S)
for copy in range(int(sys.argv[1]), int(sys.argv[1]) + int(sys.argv[2])):
    for der in map(ssl.PEM_cert_to_DER_cert, dict.fromkeys(roots)):
        print(ssl.DER_cert_to_PEM_cert(der[:-1] + bytes([der[-1] ^ copy])))' "$@" >"bundle$2.pem"
}
imports_all() { # COUNT: also records the processor time
    local TIMEFORMAT='%U + %S'
    { time ring cert import "bundle$1.pem" --json >rows.json 2>notes; } 2>"cost$1" &&
        is "$(jq '.rows | length' rows.json)" "$(grep -c BEGIN "bundle$1.pem")"
}
bundle 0 1
t "the system's CA bundle is imported" imports_all 1
# Both measured imports compare each certificate with a stored one for the same key, which the first did not have to.
bundle 11 1 && bundle 1 10
t "a renewal of that bundle is imported" imports_all 1
t "ten times that bundle is imported" imports_all 10
echo "# processor seconds: $(cat cost1), and $(cat cost10)"
t "the cost grows in proportion" jq -en "($(cat cost10)) < 25 * ($(cat cost1))"
e2e_finish
