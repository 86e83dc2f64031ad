#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Damages a different key on two and then on all three running members, under an application that stays logged in. Then
# follows "No sound store is left" in docs/operations/damage.md.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/flipped_keys.sh
. "$here/tests/lib/flipped_keys.sh"
# shellcheck source=tests/lib/damaged_turns.sh
. "$here/tests/lib/damaged_turns.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
NEW=$DIR/there
there() { DIR=$NEW "$@"; }
end_both() {
    local code=$?
    there "$here/deploy/down.sh" >/dev/null 2>&1
    (exit "$code")
    e2e_end
}
trap end_both EXIT
t "a cluster of three is up" up
turns_setup

# -- two members --
signer_begin
t "m1 and m2 are damaged" damage m1 m2
t "all old data decrypts" all_decrypt m1 m2
t "both are repaired" are_repaired m1 m2
t "m3 was the first source" grep 'm3 has verified its store' "$DIR"/m[12]/log/ringkeepd.log
t "the repairs did not overlap" took_turns
t "all old data decrypts at every member" all_decrypt m1 m2 m3
t "the cluster is healthy" wait_ok 60 "the status" admin m3 status --check

# -- all three, of which only one meets its damage --
a_day_passes
t "all members are damaged" damage m1 m2 m3
t "m1 sends its client to another member" all_decrypt m1
for m in m1 m2 m3; do t "$m reports three damaged stores" wait_ok 60 "the status" waiting_at "$m" 'm1 m2 m3'; done
t "the check fails" refused_text 8 'm2 has damaged data' admin m1 status --check
t "status says what to do" advises m1 'no member that answers has a sound one: do not restart'
t "every key still works at every member" all_decrypt m1 m2 m3
t "no store was given up" prints_nothing find "$DIR"/m?/store -name DAMAGED
signer_end

allow_cloning() { add_domain demo "$1" && krso --policy private_cloning=1 --policy secret_cloning=1; }
rescue() {
    via "$1" key clone demo "of-$1" --to demo --target-config "$NEW/client/ringkeep.conf" --target-pin-file "$(there pin demo)" &&
        there as_user decrypt demo "of-$1" --in "$DIR/of-$1" | cmp - "$DIR/plain"
}
MEMBERS=1 BASE=$((BASE + 50)) t "a new cluster is up" there up
t "a cloning domain is created" client domain create --out "$DIR/rescue"
t "the damaged cluster allows cloning" allow_cloning "$DIR/rescue"
t "the new cluster allows cloning" there allow_cloning "$DIR/rescue"
for m in m1 m2 m3; do t "the key that is damaged at $m decrypts in the new cluster" rescue "$m"; done

# -- the only source is lost during a repair --
t "the damage at m3 is undone" damage m3
t "m3 stops" stop_member m3
printf '[raft]\ntransfer_rate = 1024\n' >>"$DIR/m3/ringkeepd.conf"
start_member m3
fetcher() { grep -l 'fetching the state from m3' "$DIR"/m[12]/log/ringkeepd.log | awk -F/ '{ print $(NF - 2) }' | grep .; }
t "one member starts to fetch" wait_ok 90 "the transfer" fetcher
first=$(fetcher) second=m1
[ "$first" != m1 ] || second=m2
t "m3 stops for good" stop_member m3
t "status notices that no source is left" wait_ok 30 "the advice" advises "$second" 'no member that answers has a sound one'
t "the second member keeps its store" waiting_at "$second" "$second"
t "it serves the key that the first has lost" retry_ok 30 "a leader" decrypts "$second" "$first"
for m in m1 m2; do t "$m stops" stop_member "$m"; done
put_back() (
    cd "$DIR/$first/store" && n=$(cat CURRENT) && test -d damaged.1 && mkdir ../unfinished && mv [0-9]* ../unfinished &&
        cp -a damaged.1 "$n" && rm -f "$n/DAMAGED"
)
recover() { "$BUILD/ringkeep" cluster recover "$DIR/$first/ringkeepd.conf" ${1:+"$1"}; }
t "the first member gets its old store back" put_back
t "it is recovered" recover "$(recover "" | sed -n "s/.*To continue.* \([0-9a-f]\{16\}\)\$/\1/p")"
start_member "$first"
t "it starts sealed" wait_ok 60 "$first" member_is "$first" sealed
t "the CO unseals it" admin "$first" cluster unseal --co-pin-file "$(pin co)"
t "it serves the key that the second has lost" retry_ok 60 "the key" decrypts "$first" "$second"
e2e_finish
