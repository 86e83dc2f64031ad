#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Quorum approval of what moves or reseals keys: blobs, cloning and rollovers. Rules survive a backup.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
cd "$DIR" || exit 1
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
MEMBERS=1 t "a cluster starts" up
t "it reaches version 6" wait_ok 30 "version 6" has_annex
new_approver alice && new_approver bob
rule() { po m1 approval rule "$1" 2 alice.pub,bob.pub "${@:2}"; }
clone() { user key clone users "$1" --to standby --target-pin-file "$(pin demo)"; }
mkdir bin && cp "$BUILD/ringkeep" "$BUILD/ringkeep-run" bin && ln -s "$BIN"/ringkeep[d-]* bin 2>/dev/null
drill() { rm -f backup && admin m1 backup create --out backup && BUILD=$DIR/bin admin m1 backup drill backup --share shares/share-1.txt; }
t "a recovery key" po m1 backup key 1 x --out shares
t "a domain" client domain new europe
for keyring in users standby; do t "keyring $keyring" new_keyring $keyring private_masking=1 private_cloning=1; done
for key in one two; do t "key $key" user key generate users --label $key; done
for operation in domain extract clone keyring-rollover; do t "a rule for $operation" rule $operation users; done

t "another keyring's domain is free" add_domain standby europe
t "adding a domain" approved add_domain users europe
t "was shown with its id" shows '^Domain: [0-9a-f]{32}$'
t "extraction opens a request" asks user key extract users one --out blob
t "which is approved" consent
t "for no other key" asks user key extract users two --out blob
t "but for this one" user key extract users one --out blob
t "cloning" approved clone one
t "was shown with its destination" shows '^Destination keyring: '
t "a keyring rollover starts" user keyring rollover start users
t "its end needs approval" approved user keyring rollover end users
t "the keys are guarded" rule key users
t "a guarded key is not extracted" refused_text 1 'guarded key' user key extract users two --out blob2
t "nor cloned" refused_text 1 'guarded key' clone two
(umask 077 && echo the-owners-secret >owner)
t "nor locked away by one person" approved user key assign users one --new-key-secret-file owner
t "which the approvers were told" shows "^Operation: set or remove the key's authorization data"
t "its owner needs one approval per use" approved user sign users one --key-secret-file owner --in alice.pub --out sig
t "removing a domain" approved admin m1 domain remove users europe --co-pin-file "$(pin co)"
t "a backup with rules can be restored" drill

t "a rule for SMK rollovers" rule smk-rollover
t "a schedule" approved po m1 smk rollover schedule 90d --co-pin-file "$(pin co)"
t "a rollover" approved po m1 smk rollover start --co-pin-file "$(pin co)"
may_end() { admin m1 smk rollover status | grep -q 'ready to end'; }
t "proceeds" wait_ok 20 "the resealing" may_end
t "and ends" po m1 smk rollover end
t "the key is still guarded, and still works" approved user sign users two --in alice.pub --out sig
t "JSON has the exact text" is "$(admin m1 --json approval show "$(request)" | json 'd["text"][:-1]' | sha256sum | cut -c 1-32)" "$(request)"
t "the shares still remove a rule" po m1 approval remove-rule key users --share shares/share-1.txt
t "the other rules remain" is "$(admin m1 --json approval rules | json '[r["recoverable"] for r in d["rows"]].count("yes")')" 5
e2e_finish
