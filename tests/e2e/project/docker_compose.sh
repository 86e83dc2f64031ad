#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Short test of a cluster in containers: the image, `make compose-up`, container privileges, the demo (leader killed,
# leader partitioned, fourth member added) during key creation, a full restart, and refusals. Requires a container
# engine. Everything created there is named after this test's directory and removed at the end. JUDGE_SPEED=yes (make
# soak) also requires a fast shutdown.
here=$(cd "$(dirname "$0")/../../.." && pwd)
BUILD=${RINGKEEP_TEST_BUILD:-$here/build/dev}
if [[ $BUILD == */asan ]]; then
    echo "skip compose: the image has the release build; the sanitizers see the same programs in the other scripts"
    exit 0
fi
DIR=$(mktemp -d /tmp/ringkeep-compose.XXXXXX)
BASE=$((RANDOM % 9000)) # port offset of the demo's TLS servers
export BUILD DIR BASE PAUSE=1 REST_MS=50
# shellcheck source=deploy/compose/lib.sh
. "$here/deploy/compose/lib.sh"
set +e +o pipefail
deploy=$here/deploy
# shellcheck source=tests/lib/tally.sh
. "$here/tests/lib/tally.sh"
maker=
no_deaths() { t "no process has died unexpectedly" is_empty "$(deaths 2>/dev/null)"; }
is_empty() { echo "$1" && [ -z "$1" ]; }
at_end() {
    local code=$?
    [ -z "$maker" ] || kill "$maker" 2>/dev/null
    [ -z "$(members)" ] || no_deaths
    if [ "$e2e_failed" -ne 0 ] || [ "$code" -ne 0 ]; then last_errors; fi
    "$deploy/compose/down.sh" --volumes >/dev/null 2>&1
    rm -rf "$DIR"
    [ "$e2e_failed" -eq 0 ] || exit 1
}
trap at_end EXIT

# -- no engine ----------------------------------------------------------------------
mkdir "$DIR/path" && ln -s /usr/bin/* "$DIR/path/" 2>/dev/null
rm -f "$DIR"/path/docker*
no_docker() { PATH=$DIR/path "$@"; }
no_answer() { DOCKER_HOST=unix://$DIR/nobody.sock "$@"; }
for verb in up demo down; do
    t "compose-$verb exits 3 if docker is not installed" refused 3 no_docker "$deploy/compose/$verb.sh"
    t "compose-$verb exits 3 if the engine does not respond" refused 3 no_answer "$deploy/compose/$verb.sh"
done
t "base-image.sh exits 3 if the engine does not respond" refused 3 no_answer "$deploy/base-image.sh"
rm -rf "$DIR/path"
if ! engine=$("$deploy/compose/need_engine.sh" 2>&1); then
    skip "compose" "$engine"
    e2e_finish
fi

# -- up ---------------------------------------------------------------------------------
output_has() { local pattern=$1 out; shift; out=$("$@" 2>&1); local code=$?; printf '%s\n' "$out"; grep -qE -- "$pattern" <<<"$out" && return "$code"; }
sized() { local n=$1; shift; MEMBERS=$n "$@"; }
t "a demo without a cluster is refused" refused 1 "$deploy/compose/demo.sh"
t "status without a cluster says what to do" output_has 'make compose-up' "$deploy/compose/status.sh"
t "compose-up refuses nine members" refused 1 sized 9 "$deploy/compose/up.sh"
"$deploy/compose/up.sh" >"$DIR/up.log" 2>&1
up_code=$?
if [ "$up_code" -eq 3 ]; then
    skip "compose" "$(tail -n 1 "$DIR/up.log")"
    e2e_finish
fi
came_up() { cat "$DIR/up.log"; [ "$up_code" -eq 0 ] && grep -q 'cluster of 3 members is up' "$DIR/up.log"; }
t "the members come up in containers" came_up
ids() { containers | sort; }
before=$(ids)
t "a second compose-up succeeds" output_has 'cluster of 3 members is up' "$deploy/compose/up.sh"
same_containers() { [ "$(wc -w <<<"$before")" -eq 3 ] && [ "$before" = "$(ids)" ]; }
t "a second compose-up keeps the same containers" same_containers
t "compose-up with another MEMBERS value changes nothing" output_has 'MEMBERS=1 changes nothing' sized 1 "$deploy/compose/up.sh"
health() { [ "$(docker inspect -f '{{.State.Health.Status}}' "$(container "$1")")" = "$2" ]; }
for m in m1 m2 m3; do t "$m is healthy" wait_ok 30 "healthy" health "$m" healthy; done
peer_by_name() { docker exec "$(container "$1")" grep -x "peer = $1:1793" /var/lib/ringkeep/ringkeepd.conf; }
t "members reach each other by service name" peer_by_name m2
t "make up refuses a directory that a container cluster uses" refused 1 sized 1 "$deploy/up.sh"

# -- what a container may do ----------------------------------------------------------------
inside() { docker exec "$(container m1)" "$@"; }
never() { ! "$@"; }
# shellcheck disable=SC2016
field_of() { inside sh -c 'for p in /proc/[0-9]*; do read -r n <$p/comm; [ "$n" != "$1" ] || sed -n "s/^$2:[[:space:]]*//p" $p/status; done' sh "$1" "$2" | sort -u; }
has() { local got; got=$(field_of "$2" "$3"); echo "$got"; [ "$got" = "$1" ]; }
t "the daemon has no capability" has 0000000000000000 ringkeepd CapPrm
t "the core's only capability is CAP_IPC_LOCK" has 0000000000004000 ringkeep-hsm CapPrm
t "the launcher runs with no_new_privs" has 1 ringkeep-run NoNewPrivs
t "the core runs under its own user id" has "$(printf '991\t991\t991\t991')" ringkeep-hsm Uid
status_of() { [ "$(member_field m1 isolated) $(member_field m1 memory)" = "yes locked" ]; }
t "status reports an isolated core with locked memory" status_of
for tool in cc gcc make as; do t "the image contains no $tool" never inside sh -c "command -v $tool"; done
t "the image contains a shell" inside sh -c "command -v sh"
t "the container's root file system is read-only" never inside touch /etc/x
t "root in the container cannot read the MTK" never inside cat /var/lib/ringkeep/core/mtk
core_reads() { docker exec -u ringkeep-core "$(container m1)" test -s /var/lib/ringkeep/core/mtk; }
t "the core's user can see the MTK file" core_reads
leads_nowhere() { [ "$(docker network inspect -f '{{.Internal}}' "$(network)")" = true ]; }
t "the container network is internal" leads_nowhere

