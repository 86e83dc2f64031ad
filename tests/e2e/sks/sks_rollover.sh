#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Replaces the SMK of three members while an application signs and another creates keys. Afterward the old SMK opens
# no row, as an independent implementation confirms.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
second() { python3 "$here/tests/lib/rollover.py" "$1" "$DIR/$2" "$DIR/$3" "$DIR/shares/share-1.txt"; }
t "the rollover test vectors match the independent implementation" cmp <(python3 "$here/tests/lib/rollover.py" vectors) "$here/tests/vectors/rollover.inc"
t "a cluster of three is up" up
t "a keyring is created that stays idle during the rollover" add_keyring idle
t "a recovery key is created" admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}"
t "a backup is created before the rollover" admin m1 backup create --out "$DIR/before"
t "control: the backup's SMK opens its own rows" test "$(second opens before before)" -ge 5
t "status gives the SMK's age" refused_text 0 'Master key: +0 days old; rollover: none' admin m1 status
t "smk rollover end is refused without a rollover" refused_text 1 'no SMK rollover is in progress' end
t "the CO password alone cannot start a rollover" refused 4 rollover start "${co[@]}" --po-pin-file "$(pin co)"
t "--without refuses an unknown member" refused_text 2 'names of other members' start --without m9

invite=$(admin m1 --json member invite "${po[@]}" | json 'd["invite"]')

application_begin "$BUILD/libringkeep-pkcs11.so"
maker_begin
AT=m2 t "a rollover starts" refused_text 0 'distributing' start
t "a second SMK rollover is refused during the first" refused_text 1 'an SMK rollover is in progress' start
t "all records are resealed without a keyring password" reaches phase "ready to end"
t "a rollover cannot be aborted once the new SMK is in use" refused_text 1 'already in use' rollover abort "${po[@]}"
AT=m3 t "the SMK rollover ends" end
maker_end
t "no creation failed" maker_succeeded
t "an invite from before the SMK rollover is still open" refused_text 0 "^${invite:?} " admin m3 invite list
t "only the idle keyring's private key is not yet resealed" reaches objects_left 1
t "status names the keyring that is not yet resealed" wait_ok 10 "m2's own count" status_has m2 'older SMK (1): idle'
for m in m1 m2 m3; do t "the core of $m has erased the old SMK" wait_ok 20 "its log line" grep -r 'previous SMK erased' "$DIR/$m/log"; done
t "the idle keyring's key still signs" sign idle key
t "one short login reseals the idle keyring" reaches keyrings_waiting 0
t "the resealed key is found by its new search tags" sign idle key
application_end

t "status asks for a new backup" status_has m1 'no backup holds the new SMK'
t "a backup is created after the rollover" admin m1 backup create --out "$DIR/after"
t "the old SMK opens no row of the new backup" is "$(second opens before after)" 0
t "the CUK was replaced" is "$(second cuk before after)" replaced
t "the resealed CA key issues a certificate" admin m2 client register later --out "$DIR/later" "${po[@]}"
t "the digests agree" digests_agree

t "the officers set a schedule" rollover schedule 90d "${po[@]}" "${co[@]}"
AT=m2 t "another member has the schedule" reaches schedule "every 90d"
e2e_finish
