#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the manual's page about tenants for a few tenants, and compares the audit log with what they did.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tenants.sh
. "$here/tests/lib/tenants.sh"
MEMBERS=1 serve_tenants 16
e2e_finish
