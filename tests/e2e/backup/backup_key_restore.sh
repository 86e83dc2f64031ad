#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Restores into a running cluster: single keys and copies with the KRCO's consent, a keyring in its
# grace period, assignments and slots, a backup made without a majority; and keyring rename.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
MEMBERS=1 t "a cluster of one is up" up
t "its destructions are final" krso --policy key_grace_days=0
shares=$DIR/secrets/shares
file=$DIR/one.rkbackup
co=(--co-pin-file "$(pin co)")
po=(--po-pin-file "$(pin po)")
krco=(--pin-file "$(pin demo)")

restore() { admin m1 backup restore "$file" --share "$shares/share-1.txt" --so-pin-file "$(pin so-m1)" "${co[@]}" "$@"; }
sign() { client sign "$1" "$2" --mechanism ECDSA_SHA256 --in "$0" --out "$DIR/signature" "${krco[@]}"; }
verify() { client verify "$1" "$2" --mechanism ECDSA_SHA256 --in "$0" --signature "$DIR/signature" "${krco[@]}"; }
keys() { client --json key list "$1" "${krco[@]}"; }
ids() { keys "$1" | json "' '.join(sorted(o['object'] for o in d['rows'] if o['label'] == '$2'))"; }
labels() { keys "$1" | json "' '.join(sorted(o['label'] for o in d['rows']))"; }
destroy() { for id in $(ids "$1" "$2"); do client key destroy "$1" "$id" --confirm "$id" "${krco[@]}" || return; done; }
slot() { admin m1 --json client keyrings demo-client | json "[r['slot'] for r in d['rows'] if r['label'] == '$1']"; }
tries() { admin m1 --json keyring roles demo | json "[r['tries_left'] for r in d['rows'] if r['role'].lower() == 'krco'][0]"; }
keyring_id() { admin m1 --json keyring roles "$1" | json "d['keyring']"; }

for key in kept one two; do t "key $key is made" make_key "$key"; done
t "a recovery key is made" admin m1 backup key 1 alice --out "$shares" "${po[@]}"
t "a backup is made" admin m1 backup create --out "$file"
unmarked() { prints_no majority admin m1 backup verify "$file"; }
t "a backup made with a majority carries no warning" unmarked
one=$(ids demo one) slot=$(slot demo)
t "a key signs" sign demo one
t "key pair 'one' is destroyed" destroy demo one
t "key pair 'two' is destroyed" destroy demo two
t "a key is made after the backup" make_key later

# -- single keys ----------------------------------------------------------------------------------
t "restoring over a live keyring suggests --key" refused_text 6 'restore its destroyed keys with --key' restore --keyring demo
t "restoring a key requires the KRCO's consent" refused_text 6 'its KRCO must consent' restore --keyring demo --key one
before=$(tries)
t "restoring a key refuses a wrong KRCO password" refused_text 4 'the KRCO login to keyring demo failed' restore --keyring demo --key one --pin-file "$(pin po)"
t "a wrong password in a restore uses up a login attempt" is "$(tries)" $((before - 1))
t "a restore fails if any named key was not destroyed" refused_text 5 "no destroyed object with the label or id 'kept'" restore --keyring demo --key one --key kept "${krco[@]}"
t "--key cannot be combined with --label" refused_text 2 'cannot be used with --label' restore --keyring demo --key one --label copy "${krco[@]}"
t "refused restores change no keys" is "$(labels demo)" "kept kept later later"
t "another key takes the destroyed key's label" client key create demo --label one "${krco[@]}"
namesake=$(ids demo one)
t "a key is not restored under a taken label" refused_text 1 "left out key 'one', because another key now has its label" restore --keyring demo --key one "${krco[@]}"
t "the label still names the present key alone" is "$(ids demo one)" "$namesake"
t "that key is destroyed" destroy demo one
t "a key pair is restored by label" refused_text 0 'restored into keyring demo: 2' restore --keyring demo --key one "${krco[@]}"
t "the restored pair keeps its object ids" is "$(ids demo one)" "$one"
t "only the selected pair is restored" is "$(labels demo)" "kept kept later later one one"
t "the restored pair verifies its old signature" verify demo one
t "the restored pair signs" sign demo one

# -- a copy ---------------------------------------------------------------------------------------
t "a keyring copy requires an unused label" refused_text 6 'choose an unused one with --label' restore --keyring demo --label demo "${krco[@]}"
t "a keyring copy's label is limited to 32 bytes" refused_text 2 '1 to 32 bytes' restore --keyring demo --label "$(printf '%033d' 0)" "${krco[@]}"
t "a keyring copy requires the KRCO's consent" refused_text 6 'its KRCO must consent' restore --keyring demo --label copy
t "a keyring is restored as a copy" refused_text 0 'keyring copy is a new copy with 4 objects' restore --keyring demo --label copy "${krco[@]}"
t "the copy is assigned to the client" admin m1 keyring assign copy demo-client "${po[@]}"
t "the copy has the backup's keys that were not destroyed" is "$(labels copy)" "kept kept one one"
t "a key of the copy signs" sign copy one
t "the original key verifies the copy's signature" verify demo one

