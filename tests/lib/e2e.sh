# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Common setup for tests/e2e/*/*.sh. Gives each script its own cluster, directory and ports, and tears the cluster down
# however the script exits.
here=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
BUILD=${RINGKEEP_TEST_BUILD:-$here/build/dev}
DIR=$(mktemp -d /tmp/ringkeep-e2e.XXXXXX)
BASE=${BASE:-$((10000 + (RANDOM % 200) * 100))} # below the ephemeral port range
# By default, tests use a core with cheap password hashing. A script sets CORE=shipped to use the real one.
if [ "${CORE:-quick}" = quick ] && [ "$BUILD/tests/quick/ringkeep-hsm" -nt "$BUILD/ringkeep-hsm" ]; then
    BIN=${BIN:-$BUILD/tests/quick}
fi
export BUILD DIR BASE
# shellcheck source=deploy/lib.sh
. "$here/deploy/lib.sh"
set +e +o pipefail
# shellcheck source=tests/lib/tally.sh
. "$here/tests/lib/tally.sh"
# shellcheck source=tests/lib/queries.sh
. "$here/tests/lib/queries.sh"
# shellcheck source=tests/lib/deaths.sh
. "$here/tests/lib/deaths.sh"
add_users
# Prints each member's recent warnings and last log lines, to help diagnose a failure.
e2e_print_logs() {
    local m
    for m in $(members); do
        echo "# $m"
        grep -h -E ' (error|warn) ' "$DIR/$m"/log/*.log 2>/dev/null | grep -v 'is stored next to the state' | tail -n 6
        tail -n 6 "$DIR/$m/log/ringkeepd.log" 2>/dev/null
    done
}
e2e_end() {
    local code=$?
    "$here/deploy/down.sh" >/dev/null 2>&1
    deaths_end "$DIR" || e2e_failed=1
    if [ "$e2e_failed" -ne 0 ] || [ "$code" -ne 0 ]; then
        e2e_print_logs
        [ -z "${KEEP:-}" ] || { echo "kept $DIR"; exit 1; }
    fi
    rm -rf "$DIR"
    [ "$e2e_failed" -eq 0 ] || exit 1
}
trap e2e_end EXIT
# timeout(1) signals the script and then its process group. The second signal must not interrupt the teardown.
trap 'trap "" TERM; exit 143' TERM

# The members of a new cluster become voters a moment after they serve, and a test may stop one at once.
up() {
    local count=${MEMBERS:-3} is_new=yes
    [ ! -e "$DIR/m1" ] || is_new=no
    MEMBERS=$count "$here/deploy/up.sh" || return
    [ "$is_new" = no ] || [ "$count" -lt 3 ] || wait_ok 30 "the voters" voters m1 $((count - 1 + count % 2)) || return
    [ "$is_new $count ${BIN:-$BUILD}" != "yes 2 $BUILD" ] || wait_ok 30 "the voters" voters m1 2
}
hex() { od -An -v -tx1 | tr -d ' \n'; }
unhex() { python3 -Sc 'import sys; sys.stdout.buffer.write(bytes.fromhex(sys.stdin.read()))'; }
# flip_byte FILE OFFSET: inverts the byte. Writing a fixed value would leave one sealed file in 256 unchanged.
flip_byte() {
    local old
    old=$(od -An -tu1 -j "$2" -N 1 "$1") || return
    printf '%02x' $((old ^ 255)) | unhex | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}
client() { "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" "$@"; }
openssl_has_ml_kem() { openssl list -kem-algorithms | grep -q ML-KEM-768; }
# members_report ALGORITHMS: every member's status lists these post-quantum algorithms for all members.
members_report() {
    local m
    for m in $(members); do
        [ "$(admin "$m" --json status | json '" ".join(sorted(set(r["post_quantum"] for r in d["rows"] if "post_quantum" in r)))')" = "$1" ] || return 1
    done
}
# has_pinned HEX: the client's pinned membership list contains these bytes. A login pins a new list once two cores have
# signed it, and a core learns of a new list only in its member's next periodic round.
has_pinned() { hex <"$DIR/client/login.state" | grep -q "${1:?}"; }
has_pinned_recovery_key() { has_pinned fefefefefefefefe; } # the prefix of a recovery key's id
pin() { printf '%s/secrets/%s.pin' "$DIR" "$1"; }
init_core() { wait_ok 20 "the core of $1" member_is "$1" uninitialised && admin "$1" init "$1" --so-pin-file "$(pin "so-$1")"; }
krso() { client policy set --keyring demo --pin-file "$(pin demo)" "$@"; }
renew_demo() { # renew_demo POLICY=VALUE: an empty keyring with that policy takes the label demo
    local co=(--co-pin-file "$(pin co)")
    admin m1 keyring delete demo delete "${co[@]}" &&
        admin m1 keyring create demo --policy "$1" "${co[@]}" --password-pin-file "$(pin co)" &&
        admin m1 keyring assign demo demo-client --po-pin-file "$(pin po)" &&
        client keyring password demo --pin-file "$(pin co)" --new-pin-file "$(pin demo)"
}
make_key() { client key create demo --type ec:P-256 --label "$1" --pin-file "$(pin demo)" "${@:2}"; }
# erase_keyring KEYRING [COMMAND...]: deletes and destroys it, by default as the CO at m1.
erase_keyring() {
    [ $# -gt 1 ] || set -- "$1" admin m1 --co-pin-file "$(pin co)"
    "${@:2}" keyring delete "$1" delete && "${@:2}" keyring delete "$1" destroy --confirm "$1"
}
cluster_label() { member_field "${AT:-m1}" label; }
json() { python3 -Sc 'import json,sys; d=json.load(sys.stdin); print(eval(sys.argv[1]))' "$1"; }
is() { [ "$1" = "$2" ] || { echo "'$1', not '$2'"; return 1; }; }
# A client chooses among all members, not only those in its configuration. An affinity group with a single member keeps
# it at that member while the member responds.
at() { echo "$DIR/at-$1/ringkeep.conf"; }
client_at() { # client_at MEMBER: registers such a client; `at MEMBER` prints its configuration path
    local name=at-$1 po=(--po-pin-file "$(pin po)")
    admin "$1" affinity create "$name" "${po[@]}" && admin "$1" affinity add "$name" "$1" "${po[@]}" &&
        admin "$1" client register "$name" --out "$DIR/$name" --affinity "$name" "${po[@]}" &&
        admin "$1" keyring assign demo "$name" "${po[@]}" &&
        sed -i '/^ *member *=/d' "$(at "$1")" && # other members may not know this client yet
        echo "member = $(member_field "$1" address)" >>"$(at "$1")"
}
clients_at() { # clients_at MEMBER...; do not call inside t
    local m
    for m; do t "a client with affinity to $m is registered" client_at "$m"; done
}

# -- background key creation, which must never fail --
# The rate is limited to 250 keys per second, to leave CPU time for the code under test.
maker_begin() { # logs each key to $DIR/made; call maker_end from the same shell
    rm -f "$DIR/enough"
    : >"$DIR/made"
    "$BUILD/tests/standalone/key_generator" "$DIR/client/ringkeep.conf" demo "$(pin demo)" 900 4 "$DIR/enough" 15 >"$DIR/made" &
    maker=$!
    maker_more 10 && maker_has 10 && return
    tail -n 3 "$DIR/made"
    echo "not ok the key generator starts"
    e2e_failed=1
    return 1
}
maker_has() { [ "$(grep -c '^acked' "$DIR/made")" -ge "$1" ]; }
maker_more() { # maker_more COUNT: waits for COUNT more keys, or for the generator to exit
    local want=$(($(grep -c '^acked' "$DIR/made") + $1))
    has_more() { maker_has "$want" || ! kill -0 "$maker" 2>/dev/null; }
    wait_ok 60 "$1 more keys" has_more
}
maker_end() { # stops the generator after ten more keys, which show that it still works
    maker_more 10
    touch "$DIR/enough"
    wait "$maker"
    maker_code=$?
}
maker_succeeded() { tail -n 1 "$DIR/made" && [ "$maker_code" -eq 0 ] && ! grep '^error' "$DIR/made"; }
while_making() { # while_making COMMAND...: runs COMMAND under key creation; both must succeed
    local code
    maker_begin || { kill "$maker" 2>/dev/null; return 1; }
    "$@"
    code=$?
    maker_end
    maker_succeeded && maker_has 20 && return "$code"
}

stop_member() {
    local pid
    pid=$(member_pid "$1") || return 0
    kill -TERM "$pid"
    for _ in $(seq 1 600); do [ -e "/proc/$pid" ] || return 0; nap 0.1; done
    return 1
}
# drill_programs: fills $DIR/bin. A drill runs the programs beside its command line, and needs this cluster's core.
drill_programs() {
    mkdir "$DIR/bin" && cp "$BUILD/ringkeep" "$DIR/bin" &&
        printf '#!/bin/sh\nexec "%s" "$@" %s\n' "$BUILD/ringkeep-run" "$SWAP_OPTION" | install /dev/stdin "$DIR/bin/ringkeep-run" || return
    ln -s "$BIN"/ringkeep[d-]* "$DIR/bin" 2>/dev/null || true # the launcher is there already
}
# Runs a third-party program that loads the PKCS#11 module. Under ASan, this preloads the runtime and turns off leak
# detection, because the program's leaks are not ours.
foreign() {
    if [[ $BUILD == */asan ]]; then
        LD_PRELOAD=$(gcc -print-file-name=libasan.so):$(gcc -print-file-name=libubsan.so) ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 "$@"
    else
        "$@"
    fi
}
