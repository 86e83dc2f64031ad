#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every recovery share that a command is given is judged, and a restore needs only enough good ones. The restored cluster
# then asks for a review, for which the manual's search finds the changes that the restore has undone.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
cd "$DIR" || exit
MEMBERS=1 t "a cluster of one is up" up
po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
so=(--so-pin-file "$(pin so-m1)")
given() { local file; for file; do printf -- '--share\n%s\n' "$file"; done; }
with() { local -a shares; mapfile -t shares < <(given "${@:2}"); "$1" "${shares[@]}"; } # with COMMAND SHARE...
verify() { admin m1 backup verify backup "${so[@]}" "$@"; }
drill() { BUILD=$DIR/bin admin m1 backup drill backup --dir "$DIR" "$@"; }
offline=("$BUILD/ringkeep" --socket none --pins none backup verify --share-only)
alone() { "${offline[@]}" "$@"; }
words() { grep -v '^#' "$1" | xargs; }
has() { admin m1 status --verbose | grep -E -- "$1"; }
secret() { echo "$2" | install -m 600 /dev/stdin "$1"; }
secret other Another-password-1

prepare() {
    po backup key 2 x,y,z --out old --share-pin-file other && admin m1 backup create --out old.backup &&
        po backup key 2 alice,bob,carol --out shares && po account create kim monitor && po client register web --out web &&
        make_key tls && po cluster hold && admin m1 backup create --out backup
}
t "a backup is made with a replaced recovery key and a hold on the version" prepare
drill_programs
cp shares/share-1.txt a && cp shares/share-2.txt b && cp shares/share-3.txt c
sed '/^#/!s/a/i/' c >typo
python3 "$here/tests/lib/backup.py" --wrong c >altered
{ printf '\xef\xbb\xbf'; sed 's/$/\r/' b; } >bom
sed 's/$/\r/' c | iconv -t UTF-16 >wide

# -- every share is judged --
for command in verify drill; do
    t "$command fails for a missing third share" refused_text 2 'cannot be used: none.*no readable share was given for: carol' with "$command" a b none
    t "$command fails for a repeated share" refused_text 2 'bom: the share of bob is given twice' with "$command" a b bom
done
t "neither counts as a drill" has '^last_drill +none'
for command in verify drill; do
    t "$command fails for a mistyped third share" refused_text 1 'typo; good shares: alice, bob, which suffice for a restore' with "$command" a b typo
    t "$command fails for an altered share" refused_text 4 'altered: the share of carol does not belong to this backup' with "$command" a b altered
    t "$command fails for a share of the earlier key" refused_text 4 'old/share-3.txt: the share of carol' with "$command" a b old/share-3.txt
done
t "a bad share is recorded as a failed drill" has '^last_drill .*FAILED'
t "JSON names all bad shares" refused_text 1 '"ok": *false.*these shares cannot be used: typo, none, altered;' verify --json --share typo --share none --share a --share altered
t "shares with a byte-order mark, CRLF or UTF-16 are good" refused_text 0 'shares_good +alice, bob, carol$' with verify a bom wide
drill --json --share c --share a >drilled
t "a drill names the holder whose share it lacked" is "$(json 'd["shares_good"] + "/" + d["shares_not_given"]' <drilled)" 'carol, alice/bob'
t "a drill says what it did not try" grep 'not_tried.*the passwords and the cluster secret' drilled

# -- one holder alone --
t "one share is checked without a member" refused_text 0 'shares_good +carol$' alone backup --share c
t "one altered share fails" refused_text 4 'does not belong' alone backup --share altered
t "one share does not pass as enough" refused_text 2 'requires 2 shares.*--share-only' with verify c
t "a share's PIN is checked" refused_text 0 'shares_good +x$' alone old.backup --share old/share-1.txt --share-pin-file other
t "a wrong PIN fails" refused_text 4 'its PIN is wrong, or' alone old.backup --share old/share-1.txt --share-pin-file "$(pin po)"
t "without a backup, a typo is found" refused_text 1 'has a typo' alone --share typo
t "without a backup, the key is said to be untried" refused_text 0 'not_tried +the PIN, and whether' alone --share old/share-1.txt
t "verify needs a backup or --share-only" refused_text 2 'or give --share-only to test' admin m1 backup verify
typed() { "$here/tests/lib/typist.py" "22 words=$(words "$1")" -- "${offline[@]}" backup; }
t "a typed share is checked" refused_text 0 'shares_good +bob$' typed b
t "a mistyped share fails at the prompt" refused_text 1 'has a typo' typed typo

