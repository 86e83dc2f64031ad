#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make backup-test`: runs three members with many objects and active applications. Kills daemons during a backup, a
# cluster restore and a keyring restore. At the end, the same applications sign and decrypt with the keys that they
# created before everything was lost.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
OBJECTS=${OBJECTS:-20000}
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
shares=$DIR/secrets/shares
file=$DIR/all.rkbackup
# Like `t`, but ends the script at the first failure, because each step depends on the earlier ones.
step() {
    t "$@"
    [ "$e2e_failed" -eq 0 ] || { cat "$DIR/output"; e2e_finish; }
}
step "a cluster of three is up" up

# -- create keys and objects --
tool() { PIN=$(cat "$(pin demo)") foreign pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo --login --pin env:PIN "$@" 2>&1; }
head -c 60 /dev/urandom >"$DIR/data"
make_keys() {
    tool --keypairgen --key-type rsa:2048 --id 01 --label rsa && tool --keypairgen --key-type EC:prime256v1 --id 02 --label ec &&
        tool --read-object --type pubkey --id 01 --output-file "$DIR/rsa.der" &&
        openssl pkeyutl -encrypt -pubin -keyform DER -inkey "$DIR/rsa.der" -in "$DIR/data" -out "$DIR/sealed" &&
        tool --sign --mechanism SHA256-RSA-PKCS --id 01 --input-file "$DIR/data" --output-file "$DIR/signature"
}
step "an application generates keys and signs, and data is encrypted to its key" make_keys
step "a keyring is created for the bulk objects" admin m1 keyring create bulk --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
step "each member gets $OBJECTS objects" fill_members bulk "$OBJECTS"
wait_for 60 "the admin socket of m1" admin m1 --json status
step "the cluster is authorized after the bulk load" admin m1 cluster unseal --co-pin-file "$(pin co)"
step "all members are authorized after the bulk load" wait_ok 60 "all authorized" all_authorized
step "a 2-of-3 recovery key is created" admin m1 backup key 2 alice,bob,carol --out "$shares" --po-pin-file "$(pin po)"
knows_key() { [ "$(stat -c %s "$DIR/client/login.state")" -eq 256 ]; }
step "a client pins three members and the recovery key at login" repeat_until 30 "four rows" knows_key client key list demo --pin-file "$(pin demo)"

# -- back up while keys are being created and the leader is killed --
maker_begin
grep '^acked' "$DIR/made" | cut -d' ' -f2 | sort >"$DIR/before"
first=$(await_role leader)
other=$([ "$first" = m1 ] && echo m2 || echo m1)
admin "$other" backup create --out "$file" >"$DIR/output" 2>&1 &
backup=$!
kill -KILL "$(daemon_pid "$first")"
wait "$backup" # outside step, whose subshell cannot wait for this job
step "a backup is made while the leader dies" is $? 0
maker_end
step "no key creation fails during the backup" maker_succeeded
step "the backup verifies" admin "$other" backup verify "$file"

# -- lose every member, then restore --
lose() {
    stop_member "$1"
    rm -rf "$DIR/$1"/{store,raft,core,tls,backup,log,ctl,run.pid}
}
for m in m1 m2 m3; do lose "$m"; done
rm -f "$DIR/secrets/cores"
start_empty_member() {
    run_member m1
    wait_for 30 "the admin socket of m1" admin m1 --json status
}
restore_at() { admin "$1" backup restore "$file" --share "$shares/share-1.txt" --share "$shares/share-3.txt" --so-pin-file "$(pin "so-$1")" "${@:2}"; }
restore() { restore_at m1; }
start_empty_member
step "the wiped m1 is initialized with a new core" admin m1 init m1 --so-pin-file "$(pin so-m1)"
grows() { [ "$(du -s "$DIR/m1/store" | cut -f1)" -gt 8000 ]; }
restore >"$DIR/output" 2>&1 &
half=$!
step "a restore is under way" wait_ok 60 "rows" grows
kill -KILL "$(daemon_pid m1)"
wait "$half"
step "a restore fails when the daemon is killed" test $? -ne 0
step "after the interrupted restore, m1 restarts empty" wait_ok 30 "an empty member" member_is m1 initialised
step "the backup is restored" restore
step "the restored member is authorized" wait_ok 60 "m1 authorized" member_is m1 authorized

# -- applications use the restored keys --
use_keys() {
    tool --sign --mechanism SHA256-RSA-PKCS --id 01 --input-file "$DIR/data" --output-file "$DIR/again" && cmp "$DIR/signature" "$DIR/again" &&
        tool --decrypt --mechanism RSA-PKCS --id 01 --input-file "$DIR/sealed" --output-file "$DIR/opened" && cmp "$DIR/opened" "$DIR/data"
}
step "the program signs and decrypts as before" retry_ok 30 "a signature" use_keys
all_there() {
    admin m1 --json objects demo | json '"\n".join(r["id"] for r in d["rows"])' | sort >"$DIR/have"
    [ -s "$DIR/before" ] && [ -z "$(comm -13 "$DIR/have" "$DIR/before")" ]
}
step "each key that was acknowledged before the backup is there" all_there
join() { begin_join "$1" && wait_ok 120 "$1 authorized" member_is "$1" authorized; }
step "m2 joins" join m2
step "m3 joins" join m3
step "all members of the restored cluster have the same state" digests_agree

# -- restore one keyring while the leader is killed --
count() { admin m1 --json keyring list | json "sum(r['objects'] for r in d['rows'] if r['label'] == 'bulk')"; }
step "the large keyring is deleted" erase_keyring bulk
first=$(await_role leader)
other=$([ "$first" = m1 ] && echo m2 || echo m1)
bulk() { restore_at "$other" --keyring bulk --co-pin-file "$(pin co)"; }
bulk >"$DIR/output" 2>&1 &
half=$!
sleep 0.7 # the upload or the import of rows is now in progress
kill -KILL "$(daemon_pid "$first")"
wait "$half"
step "a keyring restore succeeds although the leader is killed" is $? 0
wait_for 30 "the member" member_is "$first" authorized
step "the restored keyring has all its objects" is "$(count)" "$OBJECTS"
step "all members have the same state after the keyring restore" digests_agree
e2e_finish
