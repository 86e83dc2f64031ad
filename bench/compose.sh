#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make compose-bench`: measures signing on containerized clusters of one to four members. Every member has the same
# CPU limit, so that each new one adds capacity as another machine would. Three members also lose one halfway through a
# run. Four also run as two affinity groups with a client each, and then lose one group. The script fails on any error
# or wrong result, never on a measurement.
#   SIZES="1 2 3 4" WORK=p256_sign SECONDS_EACH=10 ROUNDS=3 DEPTH=64 (calls in flight per member)
#   MEMBER_CPU=25 CLIENT_CPU=70 (percent of one processor for each member, and for all clients together)
# Prints one line per run, then writes bench/scale.md and bench/scale.svg unless PAGE is set to empty.
repo=$(cd "$(dirname "$0")/.." && pwd)
export DIR
DIR=$(mktemp -d "${TMPDIR:-/tmp}/ringkeep-bench.XXXXXX")
# shellcheck source=deploy/compose/lib.sh
. "$repo/deploy/compose/lib.sh"
# shellcheck source=bench/base.sh
. "$repo/bench/base.sh"
# shellcheck source=deploy/trial/steps.sh
. "$repo/deploy/trial/steps.sh"
SIZES=${SIZES:-1 2 3 4}
MEMBER_CPU=${MEMBER_CPU:-25} CLIENT_CPU=${CLIENT_CPU:-70} ROUNDS=${ROUNDS:-3}
PERIOD_US=20000 # with the usual 100 ms, a throttled member would seem silent, and clients would hedge
WORK=${WORK:-p256_sign}
SECONDS_EACH=${SECONDS_EACH:-10}
DEPTH=${DEPTH:-64}
PAGE=${PAGE-$repo/bench/scale}
[[ $SIZES =~ ^[1-4]([[:space:]]+[1-4])*$ ]] || fail "SIZES has numbers of members from 1 to 4, not '$SIZES'"
[[ -z $PAGE || $SIZES == 1* ]] || fail "the page compares with one member: begin SIZES with 1, or set PAGE="
[[ $ROUNDS =~ ^[1-9]$ ]] || fail "ROUNDS is a number from 1 to 9, not '$ROUNDS'"
[[ $MEMBER_CPU =~ ^[1-9][0-9]{1,3}$ && $CLIENT_CPU =~ ^[1-9][0-9]{1,3}$ ]] || fail "MEMBER_CPU and CLIENT_CPU are percentages from 10 to 9999"
((4 * MEMBER_CPU + CLIENT_CPU <= 90 * $(nproc))) || fail "four members and the clients must fit into 90 % of $(nproc) processors: lower MEMBER_CPU or CLIENT_CPU"
export RINGKEEP_WORKERS=$(((MEMBER_CPU + 99) / 100)) # as a member would choose if it started under its limit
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
stop_clients() { docker rm -f "$(container all)" "$(container north)" "$(container south)" >/dev/null 2>&1 || true; }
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
client_up() { # NAME [MEMBER...]: registers a client, which prefers these members
    local m
    [ $# -eq 1 ] || po affinity create "$1"
    for m in "${@:2}"; do po affinity add "$1" "$m"; done
    po client register "$1" ${2:+--affinity "$1"} --out "$DIR/$1"
    po keyring assign demo "$1"
}
# The limits come after the setup, whose password hashes would be slow under them.
limit_members() {
    local m
    for m in $(members); do
        docker update --cpu-period $PERIOD_US --cpu-quota $((PERIOD_US * MEMBER_CPU / 100)) "$(container "$m")" >/dev/null
    done
}

# Prints the comma-separated ids of the processes with this name in all members' containers.
pids_of() { for m in $(members); do docker top "$(container "$m")" -o pid,comm; done | awk -v name="$1" '$2 == name { print $1 }' | paste -sd, -; }

# The functions below read `size`, the number of members, and `clients`, the names of the clients.
load_up() { # DAEMON_PIDS CORE_PIDS: starts the clients, which write DIR/NAME.out. --pid host lets them read CPU times.
    local c
    rm -f "$DIR"/*.out
    for c in "${clients[@]}"; do
        docker run --name "$(container "$c")" --network "$(network)" --pid host --read-only --cap-drop ALL --security-opt no-new-privileges \
            --cpu-period $PERIOD_US --cpu-quota $((PERIOD_US * CLIENT_CPU / 100 / ${#clients[@]})) \
            --user "$(id -u):$(id -g)" -v "$DIR/$c:$DIR/$c" -v "$(pin demo):/pin:ro" -v "$BUILD/ringkeep-bench:/bench:ro" \
            --entrypoint /bench "$RINGKEEP_IMAGE" "$WORK" "$DIR/$c/ringkeep.conf" demo /pin "$SECONDS_EACH" \
            $((DEPTH * size / ${#clients[@]})) 0 "$1" "$2" >"$DIR/$c.out" 2>"$DIR/$c.err" &
    done
}
load_ends() {
    local c code=0
    wait || true
    for c in "${clients[@]}"; do
        [ "$(docker inspect -f '{{.State.ExitCode}}' "$(container "$c")")" = 0 ] || { cat "$DIR/$c.err" >&2; code=1; }
        docker rm -v "$(container "$c")" >/dev/null
    done
    [ "$code" -eq 0 ] || fail "a client saw an error"
}
# Succeeds once a client has received more than its login and its keys account for.
is_loading() { awk '$1 == "eth0:" { bytes = $2 } END { exit bytes < 500000 }' "/proc/$(docker inspect -f '{{.State.Pid}}' "$(container "$1")")/net/dev"; }

# Prints one run's result. Every client reports the members' total CPU time, so that is averaged over the clients.
report() { # KILLED
    awk -v size="$size" -v killed="$1" '
        { ops += $3; p50 = $4 > p50 ? $4 : p50; p99 = $5 > p99 ? $5 : p99; errors += $6; client += $3 * $7; members += $3 * ($8 + $9); gap = $10 > gap ? $10 : gap
          n = split($11, each, ","); for (i = 1; i <= n; i++) { split(each[i], pair, ":"); share[pair[1]] += pair[2]; all += pair[2] } }
        END {
            printf "bench compose ops=%.0f members=%d clients=%d killed=%s p50_us=%d p99_us=%d errors=%d gap_ms=%d client_cpu=%.0f balance=", ops, size, NR, killed, p50, p99, errors, gap, client / 1e4
            for (i = 1; i <= size; i++) printf "%s%.2f", (i == 1 ? "" : ","), share["m" i] / (all + !all)
            if (killed == "-") printf " member_cpu=%.0f", members / NR / size / 1e4
            printf "\n" }' "$DIR"/*.out
}
run_healthy() { # prints the round with the median rate
    for _ in $(seq 1 "$ROUNDS"); do
        load_up "$(pids_of ringkeepd)" "$(pids_of ringkeep-hsm)"
        load_ends
        report -
    done | sort -t= -k2,2n | sed -n "$(((ROUNDS + 1) / 2))p"
}
run_killed() { # MEMBER...: kills these members halfway
    local c
    load_up "" ""
    for c in "${clients[@]}"; do wait_for 60 "the load of client $c" is_loading "$c"; done
    sleep $((SECONDS_EACH / 2))
    docker kill "${@/#/$PROJECT-}" >/dev/null
    for c in "${clients[@]}"; do [ ! -s "$DIR/$c.out" ] || fail "client $c finished before the members died: raise SECONDS_EACH"; done
    load_ends
    report "$(IFS=, && echo "$*")"
}

write_page() { # writes the table and the chart from DIR.lines
    python3 "$repo/bench/scale.py" "work=$WORK" "depth=$DEPTH" "seconds=$SECONDS_EACH" "rounds=$ROUNDS" "member_cpu=$MEMBER_CPU" \
        "client_cpu=$CLIENT_CPU" "period_ms=$((PERIOD_US / 1000))" "machine=$where" <"$DIR.lines" >"$PAGE.md"
    sed 's/[^ =]*=//g' "$DIR.lines" | awk '$6 == "-" { print ($5 == 1 ? $4 : "2+2"), $3 }' >"$DIR.data"
    gnuplot -e "data='$DIR.data'; title='$WORK, $MEMBER_CPU % of a processor per member'; picture='$PAGE.svg'" "$repo/bench/scale.gp"
    echo "$PAGE.md and $PAGE.svg are written"
}

: >"$DIR.lines"
for size in $SIZES; do
    echo "a cluster of $size"
    cluster_up "$size"
    where=${where:-$(machine)}
    client_up all
    [ "$size" -ne 4 ] || { client_up north m1 m2 && client_up south m3 m4; }
    limit_members
    clients=(all)
    run_healthy | tee -a "$DIR.lines"
    [ "$size" -ne 3 ] || run_killed m3 | tee -a "$DIR.lines"
    if [ "$size" -eq 4 ]; then
        clients=(north south)
        run_healthy | tee -a "$DIR.lines"
        run_killed m3 m4 | tee -a "$DIR.lines"
    fi
done
awk -F '[ =]' '$6 == 1 { one = $4 } one && $6 == 4 && $10 == "-" { printf "bench compose_%s ratio=%.2f\n", $8 == 1 ? "four_members" : "two_groups", $4 / one }' "$DIR.lines"
[ -z "$PAGE" ] || write_page
