#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests records and named keys through the C API, and a file's round trip through the command line.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
MEMBERS=1 t "a cluster of one is up" up
"$BUILD/tests/standalone/named_client" "$DIR/client/ringkeep.conf" "$(pin demo)" api || e2e_failed=1
e2e_finish
