#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member that starts on a full disk waits and then joins. On a frozen disk, REST and console requests do not block
# /live and /ready. `ringkeep check` finds wrong owners, and its commands correct them.
if [ -z "${OWN_MOUNTS:-}" ]; then
    if [ "$(id -u)" -ne 0 ] || ! unshare -m true 2>/dev/null || ! losetup -f >/dev/null 2>&1; then
        echo "skip a member's disk: it needs root, a mount namespace and a loop device"
        exit 0
    fi
    OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
fi
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
export WORKERS=1
disk=$DIR/m3 launched=
monitoring=http://127.0.0.1:$((BASE + 9430)) console=http://127.0.0.1:$((BASE + 1810))
end() {
    local code=$?
    exec 7>&-
    halt
    [ "$e2e_failed" -eq 0 ] || tail -n 12 "$DIR/launcher.log" "$disk"/log/*.log
    stop_member m3
    umount -l "$disk"
    (exit "$code")
    e2e_end
}
trap end EXIT
make_disk() {
    mkdir "$disk" && truncate -s 1G "$DIR/image" && mkfs.ext4 -q -m 0 -N 256 -E lazy_journal_init=1 "$DIR/image" &&
        mount -o loop "$DIR/image" "$disk"
}
launch() { # the launcher's output and pid are kept off the full disk
    "$BUILD/ringkeep-run" --dir "$disk" --bin "$BIN" --workers 1 $SWAP_OPTION "$@" >"$DIR/launcher.log" 2>&1 &
    launched=$!
}
halt() {
    local pid=$launched
    launched=
    [ -n "$pid" ] && kill "$pid" && wait "$pid"
}
says() { wait_ok 20 "'$1'" grep "$1" "$DIR/launcher.log"; }
fill_space() {
    local size n=0
    sync -f "$disk"
    for size in 256M 16M 1M 64K 4K; do
        while fallocate -l $size "$disk/filler$((n++))"; do :; done
    done
    is "$(stat -f -c %a "$disk")" 0
}
fill_inodes() {
    touch "$disk"/filler{1..300}
    is "$(stat -f -c %d "$disk")" 0
}
free_disk() { rm "$disk"/filler*; }
joins() { become_healthy m1 m2 m3 && is "$(cat "$disk/run.pid")" "$launched"; }
found_without_file() { test ! -s "$disk/run.pid" && is "$(member_pid m3)" "$launched"; }
t "m3 gets a disk of its own" make_disk
mountpoint -q "$disk" || e2e_finish
CONSOLE=1 t "three members are up" up
printf '[monitoring]\nlisten = %s\n' "${monitoring#*//}" >>"$disk/ringkeepd.conf"
add_account() {
    admin m1 account create mia monitor --po-pin-file "$(pin po)" &&
        admin m1 --json account add-token mia --po-pin-file "$(pin po)" | json '"Authorization: Bearer " + d["token"]' >"$DIR/header"
}
t "an account is created" add_account
t "m3 stops" stop_member m3

# -- wrong owners --
check() { "$BUILD/ringkeep" check "$disk"; }
owners() { find "$disk" -type f,d ! -name log -printf '%u %p\n' | sort; }
corrected() { # corrected OWNER PATH...: check's commands restore every owner
    local before
    before=$(owners)
    (cd "$disk" && chown -R "$@") && refused_text 2 "belongs to $1: run chown" check &&
        check | sed -n 's/.*: run chown/chown/p' | sh -e && check && is "$(owners)" "$before"
}
t "check accepts the right owners" prints_no owner check
each_file() { local file; for file in "$disk"/{store/*/data.mdb,raft/metadata1,tls/member.key,core/mtk,audit/*.log}; do corrected root "$file" || return; done; }
t "check finds a single file of root in each directory" each_file
t "check finds a core that the daemon's user owns" corrected ringkeep core
t "check finds a store of another user" corrected nobody store
t "check finds an unknown user" corrected 54321 store raft tls core
t "check finds logs that the launcher would refuse" corrected ringkeep log
t "check finds a directory that root has taken over" corrected root .
copy_passes() { rm -rf "$DIR/copy" && "$@" "$disk" "$DIR/copy" && refused_text 0 'note: .* this copy.*: run chown' "$BUILD/ringkeep" check "$DIR/copy"; }
t "a copy that root has made passes, with a note" copy_passes cp -r
refresh() { cp -r "$@" && nap 1.1 && cp -rT "$@"; } # the second copy is later than the check allows for one
t "a copy that was refreshed passes too" copy_passes refresh
t "a copy that keeps the times passes too" copy_passes cp -r --preserve=timestamps
refresh_with_times() { cp -r --preserve=timestamps "$@" && touch "$1"/{store/*/data.mdb,raft/metadata1} && cp -rT --preserve=timestamps "$@"; }
t "a refreshed copy that keeps the times passes too" copy_passes refresh_with_times

