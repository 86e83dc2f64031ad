#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Resets the PO over REST, at a prompt, at a later member and after a restore, and with approval rules and key holders.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/resets.sh
. "$here/tests/lib/resets.sh"
shares=(--share shares/share-1.txt --share shares/share-2.txt)
logs_in() { po "$1" affinity create "group$RANDOM$RANDOM"; }
t "a cluster is up" resets_up
t "it has a recovery key" new_shares shares
t "the PO allows resets" allow on

rest_on() {
    printf '[rest]\nlisten = 127.0.0.1:%s\n' $((BASE + 80)) >>m1/ringkeepd.conf
    stop_member m1 && MEMBERS=1 up && po m1 account create ada admin && po m1 --json account add-token ada | jq -er .token >token
}
api() {
    curl -sS --fail-with-body --noproxy '*' -m 60 --cacert client/ca.crt -H "Authorization: Bearer $(cat token)" \
        -H 'Content-Type: application/json' "https://127.0.0.1:$((BASE + 80))/api/v1/$1" "${@:2}"
}
forget() { rm "$(pin po)" && new_pin po.pin; }
over_rest() {
    forget && { api challenge && api challenge; } >challenges &&
        po m1 --challenges challenges seal po reset "${shares[@]}" >body && api po/reset -d @body && logs_in m1
}
words() { grep -v '^#' "shares/share-$1.txt" | xargs; }
typed() {
    forget && "$here/tests/lib/typist.py" "share 1=$(words 3)" "share 2 of 2=$(words 2)" "PO password=$(<"$(pin po)")" -- \
        "$BUILD/ringkeep" --socket m1/ctl/admin.sock --pins secrets/cores po reset && logs_in m1
}
t "the member restarts with REST" rest_on
t "a reset works over REST" over_rest
t "a reset works with typed shares" typed
in_shell() { forget && admin m1 shell <<<"po reset ${shares[*]} ${po[*]}" && logs_in m1; }
t "a reset works in the shell" in_shell
t "the same REST request does not work again" refused_text 22 'resetting the password.*refused' api po/reset -d @body
t "a request without shares is refused" refused_text 22 'needs the envelopes' api po/reset -d "$(jq 'del(.logins.shares)' body)"
(umask 077 && echo 'po = the forgotten one' >cluster.secrets)
t "the new password never comes from the secrets file" refused_text 2 'use --po-pin-file' \
    setsid -w "$BUILD/ringkeep" --socket m1/ctl/admin.sock po reset "${shares[@]}" --secrets cluster.secrets

new_approver alice && new_approver bob
rule=(po m1 approval rule recovery-key 2 "alice.pub,bob.pub")
t "a rule guards the recovery key" "${rule[@]}"
t "withdrawing needs no approval" allow off
t "allowing needs that rule's approvals" approved allow on
t "a reset mentions the rules" refused_text 0 'cannot remove the existing approval rules' reset_po m1 shares
t "the rule binds the new PO" asks new_shares others
t "the shares do not remove it" refused_text 1 'only its approvers' po m1 approval remove-rule recovery-key "${shares[@]}"
t "the approvers set it again" approved "${rule[@]}"
t "the PO and the shares can then remove it" po m1 approval remove-rule recovery-key "${shares[@]}"

smk_is_new() { [ "$(admin m1 --json smk rollover status | jq -r .phase)" = "ready to end" ]; }
t "the SMK is replaced" po m1 smk rollover start "${co[@]}"
t "the new SMK is in use" wait_ok 30 "the switch" smk_is_new
t "the rollover ends" po m1 smk rollover end
t "a second member starts" fresh_member 2 --policy so_reset=1
t "it joins" join_member m2
t "the later member resets the PO" reset_po m2 shares
t "the first member accepts the password" logs_in m1
t "a backup is taken" admin m1 backup create --out all.rkbackup
t "all members stop" "$here/deploy/down.sh"
forget
t "a new machine starts" fresh_member 3
t "it restores the backup without the PO" admin m3 backup restore all.rkbackup "${shares[@]}" --so-pin-file "$(pin so-m3)" "${co[@]}"
t "the restored cluster resets the PO" reset_po m3 shares
t "it accepts the password" logs_in m3

# shellcheck source=tests/lib/ped.sh
. "$here/tests/lib/ped.sh"
export AT=m3
t "three people have keys" token_holders alice bob carol
t "they take over the PO" enroll po --pin-file "$(pin po)"
t "the shares do not replace key holders" refused_text 1 'PO has key holders' reset_po m3 shares
t "hsm roles shows that" allowed_at m3 no
t "the holders cannot allow it" refused_text 1 'PO has key holders' quorum "alice bob" po allow-reset on --ped po
t "they can withdraw it" quorum "alice bob" po allow-reset off --ped po
e2e_finish
