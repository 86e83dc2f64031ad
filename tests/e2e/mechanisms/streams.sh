#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests CTR, GCM, CCM, XTS and CMAC above 64 KiB: directly, through STC, and while a member dies. FULL adds the largest
# sizes, and an HA group that loses a cluster.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
trap 'ha_end; e2e_end' EXIT
program=$BUILD/tests/standalone/stream_client module=$BUILD/libringkeep-pkcs11.so
streams() { "$program" "$1" "$2" "$(pin demo)" "${@:3}"; }
second_cluster() { share_secrets && MEMBERS=1 second start_cluster && both allow_cloning && write_group_conf; }
rounds_reach() { [ "$(grep -c '^round' "$DIR/rounds")" -ge "$1" ] || grep '^line' "$DIR/rounds"; }
survives() { # survives CONF KEYRING COMMAND...
    local pid code=0
    rm -f "$DIR/stop" && : >"$DIR/rounds"
    streams "$1" "$2" until "$DIR/stop" >"$DIR/rounds" 2>&1 &
    pid=$!
    wait_ok 60 "a round" rounds_reach 1 && "${@:3}" &&
        wait_ok 60 "more rounds" rounds_reach $(($(wc -l <"$DIR/rounds") + 2)) || code=1
    touch "$DIR/stop"
    wait "$pid" || code=1
    tail -n 1 "$DIR/rounds"
    return "$code"
}
conf=$DIR/client/ringkeep.conf
MEMBERS=3 t "a cluster of three is up" start_cluster
t "large streams work through the C library" streams "$conf" demo library
t "large streams work through PKCS#11" streams "$conf" demo module "$module"
t "an STC client is registered" register_secure
t "large streams work through the C library with STC" streams "$DIR/secure/ringkeep.conf" demo library
t "large streams work through PKCS#11 with STC" streams "$DIR/secure/ringkeep.conf" demo module "$module"
t "streams survive a member's death" survives "$conf" demo kill -9 "$(daemon_pid m2)"
if [ -n "${FULL:-}" ]; then
    t "the member is back" wait_ok 120 "m2 to be authorized" member_is m2 authorized
    t "streams work up to their size limits" streams "$conf" demo limits
    t "a second cluster is up" second_cluster
    t "an HA group is created" make_group
    t "the client shows only the HA group's virtual slot" grouped hagroup only on
    t "large streams work through PKCS#11 on the HA group" streams "$HA_CONF" demo-ha module "$module"
    t "streams survive a cluster's death" survives "$HA_CONF" demo-ha kill_cluster
fi
e2e_finish
