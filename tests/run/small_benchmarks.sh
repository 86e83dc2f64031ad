#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A stage of `make release-check`: runs each benchmark at its smallest size, to show that it still works. The figures
# mean nothing at these sizes, so no page is written. ONLY=a,b selects the targets whose names contain a or b.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
export SECONDS_EACH=1 SPEED_SECONDS=1 ROUNDS=1
only=${ONLY:-.} status=0
benchmark() { # TARGET VARIABLE=VALUE...
    [[ $1 =~ ${only//,/|} ]] || return 0
    if make -s "$@"; then echo "ok make $*"; else echo "not ok make $*" && status=1; fi
}
benchmark bench-quick
benchmark bench-servers CLIENTS=20 PROCESSES=4 KEYRINGS=2
benchmark bench-peers
benchmark bench-audit
benchmark bench-index OBJECTS=1000 LISTED=100
benchmark bench-sks BLOBS=100 CLONES=20 OBJECTS=40000 BUSY_SECONDS=5 # resealing must outlast the signing
benchmark bench-gateway IDLE=100 LARGE=2 ROWS="aes_1k_batch_100 hmac p256 datakey_to_encrypt derived_to_plain"
benchmark bench-ha KEYRINGS=4 KEYS=20
benchmark bench-stc
benchmark bench-module
benchmark bench-containers
benchmark bench-jobs KEYS=100 ALL=1 RUNS=1
benchmark bench-keyrings KEYRINGS=20
benchmark bench-export KEYS=100
benchmark join-scale OBJECTS=1000
benchmark backup-scale OBJECTS=1000
benchmark compose-bench SIZES=4 SECONDS_EACH=4 PAGE=
exit "$status"
