#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three clients create and rotate one key at once while the leader is killed. The key then goes through an SMK
# rollover, a backup and a migration.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
there() { DIR=$DIR/there BASE=$((BASE + 50)) MEMBERS=1 "$@"; }
end_both() {
    local code=$?
    there "$here/deploy/down.sh" >/dev/null 2>&1
    (exit "$code")
    e2e_end
}
trap end_both EXIT
t "a cluster of three is up" up
each=${ROTATIONS:-30} pin=$(pin demo) top=$DIR
user() { client "$@" --pin-file "$pin"; }
named() { "$BUILD/tests/standalone/named_client" "$DIR/client/ringkeep.conf" "$pin" "$@"; }
t "the keyring may be exported" krso --policy private_cloning=1 --policy secret_cloning=1

victim=$(daemon_pid "$(leader)") racers=()
for _ in 1 2 3; do
    named race "$each" >>"$DIR/versions" &
    racers+=($!)
done
under_way() { [ "$(wc -l <"$DIR/versions")" -ge 5 ]; }
t "rotations are under way" wait_ok 30 "five versions" under_way
t "the leader is killed" kill -KILL "$victim"
wait "${racers[@]}"
t "no concurrent rotation failed" no_match 'not ok' "$DIR/versions"
t "each rotation created exactly one version" is "$(wc -l <"$DIR/versions")" $((3 * each + 1))
all_open() { sort -n "$DIR/versions" | named open; }
t "every ciphertext decrypts" all_open
t "the rotations left no orphaned objects" is "$(user key list demo | wc -l)" $((2 * (3 * each + 1) + 1))
t "all members are back" wait_ok 30 "the members" all_connected
t "all members agree on the state digest" digests_agree

t "a file is encrypted" user encrypt demo raced --in "$0" --out "$top/sealed"
works() { user key rotate "$1" raced && user decrypt "$1" raced --in "$top/sealed" | cmp - "$0"; }
restore() { admin m1 backup restore "$DIR/all.rkbackup" --keyring demo --share "$DIR/shares/share-1.txt" --so-pin-file "$(pin so-m1)" "${co[@]}" "$@"; }
t "an SMK rollover starts" start
t "the named key rotates and decrypts during the rollover" works demo
t "the SMK rollover ends" finish
t "every object is resealed" repeat_until 20 "resealing" 'field_is objects_left 0' user key show demo raced
t "the named key rotates and decrypts after the rollover" works demo
t "a recovery key is made" admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}"
t "a backup is created" admin m1 backup create --out "$DIR/all.rkbackup"
t "the named key is rotated after the backup" works demo
t "a copy of the keyring is restored" restore --label copy --pin-file "$pin"
t "the restored copy is assigned to the client" admin m1 keyring assign copy demo-client "${po[@]}"
t "the named key in the restored copy decrypts and rotates" works copy

t "an STC client is registered" admin m1 client register secure --out "$DIR/secure" --stc --keyring demo "${po[@]}" --pin-file "$pin"
t "the C API works through STC" "$BUILD/tests/standalone/named_client" "$DIR/secure/ringkeep.conf" "$pin" api

t "another cluster is up" there up
core=$(there admin m1 --json keyring request --out "$DIR/request" | json 'd["core"]')
t "the keyring is exported" admin m1 keyring export demo --to "$DIR/request" --out "$DIR/moved" --core "$core" "${co[@]}"
t "the other cluster imports the keyring" there admin m1 keyring import "$DIR/moved" --label moved --core "$(member_field m1 fingerprint)" --co-pin-file "$(there pin co)"
t "the imported keyring is assigned to a client" there admin m1 keyring assign moved demo-client --po-pin-file "$(there pin po)"
t "the named key decrypts and rotates in the other cluster" there works moved
e2e_finish
