#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Recovers a cluster in which every core has lost the SMK but one member's data survives. An SMK backup, the domain
# secret and the CO's password restore it; the same application then signs with the same key, and another member
# joins. Bad input is reported and changes nothing. The Backup HSM is either a directory or a user on another
# machine.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
t "a cluster of three is up" up
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
set +e +o pipefail
safe=$DIR/safe && mkdir "$safe"
one=$safe/one

sign() { client sign demo first --mechanism ECDSA_SHA256 --in "$BUILD/ringkeep" --out "$DIR/signature" --pin-file "$(pin demo)"; }
backup() { admin m1 smk backup "$@" --po-pin-file "$(pin po)"; }
restore() { admin m1 smk restore "${1:-$one}" --so-pin-file "$(pin so-m1)" --domain-pin-file "${2:-$(pin domain)}" --co-pin-file "${3:-$(pin co)}"; }

# -- a local Backup HSM --
t "status warns that there is no SMK backup" refused_text 0 'none: if every core loses' admin m1 status --verbose
t "the SMK is backed up to a Backup HSM" refused_text 0 "requires the cluster secret and the current CO password" backup "$one" --label monday
heir_of() { python3 "$here/tests/lib/smk_backup.py" "$1" "$(pin domain)" "$(pin co)"; }
t "the independent implementation reads the SMK backup" heir_of "$one"
t "an existing SMK backup is not overwritten" refused_text 6 'already exists: choose another name' backup "$one"
has() { [ "$("$BUILD/ringkeep" --json smk list "$1" | json "' '.join(r['slot'] + '=' + r['label'] for r in d['rows'])")" = "$2" ]; }
t "smk list shows the backup and its label" has "$safe" "one=monday"
t "status shows the time of the SMK backup" refused_text 0 'smk_backup .*UTC' admin m1 status --verbose
desk() { (cd "$safe" && "$BUILD/ringkeep" --via "$BUILD/ringkeep --socket $DIR/m2/ctl/admin.sock relay" --pins "$DIR/secrets/via" smk backup desk --po-pin-file "$(pin po)"); }
t "smk backup works through a relay" desk
t "smk backup refuses a directory without a slot name" refused_text 2 'give a slot as' backup "$safe/"
t "a key is made" client key create demo --type ec:P-256 --label first --pin-file "$(pin demo)"
t "smk restore refuses a core that has its SMK" refused_text 1 'this core already has its SMK' restore

# -- a remote Backup HSM; the fake ssh stands in for sshd's forced command --
mkdir "$DIR/bin" "$DIR/far"
cat >"$DIR/bin/ssh" <<SSH
#!/bin/sh
[ "\$1 \$2" = "-T backup@far" ] || exit 255
shift 2
SSH_ORIGINAL_COMMAND="\$*" exec "$BUILD/ringkeep" smk serve "$DIR/far"
SSH
chmod +x "$DIR/bin/ssh"
PATH=$DIR/bin:$PATH
t "the SMK is backed up to a remote Backup HSM" backup backup@far:two --label "two of us"
t "the remote Backup HSM lists the backup" has backup@far: "two=two of us"
t "the remote Backup HSM does not overwrite a backup" refused_text 3 'failed: see its message above' backup backup@far:two
t "SMK backups cannot be deleted remotely" refused_text 1 'cannot be deleted remotely' "$BUILD/ringkeep" smk delete backup@far:two
t "smk serve refuses a path outside its directory" refused_text 2 'is not a valid slot name' env SSH_ORIGINAL_COMMAND="get ../secrets/po.pin" "$BUILD/ringkeep" smk serve "$DIR/far"
t "smk serve refuses a session without a Backup HSM command" refused_text 2 'this SSH key is only for Backup HSM access' "$BUILD/ringkeep" smk serve "$DIR/far"

# At login the client pins the SMK backup's public key, so that it will trust a core restored from that backup.
t "a client signs" sign
heir=$(heir_of "$DIR/far/two")
t "the client pins the key of the newest SMK backup" repeat_until 20 "the client to pin its heir" "has_pinned $heir" sign

mkdir "$DIR/full"
for i in {1..100}; do cp "$one" "$DIR/full/$i"; done
t "a Backup HSM with 100 backups refuses another" refused_text 1 'backups: delete one first' backup "$DIR/full/more"

