#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Generated passwords get fast rows once the cluster version allows it, and every copy of a keyring opens with them. The
# second cluster is held at the previous version until the end.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
# shellcheck source=tests/lib/export.sh
. "$here/tests/lib/export.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
python() { /usr/bin/python3 -B "$here/tests/$1" "${@:2}"; }
held() { DIR=$DIR/held BASE=$((BASE + 50)) "$@"; }
end_held() {
    local code=$?
    held "$here/deploy/down.sh" >/dev/null 2>&1
    return "$code"
}
trap 'end_held; e2e_end' EXIT
with_backups() { MEMBERS=1 up && po m1 backup key 1 alice --out "$DIR/shares" && admin m1 backup schedule 0; }
backup() { rm -f "$DIR/now.rkbackup" && admin m1 backup create --out "$DIR/now.rkbackup"; }
fast() { backup && is "$(python lib/fast_rows.py "$DIR/now.rkbackup" "$DIR/shares/share-1.txt" "$1")" "$2"; } # KEYRING ROLES
generated() { python vectors/fast_row.py "${@:2}" && is "$(wc -c <"$2")" "$1"; }                                # SIZE FILE...
officer() { "$BUILD/ringkeep" --config "$1/ringkeep.conf" --role krco --pin-file "$1.officer.pin" "${@:2}"; }
restore() { admin m1 backup restore "$@" --share shares/share-1.txt --so-pin-file "$(pin so-m1)" "${co[@]}"; }

t "the known answers match the Python implementation" diff <(python vectors/fast_row.py) "$here/tests/vectors/fast_row.inc"
t "a cluster is up" with_backups
t "an application is added" add web --key tls --policy private_cloning=1 --policy secret_cloning=1
t "its passwords have the form" generated 30 web/pin web.officer.pin
t "they have fast rows" fast web "krso krco cu"
t "a chosen password has none" fast demo ""
t "the application signs" signs web
t "the officer's password is wrong for the application" refused_text 4 'wrong password' \
    "$BUILD/ringkeep" key list web --config web/ringkeep.conf --pin-file web.officer.pin
t "that attempt is counted" is "$(attempts web)" "krso=10 krco=10 cu=9"

# -- rotations between both forms --
(umask 077 && echo a-chosen-password >chosen)
cp -a web first
t "a rotation to a chosen password" rotate web --new-pin-file chosen
t "only the old password is fast" fast web "krso krco old-cu"
t "both work" eval 'signs first web && signs web'
t "the officer cannot take the old one" refused_text 1 'other roles' officer web keyring password web --new-pin-file first/pin
t "the old one ends" rotate web --end-old --force
cp -a web second
t "a rotation to a generated password" rotate web
t "only the new password is fast" fast web "krso krco cu"
t "both work again" eval 'signs second web && signs web'
t "the chosen one ends" rotate web --end-old --force
t "it is refused" refused_text 4 'wrong password' signs second web
t "a replacement generates one too" eval 'replace web && generated 30 web/pin && signs web'

# -- policies --
t "a keyring with a high minimum" add long --key tls --policy pin_min=40
t "its rotation generates 40 characters" eval 'rotate long && generated 40 long/pin long.officer.pin && signs long'
t "they have fast rows too" fast long "krso krco cu old-cu"
t "a keyring with a low maximum" add short --key tls --policy pin_max=20
t "its rotation generates 20 characters" eval 'rotate short && grep -xE "[0-9A-Za-z]{20}" short/pin && signs short'
t "they get scrypt" fast short ""

# -- STC --
secure() { "$BUILD/ringkeep" --config secure/ringkeep.conf --pin-file long.officer.pin "$@"; }
t "a client uses STC" admin m1 client register secure --out secure --stc --keyring long "${po[@]}" --pin-file long.officer.pin
(umask 077 && python vectors/fast_row.py | sed -n '/known_long/{n;s/[ ";]//g;p}' >lco.pin)
t "it sets a role through the channel" secure role set long lco --new-pin-file lco.pin
t "that role is fast" fast long "krso krco lco cu old-cu"

# -- copies --
t "a recipient has a key" new_recipient
export_with() { ringkeep-export wrap now.rkbackup --share shares/share-1.txt --keyring web --pin-file "$1" --to openssl.pub --out exported; }
t "the offline export refuses a wrong password" refused_text 4 'wrong password' export_with web/pin
t "it opens the officer's row" export_with web.officer.pin
t "it yields the key" eval 'as_app web key export-public web tls --out tls.pem && signs_for exported tls tls.pem'
cp now.rkbackup before.rkbackup
rolled() { admin m1 smk rollover status | grep 'ready to end'; }
t "the SMK is replaced" eval 'admin m1 smk rollover start "${po[@]}" "${co[@]}" && wait_ok 30 "the rollover" rolled &&
    admin m1 smk rollover end --confirm "$(cluster_label)" "${po[@]}"'
t "the rows stay fast" eval 'fast web "krso krco cu" && signs web'
t "a copy is restored" restore before.rkbackup --keyring web --label copy --pin-file web.officer.pin
t "its officer logs in" eval 'po m1 keyring assign copy web && officer web key list copy && fast copy "krso krco"'
t "a destroyed keyring is restored" eval 'erase_keyring long && restore before.rkbackup --keyring long && po m1 keyring assign long long'
t "its application signs" signs long

# -- below the version --
at_held() { held admin m1 "$@" --po-pin-file "$(held pin po)"; }
held_co=(--co-pin-file "$(held pin co)")
BIN=$BUILD/tests/older t "a cluster of the previous version is up" held with_backups
t "it is upgraded under a hold" eval 'held po m1 cluster hold && held restart_alone'
t "it gets an application" at_held app add early --key tls --out "$DIR/early" --officer-file "$DIR/early.officer.pin" "${held_co[@]}"
t "the password has the form, and scrypt" eval 'generated 30 early/pin && held fast early "" && signs early'
cp -p early.officer.pin copied
t "role separation knows the form" refused_text 1 'another role' at_held app rotate early --out "$DIR/early" --new-pin-file "$DIR/copied"
core_of() { "$@" admin m1 --json keyring request --out "$DIR/$RANDOM.request" | jq -r .core; }
t "it requests a keyring" held admin m1 keyring request --out "$DIR/request"
t "the keyring is exported" admin m1 keyring export web --to request --out web.keyring --core "$(core_of held)" "${co[@]}"
import() { held admin m1 keyring import "$DIR/web.keyring" --core "$source" "${held_co[@]}"; }
source=$(core_of)
t "the import waits for the version" refused_text 1 'generated passwords need cluster version' import
t "the hold ends" at_held cluster finalize
t "the same file is imported" import
t "its application signs there" eval 'at_held keyring assign web early && cp -a early moved && cp web/pin moved && signs moved web'
t "the early password still works" signs early
t "its rotation makes it fast" eval 'at_held app rotate early --keyring early --out "$DIR/early" && held fast early cu && signs early'

# -- the whole cluster --
new_member() {
    stop_member m1 && rm -rf m1/{store,raft,core,tls,audit,backup,ctl,run.pid} secrets/cores && start_member m1 && init_core m1
}
t "the member starts empty" new_member
t "the cluster is restored" restore before.rkbackup
t "the application signs with it" retry_ok 30 "the restored cluster" signs web
e2e_finish
