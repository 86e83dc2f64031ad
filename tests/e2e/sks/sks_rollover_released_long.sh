#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Replaces the SMK of data that release 4db5461 wrote, while an application signs and the disk fills up.
CORE=shipped
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/rollover.sh
. "$here/tests/lib/rollover.sh"
release=$here/tests/vectors/release-4db5461 made=$DIR/made-with
shares=(--share "$made/shares/share-1.txt" --share "$made/shares/share-3.txt")
end_disk() {
    local code=$?
    "$here/deploy/down.sh" >/dev/null 2>&1
    [ "$e2e_failed" -eq 0 ] || e2e_print_logs
    umount -l "$DIR/m1"
    (exit "$code")
    e2e_end
}
if clock_shift_begin && mkdir "$DIR/m1" && mount -t tmpfs -o size=200m,mode=755 none "$DIR/m1"; then
    own_disk=yes
    trap end_disk EXIT
fi
unpack() {
    tar -C "$DIR" -xJf "$release/data.tar.xz" && chmod 711 "$DIR" || return 1
    printf '[raft]\ndisk_floor = 60000000\n' >>"$DIR/m1/ringkeepd.conf"
    [ "$(id -u)" -ne 0 ] || { chown -R ringkeep: "$DIR"/m1/*/ && chown -R ringkeep-core: "$DIR/m1/core"; }
}
signs_as_then() {
    client sign demo 01 --mechanism SHA256_RSA_PKCS --in "$made/data" --out "$DIR/sig" "${krco[@]}" && cmp "$DIR/sig" "$made/rsa.sig"
}
t "the release's data is unpacked" unpack
[ -z "${own_disk:-}" ] || clock_shift $(($(cat "$made/time") + 3600 - $(date +%s)))
start_member m1
t "the member starts" wait_ok 30 "the member" member_is m1 sealed
t "the CO unseals the member" admin m1 cluster unseal "${co[@]}"
t "the recorded key signs" retry_ok 30 "a signature" signs_as_then
application_begin "$BUILD/libringkeep-pkcs11.so"
t "a rollover starts" start
demo_waits() { rollover status | grep '^ *demo '; }
if [ -n "${own_disk:-}" ]; then
    t "the cluster switches to the new SMK" wait_ok 20 "the switch" demo_waits
    fallocate -l $(($(df -B1 --output=avail "$DIR/m1" | tail -n 1) - 40000000)) "$DIR/m1/filler"
    t "on a full disk, status says what to do" wait_ok 20 "the advice" status_has m1 'the disk of m1 is full: free up space'
    t "resealing pauses while the disk is full" logs m1 'SMK rollover: a step failed'
    t "the keyring still has objects to reseal" demo_waits
    t "the application keeps signing" wait_ok 20 "signatures" awk -v n="$(wc -l <"$DIR/application.signs")" 'END { exit NR < n + 10 }' "$DIR/application.signs"
    rm "$DIR/m1/filler"
else
    skip "a full disk" "a small disk requires root and a mount namespace"
fi
t "the rollover ends" finish
is_resealed() { prints_no '^ *demo ' rollover status; }
t "the keyring is resealed" wait_ok 30 "its objects" is_resealed
application_end
t "the resealed key reproduces its recorded signature" signs_as_then
t "a backup is created" admin m1 backup create --out "$DIR/after"
t "the release's recovery shares open the new backup" python3 "$here/tests/lib/backup.py" "$DIR/after" "${shares[1]}" "${shares[3]}"
t "the keyring is destroyed" erase_keyring demo
t "the release's backup restores the keyring" admin m1 backup restore "$made/all.rkbackup" --keyring demo "${shares[@]}" --so-pin-file "$(pin so-m1)" "${co[@]}"
t "the restored key reproduces its recorded signature" signs_as_then
t "the member stops" stop_member m1
t "the member's data is consistent" "$BUILD/ringkeep" check "$DIR/m1"
e2e_finish
