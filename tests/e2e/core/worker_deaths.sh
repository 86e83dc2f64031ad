#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills workers externally, as the OOM killer would, while five clients are busy on a single member. Every client
# continues, and none is refused or blamed. JUDGE_SPEED=yes (make soak) also requires every wait to be under five
# seconds.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export MEMBERS=1
t "a cluster of one is up" up

confs=("$DIR/client/ringkeep.conf")
more_clients() {
    local i
    for i in 2 3 4 5; do
        admin m1 client register "busy-$i" --out "$DIR/busy-$i" --po-pin-file "$(pin po)" &&
            admin m1 keyring assign demo "busy-$i" --po-pin-file "$(pin po)" || return 1
    done
}
t "there are five clients" more_clients
confs+=("$DIR"/busy-{2..5}/ringkeep.conf)

makers=()
make_keys() { # all clients generate keys without pausing, which keeps the workers busy
    local i
    makers=()
    rm -f "$DIR/enough"
    for i in "${!confs[@]}"; do
        : >"$DIR/made.$i"
        "$BUILD/tests/standalone/key_generator" "${confs[i]}" demo "$(pin demo)" 900 2 "$DIR/enough" >"$DIR/made.$i" &
        makers+=($!)
    done
    more_each 5
}
more_each() { # more_each COUNT: waits until each client has created COUNT more keys
    local i wanted=()
    for i in "${!confs[@]}"; do wanted+=($(($(grep -c '^acked' "$DIR/made.$i") + $1))); done
    have_more() { for i in "${!confs[@]}"; do [ "$(grep -c '^acked' "$DIR/made.$i")" -ge "${wanted[i]}" ] || return 1; done; }
    wait_ok 60 "more keys of each client" have_more
}
enough_keys() { touch "$DIR/enough" && wait "${makers[@]}"; }
signal_worker() {
    local worker
    worker=$(pgrep -P "$(member_pid m1)" -f 'ringkeep-hsm worker' | head -n 1)
    [ -n "$worker" ] && kill "-$1" "$worker"
}

make_keys
killed=0
for _ in 1 2 3 4 5; do
    signal_worker KILL && more_each 5 && killed=$((killed + 1))
done
enough_keys
t "every client keeps working while five workers are killed" is "$killed" 5
no_error() { no_match -h '^error' "$DIR"/made.*; }
t "no client saw an error" no_error
python3 - "$DIR"/made.* >"$DIR/longest" <<'PY'
import sys
worst = 0
for name in sys.argv[1:]:
    at = [int(line.split()[2]) for line in open(name) if line.startswith("acked")]
    worst = max([worst if len(at) > 20 else 60000] + [b - a for a, b in zip(at, at[1:])])
print(worst)
PY
longest=$(cat "$DIR/longest")
echo "# the longest time in which a client got no key: $longest ms"
short() { [ "$longest" -lt 5000 ]; }
[ -z "${JUDGE_SPEED:-}" ] || t "no client waited five seconds for a key" short
t "externally killed workers cause no request to be quarantined" is "$(member_field m1 quarantined)" 0

# Unlike an external kill, a crash is blamed on the request that the worker was running. If several shared a batch or
# were waiting, none is blamed until the crash repeats. 64 signatures in flight keep the workers busy, so that a crash
# always interrupts a request.
make_keys
"$BUILD/ringkeep-bench" rsa2048_sign "$DIR/client/ringkeep.conf" demo "$(pin demo)" 300 64 0 "" "" >"$DIR/signed" 2>&1 &
signer=$!
more_each 5
blamed() { [ "$(member_field m1 quarantined)" -ge 1 ]; }
for _ in $(seq 1 40); do
    ! blamed || break
    signal_worker ABRT
    more_each 5
done
kill "$signer"
enough_keys
# The client of a blamed request gets error 21, or no error if it had already sent a second attempt.
blamed_alone() {
    local errors count
    errors=$(grep -h '^error' "$DIR"/made.*)
    count=$(member_field m1 quarantined)
    printf '%s blamed\n%s\n' "$count" "$errors"
    [ "$count" -ge 1 ] && [ "$(grep -c '^error 21 ' <<<"$errors")" -le "$count" ] && ! grep -v '^error 21 ' <<<"$errors" | grep -q .
}
t "a request is blamed for the crash, and no other fails" blamed_alone
e2e_finish
