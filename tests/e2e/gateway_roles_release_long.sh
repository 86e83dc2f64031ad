#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A gateway of 0.5.0 shares the keyring: its roles and tokens keep working, and it overlooks no restriction.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
build_old() { release_build 12be8a73 build/dev/ringkeep-gateway >"$DIR/old"; }
downgrade() { gateway_stop gateway2 && BUILD=$(<"$DIR/old")/build/dev gateway_start gateway2; }
MEMBERS=1 gateways_up
t "release 0.5.0 is built" build_old
t "the old gateway starts" downgrade
checks released_roles.py
e2e_finish
