#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compose-bench`: measures signing on containerized clusters of one to four members. Each client has its own
# container and prefers its own affinity group. A second run kills a member halfway. The script fails on any error or
# wrong result, never on a measurement.
#   SIZES="1 2 3 4" CLIENTS=2 WORK=p256_sign SECONDS_EACH=10 DEPTH=64 (calls in flight per client)
# Prints one line per run, then writes bench/scale.md and bench/scale.svg unless PAGE is set to empty.
repo=$(cd "$(dirname "$0")/.." && pwd)
export DIR
DIR=$(mktemp -d "${TMPDIR:-/tmp}/ringkeep-bench.XXXXXX")
# shellcheck source=deploy/compose/lib.sh
. "$repo/deploy/compose/lib.sh"
# shellcheck source=bench/base.sh
. "$repo/bench/base.sh"
# shellcheck source=deploy/steps.sh
. "$repo/deploy/steps.sh"
SIZES=${SIZES:-1 2 3 4}
CLIENTS=${CLIENTS:-2}
WORK=${WORK:-p256_sign}
SECONDS_EACH=${SECONDS_EACH:-10}
DEPTH=${DEPTH:-64}
PAGE=${PAGE-$repo/bench/scale}
[[ $SIZES =~ ^[1-4]([[:space:]]+[1-4])*$ ]] || fail "SIZES has numbers of members from 1 to 4, not '$SIZES'"
[[ $CLIENTS =~ ^[1-8]$ ]] || fail "CLIENTS is a number from 1 to 8, not '$CLIENTS'"
[[ $SECONDS_EACH =~ ^([3-9]|[1-9][0-9]{1,2})$ ]] || fail "SECONDS_EACH is a number from 3 to 999, not '$SECONDS_EACH'"
[ -n "$(of_work "$WORK" 1)" ] || fail "WORK is one of $(works | cut -d' ' -f1 | paste -sd' '), not '$WORK'"
need_compose

finish() {
    local code=$?
    trap - EXIT INT TERM
    stop_clients
    "$repo/deploy/compose/down.sh" --volumes >/dev/null 2>&1 || true
    rm -rf "$DIR" "$DIR.lines" "$DIR.data"
    exit "$code"
}
client_container() { container "client$1"; }
stop_clients() {
    local i
    for i in $(seq 1 "$CLIENTS"); do docker rm -f "$(client_container "$i")" >/dev/null 2>&1 || true; done
}
trap finish EXIT
trap 'exit 130' INT TERM

cluster_up() { # SIZE
    "$repo/deploy/compose/down.sh" --volumes >/dev/null 2>&1 || true
    rm -rf "$DIR" && mkdir "$DIR"
    MEMBERS=$1 "$repo/deploy/compose/up.sh" >"$DIR.log" 2>&1 || { cat "$DIR.log" >&2; rm -f "$DIR.log"; fail "the cluster did not come up"; }
    rm -f "$DIR.log"
    # shellcheck source=/dev/null
    . "$DIR/compose.env" # sets the cluster's network
}

po() { # runs an admin command as the PO, and prints its output only on failure
    admin m1 "$@" --po-pin-file "$(pin po)" >"$DIR/output" 2>&1 || { cat "$DIR/output" >&2; fail "ringkeep $1 $2"; }
}
# Registers the clients. Client i prefers members i, i + CLIENTS and so on, or all members if there is no member i.
clients_up() { # SIZE
    local i m
    for i in $(seq 1 "$CLIENTS"); do
        po affinity create "near$i"
        for m in $(seq 1 "$1"); do
            if [ $(((m - i) % CLIENTS)) -eq 0 ] || [ "$i" -gt "$1" ]; then po affinity add "near$i" "m$m"; fi
        done
        po client register "client$i" --affinity "near$i" --out "$DIR/client$i"
        po keyring assign demo "client$i"
    done
}

# Prints the comma-separated ids of the processes with this name in all members' containers.
pids_of() { for m in $(members); do docker top "$(container "$m")" -o pid,comm; done | awk -v name="$1" '$2 == name { print $1 }' | paste -sd, -; }

