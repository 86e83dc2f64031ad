#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The options and refusals of `ringkeep app rotate` and `app replace`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
MEMBERS=1 t "a member is up" up
t "an application exists" add web --key tls
t "another shares its password" add api --keyring web --pin-file web/pin
t "a third has the officer's" add manager --keyring web --role krco
t "a fourth has a Secret" add pod --key tls --kubernetes pod.yaml
cp -a web first && cp -a web stc && cp -a web blank && : >blank/pin && sed -i 's/^role = .*/&\nstc = yes/' stc/ringkeep.conf
mkdir busy.rotating && touch busy.rotating/notes && sed '$a immutable: true' pod.yaml >edited.yaml
while IFS='|' read -r code text line; do
    read -ra words <<<"$line"
    t "refused: $line" refused_text "$code" "$text" "${words[@]}"
done <<'END'
2|end-old writes nothing|rotate web --end-old --new-key
2|without files, this takes a new password|admin m1 seal app replace web
2|a transit application has no password to rotate|rotate web --transit
2|a transit application has no client to replace|replace web --transit
5|no such client|rotate wbe
5|if it was removed, name its keyring|replace wbe
5|no application has this name|replace wbe --keyring web
5|does not have this keyring|replace web --keyring pod
5|name the application's directory with|rotate web --out none
1|holds no password; give|rotate web --out blank
2|a replacement needs the KRCO's password|replace demo-client
4|login to the keyring failed for the role krco.*wrong password$|replace web --officer-file pod.officer.pin
1|the new password is the officer's|replace web --new-pin-file web.officer.pin
6|that is the present key of|replace web web/client.spki --out none
1|this key is revoked or another client's|replace web api/client.spki --out none
2|holds the files of another client or key|replace web --out pod
2|holds the files of another client or key|rotate web --out api
2|logs in as another role; if that is intended|rotate manager
2|does not log in as the CU|replace manager --out none
1|uses STC, or a key that is kept|rotate web --out stc --new-key
2|was not left by your own run|rotate web --out busy
2|Secret for this cluster, or was edited|rotate web --kubernetes pod.yaml
2|Secret for this cluster, or was edited|rotate pod --kubernetes edited.yaml
5|a Secret needs the client's files|rotate web --out none --kubernetes none.yaml
2|app replace' if it is lost|add web --out none
END
t "a dry run names the neighbor, and not the officer's client" refused_text 0 'also for api$' app replace web --dry-run
t "none of this changed a file" diff -r first web
t "no file was left behind" prints_nothing find . -maxdepth 1 -name 'none*' -o -name 'w??.r*ing'
t "the password is unchanged" signs web

