#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A few dozen cycles of each kind of opening and closing, in the PKCS#11 module and the C library.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/open_cycles.sh
. "$here/tests/lib/open_cycles.sh"
all_cycles 40
e2e_finish
