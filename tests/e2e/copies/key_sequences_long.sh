#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs SEQUENCES random sequences of key_sequences.sh from SEED on, in CLUSTERS clusters that work in parallel. The default
# continues after CI's seeds, and fits the runner's deadline.
first=${SEED:-31} count=${SEQUENCES:-200} clusters=${CLUSTERS:-4} pids=() status=0
# A cluster keeps a tombstone for each destroyed key, which every later backup includes. So each batch gets a new cluster.
batch=100

run_seeds() { # FROM COUNT BASE
    local from end=$(($1 + $2)) pid code=0
    trap 'kill "$pid"; wait; exit 143' TERM
    for ((from = $1; from < end; from += batch)); do
        SEED=$from SEQUENCES=$((end - from < batch ? end - from : batch)) BASE=$3 "$(dirname "$0")/key_sequences.sh" &
        pid=$!
        wait "$pid" || code=1
    done
    return "$code"
}
trap 'kill "${pids[@]}"; wait; exit 143' TERM
for ((i = 0; i < clusters; i++)); do
    from=$((count * i / clusters)) to=$((count * (i + 1) / clusters))
    run_seeds $((first + from)) $((to - from)) $((${BASE:-10000} + 100 * i)) &
    pids+=($!)
done
for pid in "${pids[@]}"; do wait "$pid" || status=1; done
exit "$status"
