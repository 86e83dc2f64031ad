#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Migrates a keyring to another cluster: the target's core requests it, the KRSO approves, and the CO seals it to
# that core, where the same password opens the same keys. A bad request, confirmation code or file is reported and
# changes nothing. Each file can be used only once.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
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
t "and another one" up_there

sign() { client sign "$1" "$2" --mechanism ECDSA_SHA256 --in "$BUILD/ringkeep" --out "$DIR/signature" --pin-file "$3"; }
verify() { client verify "$1" "$2" --mechanism ECDSA_SHA256 --in "$BUILD/ringkeep" --signature "$3" --pin-file "$4"; }
ids() { client --json key list "$1" --pin-file "$2" | json "' '.join(sorted(o['object'] + o['label'] for o in d['rows']))"; }
request=$DIR/request file=$DIR/demo.keyring pin=$(pin demo)

# -- here: keys, and a keyring that goes to the core that its CO was told of ---------------------------
t "a key is made" client key generate demo --type ec:P-256 --label first --pin-file "$pin"
t "a secret one, too" client key generate demo --type aes:256 --label secret --pin-file "$pin"
t "a program signs" sign demo first "$pin"
cp "$DIR/signature" "$DIR/before"
t "the other cluster asks for a keyring" there admin m1 keyring request --out "$request"
words=$(there admin m1 --json keyring request --out "$DIR/second" | json 'd["core"]')
export_to() { admin m1 keyring export demo --to "$1" --out "$file" --core "$2" --co-pin-file "$(pin co)"; }
cp "$request" "$DIR/edited" && flip_byte "$DIR/edited" 140
t "a request that was edited" refused_text 1 'it was modified after it was created' export_to "$DIR/edited" "$words"
t "another file" refused_text 1 'it is not a request from' export_to "$pin" "$words"
t "another core than the CO was told of" refused_text 4 'which does not match --core; nothing was done' export_to "$request" lusab-babad
t "nobody is asked without a terminal" refused_text 2 'no terminal for confirmation: give --core' setsid -w "$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" keyring export demo --to "$request" --out "$file" --co-pin-file "$(pin co)"
t "no core of the same cluster" admin m1 keyring request --out "$DIR/own"
t "takes it" refused_text 6 'the request comes from this cluster' admin m1 keyring export demo --to "$DIR/own" --out "$file" --co-pin-file "$(pin co)"
t "its own officer has not let it go" refused_text 1 'denied by keyring policy 0' export_to "$request" "$words"
t "the KRSO does" krso --policy private_cloning=1 --policy secret_cloning=1
by_hand=$(python3 "$here/tests/lib/migration.py" request "$DIR/by-hand" "$DIR/by-hand.keys")
t "a second implementation asks" export_to "$DIR/by-hand" "$by_hand"
t "and opens the keys by their password" python3 "$here/tests/lib/migration.py" open "$file" "$DIR/by-hand.keys" "$pin"
rm -f "$file"
no_file() { [ ! -e "$file" ] && [ ! -e "$file.part" ] && prints_nothing find "$DIR/m1/backup" -name '*.rkkeyring' -o -name '*.part'; }
t "there is no file yet" no_file
asked() { # asked ANSWER: at a terminal
    "$here/tests/lib/typist.py" "Does it match=$1" -- "$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" keyring export demo --to "$request" --out "$file" --co-pin-file "$(pin co)"
}
t "a person is shown the core's words, and says no" refused_text 1 "${words%% *}" asked no
t "nothing was done" no_file
t "or yes, and the keyring is exported" asked yes
left() { prints_nothing find "$1/m1/backup" -type f; }
own_words() { admin m1 keyring export demo --to "$request" --out "$DIR/with-words" --core "$words" --co-pin-file "$(pin co)" | grep -E "^fingerprint +$(member_field m1 fingerprint) "; }
t "an export shows this core's fingerprint" own_words
t "nothing of it stays with the member" left "$DIR"
t "the CO lends his power" admin m1 co lend root --out "$DIR/power" --co-pin-file "$(pin co)"
t "it exports no keyring" refused_text 1 "requires the officer's password" admin m1 keyring export demo --to "$request" --core "$words" --out "$DIR/lent" --co-pin-file "$DIR/power"
t "it is no backup" refused_text 2 'is an exported keyring, not a backup' admin m1 backup verify "$file"

