#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests rollback detection. A member whose disk was reverted to an older image must not help elect a leader that
# lacks writes it had acknowledged, so it is quarantined until it catches up. If two of three members are reverted,
# no leader is elected and `status` says what to do.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
t "a cluster of three is up" up

has_key() { client --json key list demo --pin-file "$(pin demo)" | tee /dev/stderr | grep -q "\"$1\""; }
votes() { # votes OBSERVER MEMBER TEXT
    admin "$1" --json status | python3 -c '
import json, sys
row = next(r for r in json.load(sys.stdin)["rows"] if r["name"] == sys.argv[1])
print(row)
sys.exit(0 if sys.argv[2] in row["votes"] else 1)' "$2" "$3"
}
# Without the quarantine there is one within two seconds.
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
authorize() { # the first that serves gives the SMK to the others
    member_is "$1" authorized || admin "$1" cluster authorize --co-pin-file "$(pin co)"
}

t "there is a leader" wait_ok 20 "a leader" leader
first=$(await_role leader)
# shellcheck disable=SC2046
set -- $(members | grep -v "^$first$")
back=$1 away=$2
t "a key is made" make_key before
t "all have it" digests_agree

# -- one disk is put back ---------------------------------------------------------------
no_alarm() { no_match -q 'rollback detected' "$DIR"/m?/log/ringkeepd.log; }
t "$back is stopped" stop_member "$back"
t "its disk is copied" aside "$back"
start_member "$back"
t "$back comes back" wait_ok 40 "authorized" member_is "$back" authorized
t "$away is stopped" stop_member "$away"
t "a key is acknowledged by the two others" make_key only-two
t "nobody was suspected so far" no_alarm
t "$back is stopped" stop_member "$back"
t "$first alone leads no more" wait_ok 20 "no leader" no_leader
t "its old disk is put back" put_back "$back"
start_member "$back"
t "$first finds it out" wait_ok 60 "quarantine" votes "$first" "$back" "no: quarantine until entry"
t "so does $back itself" wait_ok 60 "quarantine" votes "$back" "$back" "no: quarantine until entry"
t "the log of $back says it" logs "$back" 'rollback detected on this member'
t "the security log of $first says it" logs "$first" 'security.*rollback detected'
t "the two elect nobody" no_leader_for 6
t "status says what to do" status_has "$first" "members whose disks were rolled back are in quarantine"

# -- what gives power needs a majority (docs/internals/replication.md 13) ----------------------------
(umask 077 && echo another-password >"$(pin new)")
# power NAME COMMAND...: begun; all wait for a majority at the same time.
powers=()
power() {
    local name=$1
    shift
    powers+=("$name")
    ( without_majority "$@" >"$DIR/power-$name" 2>&1; echo $? >"$DIR/power-$name.rc" ) &
}
# A client asks the sealed member, too, and says what that one said: exit 7.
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
power change client keyring passwd demo --pin-file "$(pin demo)" --new-pin-file "$(pin new)"
power role client role set demo cu --pin-file "$(pin demo)" --new-pin-file "$(pin new)"
was_refused() { cat "$DIR/power-$1"; [ "$(cat "$DIR/power-$1.rc")" = 0 ]; }
wait
for p in "${powers[@]}"; do t "without a majority there is no $p" was_refused "$p"; done
t "and no SMK for $back" member_is "$back" sealed

# The only one that has the key goes away, and one comes that never knew of it.
t "$first is stopped" stop_member "$first"
start_member "$away"
t "$away answers" wait_ok 40 "status" answers "$away"
t "they elect nobody who lacks the key" no_leader_for 8
t "$back knows that it may not vote" votes "$back" "$back" "no: quarantine until entry"
start_member "$first"
t "with $first there is a leader" wait_ok 60 "a leader" leader
t "someone is authorized" authorize "$first"
t "all are" wait_ok 60 "authorized" member_is "$back" authorized
t "the key is there" wait_ok 60 "the key" has_key only-two
t "$back has caught up" digests_agree
level() { votes "$1" "$1" yes || votes "$1" "$1" "next term"; }
t "its quarantine is over" wait_ok 30 "level" level "$back"

# -- its vote counts again ----------------------------------------------------------------
t "all are well" wait_ok 60 "authorized" member_is "$away" authorized
now=$(await_role leader)
[ "$now" != "$back" ] || now=$first
t "$now is stopped" stop_member "$now"
t "the other two have a leader" wait_ok 30 "a leader" leader
t "and write" retry_ok 60 "a key" make_key with-its-vote
start_member "$now"
t "$back votes" wait_ok 60 "votes" votes "$back" "$back" yes
t "all are back" wait_ok 60 "authorized" member_is "$now" authorized
t "digests agree" digests_agree

# -- two of three are put back ---------------------------------------------------------------
now=$(await_role leader)
# shellcheck disable=SC2046
set -- $(members | grep -v "^$now$")
for m in "$@"; do
    t "$m is stopped" stop_member "$m"
    t "its disk is copied" aside "$m"
    start_member "$m"
    t "$m is back" wait_ok 60 "authorized" member_is "$m" authorized
done
t "a key is made" make_key newest
t "all have it" digests_agree
for m in "$@"; do t "$m is stopped" stop_member "$m"; done
t "$now leads no more" wait_ok 20 "no leader" no_leader
for m in "$@"; do
    t "the old disk of $m is put back" put_back "$m"
    start_member "$m"
done
for m in "$@"; do t "$m is in quarantine" wait_ok 60 "quarantine" votes "$m" "$m" "no: quarantine until entry"; done
t "nobody is elected" no_leader_for 8
t "status says what to do" status_has "$now" "recover from the newest member"
e2e_finish
