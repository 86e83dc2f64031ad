#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Stalls the leader's store. disk_stall_long.sh stalls the other files.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stall.sh
. "$here/tests/lib/stall.sh"
stall_setup
t "a leader whose store stalls is replaced and reported, and returns" stalled store leader
sed 's/^/# /' "$DIR/times"
t "all members have the same state digest" digests_agree
e2e_finish