# -- there --------------------------------------------------------------------------------------------------
here_words=$(admin m1 --json keyring request --out "$DIR/own2" | json 'd["core"]')
t "there the CO lends his, too" there admin m1 co lend root --out "$DIR/power-there" --co-pin-file "$(there pin co)"
import() { there admin m1 keyring import "$1" --core "$here_words" --co-pin-file "$DIR/power-there" "${@:2}"; }
size=$(stat -c %s "$file")
head -c $((size - 300)) "$file" >"$DIR/cut"
cp "$file" "$DIR/edited" && flip_byte "$DIR/edited" $((size / 2))
t "a file that is cut off" refused_text 1 'it is truncated' import "$DIR/cut"
t "one that was edited" refused_text 1 'modified after it was created' import "$DIR/edited"
t "a label that is taken" refused_text 6 'another keyring has this label.*--label' import "$file"
t "the cluster that it comes from does not take it" refused_text 1 'sealed to the core' admin m1 keyring import "$file" --co-pin-file "$(pin co)"
t "keyring import refuses another role's password" refused_text 4 'wrong password' \
    there admin m1 keyring import "$file" --core "$here_words" --label moved --co-pin-file "$(there pin po)"
t "the keyring is imported" import "$file" --label moved
t "once" refused_text 6 'already imported' import "$file" --label again
own_words() { admin m1 keyring export demo --to "$request" --out "$DIR/with-words" --core "$words" --co-pin-file "$(pin co)" | grep -E "^fingerprint +$(member_field m1 fingerprint) "; }
t "an export shows this core's fingerprint" own_words
t "nothing of it stays with the member there" left "$NEW"
t "it is given to a client" there admin m1 keyring assign moved demo-client --po-pin-file "$(there pin po)"
t "whose program signs by the same password" there sign moved first "$pin"
t "with the same key" there verify moved first "$DIR/before" "$pin"
t "and here what it signed there is right" verify demo first "$NEW/signature" "$pin"
t "objects have their ids and labels" is "$(there ids moved "$pin")" "$(ids demo "$pin")"
t "a new key is made there" there client key generate moved --type ec:P-256 --label later --pin-file "$pin"
t "and signs" there sign moved later "$pin"
t "the password can be changed" there client keyring passwd moved --pin-file "$pin" --new-pin-file "$(there pin demo)"
t "and opens the old keys, too" there sign moved first "$(there pin demo)"
t "there is a recovery key there" there admin m1 backup key 1 alice --out "$NEW/shares" --po-pin-file "$(there pin po)"
t "a backup has the keyring" there admin m1 backup create --out "$NEW/one.rkbackup"
t "it is destroyed" there admin m1 keyring delete moved destroy --co-pin-file "$(there pin co)"
t "and comes back" there admin m1 backup restore "$NEW/one.rkbackup" --keyring moved --share "$NEW/shares/share-1.txt" --so-pin-file "$(there pin so-m1)" --co-pin-file "$(there pin co)"
t "to its client" there admin m1 keyring assign moved demo-client --po-pin-file "$(there pin po)"
t "with the keys from here" there sign moved first "$(there pin demo)"
t "the audit logs name what was done" refused_text 0 'keyring exported to another cluster' admin m1 audit search result=OK
t "at both ends" refused_text 0 'keyring of another cluster imported' there admin m1 audit search result=OK
t "the member there is stopped" there stop_member m1
t "and its data are sound" "$BUILD/ringkeep" check "$NEW/m1"

e2e_finish
