# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Two clusters for the tests and the benchmark of HA groups.
# shellcheck source=deploy/trial/ha_steps.sh
. "${here:?}/deploy/trial/ha_steps.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
second() { DIR=$DIR/second BASE=$((BASE + 50)) "$@"; }
start_cluster() { MEMBERS=${MEMBERS:-1} WORKERS=1 "$here/deploy/up.sh" >/dev/null; }
two_clusters() { start_cluster && share_secrets && second start_cluster && allow_cloning && second allow_cloning && write_group_conf; }
signal_cluster() { local m; for m in $(members); do kill "-$1" "$(daemon_pid "$m")"; done; }
kill_cluster() { signal_cluster KILL && "$here/deploy/down.sh" >/dev/null; }
ha_pids=()
ha_end() { # keeps the exit status
    local code=$?
    kill "${ha_pids[@]}" 2>/dev/null || true
    signal_cluster CONT 2>/dev/null || true
    second "$here/deploy/down.sh" >/dev/null 2>&1 || true
    return "$code"
}
driver() { "$BUILD/tests/standalone/ha_client" "$@"; }
load_begin() { # starts two signing clients; do not call inside t
    local mode
    rm -f "$DIR"/{stop,sign.out,queue.out}
    for mode in sign queue; do
        "$BUILD/tests/standalone/ha_client" "$HA_CONF" demo-ha "$HA_PIN" "$mode" "$DIR/stop" >"$DIR/$mode.out" 2>&1 &
        ha_pids+=($!)
        wait_for 20 "the load" test -s "$DIR/$mode.out"
    done
}
load_end() { # stops the signing clients; do not call inside t
    touch "$DIR/stop"
    wait "${ha_pids[@]: -2}" || true
    ha_pids=("${ha_pids[@]:0:${#ha_pids[@]}-2}")
}
load_says() { cat "$DIR"/{sign,queue}.out && grep -qE "$1" "$DIR/sign.out" && grep -qE "$1" "$DIR/queue.out"; }
holds() { as_user key list demo --linearizable | grep -w "$1"; }
lacks() { local all; all=$(as_user key list demo --linearizable) && ! grep -w "$1" <<<"$all"; }
both() { "$@" && second "$@"; }
# `away` simulates a keyring's outage by unassigning its client, and `back` ends the outage.
away() { admin m1 keyring unassign "$1" demo-client --po-pin-file "$(pin po)"; }
back() { admin m1 keyring assign "$1" demo-client --po-pin-file "$(pin po)"; }
