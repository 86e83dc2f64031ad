#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compares every multi-part mechanism with OpenSSL under random splits; SEED and ROUNDS select other and more cases.
# Also tests that one approval suffices to decrypt what one approval encrypted.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
cd "$DIR" || exit 1
splits() { RINGKEEP_CONF=$DIR/all/ringkeep.conf "$BUILD/tests/standalone/split_client" "$(pin demo)" "$@"; }
stored() { RINGKEEP_CONF=$DIR/client/ringkeep.conf "$BUILD/tests/standalone/split_client" "$(pin demo)" "$@" "$2"; }
permissive_keyring() {
    printf '[keyring]\n18 = 1\n55 = 1\n' >policies
    (umask 077 && head -c 12 /dev/urandom | base64 >"$(pin first)")
    admin m1 keyring create all --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" --policy-template policies &&
        po m1 client register all --out "$DIR/all" && po m1 keyring assign all all &&
        "$BUILD/ringkeep" --config all/ringkeep.conf keyring password all --pin-file "$(pin first)" --new-pin-file "$(pin demo)"
}
guard() { stored store "$1" && po m1 approval rule key 2 alice.pub,bob.pub demo "$(object_id "$1" secret)"; }

MEMBERS=1 t "a cluster starts" up
t "a keyring allows raw RSA and signing with SHA-1" permissive_keyring
t "every split gives OpenSSL's result with seed ${SEED:=1}" splits all "$SEED" "${ROUNDS:-5}"
new_approver alice && new_approver bob
for mechanism in CKM_AES_GCM CKM_AES_CBC_PAD; do
    t "a key for $mechanism gets an approval rule" guard $mechanism
    t "$mechanism encrypts 65,536 bytes with one approval" approved stored encrypt $mechanism
    t "$mechanism decrypts 65,536 bytes with one approval" approved stored decrypt $mechanism
done
e2e_finish
