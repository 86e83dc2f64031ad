#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Connects unauthorized peers and sends malformed frames to every listener. The cluster must keep serving during and
# after this, and record each refusal in the security log.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
before=$(daemon_pid m1)
maker_begin
python3 "$(dirname "$0")/listeners.py" "$DIR" "$BASE"
probe_status=$?
[ "$probe_status" -eq 0 ] || e2e_failed=1
# Resumes a TLS session and offers early data, which must not be accepted.
early_data() {
    local tls=(openssl s_client -connect "127.0.0.1:$((1792 + BASE))" -tls1_3 -cert "$DIR/client/client.crt" -key "$DIR/client/client.key")
    # s_client exits when its stdin closes, so each wait holds the pipe open.
    wait_ok 20 "a ticket" test -s "$DIR/session" | "${tls[@]}" -sess_out "$DIR/session" >"$DIR/first" 2>&1
    echo early >"$DIR/early"
    wait_ok 20 "the handshake" grep -q '^Early data was' "$DIR/second" | "${tls[@]}" -sess_in "$DIR/session" -early_data "$DIR/early" >"$DIR/second" 2>&1
    grep -E '^(Reused|New)|[Ee]arly data|Max Early' "$DIR/first" "$DIR/second"
    grep -q '^Reused, TLSv1.3' "$DIR/second" && no_match -q 'Early data was accepted' "$DIR/second"
}
t "a TLS session is resumed, but early data is not accepted" early_data
maker_end
others_served() { maker_succeeded && maker_has 21; }
t "a legitimate client was served during the malformed requests" others_served
same_daemon() { [ "$(daemon_pid m1)" = "$before" ]; }
t "the malformed requests did not restart the daemon" same_daemon
logged() { grep -q security "$DIR/m1/log/ringkeepd.log"; }
t "refusals are in the security log" logged
not_in_log() { no_match -rqF -f <(cat "$DIR"/secrets/*.pin) "$DIR"/m*/log "$DIR"/m*/store "$DIR"/m*/raft; }
t "no password is in a log, the store or raft's log" not_in_log
e2e_finish
