#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A stage of `make release-check`: `make compose-up` and `make compose-demo` with one cluster, then with two in an HA
# group. The containers and their volumes are removed afterward.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/tally.sh
. tests/lib/tally.sh
work=$(mktemp -d /tmp/ringkeep-compose.XXXXXX)
compose() { make -s "compose-$1" CLUSTERS="$clusters" DIR="$work/clusters-$clusters"; }
trap 'compose clean >/dev/null 2>&1; rm -rf "$work"' EXIT
for clusters in 1 2; do
    for step in up demo status clean; do t "make compose-$step CLUSTERS=$clusters succeeds" compose "$step"; done
done
e2e_finish
