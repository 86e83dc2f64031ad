#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A named key is left unfinished at cluster version 8, and the cluster returns to the real 0.6.0.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/key_returns.sh
. "$here/tests/lib/key_returns.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/stopper.sh
. "$here/tests/lib/stopper.sh"
cd "$DIR" && umask 077 || exit
t "0.6.0 is built" release_build fb4f5ef4 programs
released=$(release_tree fb4f5ef4)/build/dev
old() { BUILD=$released BIN=$released "$@"; }
t "a cluster of 0.6.0 is up" old returns_up 8
t "it sets the hold" old po m1 account define-role cluster-version-hold status
t "it is upgraded" restart_alone
t "commands can be interrupted" build_stopper
for k in undeleted inserted other; do t "key $k has a retired version" retired_key demo $k; done
for k in undeleted inserted; do t "key $k is extracted and destroyed" key extract $k --out $k.blob --destroy; done
t "a plain key exists" key create --type aes:256 --label plain
undeletion=(key undelete demo undeleted) insertion=(key insert demo inserted.blob)
interrupted() { # KEY WRITES ARGUMENT...: kills the command that many writes before its last
    local n
    n=$(count_writes "${@:3}") && key destroy "$1" && killed_at_write $((n - $2)) "${@:3}" && objects_of demo | grep "$1@3" &&
        refused_text 0 "^$1 .*being restored" key list --keys
}
t "an undeletion is interrupted" interrupted undeleted 4 "${undeletion[@]}"
t "an insertion is interrupted" interrupted inserted 0 "${insertion[@]}"
before=$(objects_of demo)

t "the member returns to 0.6.0" old restart_alone
t "0.6.0 uses other keys" old opens demo other other.{2,3}
for k in undeleted inserted; do
    t "$k: 0.6.0 lists the problem" refused_text 0 "^$k .*settings unreadable" old key list --keys
    t "$k: it does not encrypt with the retired version" refused_text 1 'newer release' old seal demo $k never
    for c in create rotate destroy; do t "$k: it refuses to $c the key" refused_text 1 'newer release' old key $c $k; done
done
t "it cannot complete the undeletion" refused_text 1 'unsupported format' old as_user "${undeletion[@]}"
t "it cannot complete the insertion" refused_text 8 'newer client' old as_user "${insertion[@]}"
t "it destroys no plain key meanwhile" refused_text 1 'unsupported format' old key destroy plain
t "nothing has changed" is "$(objects_of demo)" "$before"
t "this release's command line completes the undeletion" as_user "${undeletion[@]}"
t "it completes the insertion" as_user "${insertion[@]}"
for k in undeleted inserted; do t "$k: 0.6.0 decrypts its data" old opens demo $k $k.{2,3}; done
t "0.6.0 destroys plain keys again" old key destroy plain
e2e_finish