# -- rename ---------------------------------------------------------------------------------------
t "rename refuses a label that is in use" refused_text 6 'another keyring has this label' admin m1 keyring rename demo copy "${co[@]}"
t "rename refuses a label over 32 bytes" refused_text 2 'must have 1 to 32 bytes' admin m1 keyring rename demo "$(printf '%033d' 0)" "${co[@]}"
t "an unknown keyring is not renamed" refused_text 5 'keyring' admin m1 keyring rename none other "${co[@]}"
t "a keyring is renamed" admin m1 keyring rename demo web "${co[@]}"
t "a renamed keyring keeps its PKCS#11 slot" is "$(slot web)" "$slot"
t "a renamed keyring's old label no longer works" refused_text 5 'no keyring' keys demo
t "a restore by the old label reports the new one" refused_text 6 'is now labeled web' restore --keyring demo --with-destroyed "${krco[@]}"
t "destroyed keys are restored under the keyring's new label" refused_text 0 'restored into keyring web: 2' restore --keyring web --with-destroyed "${krco[@]}"
t "a key restored into the renamed keyring signs" sign web two
t "the keyring is renamed back" admin m1 keyring rename web demo "${co[@]}"

# -- the grace period -----------------------------------------------------------------------------
t "the keyring is soft-deleted" admin m1 keyring delete demo delete "${co[@]}"
t "--key is refused for a soft-deleted keyring" refused_text 5 'adds keys to a live keyring' restore --keyring demo --key one
t "--with-destroyed is refused for a soft-deleted keyring" refused_text 6 'is in its grace period' restore --keyring demo --with-destroyed
file=$DIR/grace.rkbackup
t "a backup is made during the grace period" admin m1 backup create --out "$file"
t "a restore undeletes a soft-deleted keyring" refused_text 0 "recovered from its grace period.*'delete' and then with 'destroy'" restore --keyring demo
t "a key is destroyed after the grace-period backup" destroy demo two
t "the keyring is deleted again" admin m1 keyring delete demo delete "${co[@]}"
t "the soft-deleted keyring is destroyed" admin m1 keyring delete demo destroy --confirm demo "${co[@]}"
back() { restore --keyring demo >"$DIR/output" && cat "$DIR/output"; }
t "the grace-period backup restores the keyring" back
t "a keyring restore warns that old passwords work again" grep 'old passwords work again and removed roles are back' "$DIR/output"
t "the restored keyring keeps its client's PKCS#11 slot" is "$(slot demo)" "$slot"
t "the restored keyring omits the destroyed key" is "$(labels demo)" "kept kept later later one one"

# -- a key that was revived before the backup is not left out -------------------------------------
t "the keyring is unassigned from the client" admin m1 keyring unassign demo demo-client "${po[@]}"
t "the unassigned keyring is destroyed" erase_keyring demo
t "--with-destroyed restores the keyring with its destroyed key" refused_text 0 'with 8 objects; assign it to its clients' restore --keyring demo --with-destroyed
t "a restore does not bring back a removed assignment" is "$(slot demo)" "[]"
file=$DIR/revived.rkbackup
t "a backup has the revived key" admin m1 backup create --out "$file"
t "the keyring is destroyed once more" erase_keyring demo
t "a plain restore includes a key revived before the backup" refused_text 0 'with 8 objects' restore --keyring demo

# -- a certificate that was renewed after the backup ----------------------------------------------
cert() { client cert "$1" demo "${@:2}" "${krco[@]}"; }
install_certificate() { cert import "$DIR/kept.crt" --replace; }
renew() { cert issue kept --self-signed --profile server --subject /CN=kept --out "$DIR/kept.crt" && install_certificate; }
t "the keyring is assigned again" admin m1 keyring assign demo demo-client "${po[@]}"
t "a key gets a certificate" renew
t "a backup has that certificate" admin m1 backup create --out "$file"
t "the certificate is renewed" renew
t "the keyring is destroyed after the renewal" erase_keyring demo
t "the restore says that the certificate is missing" refused_text 0 'import the new one again' restore --keyring demo
t "the new certificate is imported again" install_certificate
t "the key has it" cmp <(cert export kept) "$DIR/kept.crt"
t "the keyring is unassigned again" admin m1 keyring unassign demo demo-client "${po[@]}"

# -- keyrings that cannot be told apart, or that have another key ---------------------------------
t "a keyring is deleted" admin m1 keyring delete copy delete "${co[@]}"
t "another keyring takes the deleted keyring's label" admin m1 keyring rename demo copy "${co[@]}"
id=$(keyring_id copy)
t "the second keyring with that label is deleted" admin m1 keyring delete copy delete "${co[@]}"
t "a backup is made with two deleted keyrings of one label" admin m1 backup create --out "$file"
t "a restore refuses an ambiguous label and lists the ids" refused_text 2 "several deleted keyrings in the backup.*$id" restore --keyring copy
t "a restore selects a keyring by id" restore --keyring "$id" --label demo
t "the keyring restored by id is assigned" admin m1 keyring assign demo demo-client "${po[@]}"
for key in kept later one two; do t "key $key is destroyed" destroy demo "$key"; done
t "the empty keyring gets a new password" client keyring password demo "${krco[@]}" --new-pin-file "$(pin po)"
t "a keyring rekeyed by a password change cannot take the backup's keys" refused_text 1 "cannot open the backup's keys" restore --keyring demo --key one --pin-file "$(pin po)"
e2e_finish
