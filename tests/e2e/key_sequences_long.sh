#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs SEQUENCES random sequences of key_sequences.sh from SEED on, divided among CLUSTERS clusters that work in parallel.
# The default continues after CI's seeds, and fits the runner's deadline.
first=${SEED:-41} count=${SEQUENCES:-200} clusters=${CLUSTERS:-4} pids=() status=0
trap 'kill "${pids[@]}"; wait; exit 143' TERM
for ((i = 0; i < clusters; i++)); do
    from=$((count * i / clusters)) to=$((count * (i + 1) / clusters))
    SEED=$((first + from)) SEQUENCES=$((to - from)) BASE=$((${BASE:-10000} + 100 * i)) "$(dirname "$0")/key_sequences.sh" &
    pids+=($!)
done
for pid in "${pids[@]}"; do wait "$pid" || status=1; done
exit "$status"
