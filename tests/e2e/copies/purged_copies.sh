#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An archive's restore leaves purged keys out. A blob or a clone brings one back, and says so.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" && umask 077 && mkdir vault || exit
for k in one two; do t "keyring $k joins a domain" domain_keyring $k; done
key() { as_user key "$1" one "${@:2}"; }
create() { key create "$1" --type aes:256 && key config "$1" --deletion allow; }
destroy() { key destroy "$1" --confirm "$1"; }
erase() { destroy "$1" && key purge "$1" --confirm "$1"; }
erase_latest() { destroy "$1" 2>&1 | grep -o 'key purge one .*' | { read -r _ _ _ id && key purge "$id" --confirm "$1"; }; }
restore() { as_user partition archive restore one "$@"; }
keys() { is "$(key list --json | jq -r '[.rows[].label | select(test("[@/]") | not)] | unique | join(" ")')" "$1"; }
objects() { key list --objects --json | jq '.rows | length'; }
silent() { "$@" >said 2>&1 && ! grep purged said; }

t "there are two named keys and a key pair" eval 'create gone && key rotate gone && create twin && key create --type ec:p256 --label pair'
t "they are archived, extracted and cloned" eval 'as_user partition archive backup one vault/old && key extract gone --out gone.blob && clone one two --all-objects'
t "two are purged, and one is only destroyed" eval 'erase gone && erase pair && destroy twin'
t "a namesake of that one is archived and purged" eval 'create twin && as_user partition archive backup one vault/new && erase_latest twin'
t "the restore of the namesake says what it leaves out" refused_text 0 "left out 'twin', which was purged" restore vault/new
t "nothing has returned" is "$(objects)" 0
t "the older archive leaves out the named key" refused_text 0 "left out 'gone', which was purged" restore vault/old
t "it leaves out the key pair too" refused_text 0 "left out 'pair', which was purged" restore vault/old
t "only the key that was not purged is back" keys twin
t "the purge still stands" key deleted gone
t "--with-purged brings them back" refused_text 0 "'pair' was purged in the target" restore vault/old --with-purged
t "all keys are there" keys "gone pair twin"
t "a further restore has nothing to say" silent restore vault/old
t "the key is purged again" erase gone
t "a blob says that it brings the key back" refused_text 0 "'gone' was purged in the target" key insert gone.blob
t "the key is purged once more" erase gone
t "a clone says so too" refused_text 0 "'gone' was purged in the target" clone two one gone
t "the key is back" keys "gone pair twin"
e2e_finish
