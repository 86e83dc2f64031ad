#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Traces the commands that write recovery shares, SMK backups and backups. Each must sync the file and then its
# directory, and must fail if the directory cannot be synced.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
if command -v strace >/dev/null && ! strace -o /dev/null true; then
    skip "durable files" "this machine does not permit tracing"
    e2e_finish
fi
MEMBERS=1 t "a cluster is up" up
safe=$(realpath "$DIR")/safe && mkdir "$safe"
po=(--po-pin-file "$(pin po)")
faults=()

traced() { # ARGUMENTS...; LeakSanitizer does not work under a tracer
    ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 strace -y -s 256 -o "$DIR/trace" "${faults[@]}" \
        "$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" "$@"
}
with_sync_error() { # ERRNO ARGUMENTS...: only syncs of the directory fail
    local faults=(-P "$safe" -e "inject=fsync:error=$1")
    traced "${@:2}"
}
in_order() { # PATTERN...: the last trace has these system calls in this order
    local pattern line=0 next
    for pattern; do
        next=$(tail -n "+$((line + 1))" "$DIR/trace" | grep -nE -m 1 -- "$pattern") || { echo "missing: $pattern"; return 1; }
        line=$((line + ${next%%:*}))
    done
}
sync_of() { echo "^fsync\([0-9]+<$1>.* = 0"; }
naming_of() { echo "^(rename|link|mkdir|open)[a-z2]*\(.*\"$1\".* = [0-9]"; }
copies() { find "$DIR/m1/backup" -type f -size +0 | wc -l; }

t "scheduled backups are off" admin m1 backup schedule 0
t "writing recovery shares fails if the parent directory cannot be synced" refused_text 70 'Input/output error' with_sync_error EIO backup key 2 a,b --out "$safe/shares" "${po[@]}"
t "recovery shares are written" traced backup key 2 a,b --out "$safe/shares/" "${po[@]}"
t "the parent of the new shares directory is synced" in_order "$(naming_of "$safe/shares/")" "$(sync_of "$safe")"
for share in "$safe"/shares/*; do
    t "${share##*/} and its directory are synced" in_order "^write\([0-9]+<$share>" "$(sync_of "$share")" "$(sync_of "$safe/shares")"
done

t "an SMK backup fails if its directory cannot be synced" refused_text 70 'Input/output error' with_sync_error EIO smk backup "$safe/smk" "${po[@]}"
t "an SMK backup is written" traced smk backup "$safe/smk" "${po[@]}"
t "the SMK backup and its directory are synced" in_order "$(naming_of "$safe/smk")" "$(sync_of "$safe/.+")" "$(sync_of "$safe")"

t "a backup is written" traced backup create --out "$safe/backup"
t "the backup and its directory are synced before the member's copy is deleted" \
    in_order "$(sync_of "$safe/.+")" "$(naming_of "$safe/backup")" "$(sync_of "$safe")" 'backup delete'
redirect() { traced backup create --out - >"$safe/redirected"; }
t "a backup is redirected to a file" redirect
t "the redirected backup is synced before the member's copy is deleted" in_order "$(sync_of "$safe/redirected")" "$(sync_of "$safe")" 'backup delete'
t "a file system without directory syncs accepts a backup" with_sync_error EINVAL backup create --out "$safe/backup"
before=$(copies)
t "a backup fails if its directory cannot be synced" refused_text 70 'cannot write the backup: Input/output error' with_sync_error EIO backup create --out "$safe/backup"
t "the member keeps its copy of a backup that could not be synced" is "$(copies)" $((before + 1))
t "an audit log is exported" traced audit export --out "$safe/audit"
t "the export and its directory are synced" in_order "$(sync_of "$safe/audit")" "$(sync_of "$safe")"
t "no temporary file is left" is "$(find "$safe" -name '.*')" ""
e2e_finish
