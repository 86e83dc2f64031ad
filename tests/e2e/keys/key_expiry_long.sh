#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member purges a deleted key by itself, once it has measured the entire grace period.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
# shellcheck source=tests/lib/undelete.sh
. "$here/tests/lib/undelete.sh"
clock_shift_begin || { skip key_expiry "it needs root, mount namespaces and a build without ASan"; e2e_finish; }
chmod 711 "$DIR"
# Writes the file of appliance/periodic/expiry.c as if the member had been running until now.
measure_until_now() {
    python3 - "$DIR/m1/tls/key-grace" <<'EOF'
import struct, sys, time
now, state = int(time.time()) * 1000, 0
for word in (8, now, 0, 1, 2, 3, 0):
    state = (state ^ word) * 0x9e3779b97f4a7c15 % 2**64
    state ^= state >> 29
open(sys.argv[1], "r+b").write(struct.pack("<QQ", now, state))
EOF
}
resume() {
    start_member m1
    t "$1: the member starts" wait_ok 30 m1 member_is m1 sealed
    t "$1: it is unsealed" admin m1 cluster unseal --co-pin-file "$(pin co)"
    t "$1: it serves" wait_ok 30 m1 member_is m1 authorized
}

MEMBERS=1 t "a cluster is up" up
t "the keyring gets a grace period" grant_grace
for label in week day; do t "key $label is generated" make_key $label; done
t "one key is destroyed" key destroy week
t "the grace period is shortened" krso --policy key_grace_days --value 1
t "the other key is destroyed" key destroy day
t "the member measures the time" wait_ok 20 "its file" test -s "$DIR/m1/tls/key-grace"
stop_member m1 && clock_shift $((2 * 86400))
touch "$DIR/stopped"
resume "after a jump of two days"
t "the member measures again" wait_ok 20 "its file" test "$DIR/m1/tls/key-grace" -nt "$DIR/stopped"
t "the jump has purged nothing" deleted_are week day
stop_member m1
t "the two days count as measured" measure_until_now
resume "after two measured days"
t "the member purges a key pair" wait_ok 20 "the purge" grep -rq 'after their grace period: 2' "$DIR/m1/log"
is_audited() { admin m1 audit search class=manage | grep 'command: key expiry.*"result":"OK".*"keyring".*objects=2'; }
t "the audit log records it" wait_ok 20 "the record" is_audited
t "the earlier key keeps its seven days" deleted_are week
e2e_finish
