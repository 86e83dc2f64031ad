#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# pkcs11-dump asks for every attribute of every object, one by one.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
t "an RSA key pair is generated" pair rsa:2048 rsa 01
t "a P-256 key pair is generated" pair EC:prime256v1 ec 02
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout x.key -out x.pem -subj /CN=x -days 2 2>/dev/null
openssl x509 -in x.pem -outform DER -out x.der
t "a certificate is stored" user --write-object x.der --type cert --label x --id 20
slot() { tool --list-token-slots | sed -n 's/^Slot \([0-9]*\) (0x\([0-9a-f]*\)).*/\2/p' | head -n 1; }
t "pkcs11-dump info succeeds" within pkcs11-dump info "$MODULE"
t "pkcs11-dump slotlist succeeds" within pkcs11-dump slotlist "$MODULE"
number=$((16#$(slot)))
dumps() { within pkcs11-dump dump "$MODULE" "$number" "$PIN" >dump.txt && [ "$(grep -c 'CKA_CLASS' dump.txt)" -ge 5 ]; }
t "dump shows all objects" dumps
shows() { grep -A80 CKO_PRIVATE_KEY dump.txt | grep -q 'CKA_MODULUS'; }
t "dump shows the public components of private keys" shows
hides() { no_match -E 'CKA_PRIVATE_EXPONENT: *[0-9a-fA-F]{2}' dump.txt; }
t "dump shows no private exponent" hides
e2e_finish
