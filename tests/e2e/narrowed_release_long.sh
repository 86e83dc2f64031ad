#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The note of a narrowed template needs no new cluster version: 0.6.0 accepts it in a template, and keeps it in a key.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/narrowed.sh
. "$here/tests/lib/narrowed.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
tree=$(release_tree fb4f5ef4) || { skip "narrowed templates and 0.6.0" "this checkout lacks its commit"; e2e_finish; }
old() { BUILD=$tree/build/dev BIN=$tree/build/dev "$@"; }
upgrade() { stop_member m1 && up; }
downgrade() { stop_member m1 && old "$tree/deploy/up.sh"; }
t "0.6.0 is built" release_build fb4f5ef4 programs
t "0.6.0 starts a cluster" old "$tree/deploy/up.sh"
t "it accepts the new module's session keys" step quiet
t "it accepts the new module's stored keys" step habit early
t "the version is held" old admin m1 account define-role cluster-version-hold status --po-pin-file "$(pin po)"
t "the member is upgraded" upgrade
t "keys get notes during the hold" reports 6 'created key' others
t "the module of 0.6.0 unwraps a key" old step unwrap older
t "that key has the core's note" narrowed older extractable
t "the member returns to 0.6.0" downgrade
t "0.6.0 renames a key with a note" old step relabel imported renamed
t "0.6.0 rotates a key with a note" old officer key rotate demo copied
t "the member is upgraded again" upgrade
t "the renamed key has kept its note" narrowed renamed "wrap private"
e2e_finish
