# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers that run one member of `make chaos`, for run.sh and replace.sh. Source after deploy/lib.sh.

# Mounts a sparse 1.5 GiB image as the member's directory, so that a test can really fill its disk. Fails if loop
# devices are unavailable.
mount_disk() { # MEMBER_NUMBER
    mkdir -p "$DIR/m$1" && truncate -s 1536M "$DIR/disk.m$1" && mkfs.ext4 -q -m 0 "$DIR/disk.m$1" &&
        mount -o loop "$DIR/disk.m$1" "$DIR/m$1"
}

# begin_member NUMBER [HOLDER]: writes the member's configuration and a zeroed fault file, and starts its launcher.
# HOLDER is the pid that holds its network namespace; omit it on loopback.
begin_member() {
    local at=127.0.0.1 offset=$((10 * ($1 - 1) + BASE)) prefix=()
    [ -z "${2:-}" ] || { at=10.77.0.$1 offset=0 && prefix=(nsenter -t "$2" -n); }
    mkdir -p "$DIR/m$1"
    head -c 16 /dev/zero >"$DIR/m$1/faults"
    printf '[member]\nname = m%s\nclient = %s:%d\npeer = %s:%d\nadmin = %s:%d\n[paths]\nsocket = ctl/admin.sock\n[raft]\nsnapshot_threshold = 2000\nsnapshot_trailing = 2000\n' \
        "$1" "$at" $((1792 + offset)) "$at" $((1793 + offset)) "$at" $((1795 + offset)) >"$DIR/m$1/ringkeepd.conf"
    setsid "${prefix[@]}" "${repo:?}/deploy/trial/watch.sh" "$DIR/m$1" "$BUILD/ringkeep-run" --dir "$DIR/m$1" --bin "$BIN" --workers 2 $SWAP_OPTION </dev/null >>"$DIR/m$1/start.log" 2>&1 &
    disown
    (wait_for 20 "m$1" member_pid "m$1")
}
