#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Copies of keys: trimmed versions, conflicts in blobs and archives, large keys, guards and refused commands.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/approval.sh
. "$here/tests/lib/approval.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" && umask 077 && mkdir vault || exit
for k in one two three; do t "keyring $k joins a domain" domain_keyring $k; done
archive() { as_user partition archive "$@"; }
retire() { as_user key config "$1" "$2" --min-decryption "$3" --min-encryption "$3" --deletion allow; }

# -- older and newer copies -----------------------------------------------------------------------
t "an RSA key has three versions" three_versions one pair --type rsa:2048
t "the RSA key is extracted into a blob" as_user key extract one pair --out old.blob
t "the keyring is archived" archive backup one vault/old
t "the RSA key is rotated to version 4" rotate_and_seal one pair pair.4
for way in "key insert one old.blob" "partition archive restore one vault/old"; do
    t "versions 1 and 2 are retired" retire one pair 3
    # shellcheck disable=SC2086
    t "$way keeps and reports the newer minimum decryption version" refused_text 0 'keeps its minimum decryption version 3' as_user $way
    t "versions 1 and 2 are trimmed" as_user key trim one pair 3
    # shellcheck disable=SC2086
    t "$way restores the trimmed versions" as_user $way
    t "old and new versions decrypt" opens one pair pair.{1,2,3,4}
done
t "one version is extracted and destroyed" as_user key extract one pair@2 --out version.blob --destroy --confirm pair@2
t "no object of the extracted version remains" prints_no pair@2 objects_of one
t "the extracted version is inserted" as_user key insert one version.blob
t "the key is complete again" opens one pair pair.{1,2,3,4}
head -c -40 vault/old >vault/cut
t "archive list marks a truncated archive as damaged" refused_text 8 'cut .*damaged or incomplete' archive list "$DIR/vault"

# -- conflicts ------------------------------------------------------------------------------------
t "the old archive is restored into a second keyring" archive restore two vault/old
t "the second keyring creates its own version 4" rotate_and_seal two pair other.4
t "the source is extracted again" as_user key extract one pair --out new.blob
t "the insertion reports the conflict" refused_text 8 "conflict: 'pair@4'" as_user key insert two new.blob
t "the source gets version 5" rotate_and_seal one pair pair.5
t "the source is archived again" archive backup one vault/new
t "the restore reports the conflict" refused_text 8 '"complete": false' archive restore two vault/new --json
copy=$(conflict_copy two pair)
t "one conflict copy has all versions" opens two "$copy" pair.{1,2,3,4,5}
t "the conflict copy's public key encrypts" seal two "$copy" copy.5
t "the source key decrypts the conflict copy's ciphertext" opens one pair copy.5
t "the target's own version still decrypts" opens two pair other.4
reconcile() {
    refused 8 clone two one pair && retire two pair 1 && as_user key destroy two pair && clone one two --all-objects
}
t "the documented steps end the conflict" reconcile
for k in one two; do t "keyring $k decrypts the data of both conflicting versions" opens $k pair pair.{4,5} other.4; done
t "the source has a named key" three_versions one twin
t "one target has a different named key of the same name" as_user key create two twin
t "another target has an ordinary key with the same label" as_user key create three --type aes:256 --label twin
for k in two three; do
    t "the name conflicts in keyring $k" refused_text 8 "conflict: 'twin'" clone one $k twin
    t "the conflict copy decrypts in the target keyring" opens $k "$(conflict_copy $k twin)" twin.{1,2,3}
done
t "a cloned ordinary key conflicts with a named key of its label" refused_text 6 "left out key 'twin'" clone three two twin

# -- a large key ----------------------------------------------------------------------------------
t "a key is created" three_versions three large
t "the key is rotated to 400 versions" "$BUILD/tests/standalone/stored_client" client/ringkeep.conf "$(pin demo)" three rotate large 397
t "version 400 encrypts" seal three large large.400
t "deletion of the large key is allowed" retire three large 1
t "a key too large for a blob is neither extracted nor destroyed" unchanged_by three large refused_text 1 'is too large for one blob' as_user key extract three large --out x --destroy
t "the 400-version key is cloned" clone three two large
t "the clone's first and last versions decrypt" opens two large large.{1,400}
for k in two three; do t "keyring $k creates its own version 401" rotate_and_seal $k large $k.401; done
t "cloning the large key creates a conflict copy" refused_text 8 'large.conflict-' clone three two large
t "the large conflict copy decrypts versions 1, 400 and 401" opens two "$(conflict_copy two large)" large.{1,400} three.401

# -- refused commands -----------------------------------------------------------------------------
t "an LCO is created" as_user role set one lco --new-pin-file "$(pin first)"
t "the LCO changes its initial password" client keyring password one --role lco --pin-file "$(pin first)" --new-pin-file "$(pin demo)"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -keyout ca.key -out ca.crt 2>/dev/null
cat ca.crt ca.key >ca.pem
t "a key is imported with its certificate" as_user key import one ca.pem --label ca
t "a named key may be trimmed" retire one twin 3
refusals() { # WHY ARGUMENT...
    local command
    for command in "destroy one ca" "trim one twin 3" "destroy one twin" "destroy one twin@2"; do
        # shellcheck disable=SC2086
        t "$1, key $command changes nothing" unchanged_by one twin "${@:2}" key $command
    done
}
refusals "for an LCO" refused_text 4 authoriz as_user --role lco
t "an ordinary key is generated" as_user key create one --label owned
t "the ordinary key gets authorization data" as_user key assign one owned --new-key-secret-file "$(pin first)"
t "rotating a key with authorization data is refused and changes nothing" unchanged_by one owned refused_text 1 'authorization data' as_user key rotate one owned

new_approver alice && new_approver bob
t "a rule guards one key" po m1 approval rule key 2 alice.pub,bob.pub one "$(as_user key list one | awk '$2 == "private" && $4 == "ca" { print $1 }')"
t "signing with the guarded key opens an approval request" wait_ok 20 "the rule" asks as_user sign one ca --in ca.crt --out signature
t "an archive reports the guarded key that it omits" refused_text 8 "left out key 'ca'.*approval rule" archive backup one vault/guarded
t "an archive reports the masking key that it omits" refused_text 8 'left out the masking key' archive backup one vault/again
t "an empty keyring joins the domain" domain_keyring four
t "the archive is restored" archive restore four vault/guarded
t "the restored archive contains the unguarded keys" opens four pair pair.{1,5}
t "a clone reports the guarded key that it omits" refused_text 8 "left out key 'ca'.*approval rule" clone one four --all-objects
t "a key is rotated on both sides" eval 'as_user key rotate one twin && as_user key rotate four twin'
t "a rule guards all keys" po m1 approval rule key 2 alice.pub,bob.pub one
t "the keyring-wide rule makes decryption need approval" wait_ok 20 "the rule" asks opens one twin twin.3
t "a conflict copy cannot rename a guarded key" unchanged_by one twin refused_text 8 'cannot get another name' clone four one twin
refusals "without approval" asks as_user
t "one approval covers trimming a key" approved as_user key trim one twin 3
t "one approval covers destroying a key" approved as_user key destroy one twin
t "no object of the destroyed key remains" prints_no twin objects_of one
e2e_finish
