#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The cluster's grace period for new keyrings: every way to set it and to create a keyring, a restore, and a cluster whose
# version is too low. key_undelete.sh shows its effect on a key.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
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
quietly() { "$@" 2>warnings && no_match grace warnings; }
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
t "app add takes it" quietly gives web 9 officer app add web
t "the gateway's setup takes it" gives transit 9 "$BUILD/ringkeep-gateway" setup --config gateway/gateway.conf \
    --address "127.0.0.1:$((8200 + BASE))" --socket m1/ctl/admin.sock "${secrets[@]}"
t "a keyring's own policy takes precedence" gives own 2 create keyring create own --policy key_grace_days=2
t "a policy of 0 does too, with a warning" refused_text 0 '^ringkeep: warning: without a grace period' \
    gives none-1 0 create keyring create none --count 1 --policy key_grace_days=0
overridden() { echo "overrides the cluster's setting.* policy set --keyring '$1' --policy key_grace_days=9; for later keyrings, remove that 0$"; }
t "a template is exported from that keyring" rk m1 policy export --keyring none-1 --out none.policy
t "keyring create names the template as the cause" refused_text 0 "$(overridden copy)" \
    gives copy 0 create keyring create copy --policy-template none.policy
warns_once() { "${@:2}" 2>warnings && is "$(grep -c "^ringkeep: warning: keyring $1: without a grace period" warnings)" 1; }
t "a dry run of app add warns" warns_once old officer app add old --policy-template none.policy --dry-run
t "a real run warns once" warns_once once officer app add once --policy-template none.policy
t "app add names the cause too" refused_text 0 "^ringkeep: warning: keyring old: .*$(overridden old)" \
    gives old 0 officer app add old --policy-template none.policy
t "the named command adds the grace period" gives old 9 "$BUILD/ringkeep" policy set --keyring old --policy key_grace_days=9 \
    --config old/ringkeep.conf --pin-file old.officer.pin

# -- the ways to set it --
declare_grace() { # declare_grace DAYS KEYRING
    printf '[cluster]\nsecrets = cluster.secrets\nkey_grace_days = %s\n[member m1]\nsocket = m1/ctl/admin.sock\n' "$1" >wanted.conf
    printf '[keyring %s]\ninitial_pin_file = first.pin\n' "$2" >>wanted.conf
    "$BUILD/ringkeep" apply wanted.conf "${@:3}"
}
t "a dry run of apply lists the step" refused_text 0 'would run cluster key-grace: 4' declare_grace 4 declared --dry-run
t "a dry run warns if the declaration removes the setting" warns_once declared declare_grace 0 declared --dry-run
t "they change nothing" setting_is 9
t "apply sets it before it creates a keyring" quietly gives declared 4 declare_grace 4 declared
t "a second run has no step" refused_text 0 '"changed": false' declare_grace 4 declared --json
t "an earlier keyring keeps its period" days_are plain 9
in_shell() { rk m1 shell <<<"$1"; }
t "the shell removes the setting" in_shell "cluster key-grace 0 ${secrets[*]}"
t "a dry run does not warn if the declaration sets it" quietly declare_grace 4 bare --dry-run
t "app add then gives seven days" quietly gives later 7 officer app add later
t "it warns of a template's 0" refused_text 0 'template have key_grace_days=0.*remove that 0, and run: ringkeep cluster key-grace 7$' \
    gives older 0 officer app add older --policy-template none.policy
t "apply warns of a keyring without one" refused_text 0 '^ringkeep: warning: keyring bare: .*the cluster sets none.*cluster key-grace 7$' \
    gives bare 0 declare_grace 0 bare
t "a second run does not" quietly declare_grace 0 bare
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
t "a new keyring still takes the setting" gives restored 6 create keyring create restored

# -- an older cluster version --
held() { lose m1 && BIN=$BUILD/tests/version9 MEMBERS=1 up && po m1 cluster hold && restart_alone; }
t "an upgraded cluster is held" held
t "the command names the remedy" refused_text 1 'this setting needs cluster version 10.*cluster finalize' \
    admin m1 cluster key-grace 7 --co-pin-file "$(pin co)"
(umask 077 && rm cluster.secrets && echo "co = $(cat "$(pin co)")" >cluster.secrets)
t "apply refuses it" refused_text 1 'new keyrings needs cluster version 10' declare_grace 7 early
t "apply has created nothing" prints_no early admin m1 keyring list
t "the hold ends" po m1 cluster finalize
t "apply then succeeds" gives early 7 declare_grace 7 early
e2e_finish
