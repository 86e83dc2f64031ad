#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The console's own client follows rotations of the CA.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/console.sh
. "$here/tests/lib/console.sh"
MEMBERS=1 CONSOLE=1 t "a member is up" up
/usr/bin/python3 "$here/tests/e2e/console/console_api.py" ca_rotation || e2e_failed=1
e2e_finish
