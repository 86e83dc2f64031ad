#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Cloning, extraction and destruction apply to all versions of a named key, and a conflict keeps both keys.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" && umask 077 || exit
for k in one two; do t "keyring $k joins a domain" domain_keyring $k; done
t "a key has three versions" three_versions one orders
t "one version is cloned" clone one two orders@2
t "the cloned version decrypts" opens two orders orders.2
t "a version that was not cloned cannot decrypt" refused 1 opens two orders orders.1
t "the key is cloned" clone one two orders
t "every version decrypts" opens two orders orders.{1,2,3}

first=$(as_user key list one | awk '$4 == "orders" { print $1 }')
for command in "destroy one orders@2" "destroy one $first" "extract one orders --out blob --destroy"; do
    # shellcheck disable=SC2086
    t "deletion protection stops key ${command/$first/ID}" unchanged_by one orders refused_text 1 'deletion allow' as_user key $command
done
t "the source allows deletion" as_user key config one orders --deletion allow
t "a repeated clone updates the settings" clone one two --all-objects
t "the target's key is extracted and destroyed" as_user key extract two orders --out blob --destroy --confirm orders
t "no part of the extracted key remains" prints_nothing objects_of two
t "the blob is inserted" as_user key insert two blob
t "every inserted version decrypts" opens two orders orders.{1,2,3}

for k in one two; do t "keyring $k creates its own version 4" rotate_and_seal $k orders $k.4; done
t "a file from a conflicting version is reported as using a different key" refused_text 1 'different key' opens two orders one.4
t "a clone reports the conflict" refused_text 8 "warning: conflict: 'orders@4'.*orders.conflict-" clone one two --all-objects
t "repeating a conflicting clone adds no object" unchanged_by two orders refused_text 8 conflict clone one two orders
t "the key's name decrypts files from both conflicting versions" opens two orders {one,two}.4
t "the conflict copy decrypts all of the source's files" opens two "$(conflict_copy two orders)" orders.1 one.4
e2e_finish
