#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The console in Chromium: signing in, sealed passwords, errors and markup.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/browser.sh
. "$here/tests/lib/browser.sh"

MEMBERS=1 t "a cluster with a console starts" up
in_browser basics || e2e_failed=1
e2e_finish
