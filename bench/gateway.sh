#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-gateway`: processor time per transit operation (gateway, daemons and cores together) beside the C
# library's, the memory of large requests and idle connections, fair shares, and errors when a member dies.
# Variables: those of bench/lib.sh, CONNECTIONS (32), LARGE (24) and IDLE (5000).
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
echo "starting three members and a gateway"
cluster_up
"$here/deploy/gateway.sh" >/dev/null
# shellcheck source=/dev/null
. "$DIR/gateway/env"
ulimit -n "$(ulimit -Hn)"
GATEWAY_PIDS=$(gateway_pid gateway) DAEMON_PIDS=$(daemon_pids) CORE_PIDS=$(core_pids)
export GATEWAY_PIDS DAEMON_PIDS CORE_PIDS SECONDS_EACH CONNECTIONS=${CONNECTIONS:-32}
load() { python3 -B "$here/bench/gateway_load.py" "$@"; }

echo "machine: $(machine); $(date -u +%F); $CONNECTIONS TLS connections, $SECONDS_EACH s each"
while read -r work goal batch_goal; do
    library=$("$BUILD/ringkeep-bench" "$work" "$DIR/client/ringkeep.conf" demo "$DIR/secrets/demo.pin" "$SECONDS_EACH" "$DEPTH" \
        "$SPREAD" "$DAEMON_PIDS" "$CORE_PIDS" | awk '{ print $7 + $8 + $9 }')
    load cost "$work" 1 "$library" "$goal"
    [ -z "$batch_goal" ] || load cost "$work" 100 "$library" "$batch_goal"
done <<EOF
aes_gcm_1k 45 15
p256_sign 45 18
rsa2048_sign 150
EOF
load shares
load idle "${IDLE:-5000}"
gateway_stop gateway && gateway_start gateway # resets the peak memory
GATEWAY_PIDS=$(gateway_pid gateway)
load large "${LARGE:-24}"
load failover
