#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-gateway`: processor time per transit operation (gateway, daemons and cores together) beside the C
# library's, the memory of large requests and idle connections, fair shares, KMIP's Locate, and errors when a member dies.
# Variables: those of bench/lib.sh, CONNECTIONS (32), LARGE (24), IDLE (5000) and KEYS (10000). ROWS=locate runs only Locate.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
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
locate() {
    local port=$((8210 + BASE))
    both_up gateway2 "$port" "isolate_clients = yes" 2>"$DIR/kmip.log" || fail "$(tail -n 3 "$DIR/kmip.log")"
    python3 -B "$here/tests/lib/kmip_many.py" "$DIR/gateway2" $((port + 2)) "for present, wanted in (0, 100), (100, ${KEYS:-10000}):
    create(range(present, wanted))
    print(f'KMIP Locate by group, {GROUP} results: {group_ms(wanted)} among {wanted} keys')"
    gateway_stop gateway2
}
[ "${ROWS:-}" != locate ] || { locate; exit; }
for work in aes_gcm_1k p256_sign rsa2048_sign; do
    library=$("$BUILD/ringkeep-bench" "$work" "$DIR/client/ringkeep.conf" demo "$DIR/secrets/demo.pin" "$SECONDS_EACH" "$DEPTH" \
        "$SPREAD" "$DAEMON_PIDS" "$CORE_PIDS" 1 | awk '{ print $7 + $8 + $9 }')
    load cost "$work" 1 "$library"
    [ "$work" = rsa2048_sign ] || load cost "$work" 100 "$library"
done
load shares
load idle "${IDLE:-5000}"
gateway_stop gateway && gateway_start gateway # resets the peak memory
GATEWAY_PIDS=$(gateway_pid gateway)
load large "${LARGE:-24}"
locate
load failover
