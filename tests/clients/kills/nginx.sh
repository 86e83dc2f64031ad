#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs nginx under TLS handshake load, four at a time. Creates the file $1 once nginx is serving.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
# shellcheck source=tests/clients/nginx_lib.sh
. "$HERE/nginx_lib.sh"
nginx_keys || exit 1
nginx_start
nginx_serves || exit 1
await_start_signal "$1" || exit 1
python3 "$HERE/../../deploy/trial/tls_load.py" ec.pem "$KILLS_SECONDS" "$PORT" "$PORT" "$PORT" "$PORT"
