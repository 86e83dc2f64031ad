#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Saturates all client listeners. Each daemon has 256 file descriptors and faces twice as many connections, a greedy
# client, and clients that trickle single bytes. Existing and new well-behaved clients must still be served, and no
# process may restart.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
FILES=256
up_with_few_files() { (ulimit -Sn 128 && ulimit -Hn $FILES && up); }
t "a cluster of three is up, each daemon with $FILES descriptors" up_with_few_files
raised() { [ "$(awk '/^Max open files/ { print $4 }' "/proc/$(daemon_pid m1)/limits")" = $FILES ]; }
t "a daemon raises its descriptor limit to the hard limit" raised
greedy() { admin m1 client register greedy --out "$DIR/greedy" --po-pin-file "$(pin po)"; }
t "a second client is registered" greedy
daemons() { for m in m1 m2 m3; do daemon_pid $m; done; }
before=$(daemons)

maker_begin
python3 "$(dirname "$0")/flood.py" "$DIR" "$BASE" $FILES &
flood=$!
new=0 refused=0
while kill -0 $flood 2>/dev/null; do
    if client slots 2>>"$DIR/refused" | grep -qw demo; then new=$((new + 1)); else refused=$((refused + 1)); fi
    sleep 1
done
wait $flood || e2e_failed=1
maker_end

others_served() { maker_succeeded && maker_has 21; }
t "a connected client is served during the flood" others_served
new_served() { cat "$DIR/refused"; echo "$new new clients served, $refused refused"; [ $new -gt 5 ] && [ $refused -eq 0 ]; }
t "new clients are served during the flood" new_served
same_daemons() { [ "$(daemons)" = "$before" ]; }
t "the daemons are the same processes after the flood" same_daemons
t "all members have the same state digest" digests_agree
enough_files() { no_match -hiE 'too many open files|EMFILE' "$DIR"/m*/log/*.log; }
t "no daemon ran out of descriptors" enough_files
e2e_finish
