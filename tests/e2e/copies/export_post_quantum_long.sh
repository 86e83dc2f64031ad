#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Exports every post-quantum key type from a suite 2 backup, and uses the keys in OpenSSL. It needs OpenSSL 3.5.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/export.sh
. "$here/tests/lib/export.sh"
openssl_has_ml_kem || { skip "post-quantum keys and suite 2 backups" "they need OpenSSL 3.5"; e2e_finish; }
signers=(ml-dsa:{44,65,87} slh-dsa:{sha2,shake}-{128,192,256}{s,f}) kems=(ml-kem:{512,768,1024})
po=(--po-pin-file "$(pin po)")
create() { as_user key create demo --type "$1" --label "$1" && as_user key export-public demo "$1" --out "$1.pem"; }
back_up() { admin m1 backup create --out "$1" && is "$(head -c 4 "$1" | hex)" "524b01$2"; } # FILE SUITE
with_older_openssl() { # BACKUP: lists it with a program that asks for a later version than any
    PYTHONPATH=$here/export /usr/bin/python3 -B -c 'import sys; from ringkeep_export import cli, libcrypto
libcrypto.FIRST_VERSION = 1 << 32
sys.exit(cli.main(sys.argv[1:]))' list "$1" --share shares/share-1.txt --keyring demo --pin-file "$(pin demo)" --allow-swap
}
decapsulates() {
    has_public_key all "$1" "$1.pem" && openssl pkeyutl -encap -pubin -inkey "$1.pem" -out ciphertext -secret sent &&
        openssl pkeyutl -decap -keyform DER -inkey key.der -in ciphertext -secret received && cmp sent received
}

t "ML-KEM gives the known answers" /usr/bin/python3 "$here/tests/lib/export_checks.py" post-quantum
t "a recipient has a key" new_recipient
MEMBERS=1 t "a cluster is up" up
t "the member has the algorithms" wait_ok 20 "their report" members_report "ML-KEM ML-DSA SLH-DSA"
for type in "${signers[@]}" "${kems[@]}"; do t "$type is created" create "$type"; done
t "a recovery key is made" admin m1 backup key 1 alice --out shares "${po[@]}"
t "a backup of suite 1 is taken" back_up classical 01
t "the cluster switches to suite 2" admin m1 cluster suite 2 --share shares/share-1.txt "${po[@]}"
t "a backup of suite 2 is taken" back_up backup 02
t "without OpenSSL 3.5, a post-quantum key is left out" refused_text 8 "left out 'ml-kem:768'.*needs OpenSSL 3.5" with_older_openssl classical
t "without OpenSSL 3.5, suite 2 is refused" refused_text 1 'suite 2\) needs OpenSSL 3.5' with_older_openssl backup
t "the tests' own ML-KEM opens the same backup" /usr/bin/python3 "$here/tests/lib/hybrid.py" opens backup shares/share-1.txt
t "the keys are exported" ringkeep-export wrap backup --share shares/share-1.txt --keyring demo --pin-file "$(pin demo)" --to openssl.pub --out all
for type in "${signers[@]}"; do t "$type signs in OpenSSL for its old public key" signs_for all "$type" "$type.pem"; done
for type in "${kems[@]}"; do t "$type decapsulates in OpenSSL what its old public key encapsulates" decapsulates "$type"; done
e2e_finish
