#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Authorizations outlast a member's pause and restart, also at the command line, and a cluster of an HA group.
# A group's session keys outlast the rollovers of both clusters.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/lasting.sh
. "$here/tests/lib/lasting.sh"
trap 'ha_end; e2e_end' EXIT
t "a cluster of three is up" up
clients_at m2
signal_m2() { kill "-$1" "$(daemon_pid m2)"; }
serves() { wait_ok 60 "$1 to serve" member_is "$1" authorized; }
restart_m2() { stop_member m2 && start_member m2 && serves m2; }
across() { # across NAME FAULT REPAIR CONF [LABEL]
    lasting_begin "$1" "${@:4}"
    t "$1: the keys are made" in_clients make_keys
    t "$1: they are authorized" in_clients authorize
    t "$1: the fault begins" eval "$2"
    t "$1: each use succeeds and counts once" in_clients use_authorized
    t "$1: the fault ends" eval "$3"
    t "$1: no authorization serves a second time" in_clients use_again
    t "$1: the secrets are wiped" in_clients wipe
    lasting_end
}
across pause "signal_m2 STOP" "signal_m2 CONT && serves m2" "$(at m2)"
across restart restart_m2 true "$(at m2)"

# The command authorizes an HMAC key before it reads most of its input, and the pipe holds less than the rest.
sign_owned() { "$BUILD/ringkeep" --config "$(at m2)" sign demo owned --key-secret-file "$(pin po)" --out "$1" "${krco[@]}"; }
sign_across_a_pause() {
    client key create demo --type hmac:256 --label owned "${krco[@]}" &&
        client key assign demo owned --new-key-secret-file "$(pin po)" "${krco[@]}" &&
        head -c 400000 /dev/zero | sign_owned "$DIR/undisturbed" || return
    { head -c 400000 /dev/zero && signal_m2 STOP; } | RINGKEEP_DEBUG=1 sign_owned "$DIR/disturbed" 2>"$DIR/debug"
    local code=$?
    signal_m2 CONT
    is "$code" 0 && cmp "$DIR/undisturbed" "$DIR/disturbed" && grep 'authorizing the key again: done' "$DIR/debug"
}
t "ringkeep sign fails over after it has given the key's data" sign_across_a_pause
t "m2 serves again" serves m2

t "a second cluster starts" eval 'share_secrets && MEMBERS=1 second start_cluster && both allow_cloning && write_group_conf'
t "the HA group is created" make_group
roll_here() {
    local po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)")
    roll "$@"
}
lasting_begin sessions "$HA_CONF" demo-ha
through_rollovers both roll_here
t "an idle session key of the group has lapsed" in_clients check_lapsed
lasting_end
across group "signal_cluster STOP" "signal_cluster CONT && serves m1" "$HA_CONF" demo-ha
e2e_finish
