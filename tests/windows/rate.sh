#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compares one thread's ECDSA P-256 rate under Wine with the Linux module's, as the median of alternating runs.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
ROUNDS=7 LEAST_PERCENT=50
wine_begin
t "a cluster of three is up" up
t "a key is created" make_key signer
use_config "$DIR/client/ringkeep.conf"
for _ in $(seq $ROUNDS); do
    linux=$(RINGKEEP_CONF=client/ringkeep.conf "$WINDOWS/signer-linux" "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)" rate) &&
        windows=$(signer demo rate) || fail "the signer failed"
    echo "$((100 * windows / linux)) $windows $linux"
done >rates
read -r percent windows linux < <(sort -n rates | sed -n "$((ROUNDS / 2 + 1))p")
echo "# signatures per second: $windows under Wine and $linux on Linux, or $percent %"
t "one thread reaches $LEAST_PERCENT % of the Linux module's rate" test "$percent" -ge $LEAST_PERCENT
e2e_finish
