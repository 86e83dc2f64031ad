#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A purged key stays out of every kind of restore. The purge names the backups that hold it, and has a receipt.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
mkdir -p "$DIR" && cd "$DIR" || exit
t "a member is up, with a recovery key" backups_up
create() { key create "$1" --type aes:256 && encrypt "$1" "${2:-$1}.sealed"; }
purge() { key purge "$1" --confirm "$1"; }
objects() { is "$(key list --objects --json | jq -r '[.rows[].label] | sort | join(" ")')" "$1"; }
report() { key deleted "$1" --json | tee report | jq -e ".purge | $2" || ! cat report; }
has_scheduled() { admin m1 backup list | grep scheduled; }
t "the schedule makes its first backup" wait_ok 30 "a scheduled backup" has_scheduled

t "four keys encrypt" eval 'create gone && create final && create twin && key create --type aes:256 --label plain'
t "one is rotated" key rotate gone
t "a backup holds them" backup old.rkbackup
t "a second one stays on the member" admin m1 backup create
kept=$(admin m1 --json backup list | jq -r '.rows[] | select(.kind == "kept") | .backup')
t "without a grace period, a key is destroyed and a version trimmed" eval 'delete_key final && trim_key gone 2 && delete_key twin'
t "that leaves nothing to purge" refused_text 5 'no deleted key' purge final
t "the keyring gets a grace period" krso --policy key_grace_days=7
t "a namesake is created and purged" eval 'create twin second && backup middle.rkbackup && delete_key twin && purge twin'
t "a named and an ordinary key are destroyed" eval 'delete_key gone && key destroy plain'
t "a key in its grace period is not purged yet" refused_text 5 'remembers no purge' key deleted gone
t "a purge names a backup that holds the key" refused_text 0 "member m1 has the backup $kept" purge gone
plain=$(key deleted --json | jq -r '.rows[] | select(.label == "plain") | .object')
t "a purge says what cannot be known" refused_text 0 'copies that were taken off site' purge plain

# -- the report and the receipt -------------------------------------------------------------------
t "a later backup is made" admin m1 backup create
t "it does not count, and a kept one has no date" report gone '.in_backups and .members[0].count == 2 and .retained_until == null'
t "an ordinary key is asked for by its id" report "$plain" .in_backups
t "the kept backup is deleted" admin m1 backup delete "$kept" --confirm "$kept"
dated() { report gone '((.retained_until | fromdate) - now) / 86400 | round == 14'; }
t "the scheduled one ends after 14 days" retry_ok 10 "the directory's scan" dated
t "the receipt is written" admin m1 audit prove purged=gone --keyring demo --out receipt
t "it names the key" grep '"object purged".* name=gone"' receipt
t "it verifies" eval 'admin m1 --json audit heads >heads.json && admin m1 audit prove purged=gone --keyring demo --heads heads.json --out vouched &&
    admin m1 audit verify --in vouched --heads heads.json'
t "an ordinary key has one by its id" refused_text 0 "$plain" admin m1 audit prove "purged=$plain" --keyring demo
t "a key that was only destroyed has none" refused_text 5 'the logs show no purge of this key' admin m1 audit prove purged=final --keyring demo
t "an id may be in upper case" refused_text 0 "$plain" admin m1 audit prove "purged=${plain^^}" --keyring demo
t "a file gives a receipt, with a warning" eval 'admin m1 audit export --out log &&
    refused_text 0 "whether the key has stayed erased" admin m1 audit prove purged=gone --keyring demo --in log'
t "a mistyped keyring is named" refused_text 5 "nor its logs know the keyring 'dem'" admin m1 audit prove purged=gone --keyring dem

