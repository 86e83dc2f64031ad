#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Named keys whose changes were killed between single writes under an earlier release. After the upgrade, applications see what
# docs/reference/named-keys.md says, and repeating each command completes it.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
use_recording unfinished-keys 6
umask 077
t "the member starts" start_recorded
t "its version rises" version_rises
has_objects() { is "$(objects_of demo | grep -cE " $1(@| |$)")" "$2"; }
latest_is() { refused_text 0 "^latest_version +$2$" key show "$1"; }
works() { seal demo "$1" fresh && opens demo "$1" fresh "${@:2}"; } # KEY [FILE...]

for k in created imported destroyed; do t "$k: some of its objects exist" refused_text 0 " $k@" objects_of demo; done
for k in created imported; do t "$k: its use is refused, with the remedy" refused_text 1 "is being $k.*repeat" seal demo $k never; done
t "destroyed: the name has no key" refused 5 seal demo destroyed never
t "another creation completes the first one" refused_text 6 exists key create created
t "the created key works" works created
t "the import is repeated" key import export.json --label imported
t "the imported key has three versions" latest_is imported 3
t "it works" works imported
t "the destruction is repeated" key destroy destroyed
t "no version is left" has_objects destroyed 0

t "the rotated key keeps its previous version" latest_is rotated 3
t "the rotation is repeated" key rotate rotated
t "it takes the version that was stored" has_objects rotated 8
t "every version works" works rotated rotated.{1,2,3}

t "a trimmed version is refused" refused 1 opens demo trimmed trimmed.2
t "the trim is repeated" key trim trimmed 3
t "one version is left" has_objects trimmed 2
t "that version works" works trimmed trimmed.3

for k in undeleted inserted cloned; do
    t "$k: the listing shows the unfinished key" refused_text 0 "^$k .*being restored" key list --keys
    t "$k: its name is not given to another key" refused_text 1 'repeat the command' key create $k
done
t "the undeletion is repeated" key undelete undeleted
t "the insertion is repeated" key insert inserted.blob
t "the clone is repeated" clone origin demo cloned
for k in undeleted inserted cloned; do t "$k: it decrypts its data" works $k $k.{2,3}; done
e2e_finish
