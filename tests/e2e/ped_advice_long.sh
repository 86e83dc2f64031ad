#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Whatever ends an activation says so, status reports it on every member, and a drill tests a keyring with its holders.
# shellcheck disable=SC2034 # read by e2e.sh
CORE=shipped # the core of the drill refuses cheap password hashes
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)")
activate() { quorum "alice bob" role activate demo krco --new-pin-file other.pin; }
reports() { wait_ok 20 "the problem" refused_text 8 "$2" admin "$1" status --check; }
healthy() { wait_ok 20 "health" admin m1 status --check; }
drill() { admin m1 backup drill "$DIR/full" --share shares/share-1.txt --keyring demo "$@"; }
drill_with_holders() {
    local line name options
    drill --ped krco 2>&1 | while read -r line; do
        echo "$line"
        [[ $line != --socket* ]] || read -ra options <<<"$line"
        [[ $line =~ ped\ present\ ([0-9a-f]{32}) ]] || continue
        for name in alice bob; do
            ringkeep ped present "${BASH_REMATCH[1]}" --holder-key "$name.ped" "${unlock[@]}" --yes "${options[@]}" </dev/null ||
                ringkeep ped cancel "${BASH_REMATCH[1]}" "${options[@]:0:2}"
        done
    done
    return "${PIPESTATUS[0]}"
}
MEMBERS=2 t "two members are up" up
t "holders have keys" token_holders alice bob carol
t "a key pair exists" make_key kept
t "activations end with a restart" krso --policy auto_activation=0
t "the KRCO is enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
t "and activated" activate
t "the cluster is healthy" healthy

t "a recovery key is created" admin m1 backup key 1 erin --out "$DIR/shares" "${po[@]}"
t "and a backup" admin m1 backup create --out "$DIR/full"
says 0 "private objects were NOT tested" drill --pin-file other.pin
t "the holders answer at the temporary member" drill_with_holders
t "with them the drill opens the private key" wait_ok 10 "the result" status_has m1 '2 of 2 objects opened'

t "m2 restarts" restart m2 authorized
t "m1 reports the lapse" reports m1 "m2 cannot serve every key: a role's activation"
t "m2 names the remedy" reports m2 "role activate demo krco"
t "which is applied" activate
t "and works" healthy

says 0 "ends all logins and activations" admin m1 smk rollover start --for-cause "${po[@]}" "${co[@]}"
t "status reports that lapse too" reports m1 "role activate demo krco"
t "the role is deactivated instead" retry_ok 20 "the change" admin m1 role deactivate demo krco
t "which also restores health" healthy
says 0 "changing the holders ends the keyring's sessions" enroll krco --keyring demo
e2e_finish