# -- a rotation --
printed() { eval "$(sed -n "/^ringkeep .*$1/{s/^ringkeep//;s/NAME/api/;p}" said)" '"${po[@]}"'; }
says() { "$@" >said; }
t "password and key are rotated" says rotate web --new-key
t "the new files work" signs web
deploys_changes() { cp -a first partial && for file in $(sed -n 's/^changed  *//p' said | tr -d ,); do cp "web/$file" partial || return; done && diff -r web partial; }
t "the report names every file that has changed" deploys_changes
t "the old files work" signs first web
t "there is no third password" refused_text 6 'two passwords already.*--end-old' rotate web
t "there is no third key" refused_text 1 'which is taken or too long' rotate web --new-key
t "a password in use is not ended" refused_text 1 'the old password is still used by api' printed end-old
t "the printed command updates the neighbor" printed NAME
t "the neighbor signs" signs api web
t "nobody uses the old password" wait_ok 20 "the report" shown web old_password_users ''
for round in first second; do
    t "the printed command ends it a $round time" printed end-old
done
t "the old key is revoked" refused_text 4 'not trusted' signs first web
t "nothing old is shown" shown web 'old_key // .old_password' null

# -- a replacement --
t "a thief changes the password" refused_text 0 'restart the running applications.*app rotate' as_app web keyring password web --new-pin-file "$(pin demo)"
t "a rotation then points to the officer's password" refused_text 4 'wrong password.*password instead, give --officer-file' rotate web
mv web stolen
t "the application is replaced" says replace web --key tls --program java
t "it signs" signs web
t "it has its program's file and its slots" test -s web/java.cfg -a -s web/login.state.slots
t "the thief's client is revoked" refused_text 4 'not trusted' signs stolen web
t "the thief's password has ended" refused_text 4 'wrong password' "$BUILD/ringkeep" --config api/ringkeep.conf --pin-file "$(pin demo)" key list web
t "the printed command restores the neighbor" printed NAME
t "the neighbor signs again" signs api web
cp -a web second
t "it is rotated again" rotate web --new-key
t "it is removed" app remove web "${po[@]}"
t "its old key went with it" refused_text 4 'not trusted' signs second web
t "a removed application is replaced" replace web
t "it signs again" signs web
"$BUILD/ringkeep" client init own >/dev/null
t "a replacement takes a public key" replace web own/client.spki --out own
t "that key signs" signs own web
t "it gets a second keyring" admin m1 keyring assign demo web "${po[@]}"
t "a keyring must then be named" refused_text 2 'has several keyrings' replace web
slots=$(app show web --json | jq -c .rows)
t "the other is mentioned" refused_text 0 'its other keyrings keep their passwords' replace web --keyring web
t "the new client has the same slots" is "$(app show web --json | jq -c .rows)" "$slots"
t "the officer's password is rotated" refused_text 0 'which nobody can reset; replace your safe copy' rotate manager --role krco
t "the officer's file follows" cmp manager/pin web.officer.pin
t "its old password ends" rotate manager --role krco --end-old --force
# A name of this length leaves no room for that of the earlier file.
officer=$(printf 'o%.0s' {1..255}) && cp -p web.officer.pin "$officer"
as_officer() { rotate manager --role krco --officer-file "$@"; }
t "a rotation cannot write the officer's file" refused_text 70 'manager.rotating has the new password' as_officer "$officer"
t "a forced end names the new password's place" refused_text 4 'which cannot end itself.*/manager.rotating; keep that, repeat the rotation' \
    as_officer "$officer" --end-old --force
t "a replacement names the cause too" refused_text 4 "has made this the role's old password" replace web --keyring web
t "the rotation is repeated" as_officer web.officer.pin
t "the old password then ends" as_officer web.officer.pin --end-old --force

# -- a Secret --
in_secret() { sed -n "s/^  $1: \"\(.*\)\"/\1/p" pod.yaml | base64 -d | cmp - "pod/$1"; }
t "the directory names its Secret" test "$(<pod/pin.kubernetes)" -ef pod.yaml
t "a Secret has the slots" in_secret login.state.slots
mv pod pod1 && sed -i 's/$/\r/' pod.yaml
t "a Secret with CRLF is rotated without its directory" rotate pod --kubernetes pod.yaml
t "it has the new password" in_secret pin
t "it keeps its key" cmp pod/client.key pod1/client.key
t "the old password ends" rotate pod --end-old --force
t "its files sign" signs pod
warned() { "$@" 2>warning && grep 'was not rewritten, and is stale' warning; }
t "a rotation without the Secret warns" warned rotate pod
t "the Secret's path is noted" test "$(<pod/pin.kubernetes)" -ef pod.yaml
sed 's/.*update it with: //; s/FILE$/pod.yaml/' warning >said
t "the printed command does not warn" prints_no stale printed kubernetes
t "it has updated the Secret" in_secret pin
t "that rotation ends" rotate pod --end-old --force
rm pod/client.spki && mkdir pod/client.spki
t "a failed write keeps the password" refused_text 70 'has the new password; keep it' rotate pod --new-key
t "the old one is then not ended" refused_text 1 'a rotation was interrupted' rotate pod --end-old
t "no other password is taken" refused_text 6 'has saved another password' rotate pod --new-pin-file "$(pin demo)"
rmdir pod/client.spki
t "the rotation resumes" rotate pod --kubernetes pod.yaml
t "the Secret has the new key" in_secret client.key

# -- another user's directory --
if [ "$(id -u)" -eq 0 ]; then
    mkdir -m 700 closed && install -d -o nobody theirs
    t "an unreachable directory is pointed out" refused_text 0 'move the directory, for example' replace pod --out closed/pod --owner nobody
    mv closed/pod owned
    t "root rotates it" rotate pod --out owned --new-key
    t "root uses its password" signs owned pod
    t "root replaces it" replace pod --out owned
    t "all files keep their owner" prints_nothing find owned ! -user nobody
    t "it is not given to a third user" refused_text 1 'has another owner; run this as root' rotate pod --out owned --owner daemon
    ln -sf "$DIR/pod.officer.pin" owned/pin
    t "its links are not followed" refused_text 1 "must be a regular file of its directory's owner" rotate pod --out owned
    t "the client port need not be reachable" refused_text 0 'could not be tried from this machine' unshare -n "$BUILD/ringkeep" \
        --socket m1/ctl/admin.sock --pins secrets/cores app replace pod --out far "${po[@]}"
    t "the untried key signs" signs far pod
    t "nothing is staged within another's reach" refused_text 1 'could exchange the files' replace pod --out theirs/pod
else
    skip "files keep their owner" "this needs root"
fi

# -- with key holders as the PO --
[ -e /usr/lib/softhsm/libsofthsm2.so ] || { skip "key holders authorize the changes" "SoftHSM is not installed"; t "another application is added" add spare
t "its replacement does not offer to create a key" refused_text 0 "stands for a key's label\\.$" replace spare --program nginx
e2e_finish; }
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
t "holders have keys" token_holders alice bob carol
t "they become the PO" enroll po "${po[@]}"
t "they authorize a replacement" quorum "alice bob" app replace pod --out held --ped po
t "they authorize a rotation" quorum "alice bob" app rotate pod --out held --new-key --ped po
t "the application uses the new password" signs held pod
t "they authorize its end" quorum "alice bob" app rotate pod --out held --end-old --ped po
t "the application signs afterward" signs held pod
e2e_finish
