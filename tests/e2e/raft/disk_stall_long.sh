#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Stalls each kind of file on a leader and on a follower. STALLS and ROLES select some.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stall.sh
. "$here/tests/lib/stall.sh"
stall_setup
for what in ${STALLS:-store past export daemon core consensus serving}; do
    for role in ${ROLES:-leader follower}; do
        t "a stall ($what) on a $role is reported, and no application notices" stalled "$what" "$role"
        tail -n 2 "$DIR/times" | sed 's/^/# /'
    done
done
t "all members have the same state digest" digests_agree
e2e_finish
