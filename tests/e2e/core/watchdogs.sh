#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests a leader that still takes part in Raft but cannot serve: its core hangs and then dies during key creation.
# Leadership must move, and no creation may fail. Then fills one member's disk: the others keep writing, and it
# recovers once space is free.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up

core_of() { pgrep -P "$(member_pid "$1")" | grep -vx "$(daemon_pid "$1")"; }
keymgr_of() { pgrep -P "$(member_pid "$1")" -f 'ringkeep-hsm keeper'; }
moved() { local now; now=$(leader) && [ "$now" != "$1" ]; }

hung=$(await_role leader)
# shellcheck disable=SC2046
hang() { kill -STOP $(core_of "$hung") && wait_ok 15 "another leader" moved "$hung"; }
t "the leader's core hangs: leadership moves and no creation fails" while_making hang
t "the old leader logs that its core is unavailable" logs "$hung" 'core is unavailable'
# shellcheck disable=SC2046
kill -CONT $(core_of "$hung")
t "the member serves again once its core resumes" wait_ok 30 "authorized" member_is "$hung" authorized

killed=$(await_role leader)
end_core() { kill -KILL "$(keymgr_of "$killed")" && wait_ok 30 "authorized again" member_is "$killed" authorized; }
t "the leader's key manager dies: it unseals from a peer, and no creation fails" while_making end_core
t "digests agree" digests_agree

# -- a full disk ------------------------------------------------------------------------
full=m3
disk=$DIR/$full/raft
use_small_disk() { # moves m3's Raft log to a small tmpfs and lowers disk_floor to match
    stop_member $full && mv "$disk" "$disk.aside" && mkdir "$disk" || return 1
    mount -t tmpfs -o size=128m,mode=700 ringkeep-test "$disk" || { mv "$disk.aside"/* "$disk"; return 1; }
    cp -a "$disk.aside/." "$disk/" && chown --reference="$disk.aside" "$disk" || return 1
    python3 - "$DIR/$full/ringkeepd.conf" <<'PY' || return 1
import re, sys
text = open(sys.argv[1]).read()
if not re.search(r"^\[raft\]", text, re.M):
    text += "\n[raft]\n"
text = re.sub(r"^\[raft\]\n", "[raft]\ndisk_floor = 8388608\n", text, flags=re.M)
open(sys.argv[1], "w").write(text)
PY
    start_member $full
    wait_ok 30 "$full" member_is $full authorized
}
unmount() { mountpoint -q "$disk" && umount -l "$disk"; }
disk_says() { # disk_says PATTERN: matches m3's disk state as m1 reports it
    admin m1 --json status | python3 -c '
import json, sys
print(next(r["disk"] for r in json.load(sys.stdin)["rows"] if r["name"] == sys.argv[1]))' $full | grep -q "$1"
}
if unshare -m true 2>/dev/null && t "m3 gets a small disk" use_small_disk; then
    trap 'unmount; e2e_end' EXIT
    # This client knows only m3. It therefore learns of no log index that m3 lacks, and attempts its login there.
    group() {
        admin m1 affinity create full --po-pin-file "$(pin po)" &&
            admin m1 affinity add full $full --po-pin-file "$(pin po)" &&
            admin m1 client register near-full --out "$DIR/near" --affinity full --po-pin-file "$(pin po)" &&
            admin m1 keyring assign demo near-full --po-pin-file "$(pin po)" &&
            sed -i "/^member/{/$(sed -n 's/^client = //p' "$DIR/$full/ringkeepd.conf")/!d}" "$DIR/near/ringkeep.conf"
    }
    t "a client that prefers m3 is registered" group
    filler() { mountpoint -q "$disk" && head -c "$(($(df --output=avail -B1 "$disk" | tail -n 1) - 6291456))" /dev/zero >"$disk/filler"; }
    t "m3's disk is filled" filler
    t "m1 reports m3's disk as full" wait_ok 10 "full" disk_says full
    t "the member with the full disk is not the leader" wait_ok 15 "another leader" moved "$full"
    starts() { timeout 10 "$BUILD/tests/standalone/key_generator" "$DIR/near/ringkeep.conf" demo "$(pin demo)" 1 1; }
    t "an application that prefers the full member still logs in and creates keys" starts
    t "key creation continues without errors while one disk is full" while_making true
    behind() { [ "$(member_field $full last)" -lt "$(member_field m1 last)" ]; }
    t "the full member stops appending to its log" behind
    rm -f "$disk/filler"
    t "status reports enough space once the disk is freed" wait_ok 10 "room" disk_says 'enough'
    t "m3 catches up, and digests agree" digests_agree
    stop_member $full
    unmount
else
    echo "skip a full disk: no mounts here"
fi
e2e_finish
