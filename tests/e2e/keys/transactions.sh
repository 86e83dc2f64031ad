#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A change of several objects is whole, also with STC and if its member dies between staging and commit.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
# shellcheck source=tests/lib/transactions.sh
. "$here/tests/lib/transactions.sh"
t "three members are up" up
t "staged writes are invisible, and take effect together or not at all" transact rules rules
t "a client with STC is registered" register_secure
CONF=$DIR/secure/ringkeep.conf t "the same holds with STC" transact secure rules
records() { admin m1 audit search --all-members class=keymanage | grep -c -- "$1"; }
retracted() { is "$(records 'key change.*CONFLICT\|CONFLICT.*key change')" 16; }
t "the audit log retracts the 16 writes that met a conflict" wait_ok 20 "the records" retracted

t "a key is created" transact key rotate
watch_begin key
t "a commit whose reply is lost takes effect once" refused_text 0 'version=2 marks=0' transact key deaf
kill_daemon() { kill -KILL "$(daemon_pid "$1")"; }
t "another member builds the change if the first dies" refused_text 0 'version=3 marks=0 builds=[2-9]' interrupted key kill_daemon
watch_end 3
e2e_finish
