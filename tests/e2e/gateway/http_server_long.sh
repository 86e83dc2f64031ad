#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the HTTP server with slow senders, the largest bodies and 5,000 idle TLS connections.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
rules() { python3 "$here/tests/e2e/gateway/http_rules.py" "$@" || e2e_failed=1; }
t "a certificate is created for the echo server" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=echo \
    -addext subjectAltName=IP:127.0.0.1 -out "$DIR/echo.crt" -keyout "$DIR/echo.key"
rules load $((8200 + BASE)) "$DIR"/echo.{crt,key} "$BUILD/tests/standalone/http_echo"
