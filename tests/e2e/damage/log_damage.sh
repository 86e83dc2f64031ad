#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Damages the Raft directory of members, which must repair it from the others (docs/internals/replication.md 27).
# A torn write on all members needs no repair. If two of three lose their logs, the cluster waits, and a member with
# a sound store and a damaged log can be recovered. `make damage` tries every file and kind of damage.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
edit=$(cd "$(dirname "$0")" && pwd)/raft_edit.py
t "a cluster of three is up" up

has_key() { client --json key list demo --pin-file "$(pin demo)" | tee /dev/stderr | grep -q "\"$1\""; }
votes() { [ "$(admin "$1" --json status | json "next(r['votes'] for r in d['rows'] if r['name'] == '$1')")" = yes ]; }
is_repaired() { member_is "$1" authorized && votes "$1" && [ ! -e "$DIR/$1/raft/repairing" ]; }
repairs() { wait_ok 60 "the finding" log_has "$1" "$2" && wait_ok 60 "the repair" is_repaired "$1" && digests_agree; }
checks() { refused_text 1 "$2" "$BUILD/ringkeep" check "$DIR/$1"; }
advises() { admin m1 --json status | tee /dev/stderr | grep -- "$1"; }
authorize() { wait_ok 60 "a leader" leader && admin "$1" cluster unseal --co-pin-file "$(pin co)"; }
recover() { "$BUILD/ringkeep" cluster recover "$DIR/$1/ringkeepd.conf" ${2:+"$2"}; }
code_of() { recover "$1" | sed -n "s/.*To continue.* \([0-9a-f]\{16\}\)\$/\1/p"; }
t "a key is made" make_key first
t "all members have it" digests_agree

# -- one member, in a quiet cluster --
# The log of m1 begins with a configuration in which it is the only voter.
t "m1 is stopped" stop_member m1
t "its open segment is cut" "$edit" cut "$DIR/m1/raft"
t "check names the segment" checks m1 'raft: open-.*ends inside a batch'
start_member m1
t "m1 replaces its log and votes again" repairs m1 'ends inside a batch'
t "the damaged log is kept" compgen -G "$DIR/m1/raft/damaged/open-*"

t "m2 is stopped" stop_member m2
flip_byte "$DIR/m2/raft/metadata1" 19
t "check names the term" checks m2 'raft: metadata1, metadata2'
rm -r "$DIR/m2/raft"
t "check names the missing log" checks m2 'the log is missing'
rm -r "$DIR"/m2/store/[0-9]* # one copy of the identity is left
start_member m2
t "m2 replaces both its log and its store" repairs m2 'the log is missing'

running=$(await_role leader)
rm "$DIR/$running"/raft/open-*
t "a running leader replaces its deleted segments" repairs "$running" 'it will restart and replace its log'
t "a key is made after the repairs" make_key second

# -- a torn write everywhere --
t "all members have the second key" digests_agree
for m in m1 m2 m3; do t "$m is stopped" stop_member "$m"; done
for m in m1 m2 m3; do t "the last write of $m is torn" "$edit" tear "$DIR/$m/raft"; done
t "check reports a torn write" checks m1 'raft: open-.*last write is incomplete'
before=$(cat "$DIR"/m?/store/REPAIRS | cksum)
for m in m1 m2 m3; do start_member "$m"; done
t "the members elect a leader by themselves" authorize m3
for m in m1 m2; do t "$m is unsealed" wait_ok 60 "$m" member_is "$m" authorized; done
t "a torn write is no repair" is "$(cat "$DIR"/m?/store/REPAIRS | cksum)" "$before"

# -- the only good copy is out of reach --
t "m3 is stopped" stop_member m3
t "m1 is stopped" stop_member m1
t "m2 is stopped" stop_member m2
cp -a "$DIR/m1/store" "$DIR/store.before"
t "stray data follows the entries of m2" "$edit" stray "$DIR/m2/raft"
t "check calls it damage" checks m2 'raft: open-.*data after an empty batch'
start_member m1
start_member m2
t "m1 and m2 form a majority" authorize m1
t "m2 has recorded the repair" grep -qa 'stray data' "$DIR/m2/store/REPAIRS"
t "before a recovery, status advises starting m3" wait_ok 60 "the advice" advises 'start the members that do not answer: m3'
t "a key is acknowledged without m3" retry_ok 60 "a key" make_key only-two --if-absent
for m in m1 m2; do t "$m is stopped" stop_member "$m"; done
rm "$DIR"/m2/raft/{past,open-*}
t "check compares the log with the store, as a start does" checks m2 'but the store has applied'
# As after a crash, the store of m1 lacks the last writes, which only its log has.
rm -r "$DIR/m1/store" && mv "$DIR/store.before" "$DIR/m1/store"
flip_byte "$(find "$DIR/m1/raft" -maxdepth 1 -name '0*' | sort | head -n 1)" 40
start_member m1
start_member m3
t "m1 waits, and says what to do" wait_ok 60 "the advice" log_has m1 'waits for a majority.*cluster recover'
t "without a log, m1 does not know the roles" is "$(admin m1 --json status | json '{r["role"] for r in d["rows"]}')" "{'unknown'}"
t "m1 and m3 elect nobody" no_leader
for m in m1 m3; do t "$m is stopped" stop_member "$m"; done

# -- a sole survivor --
announces() { recover m1 | tee /dev/stderr | grep -q 'a new log is built from the store'; }
t "the dry run announces a new log" announces
t "m1 is recovered" recover m1 "$(code_of m1)"
t "check passes on the new log" "$BUILD/ringkeep" check "$DIR/m1"
start_member m1
t "m1 leads and is unsealed" authorize m1
t "the key that was only in the damaged log survives" retry_ok 60 "the key" has_key only-two
recoveries() { is "$(admin m1 audit search recover | grep -c 'command: cluster recover.*last_entry=[1-9]')" "$1"; }
t "the recovery has an audit record" wait_ok 20 "the record" recoveries 1
t "status advises deleting the abandoned members" wait_ok 60 "the advice" advises 'recovery abandoned, and never start.*m[23]'
t "it no longer advises starting them" prints_no 'start the members that do not answer' admin m1 --json status
for m in m2 m3; do t "$m is deleted" admin m1 member delete "$m" --po-pin-file "$(pin po)"; done

# -- a cluster of one --
t "m1 is stopped" stop_member m1
: >"$DIR/m1/raft/metadata2"
start_member m1
t "the only member restores its vote from the copy" authorize m1
t "m1 is stopped" stop_member m1
t "its open segment is cut again" "$edit" cut "$DIR/m1/raft"
start_member m1
t "the only member stops and names the remedy" wait_ok 60 "the advice" log_has m1 'no other member has a copy.*cluster recover'
t "m1 is stopped" stop_member m1
t "m1 is recovered again" recover m1 "$(code_of m1)"
start_member m1
t "m1 leads again" authorize m1
t "it has its keys" retry_ok 60 "the key" has_key second
t "each recovery has one record, despite restarts" wait_ok 20 "the records" recoveries 2
e2e_finish
