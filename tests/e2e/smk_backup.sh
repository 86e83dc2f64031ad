#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Recovers a cluster in which every core has lost the SMK but one member's data survives. An SMK backup, the domain
# secret and the CO's password restore it; the same application then signs with the same key, and another member
# joins. Bad input is reported and changes nothing. The Backup HSM is either a directory or a user on another
# machine.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
t "a cluster of three is up" up
# shellcheck source=deploy/steps.sh
. "$here/deploy/steps.sh"
set +e +o pipefail
safe=$DIR/safe && mkdir "$safe"
one=$safe/one

sign() { client sign demo first --mechanism ECDSA_SHA256 --in "$BUILD/ringkeep" --out "$DIR/signature" --pin-file "$(pin demo)"; }
backup() { admin m1 smk backup "$@" --po-pin-file "$(pin po)"; }
restore() { admin m1 smk restore "${1:-$one}" --so-pin-file "$(pin so-m1)" --domain-pin-file "${2:-$(pin domain)}" --co-pin-file "${3:-$(pin co)}"; }

# -- to a Backup HSM --------------------------------------------------------------------------------------
t "status says that nothing could bring the SMK back" refused_text 0 'none: if every core loses' admin m1 status --verbose
t "the SMK goes to a Backup HSM" refused_text 0 "requires the domain secret and the current CO password" backup "$one" --label monday
heir_of() { python3 "$here/tests/lib/smk_backup.py" "$1" "$(pin domain)" "$(pin co)"; }
t "a second implementation reads it" heir_of "$one"
t "never over another one" refused_text 6 'already exists: choose another name' backup "$one"
has() { [ "$("$BUILD/ringkeep" --json smk list "$1" | json "' '.join(r['slot'] + '=' + r['label'] for r in d['rows'])")" = "$2" ]; }
t "which lists it" has "$safe" "one=monday"
t "status knows when" refused_text 0 'smk_backup .*UTC' admin m1 status --verbose
desk() { (cd "$safe" && "$BUILD/ringkeep" --via "$BUILD/ringkeep --socket $DIR/m2/ctl/admin.sock relay" --pins "$DIR/secrets/via" smk backup desk --po-pin-file "$(pin po)"); }
t "from a desk it goes to a file there" desk
t "a slot is no path" refused_text 2 'give a slot as' backup "$safe/"
t "a key is made" client key generate demo --type ec:P-256 --label first --pin-file "$(pin demo)"
t "a core that has its SMK takes none" refused_text 1 'this core already has its SMK' restore

# -- by ssh: sshd would run the command of the key ------------------------------------------------------------
mkdir "$DIR/bin" "$DIR/far"
cat >"$DIR/bin/ssh" <<SSH
#!/bin/sh
[ "\$1 \$2" = "-T backup@far" ] || exit 255
shift 2
SSH_ORIGINAL_COMMAND="\$*" exec "$BUILD/ringkeep" smk serve "$DIR/far"
SSH
chmod +x "$DIR/bin/ssh"
PATH=$DIR/bin:$PATH
t "it goes to another place" backup backup@far:two --label "two of us"
t "which lists it" has backup@far: "two=two of us"
t "and overwrites nothing" refused_text 3 'failed: see its message above' backup backup@far:two
t "nor deletes" refused_text 1 'cannot be deleted remotely' "$BUILD/ringkeep" smk delete backup@far:two
t "nor reads other files" refused_text 2 'is not a valid slot name' env SSH_ORIGINAL_COMMAND="get ../secrets/po.pin" "$BUILD/ringkeep" smk serve "$DIR/far"
t "nor does anything else" refused_text 2 'this SSH key is only for Backup HSM access' "$BUILD/ringkeep" smk serve "$DIR/far"

# Its login tells the program by which key the next core will be named.
t "a program signs" sign
heir=$(heir_of "$DIR/far/two")
heard() { sign && has_pinned "$heir"; }
t "and hears of the newest backup" wait_ok 20 "the client to pin its heir" heard

