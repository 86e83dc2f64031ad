#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the HTTP server by itself, and as a member's monitoring and REST listeners.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
rules() { python3 "$here/tests/e2e/gateway/http_rules.py" "$@" || e2e_failed=1; }
t "a certificate is created for the echo server" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=echo \
    -addext subjectAltName=IP:127.0.0.1 -out "$DIR/echo.crt" -keyout "$DIR/echo.key"
rules echo $((8200 + BASE)) "$DIR"/echo.{crt,key} "$BUILD/tests/standalone/http_echo"

MEMBERS=1 t "a member is up" up
printf '[rest]\nlisten = 127.0.0.1:%s\n[monitoring]\nlisten = 127.0.0.1:%s\n' $((8443 + BASE)) $((9410 + BASE)) \
    >>"$DIR/m1/ringkeepd.conf"
kill -HUP "$(member_pid m1)"
t "the member's REST listener reports ready" wait_ok 40 "REST" curl -sf --noproxy '*' --cacert "$DIR/client/ca.crt" "https://127.0.0.1:$((8443 + BASE))/ready"
t "an administrator account is created" admin m1 account create rita admin --po-pin-file "$(pin po)"
token=$(admin m1 --json account add-token rita --po-pin-file "$(pin po)" | json 'd["token"]')
rules member $((9410 + BASE))
rules member $((8443 + BASE)) "$DIR/client/ca.crt" "$token"
