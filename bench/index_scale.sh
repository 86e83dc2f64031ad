#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-index [OBJECTS=1000000] [LISTED=100000]`: measures how long a new process takes to find a key among
# OBJECTS objects and sign, and to list LISTED objects, as ratios to a keyring of two objects in the same run.
# OBJECTS are loaded into the store offline; LISTED are real keys. Fails if a ratio exceeds 1.5.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
# shellcheck source=tests/lib/tally.sh
. "$here/tests/lib/tally.sh"
# shellcheck source=tests/lib/index.sh
. "$here/tests/lib/index.sh"
OBJECTS=${OBJECTS:-1000000} LISTED=${LISTED:-100000} RUNS=${RUNS:-15}
for count in "$OBJECTS" "$LISTED"; do
    [[ $count =~ ^[0-9]+$ ]] && [ "$count" -gt 2 ] && [ "$count" -le 1000000 ] ||
        fail "OBJECTS and LISTED are numbers from 3 to 1000000, not '$count'"
done
daemon_kib() { awk '/^RssAnon/ { print $2 }' "/proc/$(daemon_pid m1)/status"; }
missed=""

MEMBERS=1 WORKERS=1 "$here/deploy/up.sh" >"$DIR/log" 2>&1 || fail "the member did not come up: $(tail -n 3 "$DIR/log")"
{ new_keyring two && new_keyring many && new_keyring listed && grow many $((OBJECTS - 2)); } >"$DIR/log" 2>&1 ||
    fail "the keyrings could not be made: $(tail -n 3 "$DIR/log")"
sync
index_client two sign label-of-key-0
for how in pkcs11_id library_label cli_label cli_id; do
    before=$(daemon_kib)
    figures=$(sign_cost "$how" "$RUNS" two many) || fail "$how was not measured"
    echo "bench find_and_sign_$how objects=$OBJECTS $figures daemon_growth_kib=$(($(daemon_kib) - before))"
    within_goal "$figures" time memory || missed+=" $how"
done

index_client listed fill $((LISTED / 2 - 1))
for form in "" --json; do
    before=$(daemon_kib)
    figures=$(list_cost 1 two listed ${form:+"$form"}) || fail "key list was not measured"
    echo "bench key_list${form:+_json} objects=$LISTED ${figures#*cpu_ratio=* } daemon_growth_kib=$(($(daemon_kib) - before))"
    within_goal "$figures" memory || missed+=" key_list$form"
done
[ -z "$missed" ] || fail "the cost grows with the keyring:$missed"
