#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Killed and overlapping changes of a key, in a cluster whose version is held at 8.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
BIN=$BUILD/tests/version8 MEMBERS=1 t "a member of command version 8 is up" up
t "its keyrings are ready" prepare_changes 8
t "the PO holds the version" po m1 cluster hold
t "the member is upgraded" restart_alone
t "two KMIP gateways are configured" prepare_gateways
t "blobs and backups are possible" prepare_restores
every_change single demo
changes single demo abandon:deleted:undelete straddle:entry-deleted:undelete
changes single blobs kill:extracted:insert pair:extracted:insert:insert pair:saved:undelete:restore
changes single demo pair:kmip-nothing:'*':kmip-create pair:kmip:kmip-{rename,destroy}:kmip-rename pair:kmip:kmip-rename:kmip-destroy
t "an ordinary key is created" as_user key create demo --type aes:256 --label plain
t "it cannot be protected yet" refused_text 1 'version|upgrade' as_user key config demo plain --deletion protect
t "it is still ordinary, and so can be destroyed" as_user key destroy demo plain
refused_imports
t "the version is still 8" version_is "8 yes"
e2e_finish
