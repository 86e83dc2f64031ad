#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Session keys outlast SMK rollovers, and authorizations outlast the member that granted them. One application uses STC.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/lasting.sh
. "$here/tests/lib/lasting.sh"
use_stc() {
    client stc register demo at-m2 "$DIR/at-m2/client.spki" "${krco[@]}" && sed '/^\[client\]/a stc = yes' "$(at m2)" >"$DIR/at-m2/stc.conf"
}
t "a cluster of three is up" up
clients_at m2
t "that client may use STC" use_stc
lasting_begin plain "$(at m2)"
lasting_begin secure "$DIR/at-m2/stc.conf"

through_rollovers roll
t "a resealed key needs no further request, and keeps its rules" in_clients check_resealed
t "an idle session key has lapsed, and counts as an invalid key" in_clients check_lapsed

t "keys that need a password or data are made" in_clients make_keys
t "m2 authorizes them, and only the secrets of open authorizations stay in memory" in_clients authorize
t "m2 is killed" kill -KILL "$(daemon_pid m2)" "$(member_pid m2)"
t "a change of a key fails over" in_clients change plain
t "each use fails over and counts once, and outdated data costs one attempt" in_clients use_authorized
start_member m2
t "m2 serves again" wait_ok 60 "m2 to serve" member_is m2 authorized
t "a spent or released authorization is refused" in_clients use_again
t "a secret is wiped when it expires, and at the logout" in_clients wipe
lasting_end
e2e_finish
