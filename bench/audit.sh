#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-audit`: measures the cost of the audit log. Compares signatures per second on a three-member cluster
# that records no key uses, first uses, and every use. The settings alternate, so that background load affects them
# equally. Variables: those of bench/lib.sh, ROUNDS, and WORK (a workload of bench/base.sh).
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
ROUNDS=${ROUNDS:-5} WORK=${WORK:-p256_sign}
classes=("access,manage,failure,success" "access,manage,first,failure,success" "access,manage,first,usage,failure,success")
names=(none first every)

echo "starting three members"
cluster_up
(umask 077 && echo password-of-the-auditor >"$DIR/secrets/auditor.pin")
for m in $(members); do admin "$m" auditor init --auditor-pin-file "$DIR/secrets/auditor.pin" >/dev/null; done
echo "machine: $(machine); $(date -u +%F); $DEPTH calls in flight, $SECONDS_EACH s each, $ROUNDS rounds of $WORK"
for _ in $(seq "$ROUNDS"); do
    for i in 0 1 2; do
        for m in $(members); do
            admin "$m" audit classes "${classes[i]}" --auditor-pin-file "$DIR/secrets/auditor.pin" >/dev/null
        done
        sleep 1.2 # until the workers reload the audit classes
        out=$("$BUILD/ringkeep-bench" "$WORK" "$DIR/client/ringkeep.conf" demo "$DIR/secrets/demo.pin" "$SECONDS_EACH" "$DEPTH" "$SPREAD" "$(daemon_pids)" "$(core_pids)") ||
            fail "$WORK was not measured"
        awk -v name="${names[i]}" '{ print name, $3, $7 + $8 + $9 }' <<<"$out"
    done
done | tee "$DIR/rates" >&2
# Prints each setting's median rate and CPU time per operation, and their ratios to the setting "none".
median() { awk -v n="$1" -v c="$2" '$1 == n { print $c }' "$DIR/rates" | sort -g | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }
for name in "${names[@]}"; do
    awk -v name="$name" -v a="$(median "$name" 2)" -v b="$(median none 2)" -v c="$(median "$name" 3)" -v d="$(median none 3)" \
        'BEGIN { printf "bench audit_%s ops=%.0f ratio=%.3f cpu_us=%.2f cpu_ratio=%.3f\n", name, a, a / b, c, d / c }'
done
