#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Java's SunPKCS11: keytool, jarsigner, and a program that goes through JCA.
# policies: raw_rsa=1 readable_derived=1 sha1_sign=1
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
# Java's own templates set few attributes, so the configuration supplies the key usages.
cat >p11.cfg <<END
name = hsm
library = $MODULE
slotListIndex = 0
attributes(generate, CKO_PRIVATE_KEY, *) = {
  CKA_SIGN = true
  CKA_PRIVATE = true
  CKA_SENSITIVE = true
}
attributes(*, CKO_PRIVATE_KEY, CKK_EC) = {
  CKA_SIGN = true
  CKA_DERIVE = true
}
attributes(*, CKO_SECRET_KEY, CKK_GENERIC_SECRET) = {
  CKA_SENSITIVE = false
  CKA_EXTRACTABLE = true
}
attributes(*, CKO_PRIVATE_KEY, CKK_RSA) = {
  CKA_SIGN = true
  CKA_DECRYPT = true
}
END
# Keep the JVM small and quick to start.
export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xshare:auto -Xmx256m'
# Runs keytool on the PKCS#11 token.
key() {
    within keytool "$@" -keystore NONE -storetype PKCS11 -addprovider SunPKCS11 -providerArg p11.cfg -providerName SunPKCS11-hsm -storepass:file "$PIN_FILE"
}
sign() {
    within jarsigner "$@" -keystore NONE -storetype PKCS11 -addprovider SunPKCS11 -providerArg p11.cfg -providerName SunPKCS11-hsm -storepass:file "$PIN_FILE"
}
t "keytool makes an RSA pair" key -genkeypair -keyalg RSA -keysize 2048 -alias rsa -dname CN=rsa -validity 30
t "keytool makes an EC pair" key -genkeypair -keyalg EC -groupname secp256r1 -alias ec -dname CN=ec -validity 30
t "keytool makes an AES key" key -genseckey -keyalg AES -keysize 256 -alias aes
lists() { key -list >list.txt && grep -q '^rsa,.*PrivateKeyEntry' list.txt && grep -q '^ec,' list.txt && grep -q '^aes,.*SecretKeyEntry' list.txt; }
t "keytool lists the RSA, EC and AES keys" lists
t "keytool creates a certificate request" key -certreq -alias rsa -file rsa.csr
request() { openssl req -in rsa.csr -noout -verify; }
t "openssl verifies keytool's certificate request" request
t "keytool exports a certificate" key -exportcert -rfc -alias rsa -file rsa.pem
openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -subj /CN=ca -days 30 2>/dev/null
issues() {
    openssl x509 -req -in rsa.csr -CA ca.pem -CAkey ca.key -set_serial 9 -days 30 -out issued.pem && cat ca.pem >>issued.pem &&
        key -importcert -noprompt -alias rsa -file issued.pem
}
t "keytool imports a CA-issued certificate" issues
mkdir jar && echo text >jar/file && (cd jar && within jar cf ../app.jar file)
t "jarsigner signs with RSA" sign app.jar rsa
t "jarsigner verifies the signed JAR" within jarsigner -verify app.jar
(cd jar && within jar cf ../app2.jar file)
t "jarsigner signs with EC" sign app2.jar ec
t "keytool renames a key" key -changealias -alias ec -destalias ec2
t "keytool deletes a key" key -delete -alias ec2
gone() { key -list >list.txt && ! grep -q '^ec' list.txt; }
t "keytool no longer lists the deleted key" gone
sweep() { within java -cp "$HERE" "$HERE/JcaSweep.java" p11.cfg "$PIN_FILE"; }
sweep 2>sweep.err || e2e_failed=1
grep -v '^Picked up' sweep.err | head -n 40
e2e_finish
