#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The console in Chromium: applications, one key, the audit log, advice, backups and unsealing.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/browser.sh
. "$here/tests/lib/browser.sh"
# shellcheck source=tests/lib/kmip_apps.sh
. "$here/tests/lib/kmip_apps.sh"
export KMIP_PORT

MEMBERS=1 t "a cluster with a console starts" up
in_browser tasks || e2e_failed=1
e2e_finish
