#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An HA group with the default configuration repeats a login only where the keyring allows it, and spares the role's attempts.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/unattended.sh
. "$here/tests/lib/unattended.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
umask 077
MEMBERS=1 WORKERS=1 t "a cluster of one is up" up
each() { "$1" one "${@:2}" && "$1" two "${@:2}"; }
t "two keyrings are created" each domain_keyring
t "a key is created" as_user key create one --type ec:P-256 --label k
t "they form a group" as_user hagroup create both one two
export TOKEN=both
outdate() { # a jump of the clock would expire the reservation of the command's last login, which counts as a failure
    client keyring password "$1" --pin-file "$(pin demo)" --new-pin-file "$(pin po)" &&
        wait_ok 20 "the reservation's withdrawal" has_left "$1" 10
}
change_back() { client keyring password "$1" --pin-file "$(pin po)" --new-pin-file "$(pin demo)"; }
has_left() { is "$(admin m1 --json keyring roles "$1" | jq '[.rows[].tries_left] | min')" "$2"; }
mistype() { for _ in 1 2 3; do refused_text 4 'wrong password' client key list "$1" --pin-file "$(pin co)" || return; done; }
activation() { as_user policy set --keyring "$1" --policy "activation=$2"; }

t "an expired login is repeated, and keeps its session keys" lives load login make_session_key 'pass 13' sign use_session_key
t "an outdated password costs 16 threads one attempt at each keyring" \
    lives load login 'each outdate' 'pass 13' logged_out 'each has_left 9' 'each change_back' logged_out
t "a keyring with three failed logins is spared" \
    lives load login 'outdate one' 'mistype one' 'pass 13' sign find 'has_left one 7' 'change_back one'
t "a keyring serves once it has the group's password too" \
    lives 'outdate one' load login sign 'has_left one 9' 'change_back one' 'outdate two' 'pass 13' sign 'change_back two'
t "a keyring that was absent at the login serves later" lives 'away two' load login 'back two' 'outdate one' 'pass 13' sign 'change_back one'

t "activation=0 ends a login whose password was kept" lives load login 'each activation 0' 'pass 13' logged_out
keeps_none() {
    RINGKEEP_DEBUG=1 lives "$@" 2>debug || { tail debug && return 1; }
    no_match 'logging in again' debug
}
t "with activation=0, the login ends after ticket_hours" keeps_none load login sign 'pass 13' logged_out login sign
t "no password is kept for an absent keyring either" keeps_none 'away two' load login sign 'back two' 'pass 13' logged_out
e2e_finish
