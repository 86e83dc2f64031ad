#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Under RINGKEEP_DEBUG, the PKCS#11 module also names FIPS mode where the HSM policy sets it, and not the keyring's.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export MEMBERS=1 RINGKEEP_CONF=$DIR/client/ringkeep.conf
start_in_fips_mode() {
    chmod 711 "$DIR" && mkdir "$DIR/m1" && mkdir -m 700 "$DIR/secrets" && (umask 077 && echo the-so-password >"$(pin so-m1)") || return
    printf '[member]\nname = m1\nclient = 127.0.0.1:%s\npeer = 127.0.0.1:%s\nadmin = 127.0.0.1:%s\n[paths]\nsocket = ctl/admin.sock\n' \
        $((BASE + 1792)) $((BASE + 1793)) $((BASE + 1795)) | install -m 644 /dev/stdin "$DIR/m1/ringkeepd.conf"
    start_member m1 && wait_ok 20 "the core" member_is m1 uninitialised &&
        admin m1 init m1 --policy non_fips=0 --so-pin-file "$(pin so-m1)" && up
}
t "a member starts in FIPS mode" start_in_fips_mode
RINGKEEP_DEBUG=1 t "its refusals name the policy" \
    foreign python3 "$here/tests/lib/policy_refusals.py" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" fips
e2e_finish