# -- wrong passwords and typos in a restore --
keyring() { admin m1 backup restore backup --keyring demo --key tls --share a --share b "$@"; }
co=(--co-pin-file "$(pin co)") user=(--pin-file "$(pin demo)")
t "a restore names a wrong SO password" refused_text 4 'the HSM SO password was refused; it came from other$' keyring --so-pin-file other "${co[@]}" "${user[@]}"
t "a restore names a wrong CO password" refused_text 4 'the CO password was refused; it came from other$' keyring "${so[@]}" --co-pin-file other "${user[@]}"
t "a restore names a wrong KRCO password" refused_text 4 'the KRCO password of keyring demo was refused; it came from other$' keyring "${so[@]}" "${co[@]}" --pin-file other
retyped() {
    "$here/tests/lib/typist.py" "share 1 of=$(words a)" "share 2 of=$(words typo)" -- "$BUILD/ringkeep" --socket m1/ctl/admin.sock \
        --pins secrets/cores backup restore backup "${so[@]}" | grep -c 'has a typo'
}
t "a restore asks again after a typo, up to its limit of 16 prompts" is "$(retyped)" 15

# -- a restore --
change() {
    po client revoke web && po account delete kim && client key config demo tls --state disabled "${user[@]}" &&
        client keyring password demo "${user[@]}" --new-pin-file other && admin m1 co password "${co[@]}" --new-pin-file other &&
        admin m1 audit export --out lost.log
}
t "a client, an account, a key and two passwords change after the backup" change
t "no review is due before a restore" status_lacks m1 unreviewed_since
lose() { stop_member m1 && rm -rf m1/{store,raft,core,tls,ctl,audit,backup,run.pid} && start_member m1 && init_core m1; }
t "the cluster is lost" lose
restore() { admin m1 backup restore backup "${so[@]}" "$@" >restored 2>&1; }
t "a restore succeeds although bad shares come first" with restore typo none altered a a c old/share-1.txt
t "it warns about each" grep 'continuing with the shares of alice, carol, and without typo, none, altered, a, old/share-1.txt$' restored
t "it asks for no PIN that it does not need" grep 'was not checked, because its PIN' restored
t "it names what it has brought back" grep 'clients and accounts that were removed.*passwords and key states' restored
t "the restored cluster is healthy" wait_ok 20 "a healthy member" admin m1 status --check
t "status asks for a review" refused_text 0 'status --accept restore' admin m1 status
t "it has the search on one line" refused_text 0 '^ *run: ringkeep .*audit search --in LOGS class=manage after=.*Z.?$' admin m1 status
search() {
    local line since
    line=$("$here/tests/lib/docs_block.py" 'ringkeep audit search --in LOGS') && since=$(member_field m1 unreviewed_since) || return
    line=${line/LOGS/lost.log}
    PATH=$BUILD:$PATH bash -c "${line/after=*/after=$since}" >found
}
t "the manual's search runs" search
for what in 'command: client revoke' 'command: account delete' 'key state changed' 'password of a keyring changed' 'command: co password'; do
    t "it finds '$what'" grep "\"what\":\"$what\",\"result\":\"OK\"" found
done
restart() { stop_member m1 && start_member m1 && wait_ok 20 m1 member_is m1 sealed; }
t "the member restarts" restart
t "the review is still due" has '^unreviewed_since'
t "the member is unsealed" admin m1 cluster unseal "${co[@]}"
t "only the PO confirms the review" refused_text 4 'wrong password' admin m1 status --accept restore --po-pin-file other
t "the review is not accepted among findings" refused_text 2 'without other names' po status --accept mtk,restore
t "the refusals leave it due" has '^unreviewed_since'
t "the PO confirms the review" po status --accept restore --reason repeated
t "status drops the item" status_lacks m1 'unreviewed_since|accept restore'
t "the confirmation is audited" refused_text 0 'status accept.*checks=restore reason=repeated' admin m1 audit search result=OK
t "a script can repeat the confirmation" po status --accept restore
e2e_finish
