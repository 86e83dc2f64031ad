#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key's signatures stay recorded in clones, restores and modules. They wait for the disk, and stop before the log is full.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
# shellcheck source=tests/lib/signatures.sh
. "$here/tests/lib/signatures.sh"
# shellcheck source=tests/lib/combined.sh
. "$here/tests/lib/combined.sh"
# shellcheck source=tests/lib/module.sh
. "$here/tests/lib/module.sh"
cd "$DIR" && umask 077 || exit
t "a member is up" returns_up
t "a key is created" key create root --type ec:P-256
t "a blob and a backup are older than its mark" eval "key config root --deletion allow && key extract root --out blob && backup $DIR/old.rkbackup"
t "it is marked" record demo root on
t "a newer backup has the mark" backup "$DIR/new.rkbackup"
t "a clone has the mark" eval 'clone demo origin root && is_recorded origin root'
t "the clone's next version has the mark" eval 'as_user key rotate origin root && is_recorded origin root@2'
t "an undeleted key has it" eval 'key destroy root && key undelete root && is_recorded demo root'
for way in "restore $DIR/new.rkbackup --key root" "restore $DIR/old.rkbackup --key root" "key insert blob"; do
    t "the key returns by ${way//$DIR\//}" eval "erase root && $way"
    t "it has the mark" is_recorded demo root
    t "its next version has the mark" eval 'key rotate root && is_recorded demo root@2'
done
t "the older backup becomes a second keyring" eval "restore $DIR/old.rkbackup --label second --with-destroyed && back second"
t "its key has the mark" is_recorded second root
t "the keyring is destroyed" destroy_keyring
t "its restore leaves the unmarked key out" refused_text 1 'began to record signatures' restore "$DIR/old.rkbackup" --with-destroyed
t "the KRCO adds it with the mark" eval "restore $DIR/old.rkbackup --key root && is_recorded demo root"

t "a keyring allows wrapping" new_keyring open private_wrap=1
t "it has a wrapping key" as_user key create open --label kek --type aes:256 --usage wrap
t "it has a marked key" as_user key create open --label loose --type ec:P-256 --extractable --record-signatures on
t "that key is wrapped" as_user key wrap open loose --with kek --out wrapped
t "the export is recorded" is "$(in_cores 'recorded key exported')" 1

as_lco() { client --role lco --pin-file "$(pin po)" "$@"; }
add_lco() { as_user role set open lco --new-pin-file "$(pin first)" && client --role lco keyring password open --pin-file "$(pin first)" --new-pin-file "$(pin po)"; }
t "the keyring gets an LCO" add_lco
t "the LCO cannot remove the mark" refused_text 1 'only the KRCO' as_lco key config open loose --record-signatures off
t "the LCO cannot create a marked key" refused_text 1 'only the KRCO can use' as_lco key create open other --type ed25519 --record-signatures on

t "a module has a marked key" eval 'set_policy_50 1 && build_modules probe && install_module probe && record demo probe on'
t "the module signs" call probe some --out signature
t "its signature is recorded" is "$(in_cores "$(printf some | sha256sum | cut -c1-64)")" 1

for name in origin second open; do t "the client gives up $name" po keyring unassign $name demo-client; done
t "keys for combined calls are marked" eval 'import_keys && record demo ec on && record demo rsa on && record demo ed on && monitor m1'
before=$(in_cores 'signature made')
t "signatures are combined" combines m1 75 calls sign ec
t "each has one record" is $(($(in_cores 'signature made') - before)) "$(results OK)"
t "valid and invalid inputs get their results" calls all

if command -v strace >/dev/null && [ "$(id -u)" -eq 0 ]; then
    keeper=$(pgrep -P "$(member_pid m1)" -f 'ringkeep-hsm keeper')
    strace -qq -o /dev/null -p "$keeper" -e trace=fdatasync -e inject=fdatasync:delay_enter=300ms &
    tracer=$!
    t "the core's syncs become slow" wait_ok 20 "the tracer" grep -qE 'TracerPid:\s+[1-9]' "/proc/$keeper/status"
    t "each signature waits for one" scenario demo slow_disk ec 0.3
    kill $tracer && wait $tracer
else
    skip "each signature waits for a sync" "it takes root and strace"
fi

fill() { for _ in {1..100}; do calls sign ec && [ "$(results AUDIT_FULL)" -gt 0 ] && return; done; }
t "the Auditor holds the log" select_classes manage,keymanage,success,hold
t "signatures fill their share" fill
for value in 2 1 0; do
    t "audit_full is $value" admin m1 policy set --policy 59=$value --so-pin-file "$(pin so-m1)"
    t "the marked key is refused" refused_text 3 'audit log is full' as_user sign demo ec --in short --out signature
    t "other keys are still created and used" eval "make_key spare$value && is_unrecorded demo spare$value"
done
t "no record was lost" refused_text 0 'lost +0' admin m1 audit status
t "the Auditor releases the log" auditor audit rotate
t "the key signs again" is_recorded demo ec
e2e_finish
