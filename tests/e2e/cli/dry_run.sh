#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every destructive command has a dry run that changes nothing, on the command line, in the shell and
# over REST. No option or field is ignored silently, and `keyring create` obeys --policy.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
MEMBERS=2 t "two members are up" up
po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)") demo=(--pin-file "$(pin demo)")
URL=https://127.0.0.1:$((8443 + BASE))/api/v1
(umask 077 && echo the-first-password >"$DIR/first")
fill() {
    printf '[rest]\nlisten = 127.0.0.1:%s\n' $((8443 + BASE)) >>"$DIR/m1/ringkeepd.conf"
    stop_member m1 && start_member m1 && wait_ok 60 "m1" member_is m1 authorized && mkdir "$DIR/safe" &&
        client key create demo --type ec:P-256 --label k --id 01 "${demo[@]}" &&
        client role set demo cu "${demo[@]}" --new-pin-file "$DIR/first" &&
        admin m1 affinity create north "${po[@]}" && admin m1 affinity add north m1 "${po[@]}" &&
        admin m1 account define-role viewer status "${po[@]}" && admin m1 account create rita admin "${po[@]}" &&
        admin m1 --json account add-token rita "${po[@]}" >"$DIR/token" &&
        admin m1 smk backup "$DIR/safe/one" "${po[@]}" &&
        admin m1 backup schedule 0 && admin m1 backup key 1 alice --out "$DIR/shares" "${po[@]}" && admin m1 backup create
}
t "one object of every deletable kind is created" fill
state() {
    local list
    for list in "keyring list" "client list" "keyring clients demo" "affinity list" "account list" "account roles" "backup list" \
        "smk list $DIR/safe" "hsm roles"; do
        # shellcheck disable=SC2086
        admin m1 $list
    done
    admin m1 --json member list | json '[r["name"] for r in d["rows"]]'
    client keyring roles demo && client key list demo "${demo[@]}"
}
state >"$DIR/before" 2>&1
would() { # would PATTERN COMMAND...: the dry run succeeds without a prompt and prints PATTERN
    refused_text 0 "^would .*$1" "${@:2}" --dry-run </dev/null
}
t "a dry run of keyring delete states the grace period" would "demo and its 2 objects.*recovered for 7 days" admin m1 keyring delete demo delete
t "a dry run of keyring unassign names client and keyring" would "demo-client from using keyring demo" admin m1 keyring unassign demo demo-client
t "a dry run of client revoke says that it is permanent" would "demo-client permanently" admin m1 client revoke demo-client "${po[@]}"
t "a dry run of member remove says that keys are erased" would "m2 .*erase its keys" admin m1 member remove m2 "${po[@]}"
t "a dry run of member remove --for-cause warns about the SMK" would "m2 .*keep the SMK" admin m1 member remove m2 --for-cause
t "a dry run of member delete refuses a running member" refused_text 1 "is still running" admin m1 member delete m2 --dry-run
t "a dry run of affinity delete names the group" would north admin m1 affinity delete north
t "a dry run of affinity remove names member and group" would "m1 from affinity group north" admin m1 affinity remove north m1
t "a dry run of affinity remove refuses a member outside the group" refused 5 admin m1 affinity remove north m2 --dry-run
t "a dry run of account delete names the account" would "account rita" admin m1 account delete rita
t "a dry run of account remove-key names the account" would "from account rita" admin m1 account remove-key rita "$(json 'd["id"]' <"$DIR/token")"
t "a dry run of account delete-role names the role" would viewer admin m1 account delete-role viewer
t "a dry run of backup delete describes the deletion" would "delete the backup" admin m1 backup delete "$(admin m1 --json backup list | json 'd["rows"][0]["backup"]')"
t "a dry run of hsm zeroize mentions the SMK" would "the SMK" admin m1 hsm zeroize zeroize --so-pin-file "$(pin so-m1)"
t "a dry run of hsm factory-reset mentions the policies" would "the policies" admin m1 hsm factory-reset
t "a dry run of smk delete names the backup" would "safe/one" admin m1 smk delete "$DIR/safe/one"
t "a dry run of key destroy names the private key" would "private key" client key destroy demo 01 "${demo[@]}"
t "a dry run of role remove names the role" would "role cu" client role remove demo cu "${demo[@]}"
t "a dry run refuses a keyring that does not exist" refused 5 admin m1 keyring delete nope destroy --dry-run
in_shell() { admin m1 shell <<<"$1"; }
t "a dry run works in the interactive shell" refused_text 0 "^would delete" in_shell "keyring delete demo delete --dry-run --co-pin-file $(pin co)"

