#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills a worker, a key manager, a daemon and a launcher in each phase of an SMK rollover, then all members at once.
# Also: a member that is down, left out, or joining. No key is lost.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
PAIRS=${PAIRS:-500} kills=0
index_client() { "$BUILD/tests/standalone/index_client" "$RINGKEEP_CONF" demo "$(pin demo)" "$@"; }
t "a cluster of three is up" up
t "$PAIRS key pairs are generated" index_client fill "$PAIRS"
t "a keyring is created that stays idle during the rollovers" add_keyring idle
clients_at m3
signs_at_m3() { "$BUILD/ringkeep" --config "$(at m3)" sign demo label-of-key-7 --in "$0" --out "$DIR/signature" "${krco[@]}"; }
has_smk() { member_is "$1" authorized && status_lacks "$1" 'does not use the current SMK'; }
objects() { client key list demo "${krco[@]}" | sort | sha256sum; }
before=$(objects)

are_gone() { ! ps -o stat= -p "$1" | grep -v Z; }
kill_one() { # kill_one MEMBER KIND
    local run pids
    run=$(member_pid "$1") || return 1
    case $2 in
        launcher) pids=$run,$(pgrep -d, -P "$run") ;;
        daemon) pids=$(daemon_pid "$1") ;;
        *) pids=$(pgrep -o -P "$run" -f "ringkeep-hsm $2") ;;
    esac
    kill -KILL "${pids%%,*}" && wait_ok 20 "the end of $pids" are_gone "$pids" || return 1
    [ "$2" != launcher ] || start_member "$1"
}
# kill_in PHASE KIND: kills that kind of process at the leader, which drives the rollover.
kill_in() {
    victim=$(await_role leader) kills=$((kills + 1))
    t "$1: the $2 of the leader is killed" kill_one "$victim" "$2"
    t "$1: the member is authorized again" wait_ok 30 "$victim" member_is "$victim" authorized
}
has_switched() { [[ $(field phase) == re* ]]; }
for kind in worker keeper daemon launcher; do
    leads=$(await_role leader)
    for AT in m1 m2; do [ "$AT" = "$leads" ] || break; done
    t "a rollover starts" retry_ok 20 "the start" start
    kill_in distributing "$kind"
    t "the cluster switches to the new SMK despite the kill" wait_ok 30 "the switch" has_switched
    kill_in "resealing records" "$kind"
    t "the records are resealed" reaches phase "ready to end"
    index_client sign label-of-key-1 >/dev/null
    kill_in "resealing objects" "$kind"
    t "the rollover ends despite the kills" retry_ok 20 "the end" end
    kill_in ending "$kind"
    t "the interrupted rollover lost no object" is "$(objects)" "$before"
done

AT=m1
power_fails() {
    for m in m1 m2 m3; do kill -KILL "$(pgrep -o -P "$(member_pid "$m")" -f 'ringkeep-hsm keeper')" "$(daemon_pid "$m")"; done
    retry_ok 20 "the CO's login" admin m1 cluster unseal "${co[@]}" && wait_ok 30 "all members" all_authorized
}
t "a rollover starts" retry_ok 20 "the start" start
t "all members restart sealed, and the CO unseals one" power_fails
t "the cluster switches to the new SMK after all members restarted" wait_ok 30 "the switch" has_switched
t "all members restart again after the switch" power_fails
t "the rollover ends after the restarts" finish

# -- a member is down -----------------------------------------------------------------------------
t "m3 stops" stop_member m3
is_missed() { admin m1 --json status | grep '"alive": "no"'; }
t "m1 reports m3 as down" wait_ok 20 "m1 to notice" is_missed
t "rollover start names the missing member and suggests --without" refused_text 1 'member m3 is not responding.*--without m3' start
t "a rollover completes without m3" roll --without m3
t "a rollover for cause completes without m3" roll --without m3 --for-cause
start_member m3
t "the CO unseals m3, which still has its old keys" retry_ok 20 "the CO's login" admin m3 cluster unseal "${co[@]}"
t "m3 catches up" digests_agree
t "m3 fetches the current SMK" wait_ok 30 "m3" has_smk m3
t "a client signs at m3" retry_ok 20 "a signature" signs_at_m3

smk=$(field smk_id) keymgr=$(pgrep -o -P "$(member_pid m3)" -f 'ringkeep-hsm keeper')
t "a rollover starts" retry_ok 20 "the start" start
kill -STOP "$keymgr"
t "status names the member that hangs" wait_ok 20 "two confirmations" status_has m1 'not yet confirmed by m3.'
t "a rollover cannot end while a member has not confirmed the new SMK" refused_text 1 'still needed' end
t "the PO password cannot change during a rollover" refused_text 1 'rollover is in progress' admin m1 po password "${po[@]}" --new-pin-file "$(pin demo)"
t "the stalled rollover is aborted" refused_text 0 aborted rollover abort "${po[@]}"
kill -CONT "$keymgr"
t "the aborted rollover leaves the SMK unchanged" field_is smk_id "$smk"

# -- a member joins -------------------------------------------------------------------------------
write_conf m4 4
t "m3 is unsealed and has the current SMK" wait_ok 30 "all members" has_smk m3
t "the next rollover starts" retry_ok 20 "the start" start
t "the rollover reseals the records" reaches phase "ready to end"
t "a member joins before the rollover ends" begin_join m4
AT="m4" t "the rollover is ended at the new member" retry_ok 20 "the end" end
t "the idle keyring still signs" sign idle key
t "searches agree with the full list" index_client agree "$BUILD/libringkeep-pkcs11.so"
t "everything is resealed" reaches keyrings_waiting 0
t "after $kills kills, all $((2 * PAIRS)) objects are there" is "$(objects)" "$before"
t "the digests agree" digests_agree
e2e_finish
