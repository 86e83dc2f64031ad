#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make attacks [ROW=n]`: runs the attack catalog. The rows of rows.def run through PKCS#11 and as raw frames:
# against only the leader, against only a follower, and again after the leader is killed. A last pass has the policy
# key_exchange on. Rows that involve no client (elsewhere.txt) run as the tests named there.
# SHORT=yes, for CI, skips those tests (they run anyway), the last pass, and
# one interface each at the leader and the follower. Last line: N passed, N failed, N skipped.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# Run in a private network namespace, where nft can block members' ports.
if [ "$(id -u)" -eq 0 ] && [ -z "${ATTACKS_ISOLATED:-}" ]; then
    exec {host_network}</proc/self/ns/net
    ATTACKS_HOST_NETWORK=/proc/$$/fd/$host_network ATTACKS_ISOLATED=1 exec unshare -n -- bash -c 'ip link set lo up; exec "$0"' "$PWD/tests/attacks/run.sh"
fi
. tests/lib/e2e.sh
. tests/attacks/world.sh
. tests/attacks/elsewhere.sh
passed=0 failed=0 skipped=0
tally() { # copies its input and counts the test results
    local line
    while IFS= read -r line; do
        printf '%s\n' "$line"
        case $line in ok\ *) passed=$((passed + 1)) ;; not\ ok\ *) failed=$((failed + 1)) ;; skip\ *) skipped=$((skipped + 1)) ;; esac
    done
}
port_of() { sed -n 's/^client = .*:\([0-9]*\)$/\1/p' "$DIR/$1/ringkeepd.conf"; }
# Blocks the client port of every member but this one. An empty argument unblocks all.
only_member() {
    local m
    nft delete table inet attacks 2>/dev/null
    [ -n "$1" ] || return 0
    nft add table inet attacks && nft add chain inet attacks input '{ type filter hook input priority 0; }'
    for m in $(members); do
        [ "$m" = "$1" ] || nft add rule inet attacks input tcp dport "$(port_of "$m")" reject with tcp reset
    done
}
# Resets the CU of attacks-roles, which row 50 locks in every run.
again() { attacks_role cu attacks-cu >"$DIR/again.log" 2>&1 || { cat "$DIR/again.log"; echo "not ok attacks: the CU is not set anew"; }; }
frames() { # WHERE
    "$BUILD/tests/attacks/attacks" frames "$1" "$DIR/client/ringkeep.conf" "$(pin demo)"
    [ $? -le 1 ] || echo "not ok attacks: the program with frames died ($1)"
    again
}
module() { # WHERE
    RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign "$BUILD/tests/attacks/attacks" pkcs11 "$1" "$BUILD/libringkeep-pkcs11.so" "$(pin demo)"
    [ $? -le 1 ] || echo "not ok attacks: the program with the module died ($1)"
    again
}
faces() { frames "$1"; module "$1"; }
short() { [ "${SHORT:-}" = yes ]; }
up >"$DIR.up.log" 2>&1 || { cat "$DIR.up.log"; echo "not ok attacks: no cluster"; exit 1; }
rm -f "$DIR.up.log"
attacks_world >"$DIR/world.log" 2>&1 || { cat "$DIR/world.log"; echo "not ok attacks: no keyrings to attack"; exit 1; }
first=$(await_role leader) || exit 1
follower=$(members | grep -v "^$first$" | head -n 1)
# The member that acknowledges a policy enforces it at once, so this pass uses only one.
with_exchange() {
    only_member "$follower" || { echo "skip attacks with key_exchange: nft cannot shut ports here"; return; }
    attacks_allow_exchange >"$DIR/exchange.log" 2>&1 || { cat "$DIR/exchange.log"; echo "not ok attacks: key_exchange is not set"; }
    ATTACKS_EXCHANGE=1 faces "with key_exchange"
    only_member ""
}
run_all() {
    if only_member "$first"; then
        frames "the leader"
        short || module "the leader"
        only_member "$follower"
        short || frames "a follower"
        module "a follower"
        only_member ""
    else
        echo "skip attacks at one member: nft cannot shut ports here, so the members share the calls"
        faces "any member"
    fi
    kill -KILL "$(daemon_pid "$first")"
    wait_ok 20 "a leader after the first one's death" leader || echo "not ok attacks: no leader after a death"
    PACED=yes frames "after a failover"
    module "after a failover"
    short || with_exchange
    short || { "$here/deploy/down.sh" >/dev/null 2>&1; elsewhere; }
}
# Checks that the members' security logs contain every refusal code and the alarm for guessing.
logged() {
    local reason missing=""
    for reason in 'class="alarm"' $(printf 'code="%s" ' TEMPLATE ATTRIBUTE ATTRIBUTE_READ_ONLY KEY_USAGE KEY_SIZE MECHANISM MECHANISM_PARAM \
        WRAPPED_KEY THROTTLED NOT_WRAPPABLE SENSITIVE PROHIBITED KEY_AUTH DATA_INVALID LOGIN_REQUIRED PIN_INCORRECT PIN_LOCKED NOTFOUND); do
        grep -qs "^[^ ]* security .*$reason" "$DIR"/m*/log/*.log || missing+=" $reason"
    done
    [ -z "$missing" ] && echo "ok attacks: each reason of a refusal is in the logs" || echo "not ok attacks: refusals that left no line:$missing"
}
tally < <(run_all)
[ -n "${ROW:-}" ] || tally < <(logged)
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ] || e2e_failed=1
e2e_finish
