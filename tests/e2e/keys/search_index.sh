#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The search index: filtered and full searches agree after changes, a restore and an import; the store
# shows no label; commands take labels; and among 100,000 objects a look-up costs what it does among two.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/application_key.sh
. "$here/tests/lib/application_key.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
# shellcheck source=tests/lib/index.sh
. "$here/tests/lib/index.sh"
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
user() { client "$@" --pin-file "$demo_pin"; }
MEMBERS=1 t "a cluster is up" up
t "a second cluster is up" up_there

# -- filtered and full searches agree ------------------------------------------------------------------
agree() { await_index "$1" && index_client "$1" agree "$module"; }
t "a keyring with two objects is created" new_keyring two
t "150 pairs are made" index_client demo fill 150
t "new objects are indexed on creation" is "$(unindexed demo)" 0
t "some objects are renamed, copied and destroyed" index_client demo churn 50
t "the PKCS#11 module sees another client's changes" index_client demo follow "$module"
t "indexed and full searches agree" agree demo

no_label_in_store() {
    python3 - "$DIR"/m1/store/*/data.mdb "$DIR"/m1/raft/* <<'END'
import hashlib, os, sys
stored = b"".join(open(p, "rb").read().rstrip(b"\0") for p in sys.argv[1:] if os.path.isfile(p))
assert b"demo-client" in stored, "these are not the files of the store"
for value in (b"label-of-key-100", b"label-of-many", b"id-of-many"):
    hashes = [hashlib.new(h, value).digest()[:12] for h in ("md5", "sha1", "sha256", "sha512")]
    assert not any(needle in stored for needle in [value[:8], *hashes]), value
END
}
t "the store and the Raft log contain neither labels nor their unkeyed hashes" no_label_in_store

moved() {
    local core
    core=$(there admin m1 --json keyring request --out "$DIR/request" | json 'd["core"]') &&
        krso --policy private_cloning=1 --policy secret_cloning=1 &&
        admin m1 keyring export demo --to "$DIR/request" --out "$DIR/file" --core "$core" --co-pin-file "$(pin co)" &&
        core=$(admin m1 --json keyring request --out "$DIR/own" | json 'd["core"]') &&
        there admin m1 keyring import "$DIR/file" --label moved --core "$core" --co-pin-file "$(there pin co)" &&
        there admin m1 keyring assign moved demo-client --po-pin-file "$(there pin po)"
}
t "the keyring is exported to the other cluster" moved
t "the imported keyring has no index yet" test "$(there unindexed moved)" -gt 64
t "a key is found before it is indexed" there index_client moved sign label-of-key-149
t "the imported keyring gets indexed, and indexed and full searches agree" there agree moved
# index_client compares ids as text, and a random one may contain a zero byte.
KEY_PIN=$demo_pin t "a key is added to the imported keyring under the new cluster's SMK" there application_secret moved label-of-many --id 6e6577
t "searches agree on a mix of imported and new objects" there agree moved
t "the other cluster stops" there "$here/deploy/down.sh"

restored() {
    admin m1 backup key 1 alice --out "$DIR/shares" --po-pin-file "$(pin po)" && admin m1 backup create --out "$DIR/backup" &&
        erase_keyring demo &&
        retry_ok 30 "the restore" admin m1 backup restore "$DIR/backup" --keyring demo --share "$DIR/shares/share-1.txt" \
            --so-pin-file "$(pin so-m1)" --co-pin-file "$(pin co)"
}
t "the keyring is destroyed and restored from a backup" restored
t "indexed and full searches agree after the restore" agree demo

# -- commands name keys by label or id -----------------------------------------------------------------
(umask 077 && echo owner-of-the-key >"$DIR/owner")
t "an ambiguous label is refused with a list of the matching keys" refused_text 2 "names several keys; select one by its object id: private key [0-9a-f]{32} 'label-of-many', private" \
    user key assign demo label-of-many --new-key-secret-file "$DIR/owner"
t "key assign takes a label" user key assign demo label-of-key-100 --new-key-secret-file "$DIR/owner"
t "key authorize takes an id, also in capitals" user key authorize demo 69642D313030 --key-secret-file "$DIR/owner"
t "key trust takes the label of a public key" user key trust demo label-of-key-101
t "key distrust takes the label of a public key" user key distrust demo label-of-key-101
t "the KRSO is told why it finds no private object" refused_text 5 'the KRSO finds only public objects by label or CKA_ID' \
    user key trust demo nothing-public
t "key destroy refuses a label of several keys" refused_text 2 'nothing was destroyed' user key destroy demo label-of-many
t "a key is labeled with another key's id" user key create demo --type aes:256 --label 69642d313032
t "key destroy refuses a name that is one key's label and another's id" refused_text 2 'nothing was destroyed' user key destroy demo 69642d313032
destroyed() { user key destroy demo label-of-key-103 && prints_no label-of-key-103 user key list demo; }
t "key destroy takes the label of a pair" destroyed
t "an unknown label is reported as not found" refused_text 5 "no object 'label-of-key-103'" user key export-public demo label-of-key-103

listed() { new_keyring listed && index_client listed fill 599 && user --json key list listed | json 'd["ok"], len({r["object"] for r in d["rows"]})'; }
t "key list --json streams 1,200 objects as one document" is "$(listed | tail -n 1)" "(True, 1200)"
t "the PKCS#11 module sees changes after listing 1,200 objects" index_client listed follow "$module"

# -- the cost of a look-up -----------------------------------------------------------------------------
t "a keyring with one key pair is created" new_keyring many
t "100,000 objects are added to the keyring" grow many 100000
# Compares CPU time, because the machine may be busy. `make bench-index` checks wall time.
cheap() { local figures && figures=$(sign_cost "$1" 5 two many) && echo "$figures" && within_goal "$figures" cpu memory; }
for how in cli_label cli_id library_label; do t "find and sign costs about the same among 100,000 objects as among two: $how" cheap "$how"; done
t "pkcs11-tool signs as cheaply among 100,000 objects as among two" foreign cheap pkcs11_id
uri='pkcs11:token=many;object=label-of-key-0;type=private'
t "p11tool signs" foreign env GNUTLS_PIN="$(cat "$demo_pin")" p11tool --provider "$module" --login --test-sign "$uri"
if [ -n "$(find /usr/lib -name pkcs11.so -path '*engines-3*')" ]; then
    t "libp11 signs" foreign env PKCS11_MODULE_PATH="$module" openssl pkeyutl -engine pkcs11 -keyform engine \
        -inkey "$uri;pin-source=file:$demo_pin" -sign -in "$DIR/digest" -out "$DIR/signature"
else
    skip "libp11 signs" "no engine"
fi
# The filler objects cannot be unsealed, so any search that read them would have logged an error.
none_opened() { no_match 'cannot be opened' "$DIR/m1/log/ringkeepd.log"; }
t "no indexed search opened a filler object" none_opened
t "the member stops" stop_member m1
t "ringkeep check finds the index consistent" "$BUILD/ringkeep" check "$DIR/m1"
e2e_finish
