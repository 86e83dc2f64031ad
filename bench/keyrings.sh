#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-keyrings [KEYRINGS=35000]`: measures a member with a tenth of that many keyrings, then a new one with all
# of them, and prints each cost at both sizes with their ratio. The core uses the tests' cheap password hash, without
# which creating the keyrings would take an hour and the hash would hide every other cost of a login. Only the keyring
# that signs has keys, but the core has seen them all. The script fails on an error, never on a measurement.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
KEYRINGS=${KEYRINGS:-35000} BIN=$BUILD/tests/quick
[[ $KEYRINGS =~ ^[1-9][0-9]{1,4}$ ]] && ((KEYRINGS >= 20 && KEYRINGS <= 35000)) || fail "KEYRINGS is a number from 20 to 35000, not '$KEYRINGS'"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf WORKERS=1
secrets=$DIR/secrets
po=(--po-pin-file "$secrets/po.pin") co=(--co-pin-file "$secrets/co.pin") so=(--so-pin-file "$secrets/so-m1.pin")

# -- measuring --
note() { echo "$1 $2" >>"$DIR/figures" && echo "  $1 $2" >&2; } # NAME VALUE
must() { ("$@") >"$DIR/output" 2>&1 || fail "$*: $(tail -n 3 "$DIR/output")"; }
timed() { # NAME RUNS COMMAND...: notes the median duration
    local began i times=()
    for ((i = 0; i < $2; i++)); do
        began=${EPOCHREALTIME/[.,]/}
        must "${@:3}"
        times+=($((${EPOCHREALTIME/[.,]/} - began)))
    done
    note "$1_ms" "$(printf '%s\n' "${times[@]}" | sort -n | awk -v row=$(($2 / 2 + 1)) 'NR == row { printf "%.1f", $1 / 1000 }')"
}
pids_of() { pgrep -P "$(member_pid "$1")"; }
sized() { # NAME MEMBER COMMAND...: notes the duration, and the sum of the peak memory of the member's processes
    local pid
    for pid in $(pids_of "$2" 2>/dev/null); do echo 5 >"/proc/$pid/clear_refs"; done
    timed "$1" 1 "${@:3}"
    note "$1_mib" "$(for pid in $(pids_of "$2"); do cat "/proc/$pid/status"; done | awk '/^VmHWM/ { kib += $2 } END { printf "%.0f", kib / 1024 }')"
}

# -- the operations --
create() { admin m1 keyring create "$@" "${co[@]}" --password-pin-file "$secrets/demo.pin"; }
# A core keeps state for each keyring whose record it has seen. This command shows it the record, as a login would.
present_all() {
    seq -f 'ped holders krco tenant-%.0f' $((count - 1)) | admin m1 shell >"$DIR/presented"
    [ "$(grep -c '^authentication' "$DIR/presented")" -eq $((count - 1)) ]
}
lists_all() { [ "$(admin "$1" keyring list | awk '/^(tenant-|demo)/ && !seen[$1]++ { rows++ } END { print rows }')" = "$count" ]; }
scrape() { curl -fsS --noproxy '*' "http://127.0.0.1:$((9410 + BASE))/$1"; }
counts_all() { scrape metrics | grep -x "ringkeep_keyrings $count"; }
log_in() { "$BUILD/ringkeep" key list demo --pin-file "$secrets/demo.pin"; }
launch() { run_member m1 && wait_for 60 "the admin socket" admin m1 --json status; }
start() { launch && admin m1 cluster unseal "${co[@]}" && wait_for 60 "a login" log_in; }
rollover_has() { admin m1 smk rollover status | grep "$1"; }
rollover() {
    admin m1 smk rollover start "${po[@]}" "${co[@]}" && wait_for 900 "the records" rollover_has 'ready to end' &&
        admin m1 smk rollover end "${po[@]}"
}
has_applied() { member_is m2 authorized && [ "$(member_field m2 visible)" -ge "$1" ]; }
join() { begin_join m2 && wait_for 900 "m2 to catch up" has_applied "$(member_field m1 committed)"; }

# -- one size --
fill() {
    # Take snapshots early, so that a new member fetches the state at both sizes instead of replaying the log.
    write_conf m1 1 "$(printf 'snapshot_threshold = 1000\nsnapshot_trailing = 1000\n[monitoring]\nlisten = 127.0.0.1:%s' $((9410 + BASE)))"
    MEMBERS=1 must "$here/deploy/up.sh"
    timed create 1 create tenant --count $((count - 1))
    timed first_use 1 present_all
    if [ "$count" -eq 35000 ]; then
        ! create extra >"$DIR/output" 2>&1 || fail "a keyring beyond the limit was created"
        grep 'policy 33' "$DIR/output" >&2 || fail "the refusal does not name the limit: $(cat "$DIR/output")"
    fi
}
measure_requests() {
    local out
    out=$("$BUILD/ringkeep-bench-p11" "$BUILD/libringkeep-pkcs11.so" demo "$secrets/demo.pin" 1 "$SECONDS_EACH" login_cycle) || fail "logins were not measured"
    note login_us "$(awk '{ printf "%.0f", 1e6 / $1 }' <<<"$out")" # the mean, which includes the rare long writes
    out=$(load p256_sign)
    note signature_us "$(awk '{ printf "%.2f", 1e6 / $3 }' <<<"$out")"
    timed status 21 admin m1 status
    timed list 1 lists_all m1
    timed metrics 1 counts_all
}
measure_procedures() {
    must end_member m1
    must "$BUILD/ringkeep" check "$DIR/m1"
    sized start m1 start
    must admin m1 backup schedule 0
    must admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}"
    sized backup m1 admin m1 backup create --out "$DIR/all.rkbackup"
    sized rollover m1 rollover
    timed status_after_rollover 21 admin m1 status
    write_conf m2 2
    sized join m2 join
    must lists_all m2
}
measure_restore() {
    must "$here/deploy/down.sh"
    rm -rf "$DIR/m2" "$DIR/m1"/{store,raft,core,tls,backup,audit,log,ctl} "$secrets/cores"
    must launch
    must admin m1 init m1 "${so[@]}"
    sized restore m1 admin m1 backup restore "$DIR/all.rkbackup" --share "$DIR/shares/share-1.txt" "${so[@]}"
    must lists_all m1
}

[ "$EUID" -eq 0 ] || fail "run this benchmark as root, which may reset the core's peak memory"
for count in $((KEYRINGS / 10)) "$KEYRINGS"; do
    echo "$count keyrings" >&2
    fill
    [ "$count" -eq "$KEYRINGS" ] || echo "machine: $(machine); $(date -u +%F); passwords are hashed with the tests' cheap scrypt"
    measure_requests
    measure_procedures
    measure_restore
    must "$here/deploy/down.sh"
    find "$DIR" -mindepth 1 ! -name figures -delete
done
awk -v few=$((KEYRINGS / 10)) -v many="$KEYRINGS" '
    $1 in small { printf "bench keyrings_%s ratio=%.2f with_%d=%s with_%d=%s\n", $1, $2 / small[$1], few, small[$1], many, $2 }
    { small[$1] = $2 }' "$DIR/figures"
