#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Transit's backups and exports are imported, and give OpenBao's known answers.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 gateways_up
checks imports.py backups known_answers retired_versions_return exports bad_input_imports_nothing public_keys the_named_limits_hold long_contexts \
    imported_keys_follow_openbao other_keys_keep_their_results rsa_binds_no_associated_data
e2e_finish
