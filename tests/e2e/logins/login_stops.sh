#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Stops a whole cluster, in turn and then at once, while applications log in at every member. One wrong password would
# lock their role, so neither the cluster nor a core may count an attempt.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
t "a cluster of three is up" up
clients_at m1 m2 m3
t "a dry run warns that a crash can lock the role, also in JSON" refused_text 0 '"warning": *"without delay_lockout.*crash' krso --policy 50=0 --dry-run --json
t "the JSON warning names every risk" refused_text 0 '"warning": *"with max_failed=1.*; without delay_lockout' krso --policy 20=1 --policy 50=0 --dry-run --json
t "the first failure locks a role" refused_text 0 'Warning: with max_failed=1.*crash' krso --policy 20=1 --policy 50=0

in_turn() { local m; for m in m1 m2 m3; do stop_member "$m" || return; done; }
at_once() { kill -TERM "$(member_pid m1)" "$(member_pid m2)" "$(member_pid m3)" && in_turn; }
restart_under_logins() { # restart_under_logins HOW
    local m code=0 applications=()
    for m in m1 m2 m3; do
        : >"$DIR/logins-$m"
        (
            export RINGKEEP_CONF=$DIR/at-$m/ringkeep.conf PYTHONPATH=$here/tests/lib
            foreign python3 -B "$here/tests/lib/busy_application.py" "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" logins
        ) < <(until [ -e "$DIR/$1" ] || [ ! -d "$DIR" ]; do sleep 0.2; done 2>/dev/null) >"$DIR/logins-$m" 2>&1 &
        applications+=($!)
    done
    for m in m1 m2 m3; do wait_ok 5 "a login at $m" grep -qx 0x0 "$DIR/logins-$m" || code=1; done
    "$1" || code=1
    touch "$DIR/$1"
    [ "$code" -eq 0 ] || return 1
    for m in m1 m2 m3; do start_member "$m"; done
    wait_ok 30 "a leader" leader && admin m1 cluster unseal --co-pin-file "$(pin co)" &&
        wait_ok 30 "all members" all_connected || return
    wait "${applications[@]}"
    for m in m1 m2 m3; do "$BUILD/ringkeep" --config "$(at "$m")" key list demo --pin-file "$(pin demo)" || return; done
}
for how in in_turn at_once; do t "stopping the members ${how/_/ } costs no attempt" restart_under_logins "$how"; done
e2e_finish
