#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Signs with each of KEYS keys, and measures the log entries and the memory that recording their uses takes.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
KEYS=${KEYS:-10000}
driver() { "$BUILD/tests/standalone/ha_client" "$DIR/client/ringkeep.conf" demo "$(pin demo)" "$@"; }
index() { member_field m1 applied; }
memory_kb() { awk '/^RssAnon/ { print $2 }' "/proc/$(daemon_pid m1)/status"; }
is_quiet() { local was; was=$(index) && nap 12 && is "$(index)" "$was"; }
MEMBERS=1 t "a member is up" up
t "$KEYS key pairs are created" driver fill "$KEYS"
t "a listing fills the member's caches" driver each 0
first=$(index) memory=$(memory_kb) began=$EPOCHSECONDS
t "each key signs twice" driver each 2
seconds=$((EPOCHSECONDS - began)) hours=$((EPOCHSECONDS / 3600 - began / 3600 + 1))
t "the reports end" wait_ok 600 "a quiet log" is_quiet
entries=$(($(index) - first))
echo "# $KEYS keys in $seconds s of $hours clock hours: $entries log entries, $(($(memory_kb) - memory)) KiB more memory"
others=10 # the login, heartbeats and audit heads
t "the log entries are within the limit" test "$entries" -le $((hours * KEYS / 1024 + 30 + seconds / 10 + others))
t "the member restarts" restart_only_member
used() { keys list --verbose | grep -c 'private key .* last=20'; }
t "every use was stored" is "$(used)" "$KEYS"
e2e_finish
