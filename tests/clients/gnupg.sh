#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# GnuPG: gpgsm signs and decrypts with a key in the PKCS#11 token, using gnupg-pkcs11-scd as its smart card daemon.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
write_openssl_conf
t "an RSA key pair is generated" pair rsa:2048 rsa 01
cat >>openssl.cnf <<END
[user]
basicConstraints = critical,CA:true
keyUsage = critical,digitalSignature,nonRepudiation,keyCertSign
subjectAltName = email:user@example.org
END
t "the RSA key self-signs a certificate" ssl req -new -x509 -engine pkcs11 -keyform engine -key "$(key_uri rsa)" -subj /CN=user -days 30 -extensions user -out user.pem
openssl x509 -in user.pem -outform DER -out user.der
t "the certificate is stored beside its key" user --write-object user.der --type cert --label rsa --id 01
GNUPGHOME=$(mktemp -d /tmp/gnupg.XXXXXX) # socket paths must be short
export GNUPGHOME
pin_entry() { # prints a pinentry program that reads the PIN file
    cat <<END
#!/bin/sh
echo OK
while read -r word rest; do
    case \$word in
    GETPIN) printf 'D %s\nOK\n' "\$(cat '$PIN_FILE')" ;;
    BYE) echo OK; exit 0 ;;
    *) echo OK ;;
    esac
done
END
}
pin_entry >pinentry && chmod 700 pinentry
printf 'scdaemon-program %s\npinentry-program %s/pinentry\nallow-mark-trusted\n' "$(command -v gnupg-pkcs11-scd)" "$WORK" >"$GNUPGHOME/gpg-agent.conf"
printf 'providers p1\nprovider-p1-library %s\nlog-file %s/scd.log\n' "$MODULE" "$WORK" >"$GNUPGHOME/gnupg-pkcs11-scd.conf"
printf 'disable-crl-checks\ndisable-dirmngr\n' >"$GNUPGHOME/gpgsm.conf"
printf '%s S relax\n' "$(openssl x509 -in user.pem -noout -fingerprint -sha1 | sed 's/.*=//')" >"$GNUPGHOME/trustlist.txt"
gpg_end() {
    gpgconf --kill all >/dev/null 2>&1
    rm -rf "$GNUPGHOME"
    client_end
}
trap gpg_end EXIT
agent() { within gpg-connect-agent --homedir "$GNUPGHOME" "$@" /bye; }
learns() { agent 'SCD LEARN --force' | tee /dev/stderr | grep -q KEYPAIRINFO; }
t "the smart card daemon finds the key" learns
imports() { within gpgsm --batch --import user.pem && within gpgsm --batch --learn-card && within gpgsm -K | tee /dev/stderr | grep -q 'CN=user'; }
t "gpgsm has the certificate and its key" imports
grip() { agent 'SCD LEARN --force' | grep -q "$(within gpgsm -K --with-colons | awk -F: '$1 == "grp" { print $10; exit }')"; }
t "gpgsm and the smart card daemon report the same keygrip" grip
echo text >text
signs() { within gpgsm --batch --yes --local-user user@example.org --detach-sign -o text.p7 text && within gpgsm --batch --verify text.p7 text; }
t "gpgsm signs and verifies" signs
by_openssl() { openssl cms -verify -binary -purpose any -inform DER -in text.p7 -content text -CAfile user.pem -certfile user.pem -out back && cmp back text; }
# gpgsm encodes a card's signature as an integer, which gains a zero byte if its top bit is set. OpenSSL accepts only
# the modulus's length, so the text is changed until its signature has that length.
signs_in_256_bytes() {
    for _ in {1..40}; do
        echo text >>text && signs || return
        if openssl asn1parse -inform DER -in text.p7 | grep 'OCTET STRING' | tail -n 1 | grep 'l= 256 '; then return; fi
    done
    return 1
}
t "gpgsm makes a signature of the modulus's length" signs_in_256_bytes
t "openssl verifies gpgsm's signature" by_openssl
decrypts() {
    openssl cms -encrypt -aes256 -binary -outform DER -in text -out text.enc user.pem && within gpgsm --batch --yes -d -o back text.enc && cmp back text
}
t "gpgsm decrypts what openssl encrypted" decrypts
e2e_finish
