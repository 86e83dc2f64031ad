#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-ha`: compares an HA group of two clusters with a plain slot, and times failover and synchronization.
# Variables: those of bench/lib.sh, ROUNDS, KEYS (P-256 pairs) and MEMBERS (per cluster).
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'set +e; ha_end; bench_end' EXIT
ROUNDS=${ROUNDS:-5} KEYS=${KEYS:-10000} MEMBERS=${MEMBERS:-3}
two_clusters
make_group >/dev/null
echo "machine: $(machine); $(date -u +%F); $SECONDS_EACH s each, $ROUNDS rounds"

queued() { "$BUILD/ringkeep-bench" p256_sign "$HA_CONF" "$1" "$HA_PIN" "$SECONDS_EACH" "$DEPTH" "$SPREAD" "$(daemon_pids)" "$(core_pids)" | awk '{ print $3 } $6 > 0 { exit 1 }'; }
pkcs11() { RINGKEEP_CONF=$HA_CONF "$BUILD/ringkeep-bench-p11" "$BUILD/libringkeep-pkcs11.so" "$1" "$HA_PIN" 1 "$SECONDS_EACH" | awk '{ print $1 }'; }
for way in queued pkcs11; do
    for _ in $(seq "$ROUNDS"); do
        real=$(HA_CONF=$DIR/client/ringkeep.conf "$way" demo)
        virtual=$("$way" demo-ha)
        awk -v a="$virtual" -v b="$real" 'BEGIN { printf "ratio=%.3f ops=%.0f base=%.0f\n", a / b, a, b }'
    done | sort | sed -n "$(((ROUNDS + 1) / 2))s/.*/bench ha_sign_$way &/p"
done

outage() { # outage NAME COMMAND...
    load_begin
    "${@:2}"
    sleep "$SECONDS_EACH"
    load_end
    load_says 'second=[1-9]' >/dev/null || fail "$(cat "$DIR"/{sign,queue}.out)"
    for way in sign queue; do echo "bench ha_$1_$way $(grep -o 'longest_ms=[0-9]*' "$DIR/$way.out") errors=0"; done
}
outage silent signal_cluster STOP
signal_cluster CONT
wait_for 30 "the first cluster" grouped hagroup synchronize demo-ha
outage killed kill_cluster
start_cluster
wait_for 30 "the first cluster" grouped hagroup synchronize demo-ha

timed() { # prints seconds, and peak memory in KiB
    /usr/bin/time -f '%e %M' -o "$DIR/time" "$@" >/dev/null && cat "$DIR/time"
}
synchronize=("$BUILD/ringkeep" --config "$HA_CONF" --pin-file "$HA_PIN" hagroup synchronize demo-ha)
idle=$(timed "${synchronize[@]}")
created=$(timed "$BUILD/tests/standalone/ha_client" "$DIR/client/ringkeep.conf" demo "$HA_PIN" fill "$KEYS")
copied=$(timed "${synchronize[@]}")
awk -v n="$KEYS" '{ printf "bench ha_synchronize ratio=%.2f keys=%d seconds=%s create_seconds=%s rss_kib=%d idle_rss_kib=%d\n", $1 / $3, n, $1, $3, $2, $6 }' <<<"$copied $created $idle"
# Times `hagroup list --check`, including its logins, against listing every key of one group member.
agreed=$(timed "$BUILD/ringkeep" --config "$HA_CONF" --pin-file "$HA_PIN" hagroup list demo-ha --check)
listed=$(timed "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" --pin-file "$HA_PIN" key list demo)
awk -v n="$KEYS" '{ printf "bench ha_compare ratio=%.2f keys=%d seconds=%s idle_seconds=%s list_seconds=%s\n", $1 / $3, n, $1, $3, $5 }' <<<"$agreed $idle $listed"
