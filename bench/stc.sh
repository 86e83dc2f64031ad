#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-stc`: measures the cost of the Secure Trusted Channel for P-256 signatures, with DEPTH calls in flight and
# with one. A plain client and one with STC alternate on one cluster. Variables: those of bench/lib.sh, and ROUNDS.
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
ROUNDS=${ROUNDS:-5}

echo "starting three members"
cluster_up
admin m1 client register secure --out "$DIR/secure" --stc --keyring demo \
    --po-pin-file "$DIR/secrets/po.pin" --pin-file "$DIR/secrets/demo.pin" >/dev/null
echo "machine: $(machine); $(date -u +%F); $SECONDS_EACH s each, $ROUNDS rounds"
for _ in $(seq "$ROUNDS"); do
    for run in "client:$DEPTH" "secure:$DEPTH" client:1 secure:1; do
        out=$("$BUILD/ringkeep-bench" p256_sign "$DIR/${run%:*}/ringkeep.conf" demo "$DIR/secrets/demo.pin" "$SECONDS_EACH" "${run#*:}" "$SPREAD" "$(daemon_pids)" "$(core_pids)") ||
            fail "$run was not measured"
        # Rate, median latency, and processor time in the client, the daemons and the cores.
        awk -v run="$run" '{ print run, $3, $4, $7, $8, $9, $7 + $8 + $9 } $6 > 0 { exit 1 }' <<<"$out" || fail "$run had errors"
    done
done | tee "$DIR/rates" >&2
median() { awk -v n="$1" -v c="$2" '$1 == n { print $c }' "$DIR/rates" | sort -g | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }
awk -v a="$(median "secure:$DEPTH" 2)" -v b="$(median "client:$DEPTH" 2)" -v c="$(median "secure:$DEPTH" 7)" -v d="$(median "client:$DEPTH" 7)" \
    'BEGIN { printf "bench stc_p256_sign ratio=%.3f ops=%.0f base=%.0f cpu_ratio=%.3f\n", a / b, a, b, d / c }'
awk -v a="$(median secure:1 3)" -v b="$(median client:1 3)" \
    'BEGIN { printf "bench stc_p256_latency added_us=%.0f p50_us=%.0f base_p50_us=%.0f\n", a - b, a, b }'