# -- every core loses the SMK --
for m in m3 m2; do t "the core of $m is zeroized" admin "$m" hsm zeroize zeroize --so-pin-file "$(pin "so-$m")"; done
warns_of_loss() { refused_text 1 'only a backup would bring the keys back' admin m1 hsm zeroize; }
t "hsm zeroize on the last core warns that the keys would be lost" wait_ok 20 "the others are known to have nothing" warns_of_loss
t "the last core is zeroized" admin m1 hsm zeroize zeroize --confirm m1 --so-pin-file "$(pin so-m1)"
t "signing fails once every core is zeroized" refused_text 1 'not initialized' sign
rm -f "$DIR/secrets/cores"
says_erased() { admin m1 status >"$DIR/status" && grep 'm2 serves no clients: its core has failed or was erased' "$DIR/status"; }
t "status reports another member's erased core" wait_ok 20 "the report of m2" says_erased
t "status calls no erased member sealed" no_match -E '(is|follower|leader) +sealed' "$DIR/status"
t "init suggests smk restore" refused_text 0 'if none has it, run: .* smk restore' admin m1 init m1 --so-pin-file "$(pin so-m1)"
t "status suggests smk restore" refused_text 0 'smk restore' admin m1 status
t "smk restore is refused while other members run" refused_text 1 'ringkeep cluster recover' restore
for m in m2 m3; do t "$m is stopped" stop_member "$m"; done
alone() { refused_text 1 'this one alone has no quorum' restore; }
t "smk restore is refused without a quorum" wait_ok 20 "the others to be missed" alone
t "m1 is stopped" stop_member m1
recover=("$BUILD/ringkeep" cluster recover "$DIR/m1/ringkeepd.conf")
"${recover[@]}" >"$DIR/dry"
confirm() { "${recover[@]}" "$(sed -n "s/.*To continue.* \([0-9a-f]\{16\}\)\$/\1/p" "$DIR/dry")" >"$DIR/confirmed"; }
t "cluster recover makes m1 the only voter" confirm
for run in dry confirmed; do t "the $run run warns of the erased core" grep 'WARNING: .* was erased, so it lacks the SMK' "$DIR/$run"; done
t "cluster recover suggests smk restore" grep '^Done: .*run ringkeep smk restore' "$DIR/confirmed"
t "cluster recover suggests no unseal" no_match unseal "$DIR/confirmed"
start_member m1
leads() { [ "$(leader)" = m1 ]; }
t "m1 becomes leader" wait_ok 60 "a leader" leads

cp "$one" "$safe/edited" && flip_byte "$safe/edited" 300
head -c 500 "$one" >"$safe/cut"
t "smk restore refuses a modified backup" refused_text 1 'was modified after' restore "$safe/edited"
t "smk restore refuses a truncated backup" refused_text 1 'or is truncated' restore "$safe/cut"
t "smk restore refuses another role's password" refused_text 4 'wrong password' admin m1 smk restore "$one" \
    --so-pin-file "$(pin co)" --domain-pin-file "$(pin domain)" --co-pin-file "$(pin co)"
t "smk restore refuses a wrong cluster secret" refused_text 4 'the cluster secret is wrong; nothing was changed' restore "$one" "$(pin demo)"
t "smk restore refuses a wrong CO password" refused_text 4 'the password that the CO had when the backup was created' restore "$one" "$(pin domain)" "$(pin demo)"
t "status still suggests smk restore after the failed attempts" refused_text 0 'smk restore' admin m1 status
t "the SMK is restored from the remote Backup HSM" restore backup@far:two
t "the member is authorized" wait_ok 20 "m1 authorized" member_is m1 authorized
t "the same client signs with its key after the restore" retry_ok 20 "a signature" sign

# -- the restored cluster keeps working --
t "m1 is stopped" stop_member m1
t "cluster recover has no warning once the SMK is back" prints_no WARNING "${recover[@]}"
start_member m1
t "the restored member restarts" wait_ok 20 "the admin socket of m1" admin m1 --json status
t "the CO unseals the restored member" admin m1 cluster unseal --co-pin-file "$(pin co)"
rm -rf "$DIR/m2/store" "$DIR/m2/raft"
start_member m2
t "m2 starts empty" wait_ok 20 "the admin socket of m2" admin m2 --json status
t "m2 joins the restored cluster" join_member m2 m1
t "the digests agree" eval 'rm -rf "$DIR/m3"; digests_agree'
t "keys sign" sign
t "a backup is deleted" "$BUILD/ringkeep" smk delete "$one" --confirm "$one"
t "smk delete refuses a file that is not an SMK backup" refused_text 5 'not an SMK backup: see ringkeep smk list' "$BUILD/ringkeep" smk delete "$safe/cut"
e2e_finish
