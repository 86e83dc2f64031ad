#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests strict keyrings with leases (policy 52, value 1). While its lease is valid, a member uses keys without
# contacting others. No member uses a key after its destruction is acknowledged, even if that member was paused
# beforehand or leaders are paused. Without a majority, the lease expires.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
# shellcheck source=tests/lib/races.sh
. "$here/tests/lib/races.sh"
t "a cluster of three is up" up
clients_at m1 m2 m3

krso_ok() { krso "$@" >/dev/null; }

t "the KRSO makes the keyring strict with leases" retry_ok 60 "strict" krso_ok --policy strict=1
for m in m1 m2 m3; do
    t "$m lists the keyring's strict mode as lease" is "$(admin "$m" --json keyring list | json "[r['strict'] for r in d['rows'] if r['label'] == 'demo'][0]")" lease
done

# -- a lease avoids a round trip per use --
program "$(at m1)"
t "an application logs in at m1" ready
t "the application signs" asked sign '^ok'
# Counts renewals on all members, because the client fails over when its preferred member is slow.
all_renewals() { for m in m1 m2 m3; do member_field "$m" lease_renewals; done; }
mapfile -t before < <(all_renewals)
many() { asked "signs 4" '^ok signs [0-9]+' | tee "$DIR/many"; }
t "the application signs for four seconds" many
signs=$(grep -oE '[0-9]+$' "$DIR/many")
mapfile -t after < <(all_renewals)
renewed=0 few_each=true
for i in 0 1 2; do
    each=$((after[i] - before[i]))
    renewed=$((renewed + each))
    [ "$each" -le 12 ] || few_each=false
done
few() { $few_each && [ "$renewed" -ge 1 ] && [ "${signs:-0}" -gt $((renewed * 4)) ]; }
t "the lease is renewed periodically, not for each signature" few
echo "# $signs signatures, $renewed renewals"
shows_lease() { admin m1 status --verbose | grep lease_ms >/dev/null; }
t "status shows the lease" shows_lease

# -- races ---------------------------------------------------------------------------------------
t "destroy and use race under leases" races "$RACES"
t "no use after an acknowledged destroy" none_stale
t "most racing uses were refused because the key was gone" most_refused
echo "# lease: $(cat "$DIR/races")"
t "destroy and use race while leaders are paused and resumed" races_under_stops 2.4
t "no use follows an acknowledged destroy despite paused leaders" none_stale
echo "# lease, leaders stopped: $(cat "$DIR/races")"

# -- a member that is stopped while its keys are destroyed ----------------------------------------
other_of() { local m; for m in m1 m2 m3; do [ "$m" = "$1" ] || { echo "$m"; return; }; done; }
stopped_races() {
    local l m
    l=$(await_role leader) && m=$(other_of "$l")
    "$BUILD/tests/standalone/strict_races" demo "$(pin demo)" "5:$(daemon_pid "$m")" "$(at "$l")" "$(at "$m")" >"$DIR/races"
}
t "keys are destroyed while a member that holds a lease is paused" stopped_races
t "the resumed member uses no destroyed key" none_stale
echo "# lease, a member stopped: $(cat "$DIR/races")"

# -- without a majority ------------------------------------------------------------------------------
t "the application signs before the majority is lost" asked sign '^ok'
for m in m2 m3; do kill -STOP "$(daemon_pid "$m")"; done
runs_out() { asked sign '^error (13|17|18) '; }
t "without a majority the lease expires" wait_ok 30 "no lease" runs_out
for m in m2 m3; do kill -CONT "$(daemon_pid "$m")"; done
again() { asked sign '^ok'; }
t "signing resumes when the majority returns" retry_ok 60 "a signature" again
t "the keyring switches from leases to confirming each use" retry_ok 60 "confirm" krso_ok --policy strict=2
t "the KRSO turns strict mode off" krso_ok --policy strict=0
t "digests agree" digests_agree

# -- cut off for longer than policy 53 -----------------------------------------------------------
confirmed() { # confirmed HOURS: restarts m1 alone, as if a majority last confirmed its state HOURS ago
    stop_member m1 || return 1
    echo $(($(date +%s) - $1 * 3600)) >"$DIR/m1/tls/confirmed"
    start_member m1
    wait_ok 60 "m1" member_is m1 sealed && admin m1 cluster unseal --co-pin-file "$(pin co)"
}
kept() { [ -s "$DIR/m1/tls/confirmed" ]; }
t "the member stores when a majority last confirmed its state" kept
t "m2 stops" stop_member m2
t "m3 stops" stop_member m3
t "m1 restarts alone with a state confirmed 23 hours ago" confirmed 23
t "after 23 hours without a majority, a logged-in application still signs" retry_ok 60 "a signature" again
t "m1 restarts alone with a state confirmed 25 hours ago" confirmed 25
too_old() { asked sign '^error 81 '; }
t "after 25 hours without a majority, signing is refused" wait_ok 60 "a refusal" too_old
shows_age() { [ "$(admin m1 --json status | json "[r['stale_s'] for r in d['rows'] if r['name'] == 'm1'][0]")" -gt 86400 ]; }
t "status shows that m1's state is more than a day old" shows_age
start_member m2
t "signing resumes once a majority confirms the state" retry_ok 120 "a signature" again
e2e_finish
