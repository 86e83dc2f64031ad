#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Migrates a keyring to another cluster: the target's core requests it, the KRSO approves, and the CO seals it to
# that core, where the same password opens the same keys. A bad request, confirmation code or file is reported and
# changes nothing. Each file can be used only once.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
NEW=$DIR/there
there() { DIR=$NEW "$@"; }
end_both() {
    local code=$?
    DIR=$NEW "$here/deploy/down.sh" >/dev/null 2>&1
    (exit "$code")
    e2e_end
}
trap end_both EXIT
up_there() { DIR=$NEW BASE=$((BASE + 50)) MEMBERS=1 "$here/deploy/up.sh"; }
MEMBERS=1 t "a cluster is up" up
t "the target cluster is up" up_there

sign() { client sign "$1" "$2" --mechanism ECDSA_SHA256 --in "$BUILD/ringkeep" --out "$DIR/signature" --pin-file "$3"; }
verify() { client verify "$1" "$2" --mechanism ECDSA_SHA256 --in "$BUILD/ringkeep" --signature "$3" --pin-file "$4"; }
ids() { client --json key list "$1" --pin-file "$2" | json "' '.join(sorted(o['object'] + o['label'] for o in d['rows']))"; }
request=$DIR/request file=$DIR/demo.keyring pin=$(pin demo)

# -- source cluster: export the keyring to a core whose fingerprint the CO confirms --
t "a key is made" client key create demo --type ec:P-256 --label first --pin-file "$pin"
t "a secret key is generated" client key create demo --type aes:256 --label secret --pin-file "$pin"
t "the client signs at the source" sign demo first "$pin"
cp "$DIR/signature" "$DIR/before"
t "the target cluster creates a keyring request" there admin m1 keyring request --out "$request"
words=$(there admin m1 --json keyring request --out "$DIR/second" | json 'd["core"]')
export_to() { admin m1 keyring export demo --to "$1" --out "$file" --core "$2" --co-pin-file "$(pin co)"; }
cp "$request" "$DIR/edited" && flip_byte "$DIR/edited" 140
t "export refuses a modified request" refused_text 1 'it was modified after it was created' export_to "$DIR/edited" "$words"
t "export refuses a file that is not a request" refused_text 1 'it is not a request from' export_to "$pin" "$words"
t "export refuses a request that does not match --core" refused_text 4 'which does not match --core; nothing was done' export_to "$request" lusab-babad
t "export without a terminal requires --core" refused_text 2 'no terminal for confirmation: give --core' setsid -w "$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" keyring export demo --to "$request" --out "$file" --co-pin-file "$(pin co)"
t "the source cluster creates a request of its own" admin m1 keyring request --out "$DIR/own"
t "export refuses a request from the same cluster" refused_text 6 'the request comes from this cluster' admin m1 keyring export demo --to "$DIR/own" --out "$file" --co-pin-file "$(pin co)"
t "export is refused while the keyring forbids cloning" refused_text 1 'denied by keyring policy 0' export_to "$request" "$words"
t "the KRSO allows cloning" krso --policy private_cloning=1 --policy secret_cloning=1
by_hand=$(python3 "$here/tests/lib/migration.py" request "$DIR/by-hand" "$DIR/by-hand.keys")
t "export accepts a request from an independent implementation" export_to "$DIR/by-hand" "$by_hand"
t "the independent implementation opens the keys with the password" python3 "$here/tests/lib/migration.py" open "$file" "$DIR/by-hand.keys" "$pin"
rm -f "$file"
no_file() { [ ! -e "$file" ] && [ ! -e "$file.part" ] && prints_nothing find "$DIR/m1/backup" -name '*.rkkeyring' -o -name '*.part*'; }
t "no export file or partial file remains" no_file
asked() { # ANSWER: runs the export at a terminal and answers its prompt
    "$here/tests/lib/typist.py" "Does it match=$1" -- "$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" keyring export demo --to "$request" --out "$file" --co-pin-file "$(pin co)"
}
t "export shows the target's fingerprint, and stops on 'no'" refused_text 1 "${words%% *}" asked no
t "a declined export writes no file" no_file
t "the keyring is exported once the fingerprint is confirmed" asked yes
left() { prints_nothing find "$1/m1/backup" -type f; }
own_words() { admin m1 keyring export demo --to "$request" --out "$DIR/with-words" --core "$words" --co-pin-file "$(pin co)" | grep -E "^fingerprint +$(member_field m1 fingerprint) "; }
t "an export shows this core's fingerprint" own_words
t "the export leaves no file on the source member" left "$DIR"
t "the source CO issues a delegation token" admin m1 co delegate root --out "$DIR/power" --co-pin-file "$(pin co)"
t "a delegation token cannot export a keyring" refused_text 1 "requires the officer's password" admin m1 keyring export demo --to "$request" --core "$words" --out "$DIR/lent" --co-pin-file "$DIR/power"
t "backup verify refuses an exported keyring" refused_text 2 'is an exported keyring, not a backup' admin m1 backup verify "$file"

