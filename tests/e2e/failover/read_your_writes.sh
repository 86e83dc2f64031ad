#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests read-your-writes across members. A client that knows the log index of a key created on one member must always
# find and use it on another. Set ROUNDS=10000 for the long form.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
ROUNDS=${ROUNDS:-200}
t "a cluster of three is up" up
clients_at m1 m2
rounds() {
    "$BUILD/tests/standalone/seen_elsewhere" "$(at m1)" "$(at m2)" demo "$(pin demo)" \
        "$ROUNDS" "$DIR/block" >"$DIR/seen" || { cat "$DIR/seen"; return 1; }
}
t "keys are made at one member and used at another" rounds
none_missed() { grep "^misses 0 of $ROUNDS at m1 and m2\$" "$DIR/seen" || { cat "$DIR/seen"; return 1; }; }
t "the second member found every new key" none_missed
sed 's/^/# ms, half and p99, /' "$DIR/seen" | tail -n 3
e2e_finish
