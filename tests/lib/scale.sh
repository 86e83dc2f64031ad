# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for tests/e2e/raft/state_transfer.sh and bench/join_scale.sh; source after deploy/lib.sh. They create members
# with large stores, add a member, and measure the longest pause in writes.

# write_conf MEMBER NUMBER [RAFT_SETTINGS]: writes a configuration. Call it before up.sh, which keeps existing ones.
write_conf() {
    local offset=$((10 * ($2 - 1) + BASE))
    mkdir -p "$DIR/$1"
    printf '[member]\nname = %s\nclient = 127.0.0.1:%d\npeer = 127.0.0.1:%d\nadmin = 127.0.0.1:%d\n[paths]\nsocket = ctl/admin.sock\n[raft]\n%s\n' \
        "$1" $((1792 + offset)) $((1793 + offset)) $((1795 + offset)) "${3:-}" >"$DIR/$1/ringkeepd.conf"
}

run_member() {
    rm -f "$DIR/$1/run.pid"
    add_users
    start_member "$1"
}

end_member() {
    local pid
    pid=$(member_pid "$1") || return 0
    kill -TERM "$pid"
    for _ in $(seq 1 900); do [ -e "/proc/$pid" ] || return 0; nap 0.1; done
    return 1
}

# fill_members KEYRING COUNT [--indexed]: stops all members, adds the same objects to each store, and restarts them.
fill_members() {
    local m owner
    for m in $(members); do end_member "$m" || return 1; done
    for m in $(members); do
        owner=$(stat -c %u:%g "$DIR/$m/store/CURRENT")
        "$BUILD/tests/standalone/store_filler" "${@:3}" "$DIR/$m/store" "$1" "$2" 2>"$DIR/fill.log" || { tail -c 300 "$DIR/fill.log"; return 1; }
        chown -R "$owner" "$DIR/$m/store"
    done
    for m in $(members); do run_member "$m"; done
}

# begin_join MEMBER [JOIN_OPTION...]: starts the member, initializes its core, and joins with an invite from m1.
begin_join() {
    [ -s "$DIR/secrets/so-$1.pin" ] || (umask 077 && head -c 15 /dev/urandom | base64 | tr -d '\n' | tr '+/' 'ab' >"$DIR/secrets/so-$1.pin")
    run_member "$1"
    wait_for 20 "the admin socket of $1" admin "$1" --json status
    admin "$1" init "$1" --so-pin-file "$DIR/secrets/so-$1.pin" >/dev/null
    (umask 077; admin m1 --json member invite --po-pin-file "$DIR/secrets/po.pin" | python3 -c 'import json,sys; print(json.load(sys.stdin)["token"])' >"$DIR/secrets/token.$1")
    admin "$1" member join "$(cat "$DIR/secrets/token.$1")" --so-pin-file "$DIR/secrets/so-$1.pin" --domain-pin-file "$DIR/secrets/domain.pin" "${@:2}"
}

# watch_writes FILE: reads key_generator's output, then writes "WRITES LONGEST_GAP_MS ERRORS" to FILE.
watch_writes() {
    python3 -u -c '
import sys, time
last, longest, writes, errors = time.monotonic(), 0, 0, 0
for line in sys.stdin:
    now = time.monotonic()
    if line.startswith("acked"):
        longest, last, writes = max(longest, now - last), now, writes + 1
    else:
        errors += 1
        sys.stderr.write(time.strftime("%H:%M:%S ", time.gmtime()) + line)
# A single write, because callers read the file as soon as it is not empty.
sys.stdout.write(f"{writes} {int(longest * 1000)} {errors}\n")' >"$1"
}
