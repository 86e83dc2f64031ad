#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Jobs repeat a wrong HSM SO password and wrong authorization data on three members, and keep nobody out. Different guesses
# cause delays, and destroy nothing unless a member has the policy luna_lockout.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stale.sh
. "$here/tests/lib/stale.sh"
cd "$DIR" || exit 1
port() { echo $((9400 + BASE + 10 * ${1#m})); }
metric() { curl -s --noproxy '*' "http://127.0.0.1:$(port "$1")/metrics" | grep -Fx "ringkeep_$2"; }
publishes() { wait_ok 20 "$2 at $1" metric "$@"; }
advises() { wait_ok 20 "$2 at $1" status_has "$@"; }

t "a cluster of three is up" up
printf '\n[monitoring]\nlisten = 127.0.0.1:%s\n' "$(port m3)" >>m3/ringkeepd.conf && kill -HUP "$(member_pid m3)"
clients_at m1 m2 m3
secret right.data the-data-of-this-year && secret old.data the-data-of-last-year && secret staging.data the-data-of-staging
secret old.secrets 'so = the-password-of-last-year' && secret staging.secrets 'so = the-password-of-staging'

# -- quotes and comments in the secrets file --
so=$(cat "$(pin so-m1)")
while IFS='|' read -r value cause; do
    secret edited.secrets "so = ${value/PASSWORD/$so}"
    t "the message names the cause for $value" refused_text 4 "'so' in the secrets file edited.secrets $cause" so_login m1 --secrets edited.secrets
    t "the correct password works after $value" so_login m1 --so-pin-file "$(pin so-m1)"
done <<'END'
"PASSWORD"|is enclosed in quotes
“PASSWORD”|is enclosed in quotes
PASSWORD  # changed in March|ends with a comment
'PASSWORD' ; changed in March|has quotes and a comment
END
secret quoted.pin '"quotes # and all"' && secret quoted.secrets 'so = "quotes # and all"'
t "a password may have quotes and a number sign" admin m1 hsm password --so-pin-file "$(pin so-m1)" --new-pin-file quoted.pin
t "the secrets file gives it as it is" prints_no note: so_login m1 --secrets quoted.secrets

# -- two jobs with stale files --
t "the key is created" owned_key release
t "wrong data says what is left" refused_text 4 '9 attempts left, then further attempts are delayed' sign_with m1 release old.data
t "other wrong data counts too" refused_text 4 '; 8 attempts left' sign_with m1 release staging.data
night() {
    local m file
    for m in m1 m2 m3; do
        for file in old staging; do
            refused_text 4 'left, then further attempts are delayed' so_login $m --secrets $file.secrets &&
                refused_text 4 'not counted' sign_with $m release $file.data || return
        done
    done
}
t "the jobs fail on every member" repeat 2 night
t "a member restarts" restart_all m3
t "the jobs keep failing" repeat 2 night
t "a spared attempt says so" refused_text 4 '1 attempt left.*has refused this password before' so_login m3 --secrets old.secrets
t "key show has the attempts left" refused_text 0 '^tries_left +8$' at_member m2 key show demo release
t "the key signs with its data" sign_with m3 release right.data
t "the correct HSM SO password works" so_login m2 --so-pin-file "$(pin so-m2)"

# -- new data forgets the refusals --
t "another key is created" owned_key rotated
t "it refuses data" refused 4 sign_with m1 rotated old.data
t "it gets new data" at_member m1 key assign demo rotated --key-secret-file right.data --new-key-secret-file staging.data
t "the earlier refusal counts again" refused_text 4 'password; 9 attempts left' sign_with m1 rotated old.data

# -- different guesses --
guess() { secret guess.data "guess-number-$1" && sign_with "m$(($1 % 3 + 1))" release guess.data; }
nine_guesses() {
    local n
    for n in 1 2 3 4 5 6 7 8 9; do
        refused_text 4 "password; $((10 - n)) attempts? left" guess $n && refused_text 4 "not counted" guess 1 || return
    done
}
until_refused() { # until_refused TEXT COMMAND...: a slow machine can outlast the first delays
    local n
    for n in {11..16}; do refused_text 4 "$1" "${@:2}" "$n" && return; done
    return 1
}
t "different guesses each cost an attempt" nine_guesses
t "the tenth of the different guesses starts a delay" refused_text 4 'next attempt in 2 seconds' guess 10
t "different guesses must wait at every member" until_refused 'is delayed.*next attempt in' guess
t "key show has no lock" refused_text 0 '^locked +no$' at_member m3 key show demo release
t "the delay ends although a job repeats its data" wait_ok 60 "the delay" refused_text 4 'not counted' guess 1
t "the right data works" sign_with m1 release right.data

so_guess() { secret guess.pin "guess-number-$1" && so_login m3 --so-pin-file guess.pin; }
t "the last free guess announces the delay" until_refused 'password; further attempts are delayed' so_guess
t "different guesses delay the HSM SO" until_refused ': [0-9]+ seconds' so_guess
t "the core keeps its keys" sign_with m3 release right.data
so_may_try() { admin m3 --json hsm roles | jq -e '.rows[] | select(.role == "hsm-so") | .wait_s == 0'; }
t "that delay ends" wait_ok 60 "the delay" so_may_try
t "the right password works" so_login m3 --so-pin-file "$(pin so-m3)"

# -- luna_lockout --
t "a member gets the policy" admin m3 policy set --policy luna_lockout=1 --so-pin-file "$(pin so-m3)"
t "it announces the erasure" wait_ok 20 "the policy" refused_text 0 'zeroizes this core' admin m3 hsm roles
t "repeated data counts there" repeat 9 refused 4 sign_with m3 release old.data
t "the tenth failure locks the key there" refused_text 4 'locked the key at every member that has' sign_with m3 release old.data
t "the right data is refused there" refused_text 4 'authorization of the key: wrong authorization data has locked' sign_with m3 release right.data
t "key show says so" refused_text 0 '^locked +yes$' at_member m3 key show demo release
t "the PO is warned" refused_text 4 "then this core's cluster partition is zeroized" admin m3 keyring assign demo at-m1 --po-pin-file old.data
t "the CO is warned" refused_text 4 'then the role is locked on this core' admin m3 cluster clock --co-pin-file old.data
t "two wrong passwords warn" repeat 2 refused_text 4 'left, then this core is zeroized' so_login m3 --secrets old.secrets
t "the third zeroizes the core" refused_text 4 'this core is zeroized.*ringkeep status' so_login m3 --secrets old.secrets
t "the member restarts" eval 'stop_member m3 && start_member m3'
t "status says what happened" advises m3 'by too many wrong HSM SO passwords: if another member is unsealed'
t "the metric says so" publishes m3 'core_zeroized 1'
e2e_finish
