#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A keyring's restore ends the logins of running applications. None is told that it is logged in, or that its key is gone.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
cd "$DIR" || exit 1
OK=0x0 ALREADY_LOGGED_IN=0x100 NOT_LOGGED_IN=0x101 RW_PUBLIC_SESSION=2
t "a member with a recovery key is up" backups_up
for name in witness eager searching careful; do worker $name "$DIR/client/ringkeep.conf"; done
t "a key is created" ask eager make kept
t "a login that holds is not repeated" says eager $ALREADY_LOGGED_IN login
t "the keyring is destroyed and restored" eval 'backup saved && destroy_keyring && restore saved'
# no retry: a login still holds until the daemon's next periodic pass shows the restored record to the core
t "the core ends the logins" wait_ok 5 "their end" says witness $OK login

t "an application logs in again without a failed call" says eager $OK login
t "the member restarts, so that any call finds the login ended" restart_only_member
for name in searching careful; do t "$name inspects the token" says $name None inspect_token; done
t "a search reports the lost login" says searching "C_FindObjectsInit returned $NOT_LOGGED_IN" find kept
t "the session's state shows it" says careful $RW_PUBLIC_SESSION session_state
for name in searching careful; do t "$name logs in again" says $name $OK login; done
for name in eager searching careful; do t "$name signs" eval "says $name True find kept && says $name True signs kept"; done
e2e_finish
