#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Named keys in an HA group: synchronization, changes through the group, deletion protection and conflicts.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" && umask 077 || exit
for k in one two; do t "keyring $k joins a domain" domain_keyring $k; done
t "the first keyring gets a key with three versions" three_versions one orders
t "the key is extracted into a blob" as_user key extract one orders --out orders.blob
t "a new group says that it keeps the password" refused_text 0 \
    "ringkeep: note: applications keep the password in locked memory to log in to a cluster that returns; 'ringkeep hagroup recover both automatic' turns that off" \
    as_user hagroup create both one two
t "the other keyring has every version" opens two orders orders.{1,3}
t "the second keyring can insert the first one's blob" as_user key insert two orders.blob
t "the group enforces a key's deletion protection" refused_text 1 'deletion' as_user key destroy both orders
t "the group enforces deletion protection for a single version" refused_text 1 'deletion' as_user key destroy both orders@2
t "the group rotates the key" rotate_and_seal both orders orders.4
t "the minimum decryption version is raised at the second member" as_user key config two orders --min-decryption 2
t "the group enforces one member's minimum version immediately" refused_text 1 'too old' opens both orders orders.1
t "a settings change through the group merges the members' settings" as_user key config both orders --min-encryption 2
t "the group trims the key" as_user key trim both orders 2
versions() { as_user key list "$1" | grep -oP 'orders@\K[0-9]+' | sort -u | xargs; }
t "each member keeps three of the four versions" is "$(versions one), $(versions two)" "2 3 4, 2 3 4"
t "the first member is unavailable" away one
t "the group decrypts while a member is unavailable" opens both orders orders.4
refuses() { ! "${@:2}" >refusal 2>&1 && cat refusal && grep -qE "$1" refusal; }
t "the group refuses to rotate while a member is unavailable" refuses 'needs every member.*one@0' as_user key rotate both orders
t "the member returns" back one
t "the group members agree after the outage" as_user hagroup list both --check

for k in one two; do t "keyring $k creates its own version 5" rotate_and_seal $k orders $k.5; done
t "the group refuses to rotate a key with conflicting versions" refuses conflict as_user key rotate both orders
t "synchronization reports the conflict" refused_text 8 'conflict.*orders@5' as_user hagroup synchronize both
t "the group decrypts the data of both conflicting versions" opens both orders {one,two}.5
delete() { as_user key config "$1" orders --deletion allow && as_user key destroy "$1" orders; }
resolve() { as_user hagroup remove both two && delete two && as_user hagroup add both two; }
t "the documented steps end the conflict" resolve
t "both versions' data decrypts after the conflict is resolved" opens two orders {one,two}.5
t "the key is deleted through a real slot" delete two
t "the group reuses the deleted key's name" as_user key create both orders --type ec:P-256
t "the group deletes the new key" delete both
t "the group members agree after the deletions" as_user hagroup list both --check

t "a key is made through a real slot" three_versions one invoices
t "the group is synchronized" as_user hagroup synchronize both
t "synchronization has copied the key" opens two invoices invoices.{1,3}
t "a member becomes a standby" as_user hagroup standby both two on
t "the group lists only that member as a standby" is "$(as_user hagroup list both | grep -oE 'standby +\w+' | xargs)" "standby two"
e2e_finish
