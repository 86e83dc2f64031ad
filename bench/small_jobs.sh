#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make bench-jobs [KEYS=10000] [ALL=1]`: measures what small jobs cost in a cluster that has a tenth of the data, and
# then all of it: KEYS named keys and as many KMIP keys, half as many tokens, a key with a fifth as many versions, and
# 11 times as many audit records. Smaller numbers of key pairs, roles and secret ids grow likewise.
#
#   bench/small_jobs.sh [BUILD_DIRECTORY]
#
# A figure is the processor time of the command, the gateway and the members together, and the median of RUNS (5).
# `first_ms` is the first run among all data, and `bytes` what the job printed. ALL adds the other commands and routes,
# and JOBS selects by a regular expression. The argument selects another build to measure, such as a release's.
FILLER=$(realpath -m "${BUILD:-$(dirname "$0")/../build/dev}/tests/standalone/index_client")
[ $# -eq 0 ] || BUILD=$(realpath -e "$1") || exit
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/small_jobs.sh
. "$here/tests/lib/small_jobs.sh"
KEYS=${KEYS:-10000}
[[ $KEYS =~ ^[1-9][0-9]*$ ]] && [ "$KEYS" -ge 100 ] && [ "$KEYS" -le 20000 ] ||
    fail "KEYS is a number from 100 to 20000, not '$KEYS'"
pin() { printf '%s/secrets/%s.pin' "$DIR" "$1"; }
stop_gateway() { gateway_stop gateway; }
bench_undo=stop_gateway

CONSOLE=1 cluster_up
cd "$DIR"
jobs_gateway >"$DIR/log" 2>&1 || fail "the gateway did not come up: $(tail -n 3 "$DIR/log")"
echo "machine: $(machine); $(date -u +%F)"
small_jobs time "$((KEYS / 10))" "$KEYS" "${RUNS:-5}" "${JOBS:-${ALL:+.}}" || fail "not every job was measured"
