#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Commands that end an activation must warn about it, and status must report a lapsed activation on every member. Also
# runs a backup drill with a keyring's key holders.
# shellcheck disable=SC2034 # read by e2e.sh
CORE=shipped # the core of the drill refuses cheap password hashes
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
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
t "three key holders get PED keys" token_holders alice bob carol
t "a key pair exists" make_key kept
t "auto-activation is turned off" krso --policy auto_activation=0
t "the KRCO is enrolled" enroll krco --keyring demo --pin-file "$(pin demo)"
t "the KRCO is activated" activate
t "the cluster is healthy" healthy

t "a recovery key is created" admin m1 backup key 1 erin --out "$DIR/shares" "${po[@]}"
t "a backup is created" admin m1 backup create --out "$DIR/full"
t_output 0 "private objects were NOT tested" drill --pin-file other.pin
t "the key holders authenticate at the drill's temporary member" drill_with_holders
t "the drill with key holders opens the private key" wait_ok 10 "the result" status_has m1 '2 of 2 objects opened'

t "m2 restarts" restart m2 authorized
t "m1 reports that m2 lost the activation" reports m1 "m2 cannot serve every key: a role's activation"
t "status on m2 suggests role activate" reports m2 "role activate demo krco"
t "the KRCO is activated again" activate
t "reactivation makes the cluster healthy" healthy

t_output 0 "ends all logins and activations" admin m1 smk rollover start --for-cause "${po[@]}" "${co[@]}"
t "status reports the activation lost in a rollover for cause" reports m1 "role activate demo krco"
t "the lapsed role is deactivated" retry_ok 20 "the change" admin m1 role deactivate demo krco
t "deactivation makes the cluster healthy" healthy
t_output 0 "changing the holders ends the keyring's sessions" enroll krco --keyring demo
e2e_finish
