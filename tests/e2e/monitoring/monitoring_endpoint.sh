#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the monitoring endpoint: metrics count what happened, /ready reports what is missing, malformed HTTP does not
# affect clients, and remote access requires authentication.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
HTTP=http://127.0.0.1:$((9410 + BASE)) HTTPS=https://127.0.0.1:$((9420 + BASE))
t "a cluster of three is up" up
watch_on() { # MEMBER CONFIG_LINE...
    { echo "[monitoring]"; printf '%s\n' "${@:2}"; } >>"$DIR/$1/ringkeepd.conf"
    stop_member "$1" && start_member "$1" && wait_ok 40 "$1 to be authorized" member_is "$1" authorized
}
page() { curl -s --noproxy '*' --max-time 60 "$@"; }
page_has_line() { page "$HTTP/$1" | grep -qxF -- "$2"; } # page_has_line PAGE LINE
status() { page -o /dev/null -w '%{http_code}\n' "$@"; }
value() { page "$HTTP/metrics" | awk -v name="$1" '$1 == name { print $2 }'; }

t "monitoring is enabled on m1" watch_on m1 "listen = 127.0.0.1:$((9410 + BASE))" "keyrings = yes"
t "/live reports live" wait_ok 20 "/live" page_has_line live live
t "/ready reports ready" wait_ok 40 "/ready" page_has_line ready ready
lint() { page "$HTTP/metrics" >"$DIR/metrics" && promtool check metrics <"$DIR/metrics"; }
t "promtool finds nothing wrong in the metrics" lint

has_all_metrics() { # backup metrics are absent until a backup has run
    local name
    for name in $(sed -n 's/^VALUE(\([a-z_]*\),.*/\1/p' "$here/appliance/monitoring/metric.def" | grep -v _backup_); do
        grep -q "^$name [0-9+-]" "$DIR/metrics" || { echo "no $name"; return 1; }
    done
}
t "/metrics has every value in metric.def except those of backups" has_all_metrics

# -- metrics count requests --
near_m1() { # makes the demo client prefer m1
    admin m1 affinity create near --po-pin-file "$(pin po)" && admin m1 affinity add near m1 --po-pin-file "$(pin po)" &&
        admin m1 client affinity demo-client near --po-pin-file "$(pin po)"
}
t "the client uses m1" near_m1
sign() { client sign demo watched --mechanism ECDSA_SHA256 --in "$0" --out "$DIR/signature" --pin-file "$(pin demo)"; }
t "a key is made" client key create demo --type ec:P-256 --label watched --pin-file "$(pin demo)"
signs='ringkeep_requests_total{kind="sign",strict="none",result="ok"}'
counted() { # the client may bypass a briefly slow member, so it signs until this one has counted three
    sleep 0.3 # wait for the cached metrics to expire
    [ "$(value "$signs")" -ge 3 ] && [ "$(value 'ringkeep_keyring_requests_total{keyring="demo",result="ok"}')" -gt 3 ]
}
t "signatures are counted" repeat_until 40 "three" counted sign
(umask 077 && echo not-the-password >"$DIR/wrong")
wrong_login() { refused 4 client sign demo watched --mechanism ECDSA_SHA256 --in "$0" --out "$DIR/signature" --pin-file "$DIR/wrong"; }
refused_login() {
    sleep 0.3
    [ "$(value ringkeep_logins_refused_total)" -ge 1 ]
}
t "a refused login is counted" repeat_until 40 "one" refused_login wrong_login

# -- bad HTTP --------------------------------------------------------------------------------
before=$(daemon_pid m1)
maker_begin
python3 "$here/tests/e2e/gateway/bad_http.py" $((9410 + BASE)) || e2e_failed=1
maker_end
others_served() { maker_succeeded && maker_has 21; }
t "clients were served during the malformed HTTP requests" others_served
same_daemon() { [ "$(daemon_pid m1)" = "$before" ]; }
t "malformed HTTP did not restart the daemon" same_daemon

# -- HTTPS -----------------------------------------------------------------------------------
(umask 077 && openssl rand -hex 20 >"$DIR/m2/token")
[ "$(id -u)" -ne 0 ] || chown ringkeep "$DIR/m2/token"
t "monitoring on m2 requires a certificate and a token" watch_on m2 "listen = 127.0.0.1:$((9420 + BASE))" "clients = tls/ca.crt" "token = token"
proven=(--cacert "$DIR/client/ca.crt" --cert "$DIR/client/client.crt" --key "$DIR/client/client.key")
with_token() { page "${proven[@]}" -H "Authorization: Bearer $(cat "$DIR/m2/token")" "$HTTPS/metrics" | grep -qx 'ringkeep_authorized 1'; }
t "a caller with a certificate and the token reads the metrics" wait_ok 40 "the certificate" with_token
for_snmp() {
    timeout 60 "$BUILD/ringkeep-snmp" --url "$HTTPS/metrics" --ca "$DIR/client/ca.crt" --certificate "$DIR/client/client.crt" \
        --key "$DIR/client/client.key" --token "$DIR/m2/token" --agentx "unix:$DIR/none" 2>"$DIR/agent.log" &
    wait_ok 10 "its answer" grep -q 'the member answers' "$DIR/agent.log"
    local code=$?
    kill $!
    cat "$DIR/agent.log"
    return $code
}
if [ -x "$BUILD/ringkeep-snmp" ]; then t "ringkeep-snmp reads the metrics over HTTPS" for_snmp; else skip "ringkeep-snmp" "it is not built"; fi
without_token() { [ "$(status "${proven[@]}" "$HTTPS/metrics")" = 401 ] && [ "$(status "${proven[@]}" "$HTTPS/live")" = 200 ]; }
t "without the token, /metrics is refused but /live is served" without_token
without_certificate() { ! page --cacert "$DIR/client/ca.crt" "$HTTPS/live"; }
t "without a client certificate, even /live is refused" without_certificate
stranger() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=stranger -keyout "$DIR/s.key" -out "$DIR/s.crt" 2>/dev/null
    ! page --cacert "$DIR/client/ca.crt" --cert "$DIR/s.crt" --key "$DIR/s.key" "$HTTPS/live"
}
t "a client certificate from another CA is refused" stranger
old_tls() { ! page "${proven[@]}" --tls-max 1.2 "$HTTPS/live"; }
t "the monitoring endpoint refuses TLS 1.2" old_tls
renewed() { touch "$DIR/m2/tls/server.crt" && with_token; }
t "metrics are still served after the server certificate file changes" renewed
open_to_all() {
    sed 's/^listen = 127.0.0.1:/listen = 0.0.0.0:/' "$DIR/m1/ringkeepd.conf" >"$DIR/open.conf"
    grep -q "^listen = 0.0.0.0:" "$DIR/open.conf" && refused_text 2 "restrict access" "$BIN/ringkeepd" --config "$DIR/open.conf" --workers 1
}
t "the daemon refuses unauthenticated monitoring on a public address" open_to_all

# -- no quorum --
t "m2 stops" stop_member m2
t "m3 stops" stop_member m3
t "without a majority, /live still reports live" page_has_line live live
spare() { [ "$(value ringkeep_voters_spare)" -lt 0 ] && [ "$(value ringkeep_members_silent)" -eq 2 ]; }
t "the metrics show the lost quorum and two silent members" wait_ok 60 "the members to count as silent" spare
t "without a majority, the member still serves keys and stays ready" page_has_line ready ready
e2e_finish
