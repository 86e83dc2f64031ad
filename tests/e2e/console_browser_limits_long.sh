#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The console in Chromium with limited roles, dying members and a full cluster (KEYRINGS, CLIENTS).
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/browser.sh
. "$here/tests/lib/browser.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/console.sh
. "$here/tests/lib/console.sh"

MEMBERS=3 t "a cluster with a console" up
t "a monitor" po m1 account create mona monitor
console_oidc m3 mona
in_browser limits || e2e_failed=1
e2e_finish
