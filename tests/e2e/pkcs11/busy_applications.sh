#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests applications that log in, or generate a session key, for each operation. Their kept reservations and spare keys
# must change no result.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
t "three members are up" up
clients_at m1 m2
application() { RINGKEEP_CONF=$(at m1) foreign python3 "$here/tests/lib/busy_application.py" "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" "$1"; }
at_m2() { "$BUILD/ringkeep" --config "$(at m2)" "$@"; }
attempts() { is "$(admin "$1" --json keyring roles demo | json "[r['tries_left'] for r in d['rows'] if r['role'].lower() == 'krco'][0]")" "$2"; }

keys() { application keys >"$DIR/blocks"; }
t "session keys follow their templates, sessions and logins, also after a fork" keys
t "no key is handed out twice" is "$(sort -u "$DIR/blocks" | wc -l)" 2100
t "wrong passwords after frequent logins are refused" application guess
t "another member has counted each of them" wait_ok 10 "the count" attempts m2 7

mkfifo "$DIR/stop"
begin_logins() { # do not call inside t
    : >"$DIR/results"
    application logins <"$DIR/stop" >>"$DIR/results" &
    looping=$!
    exec 7>"$DIR/stop"
    t "an application logs in again and again" wait_ok 30 "its first login" grep -x 0x0 "$DIR/results"
}
end_logins() { exec 7>&- && wait "$looping"; }
begin_logins
t "another client logs in beside it" at_m2 key list demo --pin-file "$(pin demo)"
end_logins
t "none of its logins has failed" is "$(<"$DIR/results")" 0x0
for m in m1 m2; do t "no attempt stays counted at $m" wait_ok 10 "the count" attempts $m 10; done

begin_logins
(umask 077 && echo "another password" >"$DIR/new.pin")
t "the password changes at another member" at_m2 keyring password demo --pin-file "$(pin demo)" --new-pin-file "$DIR/new.pin"
t "the application's old password is refused" wait_ok 30 "the refusal" grep -x 0xa0 "$DIR/results"
end_logins
e2e_finish
