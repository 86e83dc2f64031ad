#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests that the web console takes no password for a role with key holders.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
CONSOLE=1 MEMBERS=1 t "a member is up" up
t "three key holders are set up" token_holders alice bob carol
t "the CO's credential is split among the key holders" enroll co --co-pin-file "$(pin co)" --out co.quorum
/usr/bin/python3 "$here/tests/e2e/console/console_api.py" quorum || e2e_failed=1
e2e_finish