# -- a full disk --
for lock in "$disk"/store/*/lock.mdb; do fallocate -p -l 1M "$lock"; done # sparse, as earlier releases leave it
t "the disk has no space" fill_space
launch
t "status says why the member waits" come_to_report 'is full: free disk space' m3
t "the scripts find a launcher whose run.pid is empty" found_without_file
t "the others write meanwhile" make_key meanwhile
free_disk
t "the member joins by itself once there is space" joins
halt

t "the disk has no inodes" fill_inodes
launch
t "the launcher says why it waits" says 'the disk is full: free space or inodes'
t "the scripts find a launcher without a run.pid" found_without_file
halt
t "a waiting launcher stops in good order" is $? 0
launch
t "the next launcher waits too" says 'the disk is full'
free_disk
t "the member joins by itself once there are inodes" joins
t "it has caught up" digests_agree

# -- a frozen disk --
get() { curl -sS --noproxy '*' -m 30 -H "@$DIR/header" -w ' %{http_code}\n' "$@" | tr -d '\n'; }
answers() { refused_text 0 "$1" get "${@:2}"; } # answers PATTERN URL
probes_answer() { local url; for url; do answers ' (200|503)$' -m 2 "$url/live" && answers ' (200|503)$' -m 2 "$url/ready" || return; done; }
urls=("$console/api/v1/whoami" "$console/console/overview" "$console/metrics" "$monitoring/metrics")
all_served() { local url; for url in "${urls[@]}"; do answers ' 200$' "$url" || return; done; }
t "REST, the console and the metrics are served" all_served
# The disk thaws when this descriptor closes, even if the test is killed.
exec 7> >(setsid bash -c 'read -r -t 60; fsfreeze --unfreeze "$0"' "$disk")
# This request is admitted before the freeze, and reads the store when its body arrives.
body='{"keyring":"demo"}'
exec 8<>"/dev/tcp/127.0.0.1/${console##*:}"
printf '%s\r\n' 'POST /console/keys/register HTTP/1.1' 'Content-Type: application/json' "Content-Length: ${#body}" \
    'Host: localhost' "$(cat "$DIR/header")" 'Expect: 100-continue' 'Connection: close' '' >&8
reads_line() { local line; read -r -t "$1" -u 8 line && grep -- "$2" <<<"$line"; }
admitted() { reads_line 20 '100 Continue' && reads_line 20 ''; }
t "a console request is in progress" admitted
t "the disk freezes" fsfreeze --freeze "$disk"
(printf %s "${body:0:1}" >&8) # renews its deadline
pending=()
for i in "${!urls[@]}"; do
    get "${urls[i]}" >"$DIR/answer$i" &
    pending+=($!)
done
t "/live and /ready answer at both ports while requests are pending" throughout 3 probes_answer "$monitoring" "$console"
wait "${pending[@]}"
(printf %s "${body:1}" >&8)
for i in "${!urls[@]}"; do t "request $i is refused with the cause" grep 'the disk is not responding.* 503$' "$DIR/answer$i"; done
t "they answer at the monitoring port while the console request runs" throughout 2 probes_answer "$monitoring"
unanswered() { ! read -r -t 0 -u 8; }
t "that request still waits for the disk" unanswered
t "/ready gives the cause" answers 'the disk is not responding 503' "$monitoring/ready"
exec 7>&-
t "the console request ends once the disk thaws" reads_line 30 'HTTP/1.1 403'
exec 8>&-
t "the member recovers" wait_ok 30 "m3" answers 'ready 200' "$monitoring/ready"
t "all requests are served again" all_served
halt

# -- the first start --
rm -r "$disk"/{core,store,raft,tls}/*
t "the disk of a new member has no space" fill_space
launch --log - --on-failure exit
t "the core waits" says 'the disk of core/ is full'
free_disk
t "the new member starts once there is space" wait_ok 30 "its core" member_is m3 uninitialised
e2e_finish