# -- target cluster --
here_words=$(admin m1 --json keyring request --out "$DIR/own2" | json 'd["core"]')
t "the target CO issues a delegation token" there admin m1 co delegate root --out "$DIR/power-there" --co-pin-file "$(there pin co)"
import() { there admin m1 keyring import "$1" --core "$here_words" --co-pin-file "$DIR/power-there" "${@:2}"; }
size=$(stat -c %s "$file")
head -c $((size - 300)) "$file" >"$DIR/cut"
cp "$file" "$DIR/edited" && flip_byte "$DIR/edited" $((size / 2))
t "import refuses a truncated file" refused_text 1 'it is truncated' import "$DIR/cut"
t "import refuses a modified file" refused_text 1 'modified after it was created' import "$DIR/edited"
t "import refuses a label that is in use" refused_text 6 'another keyring has this label.*--label' import "$file"
t "the source cluster cannot import its own export" refused_text 1 'sealed to the core' admin m1 keyring import "$file" --co-pin-file "$(pin co)"
t "keyring import refuses another role's password" refused_text 4 'wrong password' \
    there admin m1 keyring import "$file" --core "$here_words" --label moved --co-pin-file "$(there pin po)"
t "the keyring is imported" import "$file" --label moved
t "an export cannot be imported twice" refused_text 6 'already imported' import "$file" --label again
own_words() { admin m1 keyring export demo --to "$request" --out "$DIR/with-words" --core "$words" --co-pin-file "$(pin co)" | grep -E "^fingerprint +$(member_field m1 fingerprint) "; }
t "an export shows this core's fingerprint" own_words
t "the import leaves no file on the target member" left "$NEW"
t "the imported keyring is assigned to a client" there admin m1 keyring assign moved demo-client --po-pin-file "$(there pin po)"
t "the target's client signs with the same password" there sign moved first "$pin"
t "the imported key verifies the source's signature" there verify moved first "$DIR/before" "$pin"
t "the source verifies the target's signature" verify demo first "$NEW/signature" "$pin"
t "imported objects keep their ids and labels" is "$(there ids moved "$pin")" "$(ids demo "$pin")"
t "a new key is generated in the imported keyring" there client key create moved --type ec:P-256 --label later --pin-file "$pin"
t "the new key in the imported keyring signs" there sign moved later "$pin"
t "the imported keyring's password is changed" there client keyring password moved --pin-file "$pin" --new-pin-file "$(there pin demo)"
t "imported keys sign with the new password" there sign moved first "$(there pin demo)"
t "scheduled backups are off" there admin m1 backup schedule 0
t "the target cluster creates a recovery key" there admin m1 backup key 1 alice --out "$NEW/shares" --po-pin-file "$(there pin po)"
t "the target cluster is backed up" there admin m1 backup create --out "$NEW/one.rkbackup"
t "the imported keyring is destroyed" there erase_keyring moved
t "the imported keyring is restored from the backup" there admin m1 backup restore "$NEW/one.rkbackup" --keyring moved --share "$NEW/shares/share-1.txt" --so-pin-file "$(there pin so-m1)" --co-pin-file "$(there pin co)"
t "the restored keyring is assigned to the client" there admin m1 keyring assign moved demo-client --po-pin-file "$(there pin po)"
t "a migrated key signs after the restore" there sign moved first "$(there pin demo)"
t "the source's audit log records the export" refused_text 0 'keyring exported to another cluster' admin m1 audit search result=OK
t "the target's audit log records the import" refused_text 0 'keyring of another cluster imported' there admin m1 audit search result=OK
t "the target member is stopped" there stop_member m1
t "the target member's data passes ringkeep check" "$BUILD/ringkeep" check "$NEW/m1"

e2e_finish
