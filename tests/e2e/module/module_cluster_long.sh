#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The validator example on three members: races, a leader's death, an SMK rollover and a restore.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
cd "$DIR" || exit 1
t "a cluster is up" up
t "the validator module is built" build_modules validator
t "modules are enabled" set_policy_50 1
t "the validator module is loaded" install_module validator ec:Ed25519
clients_at m1 m2 m3
key=$(key_id validator)
signs() { call validator "$1" --out signature && printf %s "$1" >block && openssl pkeyutl -verify -pubin -inkey public.pem -rawin -in block -sigfile signature; }
refuses() { refused_text 1 'another block was signed' call validator "$1"; }
application() { exec "$BUILD/tests/standalone/module_client" "$(at "$1")" "$(pin demo)" validator "$key"; }
user key export-public demo validator --out public.pem >/dev/null
AS=at-m1 t "the validator signs a block" signs '1 a'
AS=at-m2 t "another member signs the same block" signs '1 a'
AS=at-m3 t "a third member refuses a different block at the same height" refuses '1 b'

declare -A to from pid
for m in m1 m2 m3; do
    mkfifo "to.$m" "from.$m"
    application "$m" <"to.$m" >"from.$m" &
    pid[$m]=$!
    exec {a}>"to.$m" {b}<"from.$m"
    to[$m]=$a from[$m]=$b
    t "an application is logged in at $m" read -r -t 60 -u "$b"
done
for height in $(seq 2 61); do
    for m in m1 m2 m3; do echo "$height $m" >&"${to[$m]}"; done
    for m in m1 m2 m3; do read -r -t 60 -u "${from[$m]}" line && echo "$line"; done
done >race
t "three members are asked at once, and each of 60 heights is signed once" is "$(awk '$1 == "signed" { print $2 }' race)" "$(seq 2 61)"
t "the 120 requests that lost the race are refused" is "$(grep -c MODULE_REFUSED race)" 120

officers=(--so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)")
t "a recovery key is made" po backup key 1 alice --out shares "${officers[@]}"
t "a backup is created" admin m1 backup create --out backup

# The leader's core signs, and the new state enters its log, but no follower can acknowledge it.
old=$(leader)
followers=$(for m in $(members); do [ "$m" = "$old" ] || daemon_pid "$m"; done)
last=$(member_field "$old" last)
has_appended() { [ "$(member_field "$old" last)" -gt "$last" ]; }
for follower in $followers; do kill -STOP "$follower"; done
echo '70 lost' >&"${to[$old]}"
t "the leader appends the new module state to its log" wait_ok 5 "its log" has_appended
read -r -t 1 -u "${from[$old]}" line
t "no signature is released without a majority" is "$line" ""
kill -KILL "$(daemon_pid "$old")"
for follower in $followers; do kill -CONT "$follower"; done
rival=$(members | grep -v "$old" | head -n 1)
echo '70 rival' >&"${to[$rival]}"
for m in "$old" "$rival"; do read -r -t 60 -u "${from[$m]}" line && echo "$line"; done >race
t "after the leader dies, exactly one of two conflicting blocks is signed" is "$(grep -c '^signed' race) $(grep -c MODULE_REFUSED race)" "1 1"
kill "${pid[@]}"
t "the old leader returns" wait_ok 30 "all members to see $old" all_connected
AS=at-$old t "the old leader refuses another block at the contested height" refuses '70 third'

t "an SMK rollover starts" po smk rollover start "${officers[@]}"
is_resealed() { admin m1 smk rollover status | grep -q 'ready to end'; }
t "the rollover reseals the module's code and state" repeat_until 30 "the rollover" is_resealed call validator '71 a'
t "the SMK rollover ends" po smk rollover end
t "the module's state survives the rollover" refuses '71 b'
t "the keyring is destroyed" erase_keyring demo
t "the keyring is restored from the backup" po backup restore backup --share shares/share-1.txt --keyring demo "${officers[@]}"
t "a member stops" stop_member m2
t "the stopped member's data is consistent" "$BUILD/ringkeep" check "$DIR/m2"
start_member m2
t "m2 restarts, which empties its module cache" wait_ok 30 m2 member_is m2 authorized
AS=at-m2 t "the restored module refuses a height signed before the backup" refuses '61 other'
AS=at-m2 t "heights signed after the backup are forgotten, as documented" signs '70 third'
e2e_finish
