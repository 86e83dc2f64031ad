#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A state or a destruction that arrives from elsewhere changes a guarded key whole, and with one approval.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
# shellcheck source=tests/lib/stopper.sh
. "$here/tests/lib/stopper.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
new_approver alice && new_approver bob
guard() { po m1 approval rule key 2 alice.pub,bob.pub "$@"; }
state_is() { refused_text 0 "^state +$3" as_user key show "$1" "$2"; } # KEYRING KEY STATE
twice() { asks "$@" && consent && approved "$@"; }
t "a key has three versions" three_versions origin orders
t "it may be deleted" as_user key config origin orders --deletion allow
t "it is cloned" clone origin demo orders
t "a backup has it enabled" backup "$DIR/early.rkbackup"
t "a blob has it enabled" key extract orders --out blob
t "the clone is guarded" guard demo orders
t "the original is disabled" state origin orders disabled
t "cloning it changes nothing without an approval" unchanged_by demo orders asks clone origin demo orders
t "the approvers see the state" shows 'State: disabled'
t "one approval suffices" approved clone origin demo orders
t "the clone is disabled" state_is demo orders disabled
t "the original gets two states" eval 'state origin orders enabled && state origin orders decrypt-only --key-version 2'
t "each takes one approval" twice clone origin demo orders
t "the clone is enabled" approved opens demo orders orders.1
t "nothing is left to merge" clone origin demo orders

lose_first() { approved key config orders --min-decryption 2 --min-encryption 2 && approved key trim orders 2 && approved state demo orders disabled; }
t "a version is trimmed, and the key disabled" lose_first
t "its undeletion and its state each take one approval" twice key undelete orders@1
t "it is no longer retired" approved key config orders --min-decryption 1
t "the version is disabled" state_is demo orders@1 disabled
t "the key is destroyed" approved key destroy orders
t "an older blob takes one approval for the key's state, and one for the second version's" twice key insert blob
t "the key returns disabled" state_is demo orders disabled
t "it is destroyed again" approved key destroy orders
t "an older backup needs no approval to keep it disabled" refused_text 0 'stays disabled' restore "$DIR/early.rkbackup" --key orders
t "it is disabled" state_is demo orders disabled

t "another key is backed up as protected" eval 'key create kept && key config kept --deletion protect && backup protected.rkbackup'
t "it is backed up as unprotected" eval 'key config kept --deletion allow && backup lifted.rkbackup && key destroy kept'
t "it returns protected, and is guarded" eval 'restore protected.rkbackup --key kept && guard demo kept'
t "a restore does not lift the protection" unchanged_by demo kept refused_text 1 'guarded key.*key config' restore lifted.rkbackup --key kept
t "the approvers lift it" approved key config kept --deletion allow
t "the restore then succeeds" restore lifted.rkbackup --with-destroyed

# -- HA groups --
for k in east west; do t "keyring $k joins the domain" domain_keyring $k; done
t "one has a rotated key pair" eval 'as_user key create east pair --type ec:P-256 && as_user key rotate east pair'
t "it may be deleted" as_user key config east pair --deletion allow
t "they form a group" as_user hagroup create group east west
t "the group recovers only when told to" as_user hagroup recover group manual
t "the second member guards the key" guard west pair
sync_asks() { # it opens exactly one request
    refused_text 8 'request [0-9a-f]{32}' as_user hagroup synchronize group >asked || { cat asked; return 1; }
    grep -oP 'request \K[0-9a-f]{32}' asked | sort -u >request.id && is "$(wc -l <request.id)" 1
}
sync_approved() { unchanged_by west "$1" sync_asks && consent && as_user hagroup synchronize group; }
t "the first member disables it" state east pair disabled
t "one approval synchronizes that" sync_approved pair
t "the second member has the state" state_is west pair disabled
t "the first member enables the key" state east pair enabled
t "one approval synchronizes the enabling" sync_approved pair
t "the first member limits one version" state east pair decrypt-only --key-version 1
t "one approval synchronizes that too" sync_approved pair
t "the version is limited" state_is west pair@1 decrypt-only
t "the group has a pair without versions" as_user key create group --label halves
t "the second member guards its private key" guard west "$(objects_of west | awk '/private key +halves/ { print $1 }')"
t "the first member disables that pair" state east halves disabled
t "neither half changes before the approval" eval 'sync_asks && grep " 0 changed" asked && consent'
t "one approval changes both" refused_text 0 ' 2 changed' as_user hagroup synchronize group
t "that pair is disabled" state_is west halves disabled
t "the group has an ordinary pair" as_user key create group --label plain
t "the second member is away" away west
t "the group destroys the ordinary pair" as_user key destroy group plain
t "the member returns" back west
t "it guards that pair" guard west "$(objects_of west | awk '/private key +plain/ { print $1 }')"
t "its public key stays until the approval" sync_approved plain
t "both halves are gone" prints_no plain objects_of west
misses_destruction() { # the last write is the second member's commit
    build_stopper && killed_at_write "$(count_writes key destroy group twin)" key destroy group missed &&
        prints_no missed objects_of east && objects_of west | grep missed@2
}
for k in twin missed; do t "the group has the named key $k" retired_key group $k; done
t "the second member misses its destruction" misses_destruction
t "it guards that key" guard west missed
t "one approval destroys all versions" sync_approved missed
t "no part is left" prints_no missed objects_of west
e2e_finish
