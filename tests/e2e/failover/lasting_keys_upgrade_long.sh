#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Members of the last release take over an authorization, and session keys that the only upgraded member has resealed.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
# shellcheck source=tests/lib/lasting.sh
. "$here/tests/lib/lasting.sh"
use_release "$LAST_RELEASE"
cd "$DIR" || exit 1
start_m2() { start_member m2 && wait_ok 60 "m2 to unseal" all_connected; }

MEMBERS=3 t "the release starts a cluster of three" old "$tree/deploy/up.sh"
clients_at m2
lasting_begin application "$(at m2)"
t "keys that need a password or data are made" in_clients make_keys
t "the old m2 authorizes them" in_clients authorize
t "m2 stops" stop_member m2
t "each use fails over to an old member, and counts once" in_clients use_authorized
t "m2 is upgraded" start_m2
lasting_end

lasting_begin sessions "$(at m2)"
AT=m2 through_rollovers roll
t "m2 stops again" stop_member m2
t "old members use the resealed keys" in_clients use_session_keys
lasting_end
e2e_finish
