#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests rollback detection. A member whose disk was reverted to an older image must not help elect a leader that
# lacks writes it had acknowledged, so it is quarantined until it catches up. If two of three members are reverted,
# no leader is elected and `status` says what to do.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
t "a cluster of three is up" up

has_key() { client --json key list demo --pin-file "$(pin demo)" | tee /dev/stderr | grep -q "\"$1\""; }
votes() { # votes OBSERVER MEMBER TEXT
    admin "$1" --json status | python3 -c '
import json, sys
row = next(r for r in json.load(sys.stdin)["rows"] if r["name"] == sys.argv[1])
print(row)
sys.exit(0 if sys.argv[2] in row["votes"] else 1)' "$2" "$3"
}
# Checks that no leader appears for this many seconds. Without the quarantine, an election takes under two.
no_leader_for() {
    local end=$(($(date +%s) + $1))
    while [ "$(date +%s)" -lt "$end" ]; do
        no_leader || return 1
        sleep 0.2
    done
}
answers() { admin "$1" status >/dev/null; }
aside() { rm -rf "${DIR:?}/image-$1"; cp -a "$DIR/$1" "$DIR/image-$1"; }
put_back() { rm -rf "${DIR:?}/$1"; cp -a "$DIR/image-$1" "$DIR/$1"; }
authorize() { # the other members then unseal from this one
    member_is "$1" authorized || admin "$1" cluster unseal --co-pin-file "$(pin co)"
}

t "there is a leader" wait_ok 20 "a leader" leader
first=$(await_role leader)
# shellcheck disable=SC2046
set -- $(members | grep -v "^$first$")
back=$1 away=$2
t "a key is made" make_key before
t "all members have the first key" digests_agree

# -- one disk is rolled back --
no_alarm() { no_match -q 'rollback detected' "$DIR"/m?/log/ringkeepd.log; }
t "$back is stopped" stop_member "$back"
t "the stopped member's disk is copied" aside "$back"
start_member "$back"
t "$back comes back" wait_ok 40 "authorized" member_is "$back" authorized
t "$away is stopped" stop_member "$away"
t "a key is acknowledged by only two members" make_key only-two
t "ordinary restarts are not reported as rollbacks" no_alarm
t "$back is stopped" stop_member "$back"
t "$first steps down without a majority" wait_ok 20 "no leader" no_leader
t "the stopped member's disk is rolled back" put_back "$back"
start_member "$back"
t "$first reports the rolled-back member in quarantine" wait_ok 60 "quarantine" votes "$first" "$back" "no: quarantine until entry"
t "$back reports itself in quarantine" wait_ok 60 "quarantine" votes "$back" "$back" "no: quarantine until entry"
t "$back logs its own rollback" logs "$back" 'rollback detected on this member'
t "the security log of $first records the rollback" logs "$first" 'security.*rollback detected'
t "a voter and a quarantined member elect nobody" no_leader_for 6
t "status explains the quarantine" status_has "$first" "members whose disks were rolled back are in quarantine"

# -- changes and logins require a majority (docs/internals/replication.md 13) --
(umask 077 && echo another-password >"$(pin new)")
# power NAME COMMAND...: starts a privileged command in the background, so that all of them time out in parallel.
powers=()
power() {
    local name=$1
    shift
    powers+=("$name")
    ( without_majority "$@" >"$DIR/power-$name" 2>&1; echo $? >"$DIR/power-$name.rc" ) &
}
# Checks that a command fails for lack of a majority. A client that reaches the sealed member exits 7.
without_majority() {
    local out got
    out=$("$@" 2>&1)
    got=$?
    echo "exit $got: $out"
    [[ $got = 3 || $got = 7 ]] && grep -qE 'majority|in time|timed out|unknown|reached' <<<"$out"
}
po() { admin "$first" "$@" --po-pin-file "$(pin po)"; }
power invite po member invite
power client po client register another --out "$DIR/another"
power assign po keyring unassign demo demo-client
power keyring admin "$first" keyring create more --co-pin-file "$(pin co)" --password-pin-file "$(pin new)"
power password admin "$first" co password --co-pin-file "$(pin co)" --new-pin-file "$(pin new)"
power demote po member demote "$away"
power delete po member delete "$away"
power login client key list demo --pin-file "$(pin demo)"
power key make_key alone
power change client keyring password demo --pin-file "$(pin demo)" --new-pin-file "$(pin new)"
power role client role set demo cu --pin-file "$(pin demo)" --new-pin-file "$(pin new)"
was_refused() { cat "$DIR/power-$1"; [ "$(cat "$DIR/power-$1.rc")" = 0 ]; }
wait
for p in "${powers[@]}"; do t "the '$p' request is refused without a majority" was_refused "$p"; done
t "$back stays sealed without a majority" member_is "$back" sealed

# Stop the only member that has the newest key, and start the one that never received it.
t "$first is stopped" stop_member "$first"
start_member "$away"
t "$away answers" wait_ok 40 "status" answers "$away"
t "the two members that lack the key elect nobody" no_leader_for 8
t "$back still reports its quarantine" votes "$back" "$back" "no: quarantine until entry"
start_member "$first"
t "a leader is elected when $first returns" wait_ok 60 "a leader" leader
t "the returning member is authorized" authorize "$first"
t "the rolled-back member unseals from a peer" wait_ok 60 "authorized" member_is "$back" authorized
t "the key acknowledged before the rollback survives" retry_ok 60 "the key" has_key only-two
t "$back has caught up" digests_agree
level() { votes "$1" "$1" yes || votes "$1" "$1" "next term"; }
t "the quarantine ends once the member has caught up" wait_ok 30 "level" level "$back"

# -- the rolled-back member votes again --
t "the third member is authorized" wait_ok 60 "authorized" member_is "$away" authorized
now=$(await_role leader)
[ "$now" != "$back" ] || now=$first
t "$now is stopped" stop_member "$now"
t "the formerly rolled-back member and one peer have a leader" wait_ok 30 "a leader" leader
t "a write succeeds with the formerly rolled-back member's vote" retry_ok 60 "a key" make_key with-its-vote --if-absent
start_member "$now"
t "$back votes" wait_ok 60 "votes" votes "$back" "$back" yes
t "the restarted member is authorized" wait_ok 60 "authorized" member_is "$now" authorized
t "all members have the same state digest" digests_agree

# -- two of three disks are rolled back --
now=$(await_role leader)
# shellcheck disable=SC2046
set -- $(members | grep -v "^$now$")
for m in "$@"; do
    t "$m is stopped" stop_member "$m"
    t "the follower's disk is copied" aside "$m"
    start_member "$m"
    t "$m is back" wait_ok 60 "authorized" member_is "$m" authorized
done
t "a key is made" make_key newest
t "all members have the newest key" digests_agree
for m in "$@"; do t "$m is stopped" stop_member "$m"; done
t "$now steps down without a majority" wait_ok 20 "no leader" no_leader
for m in "$@"; do
    t "the disk of $m is rolled back" put_back "$m"
    start_member "$m"
done
for m in "$@"; do t "$m is in quarantine" wait_ok 60 "quarantine" votes "$m" "$m" "no: quarantine until entry"; done
t "nobody is elected while two members are in quarantine" no_leader_for 8
t "status advises recovering from the newest member" status_has "$now" "recover from the newest member"
e2e_finish
