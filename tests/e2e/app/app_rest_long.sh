#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Adds, shows and removes applications over REST and in the shell.
# shellcheck source=tests/lib/ssh_users.sh
. "$(dirname "$0")/../../lib/ssh_users.sh"
ssh_users_alone "$0" "$@"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
missing=$(ssh_users_missing)
[ -z "$missing" ] || { skip "applications over REST and SSH" "$missing"; e2e_finish; }
trap ssh_users_end EXIT
t "the test sets up a private user database" ssh_users_machine
MEMBERS=1 t "a member is up" up
rest_on() {
    printf '[rest]\nlisten = 127.0.0.1:%s\n' $((BASE + 80)) >>m1/ringkeepd.conf
    stop_member m1 && start_member m1 && wait_ok 40 "its core" member_is m1 sealed && admin m1 cluster unseal "${co[@]}" &&
        admin m1 account create olga operator "${po[@]}" && admin m1 --json account add-token olga "${po[@]}" | jq -er .token >token
}
t "an operator has a token for REST" rest_on
api() {
    curl -sS --fail-with-body --noproxy '*' -m 60 --cacert client/ca.crt -H "Authorization: Bearer $(cat token)" \
        -H 'Content-Type: application/json' "https://127.0.0.1:$((BASE + 80))/api/v1/$1" "${@:2}"
}
post() { # seals with challenges from REST alone; the pause keeps within the account's rate
    sleep 0.2
    { api challenge && api challenge; } >challenges &&
        "$BUILD/ringkeep" --socket "$DIR/none" --pins rest.pins --challenges challenges seal "$@" >body && api "$1/$2" -d @body
}
change() { post app "${@:3}" --password-pin-file "$(pin "$1")" --new-pin-file "$(pin "$2")"; }
for name in first officer initial user; do new_pin "$name.pin"; done
t "the application makes its key" "$BUILD/ringkeep" client init web
t "it needs a keyring" refused_text 22 "keyring does not exist: first run" post app add web web/client.spki "${po[@]}"
t "the keyring is created" post keyring create web "${co[@]}" --password-pin-file "$(pin first)"
id=$(api 'keyring/roles?keyring=web' | jq -r .keyring)
t "the officer's password is set" change first officer password "$id" krco
t "the CU is created" change officer initial user "$id"
t "app password refuses another role's password" refused_text 22 PIN_INCORRECT change officer user password "$id" cu
t "the CU's password is set" change initial user password "$id" cu
t "app user refuses another role's password" refused_text 22 PIN_INCORRECT change user initial user "$id"
t "the attempt was counted" is "$(attempts web)" 'krso=9 krco=9 cu=10'
t "other roles are refused" refused_text 22 'give the role krco or cu' change officer user password "$id" krso
t "a request needs the public key" refused_text 2 'only registers a public key' post app add web "${po[@]}"
t "a request ignores no option" refused_text 2 'no option --key' post app add web web/client.spki --key tls "${po[@]}"
for round in first second; do
    t "the client is registered and assigned a $round time" refused_text 0 certificate post app add web web/client.spki "${po[@]}"
