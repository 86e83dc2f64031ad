#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows the advice for a damaged audit file until retention works again, and checks what unreadable pages report.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
write_conf m2 2 $'[audit]\nkeep_days = 30'
t "a cluster of three is up" up
(umask 077 && echo password-of-the-auditor >"$(pin auditor)")
auditor() { admin m2 "$@" --auditor-pin-file "$(pin auditor)"; }
files() { find "$DIR/m2/audit" -name '*.log' -size +0 | sort; }
has_files() { is "$(files | wc -l)" "$1"; }
rotate() { auditor audit rotate && wait_ok 20 "a second file" has_files 2; }
overwrite() { head -c "$3" /dev/zero | tr '\0' X | dd of="$1" seek="$2" bs=1M iflag=fullblock oflag=seek_bytes conv=notrunc status=none; }
checks() { refused_text "$1" "$2" "$BUILD/ringkeep" check "$DIR/m2"; }
t "the Auditor is initialized" auditor auditor init
t "the logs verify" admin m1 audit verify --all-members
t "m2 is stopped" stop_member m2
file=$(files)
cp "$file" "$DIR/intact"
truncate -s -9 "$file"
t "a torn last write is no damage" checks 0 sound
cat "$DIR/intact" >"$file"
sed -i '/^{"n":2,/s/class/klass/' "$file"
t "check finds a changed record" checks 1 "${file##*/} is damaged: record 2 was edited"
cat "$DIR/intact" >"$file"
overwrite "$file" "$(head -n 4 "$file" | wc -c)" 20
t "check names a remedy for an unreadable line" checks 1 'audit rotate.*move it and all older files'
start_member m2
t "m2 returns" wait_ok 60 m2 member_is m2 authorized
t "the members are connected" wait_ok 60 "the links" all_connected
t "verify names the file and the member" refused_text 1 "in ${file##*/} .m2" admin m1 audit verify --all-members
t "it does not call the log absent" refused_text 1 '^m2, .*files fail verification' admin m1 audit verify --all-members
t "an export keeps the evidence" admin m1 audit export --all-members --out "$DIR/bad.log"
t "its verification names the member" refused_text 1 'in bad.log after lines of m2' admin m1 audit verify --in "$DIR/bad.log"
t "it points to the remedy" refused_text 1 'ringkeep check DIR' admin m1 audit verify --in "$DIR/bad.log"

t "the damaged file is closed" rotate
mv "$file" "$DIR/aside.log"
t "its other records can be searched" refused_text 0 'auditor init' admin m1 audit search --in "$DIR/aside.log"
t "the logs verify again" admin m1 audit verify --all-members
t "another file starts" rotate
admin m1 --json audit heads >"$DIR/heads"
t "a new archive is exported" admin m1 audit export --all-members --out "$DIR/good.log"
t "it yields a receipt" eval "admin m1 --json audit verify --in '$DIR/good.log' --heads '$DIR/heads' >'$DIR/receipt'"
touch -d '31 days ago' "$(files | head -n 1)"
install -m 644 "$DIR/receipt" "$DIR/m2/audit/receipt.json"
t "retention deletes again" wait_ok 20 "the deletion" has_files 1
t "the logs verify after the deletion" admin m1 audit verify --all-members

# -- unreadable pages, on a member that cannot replace its store --
t "a recovery key is created" admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$(pin po)"
for m in m2 m3; do t "$m is stopped" stop_member "$m"; done
t "check passes after the remedy" checks 0 sound
store=$(echo "$DIR"/m1/store/*/data.mdb)
dd if=/dev/zero of="$store" bs=4096 seek=2 count=$(($(stat -c %s "$store") / 4096 - 2)) conv=notrunc status=none
t "the backup's refusal names a remedy" refused_text 70 'store is damaged.*use another member' admin m1 backup create
t "the cause counts no rows" wait_ok 60 "the scrub" log_has m1 'its state is damaged.*pages cannot be read'
e2e_finish
