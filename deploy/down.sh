#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make down`: stops only the gateways and launchers that `make up` started here, and keeps the data. Each launcher stops its own
# daemon, workers and key manager.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$(dirname "$0")/gateway_lib.sh"
for path in "$DIR"/gateway*; do
    if gateway_pid "${path##*/}" >/dev/null; then
        echo "stopping ${path##*/}"
        gateway_stop "${path##*/}" || true
    fi
done
pids=()
for m in $(members); do
    if pid=$(member_pid "$m"); then
        echo "stopping $m"
        kill -TERM "$pid"
        pids+=("$pid")
    fi
done
for pid in "${pids[@]}"; do
    for _ in $(seq 1 200); do
        [ -e "/proc/$pid" ] || break
        nap 0.1
    done
    [ ! -e "/proc/$pid" ] || kill -KILL "$pid" 2>/dev/null || true
done
[ ${#pids[@]} -gt 0 ] || echo "nothing of $DIR is running"
