#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests strict keyrings with leases (policy 52, value 1). While its lease is valid, a member uses keys without
# contacting others. No member uses a key after its destruction is acknowledged, even if that member was paused
# beforehand or leaders are paused. Without a majority, the lease expires.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
# shellcheck source=tests/lib/races.sh
. "$here/tests/lib/races.sh"
t "a cluster of three is up" up
clients_at m1 m2 m3

krso_ok() { krso "$@" >/dev/null; }

t "with all members it becomes strict" retry_ok 60 "strict" krso_ok --policy strict=1
for m in m1 m2 m3; do
    t "$m shows it" is "$(admin "$m" --json keyring list | json "[r['strict'] for r in d['rows'] if r['label'] == 'demo'][0]")" lease
done

# -- uses ask nobody -----------------------------------------------------------------------
program "$(at m1)"
t "a program logs in at m1" ready
t "it signs" asked sign '^ok'
# Of all members: the client goes on at another where its own is slow.
all_renewals() { for m in m1 m2 m3; do member_field "$m" lease_renewals; done; }
mapfile -t before < <(all_renewals)
many() { asked "signs 4" '^ok signs [0-9]+' | tee "$DIR/many"; }
t "it signs for four seconds" many
signs=$(grep -oE '[0-9]+$' "$DIR/many")
mapfile -t after < <(all_renewals)
renewed=0 few_each=true
for i in 0 1 2; do
    each=$((after[i] - before[i]))
    renewed=$((renewed + each))
    [ "$each" -le 12 ] || few_each=false
done
few() { $few_each && [ "$renewed" -ge 1 ] && [ "${signs:-0}" -gt $((renewed * 4)) ]; }
t "a lease is asked for now and then, not for each use" few
echo "# $signs signatures, $renewed renewals"
shows_lease() { admin m1 status --verbose | grep lease_ms >/dev/null; }
t "status shows the lease" shows_lease

# -- races ---------------------------------------------------------------------------------------
t "races" races "$RACES"
t "no use after an acknowledged destroy" none_stale
t "they were refused for want of the key" most_refused
echo "# lease: $(cat "$DIR/races")"
t "races while leaders are stopped and go on" races_under_stops 2.4
t "no use after an acknowledged destroy" none_stale
echo "# lease, leaders stopped: $(cat "$DIR/races")"

# -- a member that is stopped while its keys are destroyed ----------------------------------------
other_of() { local m; for m in m1 m2 m3; do [ "$m" = "$1" ] || { echo "$m"; return; }; done; }
stopped_races() {
    local l m
    l=$(await_role leader) && m=$(other_of "$l")
    "$BUILD/tests/standalone/strict_races" demo "$(pin demo)" "5:$(daemon_pid "$m")" "$(at "$l")" "$(at "$m")" >"$DIR/races"
}
t "a member is stopped under its lease, a key is destroyed, it goes on" stopped_races
t "it uses none" none_stale
echo "# lease, a member stopped: $(cat "$DIR/races")"

# -- without a majority ------------------------------------------------------------------------------
t "it signs" asked sign '^ok'
for m in m2 m3; do kill -STOP "$(daemon_pid "$m")"; done
runs_out() { asked sign '^error (13|17|18) '; }
t "without a majority the lease runs out" wait_ok 30 "no lease" runs_out
for m in m2 m3; do kill -CONT "$(daemon_pid "$m")"; done
again() { asked sign '^ok'; }
t "with one it signs" wait_ok 60 "a signature" again
t "to confirm each use instead" retry_ok 60 "confirm" krso_ok --policy strict=2
t "it may be given up" krso_ok --policy strict=0
t "digests agree" digests_agree

# -- cut off for longer than policy 53 -----------------------------------------------------------
confirmed() { # confirmed HOURS: m1 comes back alone, this long after a majority confirmed its state
    stop_member m1 || return 1
    echo $(($(date +%s) - $1 * 3600)) >"$DIR/m1/tls/confirmed"
    start_member m1
    wait_ok 60 "m1" member_is m1 sealed && admin m1 cluster authorize --co-pin-file "$(pin co)"
}
kept() { [ -s "$DIR/m1/tls/confirmed" ]; }
t "when it was confirmed is kept" kept
t "the others stop" stop_member m2
t "the others stop" stop_member m3
t "m1 alone is authorized by its Crypto Officer" confirmed 23
t "it signs for who has a ticket" wait_ok 60 "a signature" again
t "two hours later" confirmed 25
too_old() { asked sign '^error 81 '; }
t "it refuses" wait_ok 60 "a refusal" too_old
shows_age() { [ "$(admin m1 --json status | json "[r['stale_s'] for r in d['rows'] if r['name'] == 'm1'][0]")" -gt 86400 ]; }
t "status shows how old its state is" shows_age
start_member m2
t "with a majority it signs" wait_ok 120 "a signature" again
e2e_finish
