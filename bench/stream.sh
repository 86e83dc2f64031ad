# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Source after bench/lib.sh. stream_figure prints the rate of AES-256-GCM on messages of 64 MiB at the running
# cluster, as a ratio to one TLS connection on loopback. Its operation is one MiB; latencies are those of a message.
stream_figure() {
    "$BUILD/ringkeep-bench-stream" "$DIR/client/ringkeep.conf" demo "$DIR/secrets/demo.pin" "$SECONDS_EACH" \
        "$(daemon_pids)" "$(core_pids)" || fail "the stream was not measured"
}
