#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A day of administration in Chromium, checked on the command line. SHOTS=DIRECTORY keeps screenshots.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/browser.sh
. "$here/tests/lib/browser.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"

MEMBERS=3 t "a cluster with a console starts" up
in_browser day || e2e_failed=1
e2e_finish
