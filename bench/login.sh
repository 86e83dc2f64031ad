#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compares the processor time that a member spends on a correct password with that of an earlier commit, by default the
# last release. The two members take turns, so that other load affects both alike.
#   bench/login.sh [COMMIT]
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
ROUNDS=${ROUNDS:-40}
tree=$(release_build "${1:-$LAST_RELEASE}" programs)
earlier() { DIR=$DIR/earlier BASE=$((BASE + 50)) BUILD=$tree/build/dev BIN=$tree/build/dev here=$tree "$@"; }
stop_earlier() {
    local code=$?
    earlier "$tree/deploy/down.sh" >/dev/null 2>&1 || true
    return "$code"
}
trap 'set +e; stop_earlier; bench_end' EXIT

user() { "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" "$@" --pin-file "$DIR/secrets/demo.pin"; }
login_hsm_so() { admin m1 hsm clock --so-pin-file "$DIR/secrets/so-m1.pin"; }
login_keyring() { user key list demo; }
login_key() { user key authorize demo owned --key-secret-file "$DIR/secrets/po.pin"; }
prepare() {
    mkdir -p "$DIR" && CLUSTER_SIZE=1 cluster_up
    user key create demo --label owned >/dev/null && user key assign demo owned --new-key-secret-file "$DIR/secrets/po.pin" >/dev/null
}
used_ns() {
    local pid
    for pid in ${1//,/ }; do cat /proc/"$pid"/task/*/schedstat; done | awk '{ ns += $1 } END { printf "%.0f\n", ns }'
}
cost_ns() { # cost_ns WORK
    local pids before
    pids=$(daemon_pids),$(core_pids)
    before=$(used_ns "$pids")
    "$1" >/dev/null || fail "$1 failed"
    echo $(($(used_ns "$pids") - before))
}

chmod 711 "$DIR"
prepare
earlier prepare
for work in login_hsm_so login_keyring login_key; do
    now=0 before=0
    for _ in $(seq "$ROUNDS"); do
        now=$((now + $(cost_ns $work))) before=$((before + $(earlier cost_ns $work)))
    done
    awk -v work=$work -v now=$now -v before=$before -v n="$ROUNDS" \
        'BEGIN { printf "bench %s cpu_us=%.0f earlier_cpu_us=%.0f cost_ratio=%.3f\n", work, now / n / 1000, before / n / 1000, now / before }'
done
