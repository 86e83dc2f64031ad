#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What a member does about damage and a full disk while it cannot repair them, and what `status` advises.
# shellcheck disable=SC2016
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/flipped_keys.sh
. "$here/tests/lib/flipped_keys.sh"
t "a cluster of three is up" up
clients_at m1
t "there is a key, and a named key with a retired version" prepare
settings=$(object ringkeep/key)
advises() { admin "$1" --json status | grep -- "$2"; }

cp "$DIR/m1/raft/smk-ids" "$DIR/smk-ids" && flip_byte "$DIR/m1/raft/smk-ids" 3
t "damaged SMK ids are written again" wait_ok 30 "the file" cmp "$DIR/m1/raft/smk-ids" "$DIR/smk-ids"

# -- a full disk at startup --
disk=$DIR/m3/raft
starts() { grep -c 'started ringkeepd' "$DIR/m3/log/run.log"; }
t "m3 stops" stop_member m3
if cp -a "$disk" "$DIR/raft" && mount -t tmpfs -o size=1g,nr_inodes=64,mode=700 ringkeep-test "$disk" 2>/dev/null; then
    cp -a "$DIR/raft/." "$disk/" && chown --reference="$DIR/raft" "$disk"
    touch "$disk"/filler{1..64} 2>/dev/null
    before=$(starts)
    start_member m3
    t "status says that the disk is full" wait_ok 20 "the remedy" refused_text 1 'directory raft is full' admin m3 status
    rm "$disk"/filler*
    t "the member carries on once there is space" wait_ok 60 m3 member_is m3 authorized
    t "its daemon was restarted only once" is "$(starts)" $((before + 2))
    t "m3 stops again" stop_member m3
    umount -l "$disk"
else
    skip "a member waits for space on a full disk" "cannot mount a tmpfs"
fi

# -- a damaged log that the quorum needs --
rm "$DIR"/m2/raft/open-*
t "status shows the damaged log" wait_ok 60 "the advice" advises m2 'Raft log is damaged'

# -- a damaged store, and no peer --
t "m1 stops" stop_member m1
t "m2 stops" stop_member m2
t "the settings are damaged at m1" flip m1 "$settings" attributes
start_member m1
t "m1 finds the damage" wait_ok 60 "the scrub" log_has m1 'it refuses clients until'
is_damaged() { is "$(admin m1 --json status | json 'd["state"]')" damaged; }
stays_damaged() { for _ in {1..15}; do is_damaged && sleep 1 || return; done; }
t "m1 does not take the silence of its peers for their loss" stays_damaged
t "status names the remedies" advises m1 'start the other members.*restore a backup'

recover() { "$BUILD/ringkeep" cluster recover "$DIR/m1/ringkeepd.conf" ${1:+"$1"}; }
t "m1 stops again" stop_member m1
t "m1 is recovered" recover "$(recover "" | sed -n "s/.*To continue.* \([0-9a-f]\{16\}\)\$/\1/p")"
rm "$DIR/m1/raft/renew"
start_member m1
t "the survivor starts sealed" wait_ok 60 m1 member_is m1 sealed
t "the CO unseals it" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "earlier tickets are revoked although one marker was lost" logs m1 'earlier tickets are revoked'
t "the survivor serves what it can read" retry_ok 60 "the key" encrypts m1
t "the retired version does not decrypt" eval '! decrypts_old m1'
t "the survivor restarts" eval 'stop_member m1 && start_member m1 && wait_ok 60 m1 member_is m1 sealed'
t "the CO unseals it again" admin m1 cluster unseal --co-pin-file "$(pin co)"
t "the survivor still serves" retry_ok 60 "the key" encrypts m1
for m in m2 m3; do t "the lost member $m is deleted" admin m1 member delete "$m" --po-pin-file "$(pin po)"; done
e2e_finish
