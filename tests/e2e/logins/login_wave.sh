#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Many applications log in at once, with the real password hash. Their logins have a deadline, so the test runs alone.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"

t "make up makes a cluster of three" up
t "200 applications log in at once, as after a recovery" "$BUILD/tests/standalone/login_storm" "$DIR/client/ringkeep.conf" demo "$(pin demo)" 200
t "all members agree" digests_agree
e2e_finish
