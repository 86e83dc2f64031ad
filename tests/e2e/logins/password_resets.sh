#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Resets the forgotten passwords of the PO, the CO and a keyring's officer, while an application keeps calling.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/resets.sh
. "$here/tests/lib/resets.sh"
t "a cluster with so_reset is up" resets_up
t "allowing needs a recovery key" refused_text 5 'no recovery key: create one' allow on
t "the PO creates one" new_shares old
t "a reset is refused by default" refused_text 1 'has not allowed' reset_po m1 old
t "the setting is on or off" refused_text 2 "give 'on' to let the recovery shares" allow yes
t "the PO allows resets" allow on
t "hsm roles shows that" allowed_at m1 yes
t "the PO replaces the recovery key" new_shares shares
t "old shares are refused" refused_text 4 'not those of the present' reset_po m1 old
t "one share is too few" refused_text 4 'too few' admin m1 po reset --share shares/share-1.txt "${po[@]}"
cp -p "$(pin po)" forgotten.pin
t "the shares reset the PO" reset_po m1 shares
t "the forgotten PO password is refused" refused 4 admin m1 member invite --po-pin-file forgotten.pin
has_record() { admin m1 audit search result=OK | grep 'password of the PO reset by recovery shares'; }
t "the reset is audited" wait_ok 10 "its record" has_record
t "the new PO resets the CO" reset_co
t "the PO withdraws the permission" allow off
t "the shares are then refused" refused_text 1 'has not allowed' reset_po m1 shares

t "an application gets a resettable keyring" add web --key tls --resettable
t "repeating that changes nothing" refused_text 0 'nothing to change' add web --key tls --resettable
t "a plain one is added" add plain
t "it cannot become resettable" refused_text 2 'was not created resettable' add plain --resettable
# shellcheck source=/dev/null
. web/ringkeep.env
rk() { "$BUILD/ringkeep" "$@"; }
store() { rk key create orders --role krco --pin-file web.officer.pin && rk encrypt orders --in "$here/VERSION" --out old.rk; }
decrypts() { rk decrypt --in old.rk "$@" | cmp - "$here/VERSION"; }
t "the application encrypts data" store
keep_calling() { while [[ -e old.rk && ! -e enough ]]; do decrypts --role cu && echo ok || echo failed; done; }
keep_calling >calls 2>&1 &
caller=$!
mv web.officer.pin forgotten.pin
new_pin interim.pin && new_pin officer.pin
rescue() { admin m1 client register rescue --out rescue "${po[@]}" && admin m1 keyring assign web rescue "${po[@]}"; }
t "the officer gets a client" rescue
t "the KRSO resets the officer" rk role set web krco --config rescue/ringkeep.conf --pin-file web.krso.pin --new-pin-file "$(pin interim)"
t "the application logs in before the officer's first change" decrypts
t "the officer chooses a password" rk keyring password web --config rescue/ringkeep.conf --pin-file "$(pin interim)" --new-pin-file "$(pin officer)"
t "the forgotten officer password is refused" refused 4 rk key list --role krco --pin-file forgotten.pin
t "the officer manages keys again" rk key rotate orders --role krco --pin-file "$(pin officer)"
t "the officer decrypts old data" decrypts --role krco --pin-file "$(pin officer)"
touch enough
wait "$caller"
t "every call of the application decrypted the old data" is "$(sort -u calls)" ok
t "the officer can replace the application" replace web --officer-file "$(pin officer)"
t "the replacement decrypts old data" decrypts
e2e_finish
