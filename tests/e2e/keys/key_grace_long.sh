#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The cluster's grace period for new keyrings: every way to set it and to create a keyring, a restore, and the upgrade of
# a keyring that has none. key_undelete.sh shows its effect on a key.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/setup.sh
. "$here/tests/lib/setup.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
(umask 077 && echo the-first-password >first.pin)
secrets=(--secrets cluster.secrets)
officer() { rk m1 "$@" "${secrets[@]}"; }
create() { officer "$@" --password-pin-file first.pin; }
days_are() { is "$(rk m1 --json policy list "$1" | json "[r['value'] for r in d['rows'] if r['name'] == 'key_grace_days'][0]")" "$2"; }
gives() { "${@:3}" && days_are "$1" "$2"; } # gives KEYRING DAYS COMMAND..
setting_is() { is "$(field "${2:-m1}" key_grace_days status)" "$1"; }

# -- setup --
t "setup refuses a period that is no number" refused_text 2 'key-grace-days takes a number' set_up m1 --key-grace-days 7d
t "it has written nothing" test ! -e m1
t "setup creates a cluster with the setting" set_up m1 --key-grace-days 9 --secrets-out cluster.secrets --invites 1
t "a joining member refuses the option" refused_text 2 'takes the grace period from its cluster' \
    set_up m2 "$(invite)" --key-grace-days 3 "${secrets[@]}"
t "a member joins" set_up m2 "$(invite)" "${secrets[@]}"
t "it has the setting" setting_is 9 m2

# -- the ways to create a keyring --
t "keyring create takes it" gives plain 9 create keyring create plain --policy strict=1
t "keyring create --count takes it" gives many-2 9 create keyring create many --count 2
t "partition create takes it" gives shop 9 create partition create shop --size 64K
t "app add takes it" gives web 9 officer app add web
t "the gateway's setup takes it" gives transit 9 "$BUILD/ringkeep-gateway" setup --config gateway/gateway.conf \
    --address "127.0.0.1:$((8200 + BASE))" --socket m1/ctl/admin.sock --pin-file first.pin "${secrets[@]}"
t "a keyring's own policy takes precedence" gives own 2 create keyring create own --policy key_grace_days=2
t "a policy of 0 does too" gives none-1 0 create keyring create none --count 1 --policy key_grace_days=0
t "a template is exported from that keyring" rk m1 policy export --keyring none-1 --out none.policy
t "it passes the choice on" gives copy 0 create keyring create copy --policy-template none.policy
sed '1s/template 2:/template:/' none.policy >earlier.policy
t "the 0 in an export of 1.0.0 is no choice" gives old 9 officer app add old --policy-template earlier.policy

# -- the ways to set it --
declare_grace() { # declare_grace DAYS KEYRING
    printf '[cluster]\nsecrets = cluster.secrets\nkey_grace_days = %s\n[member m1]\nsocket = m1/ctl/admin.sock\n' "$1" >wanted.conf
    printf '[keyring %s]\ninitial_pin_file = first.pin\n' "$2" >>wanted.conf
    "$BUILD/ringkeep" apply wanted.conf "${@:3}"
}
t "a dry run of apply lists the step" refused_text 0 'would run cluster key-grace: 4' declare_grace 4 declared --dry-run
t "it changes nothing" setting_is 9
t "apply sets it before it creates a keyring" gives declared 4 declare_grace 4 declared
t "a second run has no step" refused_text 0 '"changed": false' declare_grace 4 declared --json
t "an earlier keyring keeps its period" days_are plain 9
in_shell() { rk m1 shell <<<"$1"; }
t "the shell removes the setting" in_shell "cluster key-grace 0 ${secrets[*]}"
t "app add then gives seven days" gives later 7 officer app add later
t "apply does too" gives bare 7 declare_grace 0 bare
with_rest() {
    printf '[rest]\nlisten = 127.0.0.1:%s\n' $((8443 + BASE)) >>m1/ringkeepd.conf
    stop_member m1 && start_member m1 && wait_ok 60 m1 eval '[ "$(field m1 state status)" = authorized ]' &&
        officer account create rita operator && officer --json account add-token rita >token
}
t "an account can use REST" with_rest
post() {
    officer seal "${@:2}" >body && curl -fsS --noproxy '*' --max-time 60 --cacert web/ca.crt -H 'Content-Type: application/json' \
        -H "Authorization: Bearer $(json 'd["token"]' <token)" --data-binary @body "https://127.0.0.1:$((8443 + BASE))/api/v1/$1"
}
t "REST sets it" post cluster/key-grace cluster key-grace 6
t "a keyring from REST takes it" gives rest 6 post keyring/create keyring create rest --password-pin-file first.pin

# -- a restore --
t "a backup is taken" eval 'officer backup key 1 alice --out shares && rk m1 backup create --out all.rkbackup'
t "both members are lost" eval 'lose m2 && lose m1'
t "the cluster is restored" set_up m1 --restore all.rkbackup --share shares/share-1.txt "${secrets[@]}"
t "the keyring that chose 0 keeps it" days_are none-1 0
t "a new keyring still takes the setting" gives restored 6 create keyring create restored

# -- an upgrade --
held() { lose m1 && BIN=$BUILD/tests/older MEMBERS=1 up && wait_ok 30 "version 10" version_is "10 no" && po m1 cluster hold && restart_alone; }
t "an upgraded cluster is held" held
demo_days() { is "$(admin m1 --json policy list demo | jq '.rows[] | select(.name == "key_grace_days") | .value')" "$1"; }
undeletes() { make_key "$1" && client key destroy demo "$1" --pin-file "$(pin demo)" && client key undelete demo "$1" --pin-file "$(pin demo)"; }
t "its keyring has no grace period" eval 'krso --policy key_grace_days=0 && demo_days 0 && refused 5 undeletes early'
t "the hold ends" eval 'po m1 cluster finalize && wait_ok 30 "version 11" version_is "11 no"'
t "the keyring keeps a destroyed key at once" eval 'undeletes late && demo_days 7'
t "another policy change leaves that" eval 'krso --policy ticket_hours=24 && undeletes later && demo_days 7'
t "the KRSO turns it off again" refused_text 0 'policy 59: 7 -> 0' krso --policy key_grace_days=0
t "that stays" eval 'restart_alone && demo_days 0 && refused 5 undeletes last'
e2e_finish
