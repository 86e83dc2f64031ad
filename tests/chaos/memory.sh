#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make soak ONLY=memory [WRITES=1000000]`: shows where the daemons' memory levels off. One client creates and destroys
# keys, while short-lived clients and administrators keep connecting. No daemon restarts, which would hide a leak.
#
# Each row has the largest values of any daemon since the previous row. Anonymous memory is the heap, which holds the
# Raft log and a checksum for each row of the store. Mapped memory is mostly the store's pages, which the kernel can reclaim.
# The store gains rows for two million writes, so WRITES=3000000 shows the final level. The run fails if, in its last third,
# anonymous memory grows by more than those rows explain.
cd "$(dirname "$0")/../.." || exit 1
if [ "$(id -u)" -eq 0 ] && [ -z "${SOAK_ISOLATED:-}" ]; then
    SOAK_ISOLATED=1 exec unshare -n -- bash -c 'ip link set lo up; exec "$0"' "$PWD/tests/chaos/memory.sh"
fi
WRITES=${WRITES:-1000000} ROWS=20
[[ $WRITES =~ ^[1-9][0-9]*$ ]] || { echo "error: WRITES must be a positive number" >&2; exit 2; }
JUDGED_WRITES=150000 # three times the entries that the Raft log keeps
SLACK_KIB=10240 # a sample may include the log segment of 8 MiB that a scrub is reading
CHECKSUM_BYTES=15 # for each row, at the lowest load of keyring/store/fingerprint_set.c
REMEMBERED=1000000 # LIMIT_OUTCOME_WINDOW and LIMIT_DESTROYED
# shellcheck source=tests/lib/e2e.sh
. tests/lib/e2e.sh
trap '' PIPE # the writer may exit before it is queried

daemons() { for m in $(members); do daemon_pid "$m"; done; }
visit() { # MEMBER, while the writer runs
    while kill -0 "$writer" 2>/dev/null; do
        "$BUILD/ringkeep" --config "$(at "$1")" sign visited visitor --in "$(at "$1")" --out /dev/null --pin-file "$(pin demo)" &&
            admin "$1" status || { touch "$DIR/unserved"; return; }
        echo >>"$DIR/visits"
    done
}
# The writer accounts for every key of its own keyring, so the visitors get another.
visited_keyring() {
    admin m1 keyring create visited --co-pin-file "$(pin co)" --password-pin-file "$(pin po)" || return
    for name in demo-client at-m{1,2,3}; do admin m1 keyring assign visited "$name" --po-pin-file "$(pin po)" || return; done
    client keyring password visited --pin-file "$(pin po)" --new-pin-file "$(pin demo)" &&
        client key create visited --type ec:P-256 --label visitor --pin-file "$(pin demo)"
}
sample() { # WRITES: prints a line for each daemon, with sizes in KiB
    local pid files common
    common="$1 $(wc -l <"$DIR/visits") $(du -sk "$DIR/m1/store" | cut -f 1)"
    for pid in $started; do
        files=("/proc/$pid/fd"/*)
        awk -v common="$common" -v files=${#files[@]} '{ v[$1] = $2 }
            END { print common, v["RssAnon:"], v["RssFile:"], v["RssShmem:"], files }' "/proc/$pid/status"
    done
}
print_row() { # FROM-WRITES
    awk -v from="$1" '$1 >= from { for (i = 1; i <= NF; i++) if ($i > v[i]) v[i] = $i }
        END { printf "# %8d %8d %10.1f %14.1f %11.1f %11.1f %6d\n", v[1], v[2], v[3] / 1024, v[4] / 1024, v[5] / 1024, v[6] / 1024, v[7] }' "$DIR/samples"
}
# An outcome and a tombstone have two rows each, and every second write leaves a tombstone.
rows_after() { echo $((2 * ($1 < REMEMBERED ? $1 : REMEMBERED) + 2 * ($1 / 2 < REMEMBERED ? $1 / 2 : REMEMBERED))); }
is_bounded() {
    local from=$((WRITES * 2 / 3)) rows
    rows=$(($(rows_after "$WRITES") - $(rows_after "$from")))
    awk -v from="$from" -v slack=$((SLACK_KIB + rows * CHECKSUM_BYTES / 1024)) '{ late = $1 >= from; if ($4 > peak[late]) peak[late] = $4 }
        END { print "from " peak[0] " to " peak[1] " KiB"; exit !(peak[1] && peak[1] <= peak[0] + slack) }' "$DIR/samples"
}

MEMBERS=3 t "a cluster of three is up" up
clients_at m1 m2 m3
t "a recovery key exists, so that destroyed keys leave tombstones" admin m1 backup key 1 alice --po-pin-file "$(pin po)"
t "the short-lived clients have a key" visited_keyring
started=$(daemons) from=1
: >"$DIR/visits"
echo "#   writes   logins  store MiB  anonymous MiB  mapped MiB  shared MiB  files"
sample 0 >"$DIR/samples"
print_row 0
mkfifo "$DIR/asked" "$DIR/told"
"$BUILD/tests/standalone/soak_writer" "$DIR/client/ringkeep.conf" demo "$(pin demo)" "$WRITES" <"$DIR/asked" >"$DIR/told" &
writer=$!
visitors=()
for m in $(members); do
    visit "$m" >/dev/null &
    visitors+=($!)
done
exec 7>"$DIR/asked" 8<"$DIR/told"
while sleep 1; { echo gap >&7; } 2>/dev/null; read -r -t 60 seen <&8 && [[ $seen == gap* ]]; do
    sample "${seen##*=}" >>"$DIR/samples"
    ((${seen##*=} * ROWS / WRITES == from * ROWS / WRITES)) || { print_row "$from" && from=${seen##*=}; }
done
sample "$WRITES" >>"$DIR/samples"
print_row "$from"
echo "# $seen"
wait "$writer"
t "no acknowledged write is lost" test $? -eq 0
wait "${visitors[@]}"
t "every short-lived client is served" test ! -e "$DIR/unserved"
t "no daemon has restarted" is "$(daemons)" "$started"
if [ "$WRITES" -ge "$JUDGED_WRITES" ]; then
    t "anonymous memory grows only with the store's rows" is_bounded
else
    skip "anonymous memory" "judging it takes $JUDGED_WRITES writes"
fi
e2e_finish