# -- the demo, and keys made meanwhile -----------------------------------------------------
"$BUILD/tests/standalone/key_generator" "$DIR/client/ringkeep.conf" demo "$DIR/secrets/demo.pin" 300 2 "$DIR/enough" 20 >"$DIR/acked" &
maker=$!
demo() { "$deploy/compose/demo.sh" >"$DIR/demo.log" 2>&1; local code=$?; cat "$DIR/demo.log"; [ "$code" -eq 0 ] && grep -q ' errors=0 ' "$DIR/demo.log"; }
t "the demo's clients see no error" demo
sed 's/^/# /' "$DIR/demo.log"
touch "$DIR/enough"
wait "$maker"
maker_code=$? maker=
no_error() { tail -n 2 "$DIR/acked"; [ "$maker_code" -eq 0 ] && ! grep '^error' "$DIR/acked"; }
t "no key creation fails during the demo" no_error
many() { [ "$(grep -c '^acked' "$DIR/acked")" -gt 50 ]; }
t "more than fifty keys were acknowledged" many
grep '^acked' "$DIR/acked" | cut -d' ' -f2 | sort >"$DIR/want"
all_there() {
    admin "$1" --json objects demo | python3 -c 'import json,sys; [print(r["id"]) for r in json.load(sys.stdin)["rows"]]' | sort >"$DIR/have"
    [ -z "$(uniq -d "$DIR/have")" ] && [ -z "$(comm -13 "$DIR/have" "$DIR/want")" ]
}
for m in m1 m2 m3 m4; do t "every acknowledged key is on $m" wait_ok 10 "keys" all_there "$m"; done

# -- stops and restarts ------------------------------------------------------------------------
stops_within() { # SECONDS: after that, the engine kills the container (exit code 137)
    local m2 code
    m2=$(container m2)
    docker start "$m2" >/dev/null && wait_ok 60 "healthy" health m2 healthy || return 1
    docker stop -t "$1" "$m2" >/dev/null
    code=$(docker inspect -f '{{.State.ExitCode}}' "$m2")
    echo "exit code $code"
    [ "$code" = 0 ]
}
t "a container exits cleanly on docker stop" stops_within 60
[ -z "${JUDGE_SPEED:-}" ] || t "a container stops within five seconds" stops_within 5
t "a demo with a member down is refused" refused 1 "$deploy/compose/demo.sh"
no_deaths
t "compose-down stops the cluster" "$deploy/compose/down.sh"
t "a second compose-down finds no container" output_has 'no container' "$deploy/compose/down.sh"
foreign_volume() { docker run --rm -v "${PROJECT}_m1:/var/lib/ringkeep" "$RINGKEEP_IMAGE" m2 10.89.0.1; }
t "a member refuses the volume of another" refused_text 2 "holds the member 'm1'" foreign_volume
mv "$DIR/secrets" "$DIR/away"
t "compose-up refuses existing volumes whose passwords are missing" refused_text 1 'compose-clean' "$deploy/compose/up.sh"
mv "$DIR/away" "$DIR/secrets"
t "compose-up authorizes the cluster after a full restart" output_has "cluster unseal: m1" "$deploy/compose/up.sh"
t "the fourth member serves after the restart" output_has "m4 .*serving" "$deploy/compose/status.sh"
lists() { "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" key list demo --pin-file "$DIR/secrets/demo.pin" | grep -q demo-ca; }
t "the keys survive the restart" lists
no_deaths
t "compose-down --volumes succeeds" "$deploy/compose/down.sh" --volumes
nothing_left() { [ -z "$(containers)$(volumes)$(docker network ls -q --filter "label=com.docker.compose.project=$PROJECT")" ] && [ ! -e "$DIR/secrets" ]; }
t "no container, volume, network or password remains" nothing_left
e2e_finish