done
t "it is shown" is "$(api 'app/show?client=web' | jq -r '.rows[0].keyring')" "$id"
t "an assigned keyring is left to its clients" refused_text 22 'only its clients can set passwords' change wrong initial user "$id"
t "both passwords work" add web --key tls --officer-file "$(pin officer)" --pin-file "$(pin user)"
t "a keyring with keys is left to its clients" refused_text 22 'only its clients can set passwords' change wrong initial user "$id"
t "the refusal costs no attempt" unspent web
for name in rotated replaced typed; do new_pin "$name.pin"; done
with() { "$BUILD/ringkeep" --config web/ringkeep.conf --pin-file "$(pin "$1")" key list web; }
t "sealing with a label asks for the ID" refused_text 3 "to seal without a member.*ID" change user rotated rotate web --keyring web "${po[@]}"
t "the password is rotated" change user rotated rotate web --keyring "$id" "${po[@]}"
t "the old one is shown" is "$(api 'app/show?client=web' | jq -r .old_password)" 'still works for cu on keyring web'
t "the old one is ended" post app end-old web --keyring "$id" --force --password-pin-file "$(pin rotated)" "${po[@]}"
t "it is refused" refused_text 4 'wrong password' with user
t "the new one works" with rotated
"$BUILD/ringkeep" client init second >/dev/null
t "the application's password cannot replace it" refused_text 22 PIN_INCORRECT change rotated replaced replace web second/client.spki --keyring "$id" "${po[@]}"
t "the officer's can" refused_text 0 '"revoked"' change officer replaced replace web second/client.spki --keyring "$id" "${po[@]}"
t "the new key and password work" add web --out second --pin-file "$(pin replaced)"
t "the application is removed" refused_text 0 '"kept"' post app remove web "${po[@]}"
t "a removed application is not listed" is "$(api app/list | jq -r '.rows[].name')" demo-client

t "a keyring locks at the second failure" add tight --key tls --policy max_failed=2 --policy delay_lockout=0
mistyped=(change wrong rotated rotate tight --keyring "$(app show tight --json | jq -r '.rows[0].keyring')" "${po[@]}")
t "one wrong password is checked" refused_text 22 PIN_INCORRECT "${mistyped[@]}"
t "the last attempt is left" refused_text 22 'too few attempts' "${mistyped[@]}"
t "the role is not locked" signs tight

t "the shell adds an application" refused_text 0 '^typed  *typed' admin m1 shell <<END
app add typed --key tls ${po[*]} ${co[*]}
app rotate typed --new-key ${po[*]}
app replace typed ${po[*]}
app list
END
t "the application from the shell signs" signs typed

t "sshd runs" ssh_users_sshd $((BASE + 99)) alice
admit() {
    admin m1 account create alice operator "${po[@]}" && admin m1 account add-key alice "$(cat own/alice.pub)" "${po[@]}" &&
        wait_ok 20 "her account" ssh_users_noted alice && ssh_users_users
}
t "an operator has an SSH key" admit
t "she adds an application from her own machine" ssh_users_desk alice app add far --key tls "${po[@]}" "${co[@]}"
t "it signs" signs far
t "she rotates it from there" ssh_users_desk alice app rotate far --new-key "${po[@]}"
t "it still signs" signs far
confined() { ./ssh alice@127.0.0.1 "$@" --po-pin-fd 0 <"$(pin po)"; }
"$BUILD/ringkeep" client init new >/dev/null
t "her shell on the member writes no files" refused_text 2 'on your own machine' confined app add web
t "the SSH shell reads no files" refused_text 2 "give the client's public key" confined app add web "$DIR/new/client.spki"
t "it registers a key in hex" confined app add web "$(hex <new/client.spki)"
typing() { # typing CURRENT NEW COMMAND...: answers each prompt on a terminal
    python3 - "$(pin "$1")" "$(pin "$2")" "$(pin po)" ./ssh -tt alice@127.0.0.1 "${@:3}" <<'END'
import os, pty, sys
pid, terminal = pty.fork()
if pid == 0:
    os.execv(sys.argv[4], sys.argv[4:])
for file in (1, 2, 2, 3):
    prompt = b""
    while b"password" not in prompt or not prompt.endswith(b": "):
        prompt += os.read(terminal, 4096)
    os.write(terminal, open(sys.argv[file], "rb").read().strip() + b"\n")
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
END
}
"$BUILD/ringkeep" client init third >/dev/null
t "the SSH shell rotates the password" typing replaced rotated app rotate web
t "both passwords exist" shown web old_password 'still works for cu on keyring web'
t "the SSH shell replaces the application" typing officer typed app replace web "$(hex <third/client.spki)"
t "the typed password works" add web --out third --pin-file "$(pin typed)"
t "the SSH shell removes the application" confined app remove web
e2e_finish