t "a command that has no dry run refuses --dry-run" refused_text 2 "has no option --dry-run" admin m1 affinity create south --dry-run "${po[@]}"
t "the interactive shell refuses an unsupported option" refused_text 2 "has no option --label" in_shell "affinity create south --label x --po-pin-file $(pin po)"
t "ringkeep seal refuses an unsupported option" refused_text 2 "has no option --dry-run" admin m1 seal affinity create south --dry-run "${po[@]}"
t "a list refuses a filter that it would ignore" refused_text 2 "keyring list has no option --label" admin m1 keyring list --label x

post() { # post PATH BODY
    curl -s --noproxy '*' --max-time 60 --cacert "$DIR/client/ca.crt" -H "Authorization: Bearer $(json 'd["token"]' <"$DIR/token")" \
        -H 'Content-Type: application/json' --data-binary "$2" -w '%{http_code}\n' "$URL/$1" | tr -d '\n'
}
sealed() { admin m1 seal keyring delete demo delete "${co[@]}" | json "json.dumps({**d, $1})"; }
t "a dry run works over REST" refused_text 0 '"would": "delete.*200$' post keyring/delete "$(sealed '"dry_run": True')"
t "REST refuses a misspelled field" refused_text 0 "does not take 'dryrun'.*400$" post keyring/delete "$(sealed '"dryrun": True')"
t "REST refuses a POST argument in the URL" refused_text 0 'not in the URL.*400$' post 'keyring/delete?dry_run=true' "$(sealed '')"
t "REST refuses 'client' and 'clients' together" refused_text 0 "either 'client' or 'clients'.*400$" \
    post keyring/assign '{"keyring": "demo", "client": "a", "clients": "b"}'
unchanged() { state 2>&1 | diff "$DIR/before" -; }
t "the dry runs and refused commands changed nothing" unchanged

create() { admin m1 keyring create "$@" "${co[@]}" --password-pin-file "$DIR/first"; }
has() { is "$(admin m1 --json policy list "$1" | json "[r['value'] for r in d['rows'] if r['name'] == '$2'][0]")" "$3"; }
obeys() { create one --policy strict=2 && has one strict 2; }
t "keyring create obeys --policy" obeys
obeys_many() { create many --count 2 --policy strict=2 && has many-2 strict 2; }
t "keyring create --count obeys --policy" obeys_many
printf '[keyring]\n52 = 1\n53 = 9\n' >"$DIR/template"
overrides() { create both --policy-template "$DIR/template" --policy strict=2 && has both strict 2 && has both max_stale 9; }
t "--policy overrides a template" overrides

# -- the same commands without --dry-run --
t "account keys lists the token" is "$(admin m1 --json account keys rita | json '[r["id"] for r in d["rows"]]')" "['$(json 'd["id"]' <"$DIR/token")']"
t "account roles lists the custom role" refused_text 0 '^viewer +status' admin m1 account roles
t "the custom role is deleted" admin m1 account delete-role viewer "${po[@]}"
t "the deleted role is not listed" prints_no viewer admin m1 account roles
backup=$(admin m1 --json backup list | json 'd["rows"][0]["backup"]')
t "REST keeps the last backup" refused_text 0 'CONFIRM.*the last backup.*409$' post backup/delete "{\"backup\": \"$backup\"}"
t "another name does not confirm it" refused_text 0 'does not name this backup.*409$' post backup/delete "{\"backup\": \"$backup\", \"confirm\": \"\"}"
t "its name deletes the backup" refused_text 0 '200$' post backup/delete "{\"backup\": \"$backup\", \"confirm\": \"$backup\"}"
t "the deleted backup's file is gone" prints_nothing find "$DIR/m1/backup" -name '*.rkbackup'
t "the SMK backup is deleted" admin m1 smk delete "$DIR/safe/one" --confirm one
t "the deleted SMK backup's file is gone" test ! -e "$DIR/safe/one"
most_keyrings() { admin m2 --json policy list | json '[r["value"] for r in d["rows"] if r["name"] == "keyrings"][0]'; }
t "an HSM policy is changed" admin m2 policy set --policy keyrings=50 --so-pin-file "$(pin so-m2)"
t "the core is reset" admin m2 hsm factory-reset factory-reset --so-pin-file "$(pin so-m2)"
is_uninitialized() { is "$(admin m2 --json status | json 'd["state"]')" uninitialised; }
t "the reset core is uninitialized" wait_ok 20 "m2" is_uninitialized
t "the reset core has the default policy" is "$(most_keyrings)" 35000
e2e_finish
