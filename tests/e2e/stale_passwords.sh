#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Jobs repeat a wrong HSM SO password and wrong authorization data on three members, and destroy nothing. Different guesses
# still do, and the commands, status and the metrics then say so. stale_passwords_long repeats every command.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/stale.sh
. "$here/tests/lib/stale.sh"
cd "$DIR" || exit 1
port() { echo $((9400 + BASE + 10 * ${1#m})); }
metric() { curl -s --noproxy '*' "http://127.0.0.1:$(port "$1")/metrics" | grep -Fx "ringkeep_$2"; }
publishes() { wait_ok 20 "$2 at $1" metric "$@"; }
advises() { wait_ok 20 "$2 at $1" status_has "$@"; }

t "a cluster of three is up" up
for m in m2 m3; do printf '\n[monitoring]\nlisten = 127.0.0.1:%s\n' "$(port $m)" >>$m/ringkeepd.conf && kill -HUP "$(member_pid $m)"; done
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
t "wrong data says what is left" refused_text 4 '9 attempts left, then the key is locked permanently' sign_with m1 release old.data
t "other wrong data counts too" refused_text 4 '; 8 attempts left' sign_with m1 release staging.data
night() {
    local m file
    for m in m1 m2 m3; do
        for file in old staging; do
            refused_text 4 'left, then this core is zeroized' so_login $m --secrets $file.secrets &&
                refused_text 4 'not counted; 8 attempts left' sign_with $m release $file.data || return
        done
    done
}
t "the jobs fail on every member" repeat 2 night
t "a member restarts" restart_all m3
t "the jobs keep failing" repeat 2 night
t "a spared attempt says so" refused_text 4 '1 attempt left.*has refused this password before' so_login m3 --secrets old.secrets
t "status warns of the last attempt" advises m3 'the HSM SO has one attempt left'
t "the metric warns of it" publishes m3 'core_last_attempt 1'
t "key show has the attempts left" refused_text 0 '^tries_left +8$' at_member m2 key show demo release
t "the key signs with its data" sign_with m3 release right.data
typed_so_login() { "$here/tests/lib/typist.py" "password=$(cat "$(pin "so-$1")")" -- "$BUILD/ringkeep" --socket "$1/ctl/admin.sock" --pins secrets/cores hsm clock; }
t "a person is warned before the last attempt" refused_text 0 'so a typing mistake zeroizes this core' typed_so_login m2
t "that warning ends with the login" prints_no 'one attempt left' typed_so_login m2
t "the correct HSM SO password works" so_login m2 --so-pin-file "$(pin so-m2)"
t "it ends the warning" wait_ok 20 "no warning" status_lacks m2 'attempt left'
t "it ends the metric's warning" publishes m2 'core_last_attempt 0'

# -- new data forgets the refusals --
t "another key is created" owned_key rotated
t "it refuses data" refused 4 sign_with m1 rotated old.data
t "it gets new data" at_member m1 key assign demo rotated --key-secret-file right.data --new-key-secret-file staging.data
t "the earlier refusal counts again" refused_text 4 'password; 9 attempts left' sign_with m1 rotated old.data

# -- different guesses --
backup() { admin m1 backup key 1 a --out shares --po-pin-file "$(pin po)" && admin m1 backup create --out before.rkbackup; }
t "a backup is taken" backup
guess() { secret guess.data "guess-number-$1" && sign_with "m$(($1 % 3 + 1))" release guess.data; }
nine_guesses() {
    local n
    for n in 1 2 3 4 5 6 7 8 9; do
        refused_text 4 "password; $((10 - n)) attempts? left" guess $n && refused_text 4 "not counted; $((10 - n)) " guess 1 || return
    done
}
t "different guesses each cost an attempt" nine_guesses
t "status warns of the key's last attempt" advises m2 'of keyring demo: one attempt is left'
t "the metric counts that key" publishes m2 'keys_last_attempt 1'
t "the tenth of the different guesses locks the key" refused_text 4 'locked the key permanently.*backup restore' guess 10
t "after different guesses the right data is refused" refused_text 4 'authorization of the key: wrong authorization data has locked' sign_with m1 release right.data
t "key show says so" refused_text 0 '^locked +yes$' at_member m3 key show demo release
t "key show names the way back" refused_text 0 'ringkeep: note: wrong authorization data has locked.*backup restore' at_member m3 key show demo release
t "status says so" advises m1 'has locked the key permanently'
t "the metric counts the locked key" publishes m2 'keys_locked 1'
restore_copy() {
    admin m2 backup restore before.rkbackup --keyring demo --label copy --share shares/share-1.txt --so-pin-file "$(pin so-m2)" \
        --co-pin-file "$(pin co)" --pin-file "$(pin demo)" && admin m2 keyring assign copy at-m2 --po-pin-file "$(pin po)"
}
t "the advice restores a copy" restore_copy
t "the key signs there" at_member m2 sign copy release --key-secret-file right.data --in right.data --out signature

secret new.pin a-third-password
t "a new wrong password spends the last attempt" refused_text 4 'this core is zeroized.*ringkeep status' so_login m3 --so-pin-file new.pin
t "the member restarts" eval 'stop_member m3 && start_member m3'
t "status says what happened" advises m3 'by too many wrong HSM SO passwords: if another member is unsealed'
t "the metric says so" publishes m3 'core_zeroized 1'
e2e_finish
