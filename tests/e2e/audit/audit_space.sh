#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the space of the exported audit files: retention deletes only what a receipt covers, `audit verify` tells that from
# tampering, and the export stops while Raft still has space.
if [ -z "${OWN_MOUNTS:-}" ] && [ "$(id -u)" -eq 0 ] && unshare -m true 2>/dev/null; then
    OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
fi
MEMBERS=1
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
end_disk() {
    local code=$?
    "$here/deploy/down.sh" >/dev/null 2>&1
    [ "$e2e_failed" -eq 0 ] || e2e_print_logs
    umount -l "$DIR/m1"
    (exit "$code")
    e2e_end
}
if [ -n "${OWN_MOUNTS:-}" ]; then
    mkdir -p "$DIR/m1" && mount -t tmpfs -o size=600m,mode=755 none "$DIR/m1" && trap end_disk EXIT
fi
FLOOR=20000000
write_conf m1 1 "disk_floor = $FLOOR"$'\n[audit]\nkeep_days = 30'
t "a member is up" up
t "a key is made" make_key kept
(umask 077 && echo password-of-the-auditor >"$(pin auditor)")
auditor() { admin m1 "$@" --auditor-pin-file "$(pin auditor)"; }
t "the Auditor is initialized" auditor auditor init
audit=$DIR/m1/audit
files() { find "$audit" -name '*.log' -size +0 | sort; }
has_files() { is "$(files | wc -l)" "$1"; }
rotate() { auditor audit rotate && wait_ok 20 "file $1" has_files "$1"; }
waits() { wait_ok 20 "the obstacle" status_has m1 "audit retention waits: $1"; }
receipt() { admin m1 --json audit verify "$@" >"$DIR/receipt" && install -m 644 "$DIR/receipt" "$audit/receipt.json"; }

# -- retention --
t "a second file starts" rotate 2
t "the log is archived" admin m1 audit export --out "$DIR/archive.log"
t "the heads are saved" eval "admin m1 --json audit heads >'$DIR/heads'"
t "a receipt is made for the archive" receipt --in "$DIR/archive.log" --heads "$DIR/heads"
cp "$DIR/receipt" "$DIR/archived"
t "records are encrypted from now on" auditor audit encryption on --out "$DIR/auditor.key"
t "a third file starts" rotate 3
t "a fourth file starts" rotate 4
t "files are kept for keep_days although they are archived" has_files 4
mapfile -t file < <(files)
t "a receipt is made for the member's own files" receipt --in "$audit"
touch -d '31 days ago' "${file[@]:0:3}" "$audit/receipt.json"
t "such a receipt is refused" waits "save the output of"
t "nothing is deleted for it" has_files 4
install -m 644 "$DIR/archived" "$audit/receipt.json"
t "retention stops at records that the archive lacks" waits "receipt.json does not cover records"
t "only the archived file is deleted" is "$(files)" "$(printf '%s\n' "${file[@]:1}")"
t "verify attributes the deletion to retention, without the key" refused_text 0 'retention deleted the records up to' admin m1 audit verify --check
search() { admin m1 audit search --decrypt-key "$DIR/auditor.key" "$@"; }
t "the deletion has a record" refused_text 0 "file=$(basename "${file[0]}")" search 'what=audit retention'
t "a remaining record has a proof" admin m1 audit prove "$(search 'what=audit retention' | json 'd["n"]')" --out "$DIR/proof"
t "the proof verifies" refused_text 0 '^1 record is as' admin m1 audit verify --in "$DIR/proof"
rm "${file[1]}"
t "verify detects a deletion by hand" refused_text 1 'are missing, and retention did not delete them' admin m1 audit verify

# -- a disk that fills up --
if [ -z "${OWN_MOUNTS:-}" ]; then
    echo "skip the full disk: a small disk of its own takes root and a mount namespace"
    exit 0
fi
leave() { mount -o "remount,size=$(($(df -B1 --output=used "$DIR/m1" | tail -n 1) + $1))" "$DIR/m1"; }
signs() { client sign demo kept --in "$DIR/heads" --out "$DIR/signature" --pin-file "$(pin demo)"; }
t "status does not warn while there is space" status_lacks m1 'the space for audit files'
leave $((3 * FLOOR))
t "status warns before the export stops" wait_ok 20 "the warning" status_has m1 "keep_days removes archived ones"
t "the export still runs" refused_text 0 'goes on' admin m1 audit status
leave $((23 * FLOOR / 10))
t "the export stops above twice disk_floor" wait_ok 20 "the stop" status_has m1 "has run out, so their export has stopped"
size=$(cat "$audit"/*.log | wc -c)
t "an application logs in and signs" signs
t "a key is made" make_key another
t "the files have not grown" is "$(cat "$audit"/*.log | wc -c)" "$size"
t "Raft never lacked space" no_match 'the disk of' "$DIR/m1/log/ringkeepd.log"
leave $((10 * FLOOR))
grows() { [ "$(cat "$audit"/*.log | wc -c)" -gt "$size" ]; }
t "the export resumes once there is space" wait_ok 20 "the export" grows