load_up() { # DAEMON_PIDS CORE_PIDS: starts the clients, which write DIR/outI. --pid host lets them read CPU times.
    local i
    for i in $(seq 1 "$CLIENTS"); do
        docker run --name "$(client_container "$i")" --network "$(network)" --pid host --read-only --cap-drop ALL --security-opt no-new-privileges \
            --user "$(id -u):$(id -g)" -v "$DIR/client$i:$DIR/client$i" -v "$(pin demo):/pin:ro" -v "$BUILD/ringkeep-bench:/bench:ro" \
            --entrypoint /bench "$RINGKEEP_IMAGE" "$WORK" "$DIR/client$i/ringkeep.conf" demo /pin "$SECONDS_EACH" "$DEPTH" 0 "$1" "$2" >"$DIR/out$i" 2>"$DIR/err$i" &
    done
}
load_ends() {
    local i code=0
    wait || true
    for i in $(seq 1 "$CLIENTS"); do
        [ "$(docker inspect -f '{{.State.ExitCode}}' "$(client_container "$i")")" = 0 ] || { cat "$DIR/err$i" >&2; code=1; }
        docker rm "$(client_container "$i")" >/dev/null
    done
    [ "$code" -eq 0 ] || fail "a client saw an error"
}

# Prints one run's result. Every client reports the members' total CPU time, so that is averaged over the clients.
report() { # SIZE KILLED
    awk -v size="$1" -v killed="$2" -v clients="$CLIENTS" -v processors="$(nproc)" '
        { ops += $3; p50 = $4 > p50 ? $4 : p50; p99 = $5 > p99 ? $5 : p99; errors += $6; client += $3 * $7; members += $3 * ($8 + $9) / clients; gap = $10 > gap ? $10 : gap
          n = split($11, each, ","); for (i = 1; i <= n; i++) { split(each[i], pair, ":"); share[pair[1]] += pair[2]; all += pair[2] } }
        END {
            printf "bench compose members=%d killed=%s ops=%.0f p50_us=%d p99_us=%d errors=%d gap_ms=%d client_us=%.1f balance=", size, killed, ops, p50, p99, errors, gap, client / ops
            for (i = 1; i <= size; i++) { part = share["m" i] / (all + !all); peak = part > peak ? part : peak; printf "%s%.2f", (i == 1 ? "" : ","), part }
            if (killed == "-") printf " members_us=%.1f own_machines_ops=%.0f", members / ops, processors * 1e6 / (peak * members / ops)
            printf "\n" }' "$DIR"/out*
}
run_healthy() { # SIZE
    load_up "$(pids_of ringkeepd)" "$(pids_of ringkeep-hsm)"
    load_ends
    report "$1" -
}
run_killed() { # SIZE: the last member dies half-way
    load_up "" ""
    sleep $((SECONDS_EACH / 2 + 1))
    docker kill "$(container "m$1")" >/dev/null
    load_ends
    report "$1" "m$1"
}

# -- report --
write_page() { # writes the table and the chart from DIR.lines
    python3 "$repo/bench/scale.py" "$WORK, $CLIENTS clients with $DEPTH calls in flight each, $SECONDS_EACH s a run; $(machine); $(date -u +%F)" <"$DIR.lines" >"$PAGE.md"
    sed 's/[^ =]*=//g' "$DIR.lines" | awk '$4 == "-" { print $3, $5, $NF }' >"$DIR.data"
    gnuplot -e "data='$DIR.data'; title='$(machine), $(date -u +%F)'; picture='$PAGE.svg'" "$repo/bench/scale.gp"
    echo "$PAGE.md and $PAGE.svg are written"
}

: >"$DIR.lines"
for size in $SIZES; do
    echo "a cluster of $size"
    cluster_up "$size"
    clients_up "$size"
    run_healthy "$size" | tee -a "$DIR.lines"
    [ "$size" -eq 1 ] || run_killed "$size" | tee -a "$DIR.lines"
done
echo "members and clients share $(nproc) processors here; own_machines_ops: what members on machines like this one, each by itself, have processor time for"
[ -z "$PAGE" ] || write_page
