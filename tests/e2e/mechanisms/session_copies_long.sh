#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests session copies with this module and the last release's, directly, over a Secure Trusted Channel and in an HA group: across
# an SMK rollover with a new login 13 hours later, and the loss of a keyring and of a member.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_states.sh
. "$here/tests/lib/key_states.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
clock_shift_begin && shifts=yes
applications=({new,old}-{client,secure}-{keys,pair})
run() { # run MODULE-CLIENT-TOKEN SCENARIO...
    local age client token path=$module
    IFS=- read -r age client token <<<"$1"
    [ "$age" = new ] || path=$DIR/module-then.so
    RINGKEEP_CONF=$DIR/$client/ringkeep.conf states copies.py "$path" "$token" "${@:2}"
}
released() { while [ -d "$DIR" ] && [ ! -e "$1" ]; do nap 0.2; done && echo; }
printed() { cat "$2" && grep -qx "$1" "$2"; }
across() { # across SCENARIO WHAT COMMAND...: runs COMMAND while all applications wait; do not call inside t
    local a
    local -A pids
    for a in "${applications[@]}"; do
        released "$DIR/$1-$a.go" | run "$a" "$1" >"$DIR/$1-$a" 2>&1 &
        pids[$a]=$!
        t "$1: $a starts" wait_ok 30 "its copies" test -s "$DIR/$1-$a"
    done
    t "$2" "${@:3}"
    for a in "${applications[@]}"; do
        touch "$DIR/$1-$a.go" && wait "${pids[$a]}"
        t "$1: the copies of $a behave as expected" printed passed "$DIR/$1-$a"
    done
}
restart() { stop_member "$1" && start_member "$1" && wait_ok 60 "$1" member_is "$1" authorized && wait_ok 60 "health" admin "$1" status --check; }
po() { admin "$@" --po-pin-file "$(pin po)"; }
admit() { po m1 keyring assign "$1" secure && as_user stc register "$1" secure "$DIR/secure/client.crt"; }
prepare() {
    strict_keyrings keys && make_pair && po m1 client register secure --out "$DIR/secure" --stc --keyring keys "${krco[@]}" &&
        admit left && admit right && cp -p "$RINGKEEP_CONF.ha" "$DIR/secure" &&
        sed -i '/^\[client]/a relogin = yes' "$DIR"/{client,secure}/ringkeep.conf
}
t "the last release's module is built" release_client "$LAST_RELEASE" "$DIR"
t "a cluster is up" up
t "keyrings and clients are created" prepare
for a in "${applications[@]}"; do t "the copies of $a follow their key" run "$a" basics forked; done
t "a key is created" as_user key create keys --type aes:256 --label previewed
t "it is extracted" as_user key extract keys previewed --out "$DIR/blob"
t "a previewed key follows it over STC" "$BUILD/tests/standalone/blob_preview" "$DIR/secure/ringkeep.conf" keys "$(pin demo)" previewed "$DIR/blob"

roll_and_wait() { roll && clock_shift $((13 * 3600)); }
if [ -n "${shifts:-}" ]; then
    across rollover "the SMK is replaced, and 13 hours pass" roll_and_wait
else
    skip "copies outlast a rollover" "the clock cannot be shifted here"
fi
lose() { po m1 keyring unassign left demo-client && po m1 keyring unassign left secure && restart m2 && restart m3 && stop_member m1; }
across outage "the group loses a keyring, two members restart and the third stops" lose
e2e_finish