mkdir "$DIR/full"
for i in {1..100}; do cp "$one" "$DIR/full/$i"; done
t "a hundred are enough" refused_text 1 'backups: delete one first' backup "$DIR/full/more"

# -- every core loses it ----------------------------------------------------------------------------------------
for m in m3 m2; do t "the core of $m is zeroized" admin "$m" hsm zeroize zeroize --so-pin-file "$(pin "so-$m")"; done
said() { refused_text 1 'only a backup would bring the keys back' admin m1 hsm zeroize; }
t "zeroizing the last one says what is lost" wait_ok 20 "the others are known to have nothing" said
t "it is zeroized, too" admin m1 hsm zeroize zeroize --so-pin-file "$(pin so-m1)"
t "no key signs" refused_text 1 'not initialized' sign
rm -f "$DIR/secrets/cores"
t "the core of m1 begins anew" admin m1 init m1 --so-pin-file "$(pin so-m1)"
t "status says what to do" refused_text 0 'smk restore' admin m1 status
t "not while others run" refused_text 1 'ringkeep cluster recover' restore
for m in m2 m3; do t "$m is stopped" stop_member "$m"; done
alone() { refused_text 1 'this one alone has no quorum' restore; }
t "nor while it is no majority" wait_ok 20 "the others to be missed" alone
t "m1 is stopped" stop_member m1
recover=("$BUILD/ringkeep" cluster recover "$DIR/m1/ringkeepd.conf")
t "m1 goes on alone" "${recover[@]}" "$("${recover[@]}" | sed -n "s/.*To continue.* \([0-9a-f]\{16\}\)\$/\1/p")"
start_member m1
leads() { [ "$(leader)" = m1 ]; }
t "it leads" wait_ok 60 "a leader" leads

cp "$one" "$safe/edited" && flip_byte "$safe/edited" 300
head -c 500 "$one" >"$safe/cut"
t "a file that was edited" refused_text 1 'was modified after' restore "$safe/edited"
t "one that is cut off" refused_text 1 'or is truncated' restore "$safe/cut"
t "smk restore refuses another role's password" refused_text 4 'wrong password' admin m1 smk restore "$one" \
    --so-pin-file "$(pin co)" --domain-pin-file "$(pin domain)" --co-pin-file "$(pin co)"
t "another domain secret" refused_text 4 'the domain secret is wrong; nothing was changed' restore "$one" "$(pin demo)"
t "another password of the CO" refused_text 4 'the password that the CO had when the backup was created' restore "$one" "$(pin domain)" "$(pin demo)"
t "nothing was changed" refused_text 0 'smk restore' admin m1 status
t "the SMK comes back from the other place" restore backup@far:two
t "the member is authorized" wait_ok 20 "m1 authorized" member_is m1 authorized
t "the same program finds its key and signs" wait_ok 20 "a signature" sign

# -- and goes on ---------------------------------------------------------------------------------------------------
t "m1 is stopped" stop_member m1
start_member m1
t "it starts" wait_ok 20 "the admin socket of m1" admin m1 --json status
t "and is authorized by its officer" admin m1 cluster authorize --co-pin-file "$(pin co)"
rm -rf "$DIR/m2/store" "$DIR/m2/raft"
start_member m2
t "m2 starts empty" wait_ok 20 "the admin socket of m2" admin m2 --json status
t "and joins anew" join_member m2 m1
t "the digests agree" eval 'rm -rf "$DIR/m3"; digests_agree'
t "keys sign" wait_ok 20 "a signature" sign
t "a backup is deleted" "$BUILD/ringkeep" smk delete "$one"
t "what is none stays" refused_text 5 'not an SMK backup: see ringkeep smk list' "$BUILD/ringkeep" smk delete "$safe/cut"
e2e_finish
