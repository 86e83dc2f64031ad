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
cd "$DIR" && umask 077 || exit
t "0.6.0 is built" release_build "$LAST_RELEASE" programs
released=$(release_tree "$LAST_RELEASE")/build/dev
old() { BUILD=$released BIN=$released "$@"; }
t "a cluster of 0.6.0 is up" old returns_up 8
t "it sets the hold" old po m1 account define-role cluster-version-hold status
t "it is upgraded" restart_alone
interrupted() { # KEY ARGUMENT...: kills the command once a version has arrived
    local n
    for ((n = 1; n < 999; n++)); do
        traced "signal=KILL:when=$n" "${@:2}"
        ! objects_of demo | grep -E "$1@.( |$)" || break
    done
    refused_text 0 "^$1 .*being restored" key list --keys
}
keys=(undeleted inserted undeleted_old inserted_old)
for k in "${keys[@]}"; do
    t "$k: a key has a retired version" retired_key demo "$k"
    t "$k: it is extracted and destroyed" key extract "$k" --out "$k.blob" --destroy
done
repeat() { if [[ $1 == undeleted* ]]; then "${@:2}" key undelete demo "$1"; else "${@:2}" key insert demo "$1.blob"; fi; } # KEY RUNNER...
for k in "${keys[@]}"; do t "$k: its return is interrupted" repeat "$k" interrupted "$k"; done
t "other keys exist" eval 'retired_key demo other && key generate --type aes:256 --label plain'
before=$(objects_of demo)
t "the member returns to 0.6.0" old restart_alone
#EXPLORE
for c in "list --keys" deleted "show undeleted" "create undeleted" "rotate inserted" "destroy inserted" "destroy undeleted" "destroy inserted@2" "undelete undeleted" "insert inserted.blob" "destroy plain" "list --objects"; do echo "## $c"; old key $c; echo "exit $?"; done 2>&1
old seal demo inserted x; old opens demo inserted inserted.3
#END
t "0.6.0 uses the other keys" old opens demo other other.{2,3}
for k in undeleted inserted; do
    t "$k: this release's command line completes it on 0.6.0's member" repeat $k as_user
    t "$k: 0.6.0 decrypts its data" old opens demo $k $k.{2,3}
done
e2e_finish
