#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Restores into a running cluster: single keys and copies with the KRCO's consent, a keyring in its
# grace period, assignments and slots, a backup made without a majority; and keyring rename.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
MEMBERS=1 t "a cluster of one is up" up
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
destroy() { for id in $(ids "$1" "$2"); do client key destroy "$1" "$id" "${krco[@]}" || return; done; }
slot() { admin m1 --json client keyrings demo-client | json "[r['slot'] for r in d['rows'] if r['label'] == '$1']"; }
tries() { admin m1 --json keyring roles demo | json "[r['tries_left'] for r in d['rows'] if r['role'].lower() == 'krco'][0]"; }
keyring_id() { admin m1 --json keyring roles "$1" | json "d['keyring']"; }

for key in kept one two; do t "key $key is made" make_key "$key"; done
t "a recovery key is made" admin m1 backup key 1 alice --out "$shares" "${po[@]}"
t "a backup is made" admin m1 backup create --out "$file"
unmarked() { prints_no majority admin m1 backup verify "$file"; }
t "with a majority, so it has no mark" unmarked
one=$(ids demo one) slot=$(slot demo)
t "a key signs" sign demo one
t "it is destroyed" destroy demo one
t "and another" destroy demo two
t "a key is made after the backup" make_key later

# -- single keys ----------------------------------------------------------------------------------
t "a plain restore names the choices" refused_text 6 'restore its destroyed keys with --key' restore --keyring demo
t "no key returns without the KRCO" refused_text 6 'its KRCO must consent' restore --keyring demo --key one
before=$(tries)
t "nor with a wrong password" refused_text 4 'the KRCO login to keyring demo failed' restore --keyring demo --key one --pin-file "$(pin po)"
t "which counts" is "$(tries)" $((before - 1))
t "an unknown name stops all" refused_text 5 "no destroyed object with the label or id 'kept'" restore --keyring demo --key one --key kept "${krco[@]}"
t "--key is not for copies" refused_text 2 'cannot be used with --label' restore --keyring demo --key one --label copy "${krco[@]}"
t "nothing has changed" is "$(labels demo)" "kept kept later later"
t "a pair returns by its label" refused_text 0 'restored into keyring demo: 2' restore --keyring demo --key one "${krco[@]}"
t "with its object ids" is "$(ids demo one)" "$one"
t "and alone" is "$(labels demo)" "kept kept later later one one"
t "it verifies its old signature" verify demo one
t "and signs" sign demo one

# -- a copy ---------------------------------------------------------------------------------------
t "a copy needs a free label" refused_text 6 'choose an unused one with --label' restore --keyring demo --label demo "${krco[@]}"
t "and a valid one" refused_text 2 '1 to 32 bytes' restore --keyring demo --label "$(printf '%033d' 0)" "${krco[@]}"
t "and the KRCO" refused_text 6 'its KRCO must consent' restore --keyring demo --label copy
t "a copy is restored" refused_text 0 'keyring copy is a new copy with 4 objects' restore --keyring demo --label copy "${krco[@]}"
t "it is assigned" admin m1 keyring assign copy demo-client "${po[@]}"
t "it has the backup's keys that were not destroyed" is "$(labels copy)" "kept kept one one"
t "its key signs" sign copy one
t "what the original's verifies" verify demo one

# -- rename ---------------------------------------------------------------------------------------
t "a label is not taken twice" refused_text 6 'another keyring has this label' admin m1 keyring rename demo copy "${co[@]}"
t "a label has a limit" refused_text 2 'must have 1 to 32 bytes' admin m1 keyring rename demo "$(printf '%033d' 0)" "${co[@]}"
t "an unknown keyring is not renamed" refused_text 5 'keyring' admin m1 keyring rename none other "${co[@]}"
t "a keyring is renamed" admin m1 keyring rename demo web "${co[@]}"
t "it keeps its slot" is "$(slot web)" "$slot"
t "its old label is gone" refused_text 5 'no keyring' keys demo
t "a restore tells the new label" refused_text 6 'is now labeled web' restore --keyring demo --with-destroyed "${krco[@]}"
t "under which all destroyed keys return" refused_text 0 'restored into keyring web: 2' restore --keyring web --with-destroyed "${krco[@]}"
t "and sign" sign web two
t "it gets its label back" admin m1 keyring rename web demo "${co[@]}"

# -- the grace period -----------------------------------------------------------------------------
t "the keyring is deleted" admin m1 keyring delete demo delete "${co[@]}"
t "it takes no single keys" refused_text 5 'adds keys to a live keyring' restore --keyring demo --key one
t "nor all destroyed ones" refused_text 6 'is in its grace period' restore --keyring demo --with-destroyed
file=$DIR/grace.rkbackup
t "a backup is made meanwhile" admin m1 backup create --out "$file"
t "a restore undeletes it" refused_text 0 'recovered from its grace period' restore --keyring demo
t "a key is destroyed after that backup" destroy demo two
t "the keyring is deleted again" admin m1 keyring delete demo delete "${co[@]}"
t "and destroyed" admin m1 keyring delete demo destroy "${co[@]}"
back() { restore --keyring demo >"$DIR/said" && cat "$DIR/said"; }
t "that backup restores it" back
t "and warns of old passwords" grep 'old passwords work again and removed roles are back' "$DIR/said"
t "its client has it in the same slot" is "$(slot demo)" "$slot"
t "without the destroyed key" is "$(labels demo)" "kept kept later later one one"

# -- a key that was revived before the backup is not left out -------------------------------------
t "the client loses the keyring" admin m1 keyring unassign demo demo-client "${po[@]}"
t "which is destroyed" admin m1 keyring delete demo destroy "${co[@]}"
t "and restored with its destroyed key" refused_text 0 'with 8 objects; assign it to its clients' restore --keyring demo --with-destroyed
t "the client does not get it back" is "$(slot demo)" "[]"
file=$DIR/revived.rkbackup
t "a backup has the revived key" admin m1 backup create --out "$file"
t "the keyring is destroyed once more" admin m1 keyring delete demo destroy "${co[@]}"
t "and returns with that key" refused_text 0 'with 8 objects' restore --keyring demo

# -- keyrings that cannot be told apart, or that have another key ---------------------------------
t "a keyring is deleted" admin m1 keyring delete copy delete "${co[@]}"
t "another takes its label" admin m1 keyring rename demo copy "${co[@]}"
id=$(keyring_id copy)
t "and is deleted too" admin m1 keyring delete copy delete "${co[@]}"
t "a backup has both" admin m1 backup create --out "$file"
t "the label is ambiguous" refused_text 2 "several deleted keyrings in the backup.*$id" restore --keyring copy
t "the id is not" restore --keyring "$id" --label demo
t "it is assigned" admin m1 keyring assign demo demo-client "${po[@]}"
for key in kept later one two; do t "key $key is destroyed" destroy demo "$key"; done
t "the empty keyring gets a new password" client keyring passwd demo "${krco[@]}" --new-pin-file "$(pin po)"
t "and cannot open the old keys" refused_text 1 "cannot open the backup's keys" restore --keyring demo --key one --pin-file "$(pin po)"
e2e_finish
