# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Source this after bench/lib.sh. stream_figure prints the rate of AES-256-GCM on 64 MiB messages, as a ratio to one
# TLS connection on loopback. Rates are in MiB per second, and latencies are per message.
stream_figure() {
    "$BUILD/ringkeep-bench-stream" "$DIR/client/ringkeep.conf" demo "$DIR/secrets/demo.pin" "$SECONDS_EACH" \
        "$(daemon_pids)" "$(core_pids)" || fail "the stream was not measured"
}
