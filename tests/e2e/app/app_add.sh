#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Two commands from a running cluster to an application's first signature, as the Crypto User.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
MEMBERS=1 t "a member is up" up
t "a dry run needs no password" refused_text 0 'would run role set: cu of web' app add web --key tls --dry-run
t "a dry run writes nothing" test ! -e web -a ! -e web.officer.pin
first() { add web --key tls >printed && sed -n '/^# Sign/,$p' printed >line.sh; }
t "the first command adds the application" first
t "its steps have the documented names" is "$(grep -cE '^(keyring password: web|key create: tls)$' printed)" 2
t "it says how to protect the key" grep -q 'key config web tls --deletion protect --config MANAGER/ringkeep.conf --pin-file MANAGER/pin$' printed
t "the second, as printed, signs with OpenSSL" foreign bash -e line.sh
t "the signature verifies" hello_verifies web web tls
mkdir modules && touch modules/pkcs11.so
OPENSSL_MODULES=$DIR/modules t "the line uses the provider where it is installed" refused_text 0 'dgst .* -provider pkcs11 ' app add web --key tls
t "the secrets are private" is "$(stat -c %a web web/pin web.officer.pin | xargs)" '700 600 600'
t "the application does not get the officer's password" no_match -rFf web.officer.pin web printed
t "CKU_USER is the CU throughout PKCS#11" as_crypto_user web/ringkeep.conf web web/pin web.officer.pin
t "the command line cannot destroy the key either" refused_text 1 'CU role cannot destroy' as_app web key destroy web tls
t "the refusal names the option for another role" refused_text 1 ' \(--role krco' as_app web key destroy web tls
t "a refusal by the core names the option --role" refused_text 1 '--role krco' as_app web key create web other --type aes:256
t "no role has lost an attempt" unspent web
mv web.officer.pin safe.pin
t "a repeat changes nothing, and needs no officer" runs '' app add web --key tls
t "a second application does not reset the shared role" refused_text 2 'which its applications share' add api --keyring web
t "it joins with that role's password" runs 'client register,keyring assign' add api --keyring web --pin-file web/pin
listed() { is "$(app list --json | jq -r '[.rows[] | .name + ":" + .keyrings] | sort | join(" ")')" "$1"; }
t "a removal's dry run says what stays" refused_text 0 'keep its keyrings and keys' app remove web --dry-run
t "the applications are listed" listed 'api:web demo-client:demo web:web'
lists_namesake() { # the console's client at m1 would have this name
    admin m1 client register console-m1 --out "$DIR/namesake" --po-pin-file "$(pin po)" &&
        admin m1 keyring assign demo console-m1 --po-pin-file "$(pin po)" && app list | grep -w console-m1 &&
        admin m1 keyring unassign demo console-m1 --po-pin-file "$(pin po)"
}
t "app list shows an ordinary client that is named like the console's" lists_namesake
t "app list refuses a --keyring that it would ignore" refused_text 2 'keyring requires --transit' app list --keyring demo
t "one is shown with its keyring" is "$(app show web --json | jq -c '[.state, .rows[0].label, .rows[0].objects]')" '["registered","web",2]'
t "it is removed" app remove web "${po[@]}"
t "a removed application is not listed" listed 'api:web demo-client:demo'
t "its key stays, and serves the other application" signs api web
t "its directory is not registered again" refused_text 1 'use a new directory and key' add web
t "its name can be used again" add web --out web2 --pin-file web/pin
t "its processes log in again by themselves" grep -x 'relogin = yes' web2/ringkeep.conf
t "its keyring keeps destroyed keys for a week" refused_text 0 'key_grace_days.* 7' admin m1 policy list --keyring web
t "a rotation names who shares the password" refused_text 0 '^shared with  api$' rotate web --out web2
t "the new password works" signs web2 web
t "the old one works too" signs api web
t "its user is shown" wait_ok 10 "the report" shown web old_password_users api
t "the list is not presented as complete" refused_text 0 'an idle process may hold the old password' app show web
t "the old password is ended" refused_text 0 'idle processes cannot be detected' rotate web --out web2 --end-old --force
t "ending it again says that there is none" refused_text 0 'no old password to end' rotate web --out web2 --end-old
t "it no longer works" refused_text 4 'wrong password' signs api web
t "a lost host is replaced with the officer's password" replace web --out web3 --officer-file safe.pin
t "the new directory signs" signs web3 web
t "the lost one does not" refused_text 4 'not trusted' signs web2 web
# The first run waits for the PO's password, after it has found that the keyring does not exist.
held_password() { wait_ok 60 "the second run" test -e proceed >&2 && cat "$(pin po)"; }
app add early --keyring shared --key tls --po-pin-fd 8 "${co[@]}" 8< <(held_password) >early.log 2>&1 &
early=$!
is_locked() { ! flock -n . true; }
t "a run locks the directory of the officer's file" wait_ok 10 "the lock" is_locked
add late --keyring shared >late.log 2>&1 &
late=$!
t "a simultaneous run waits" wait_ok 10 "its note" grep 'waiting for another command' late.log
touch proceed
wait "$early" "$late"
t "the first run's password works" signs early shared
t "the second run asks for that password" grep 'which its applications share' late.log
t "the second run saves no password of its own" test ! -e late/pin
t "the simultaneous runs cost no attempt" unspent shared
e2e_finish
