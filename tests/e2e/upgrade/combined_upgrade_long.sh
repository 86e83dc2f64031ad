#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Concurrent calls get their own results at each step of an upgrade from the last release.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/combined.sh
. "$here/tests/lib/combined.sh"
use_release "$LAST_RELEASE"
cd "$DIR" || exit 1
each() { # each NAME COMMAND...: one test without STC, and one with it
    local conf
    for conf in ringkeep stc; do
        SEED=$((SEED + 1))
        CONF=$DIR/at-m2/$conf.conf t "$conf.conf: $1" "${@:2}"
    done
}
upgrade() { stop_member "$1" && start_member "$1" && wait_ok 60 "$1 to unseal" all_connected; }

MEMBERS=3 t "the release starts a cluster of three" old "$tree/deploy/up.sh"
t "OpenSSL's keys are imported" import_keys
clients_at m2
t "the client can use STC" secure_copy at-m2 demo
[ "$e2e_failed" -eq 0 ] || e2e_finish
each "a new client works with old members" calls all

t "m2 is upgraded" upgrade m2
t "m2 serves metrics" monitor m2
each "the only new member gets combined requests" combines m2 75 calls queues
t "a client without affinity works with the mixed cluster" calls all
for signal in STOP KILL; do each "old members take over after a $signal of the new one" survives $signal m2; done

for m in m1 m3; do t "$m is upgraded" upgrade $m; done
LIBRARIES=$released each "an old client works with new members" calls all
LIBRARIES=$released each "an old client combines its calls" combines m2 75 calls queues
e2e_finish
