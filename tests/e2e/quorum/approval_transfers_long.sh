#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Quorum approval of operations that move or reseal keys: extraction, cloning and rollovers. Rules survive a backup.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
cd "$DIR" || exit 1
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
MEMBERS=1 t "a cluster starts" up
new_approver alice && new_approver bob
rule() { po m1 approval rule "$1" 2 alice.pub,bob.pub "${@:2}"; }
clone() { user key clone users "$1" --to standby --target-pin-file "$(pin demo)"; }
drill_programs
drill() { rm -f backup && admin m1 backup create --out backup && BUILD=$DIR/bin admin m1 backup drill backup --share shares/share-1.txt; }
t "a recovery key is created" po m1 backup key 1 x --out shares
t "a domain secret is generated" client domain create --out europe
for keyring in users standby; do t "keyring $keyring is created" new_keyring $keyring private_masking=1 private_cloning=1; done
for key in one two; do t "key $key is generated" user key create users --label $key; done
for operation in domain extract clone keyring-rollover; do t "an approval rule is set for $operation" rule $operation users; done

t "an unguarded keyring adds a domain without approval" add_domain standby europe
t "adding a domain to the guarded keyring needs approval" approved add_domain users europe
t "the request shows the domain's id" shows '^Domain: [0-9a-f]{32}$'
t "extraction opens a request" asks user key extract users one --out blob
t "the extraction is approved" consent
t "the extraction approval does not cover another key" asks user key extract users two --out blob
t "the approved key is extracted" user key extract users one --out blob
t "cloning a key needs approval" approved clone one
t "the request shows the destination keyring" shows '^Destination keyring: '
t "a keyring rollover starts" user keyring rollover start users
t "ending a keyring rollover needs approval" approved user keyring rollover end users --confirm users
t "an approval rule is set for all keys of the keyring" rule key users
t "a guarded key cannot be extracted" refused_text 1 'guarded key' user key extract users two --out blob2
t "a guarded key cannot be cloned" refused_text 1 'guarded key' clone two
(umask 077 && echo the-owners-secret >owner)
t "setting a guarded key's authorization data needs approval" approved user key assign users one --new-key-secret-file owner
t "the request names the change of authorization data" shows "^Operation: set or remove the key's authorization data"
t "a guarded key's owner still needs approval to sign" approved user sign users one --key-secret-file owner --in alice.pub --out sig
t "removing a domain needs approval" approved admin m1 domain remove users europe --co-pin-file "$(pin co)"
t "a backup with rules can be restored" drill

t "an approval rule is set for SMK rollovers" rule smk-rollover
t "scheduling SMK rollovers needs approval" approved po m1 smk rollover schedule 90d --co-pin-file "$(pin co)"
t "starting an SMK rollover needs approval" approved po m1 smk rollover start --co-pin-file "$(pin co)"
may_end() { admin m1 smk rollover status | grep -q 'ready to end'; }
t "the approved SMK rollover finishes resealing" wait_ok 20 "the resealing" may_end
t "the SMK rollover ends without another approval" po m1 smk rollover end
t "a key stays guarded and usable after an SMK rollover" approved user sign users two --in alice.pub --out sig
t "the request text in JSON hashes to the request id" is "$(admin m1 --json approval show "$(request)" | json 'd["text"][:-1]' | sha256sum | cut -c 1-32)" "$(request)"
t "recovery shares remove a rule after an SMK rollover" po m1 approval remove-rule key users --share shares/share-1.txt
t "the other five rules remain recoverable" is "$(admin m1 --json approval rules | json '[r["recoverable"] for r in d["rows"]].count("yes")')" 5
e2e_finish
