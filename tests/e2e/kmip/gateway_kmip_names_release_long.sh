#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Beside applications with their own names, a gateway of the last release serves a key or fails, but never reports it as missing.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/kmip_names.sh
. "$here/tests/lib/kmip_names.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
use_release "$LAST_RELEASE"
cd "$DIR" && umask 077 || exit 1
KEYRING=kmip
setup() { kmip_setup "$@" --pin-file "$(pin demo)" --kmip-pin-file "$(pin demo)"; }
at_old() { names "$@"; }
at_new() { HOST=127.0.0.2 names "$@"; }

MEMBERS=1 step "the release starts a member" old "$tree/deploy/up.sh"
step "it sets the hold" old po m1 cluster hold
step "it starts a gateway" old setup gateway 1
step "this build starts another" setup gateway2 2
step "the release adds two applications" old add_applications sales staff
step "it stores keys" eval 'at_old sales:register:{principal,gone} && old import_for sales'
t "the old member's cluster has one set of names" at_new sales:finds:principal staff:taken:principal
step "the member is upgraded" restart_alone
t "a cluster that is held has one set of names" at_new staff:taken:principal
names_old_gateway() { admin m1 --json status | grep 'upgrade gateway-.*runs an older release'; }
t "status names the gateway of the release" wait_ok 30 "the advice" names_old_gateway
t "finalize refuses to leave it behind" refused_text 1 'gateway-.* and could not use new keys' po m1 cluster finalize
t "a dry run of finalize refuses too" refused_text 1 'upgrade or stop it first' admin m1 cluster finalize --dry-run
gateway_stop gateway
step "the version rises" po m1 cluster finalize
step "the gateway of the release starts again" old gateway_start gateway
step "the command line gets the keyring" po m1 keyring assign kmip demo-client

t "the release serves a name of one application" eval 'at_new staff:register:alone && at_old staff:finds:alone'
t "this build follows the release's ReKey" eval 'at_old staff:rekey:alone && at_new staff:{finds,taken}:alone'
t "a neighbor takes the same names" eval 'at_new staff:register:{principal,gone} && AT=gateway2 import_for staff'
t "the earlier names keep their owner" at_new {sales,staff}:finds:{principal,old} sales:taken:principal
t "the release fails for both applications" at_old {sales,staff}:fails:{principal,old}
t "it still fails once it has destroyed the first key" eval 'at_old sales:destroy:gone staff:fails:gone && at_new staff:finds:gone'
t "it does after a ReKey of each" eval 'at_new {sales,staff}:{rekey,finds}:principal && at_old {sales,staff}:fails:principal'
undelete_beside() {
    local id
    id=$(id_of staff.back) && key destroy "$id" --confirm "$id" && at_old sales:register:back && key undelete "$id" --label returned
}
t "a key returns after the release has given its name away" eval 'at_new staff:register:back && undelete_beside && at_new {sales,staff}:finds:back'
t "the release does not call it missing" at_old staff:fails:back
e2e_finish