# -- restores -------------------------------------------------------------------------------------
t "--key leaves a purged key out" refused_text 1 "left out 'gone', which was purged" restore old.rkbackup --key gone
t "--key leaves its trimmed version out" refused_text 1 "which was purged" restore old.rkbackup --key gone@1
t "--key leaves a purged ordinary key out" refused_text 1 "left out 'plain', which was purged" restore old.rkbackup --key plain
t "--key leaves the purged namesake out" refused_text 1 "left out 'twin', which was purged" restore middle.rkbackup --key twin
t "nothing has returned" objects ""
t "a key that was not purged returns" eval 'restore old.rkbackup --key final && decrypts final final.sealed'
t "--with-destroyed says what it leaves out" refused_text 0 "left out 'gone', which was purged" restore old.rkbackup --with-destroyed
t "it brings the earlier namesake back" decrypts twin twin.sealed
others="final final@1/hmac ringkeep/key ringkeep/key twin twin@1/hmac"
t "the keyring has only the keys that were not purged" objects "$others"
t "a copy leaves purged keys out" refused_text 0 'purged objects were not restored.*: 6' restore old.rkbackup --label copy --with-destroyed
t "a namesake in the copy is no copy of the purged key" report twin '.copies_in == []'
t "a key that the copy has is purged" refused_text 0 'the keyring copy has a copy' eval 'delete_key final && purge final'
t "its report names the copy" report final '.in_backups and .copies_in == ["copy"]'
receipt() { admin m1 audit prove "purged=$1" --keyring demo; }
t "it has no receipt" refused_text 1 'the keyring copy has a copy of it' receipt final
t "the copy is assigned" admin m1 keyring assign copy demo-client --po-pin-file "$(pin po)"
KEYRING=copy t "nor once the copy is in its grace period" eval 'delete_key final && refused_text 1 "has a copy of it" receipt final'
holders() { key deleted final --json | jq '.purge.members[0] | select(.unknown == null) | .count' | grep .; }
t "the member can count its backups" retry_ok 10 "the directory's scan" holders
before=$(holders)
counts_one_more() { is "$(holders)" $((before + 1)); }
t "a backup of the copy counts" eval 'admin m1 backup create && retry_ok 10 "the scan" counts_one_more'
KEYRING=copy t "the copy's purge completes the erasure" eval 'purge final && receipt final'
t "that backup still counts, unlike a later one" eval 'admin m1 backup create && retry_ok 10 "the scan" counts_one_more'
t "a copy that ends with its keyring counts until then" eval 'restore old.rkbackup --label second --with-destroyed --with-purged &&
    admin m1 backup create && KEYRING=second destroy_keyring && ((before += 2)) && retry_ok 10 "the scan" counts_one_more &&
    report final ".copies_in == []"'
t "a restore says that it undoes a purge" refused_text 0 "'final' was purged, and is back" restore old.rkbackup --key final --with-purged
t "the key has no receipt again" refused_text 1 'was brought back after its purge' receipt final
t "the keyring is deleted" destroy_keyring
t "the receipt outlives it" refused_text 0 'name=gone' admin m1 audit prove purged=gone --keyring demo
t "its restore leaves purged keys out" refused_text 0 'purged objects were not restored.*: 6' restore old.rkbackup --with-destroyed
t "it has the others" objects "$others"
t "--with-purged brings a key back" eval 'restore old.rkbackup --key gone --with-purged && decrypts gone gone.sealed'
t "after a mere destruction it returns unasked" eval 'delete_key gone && restore old.rkbackup --key gone && decrypts gone gone.sealed'
t "a destruction gives it no receipt" eval 'delete_key gone && refused_text 1 "was brought back" receipt gone'
t "a keyring returns with its purged keys" eval 'destroy_keyring &&
    refused_text 0 "purged objects that are back: 1;" restore old.rkbackup --with-destroyed --with-purged && key show plain'
t "they no longer count as purged" refused_text 5 'remembers no purge' key deleted "$plain"
t "a backup with purges restores a cluster" eval 'drill_programs && backup new.rkbackup && BUILD=$DIR/bin admin m1 backup drill new.rkbackup --share shares/share-1.txt'
e2e_finish
