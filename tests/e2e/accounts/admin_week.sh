#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Simulates a week of administration over the command line, SSH and REST, including the refusals, and counts them at
# the end. CELLS=all (`make admin-test`) also runs every command with every role over REST, over SSH and from an
# administrator's workstation.
# shellcheck source=tests/lib/ssh_users.sh
. "$(dirname "$0")/../../lib/ssh_users.sh"
ssh_users_alone "$0" "$@"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
missing=$(ssh_users_missing)
[ -z "$missing" ] || { skip "a week of administration" "$missing"; e2e_finish; }
trap ssh_users_end EXIT
URL=https://127.0.0.1:$((8443 + BASE)) po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)")

# -- the three interfaces; each prints JSON --
line() { admin m1 --json "$@"; }
ssh() { ssh_users_desk "$1" --json "${@:2}"; }
rest() { # rest ACCOUNT PATH [BODY]
    curl -s --noproxy '*' --max-time 90 --cacert "$DIR/client/ca.crt" -H "Authorization: Bearer $(cat "$DIR/own/$1.token")" \
        ${3:+-H 'Content-Type: application/json' --data "$3"} "$URL/api/v1/$2"
}
declare -A count=()
name_of() { # prints the error name in a JSON reply, or OK
    local name
    name=$(grep -o '"error": "[A-Z_]*"' <<<"$1" | tail -n 1 | cut -d'"' -f4)
    grep -q '"ok": true' <<<"$1" && name=OK
    echo "${name:-nothing}"
}
does() { # does EXPECTED_RESULT TEST_NAME INTERFACE ARGUMENT...
    local out name kind=refused
    out=$("${@:3}" 2>&1)
    name=$(name_of "$out")
    [ "$1" != OK ] || kind="done"
    if [ "$name" = "$1" ]; then
        echo "ok $3: $2"
        count[$3 $kind]=$((${count[$3 $kind]:-0} + 1))
    else
        printf '%s\nnot ok %s: %s: %s, not %s\n' "$out" "$3" "$2" "$name" "$1"
        e2e_failed=1
    fi
}
lent() { printf '"logins": [{"purpose": "%s", "lent": "%s"}]' "$1" "$(cat "$2")"; }

t "the test gets a private Unix user database" ssh_users_machine
MEMBERS=1 t "a member is up" up
rest_on() {
    printf '[rest]\nlisten = 127.0.0.1:%s\n' "$((8443 + BASE))" >>"$DIR/m1/ringkeepd.conf"
    stop_member m1 && start_member m1 && wait_ok 40 "its admin socket" admin m1 status && admin m1 cluster unseal "${co[@]}"
}
t "the member restarts with a REST listener" rest_on
t "sshd runs" ssh_users_sshd $((BASE + 99)) ada otto mona aude kim

# -- Monday: the team -----------------------------------------------------------------------------------
team="ada:admin otto:operator mona:monitor aude:audit kim:helpdesk"
does OK "a custom help desk role is defined" line account define-role helpdesk 'status,whoami,keyring list,client list,client revoke' "${po[@]}"
for one in $team; do
    who=${one%:*}
    does OK "an account is created for $who" line account create "$who" "${one#*:}" "${po[@]}"
    does OK "an SSH key is added for $who" line account add-key "$who" "$(cat "$DIR/own/$who.pub")" "${po[@]}"
    (umask 077 && line account add-token "$who" "${po[@]}" | json 'd["token"]' >"$DIR/own/$who.token")
done
does EXISTS "a name that is in use is refused" line account create ada admin "${po[@]}"
does NOTFOUND "an account with an unknown role is refused" line account create eve emperor "${po[@]}"
all_noted() { for one in $team; do ssh_users_noted "${one%:*}" || return 1; done; }
wait_ok 20 "the daemon to write them down" all_noted
t "the accounts become Unix users" ssh_users_users

# -- Tuesday: keyrings for a program ------------------------------------------------------------------------
(umask 077 && echo the-first-password >"$DIR/first" && echo not-the-password >"$DIR/wrong")
does OK "an operator creates a keyring with the CO password" ssh otto keyring create payments "${co[@]}" --password-pin-file "$DIR/first"
does EXISTS "a name that is in use is refused" ssh otto keyring create payments "${co[@]}" --password-pin-file "$DIR/first"
does PIN_INCORRECT "keyring creation refuses a wrong CO password" ssh otto keyring create invoices --co-pin-file "$DIR/wrong" --password-pin-file "$DIR/first"
does ROLE "a monitor cannot create a keyring" ssh mona keyring create invoices "${co[@]}" --password-pin-file "$DIR/first"
does OK "the PO issues a delegation token" line po delegate otto --for 1h "${po[@]}"
admin m1 po delegate otto --for 1h --out "$DIR/own/power" "${po[@]}" >/dev/null
does OK "a delegation token can assign a keyring" rest otto keyring/assign "{\"keyring\": \"payments\", \"client\": \"demo-client\", $(lent po "$DIR/own/power")}"
does EXISTS "a keyring cannot be assigned twice" rest otto keyring/assign "{\"keyring\": \"payments\", \"client\": \"demo-client\", $(lent po "$DIR/own/power")}"
does USAGE "an assignment without PO credentials is refused" rest otto keyring/assign '{"keyring": "payments", "client": "demo-client"}'
does ROLE "an operator's delegation token cannot create an invite" rest otto member/invite "{$(lent po "$DIR/own/power")}"
shown() { "$here/examples/rest.py" "$URL" "$DIR/client/ca.crt" "$DIR/own/otto.token" "$DIR/own/power" payments demo-client | grep -qx 'demo-client: might already'; }
t "the Python REST example finds the keyring already assigned" shown

# -- Wednesday: read-only roles --
for who in mona aude kim; do
    does OK "$who sees the state" rest $who status
    does OK "$who reads the status" ssh $who status
done
in_shell() { KEY=$DIR/own/$1 "$DIR/ssh" "$1@127.0.0.1" "$2"; }
t "the login shell takes an option after a command that also has subcommands" refused_text 0 '"link"' in_shell mona 'console --json'
does OK "the unused link is ended" ssh mona console end all
does ROLE "the help desk sees no members" rest kim member/list
does ROLE "the help desk cannot list members" ssh kim member list
does OK "an audit account initializes the Auditor role" ssh aude auditor init --auditor-pin-file "$DIR/first"
does ROLE "a monitor cannot run Auditor commands" ssh mona auditor status --auditor-pin-file "$DIR/first"
told() { "$here/examples/rest.sh" "$URL" "$DIR/client/ca.crt" "$DIR/own/mona.token" | grep -q 'the MTK, which seals'; }
t "the curl REST example prints the member's advice about the MTK" told

# -- Thursday: a client's key was stolen ------------------------------------------------------------------------------
does NOTFOUND "an unknown client cannot be revoked" ssh kim client revoke nobody "${po[@]}"
does OK "the help desk revokes a client" ssh kim client revoke demo-client "${po[@]}"
does ROLE "the help desk cannot register a client" rest kim client/register '{"name": "x", "spki": "00"}'

# -- Friday: an operator leaves --
does ROLE "an operator cannot delete an account" ssh otto account delete mona "${po[@]}"
does OK "an administrator deletes an account" ssh ada account delete otto "${po[@]}"
does IDENTITY "a deleted account's API token is refused" rest otto status
t "sshd refuses a deleted account's key" refused_text 3 "Permission denied" ssh otto status
does OK "the accounts are listed" line account list

# -- every command with every role --
if [ "${CELLS:-}" = all ]; then
    # The new account gets another user id, and the old account's entry would satisfy the second wait.
    otto_is_gone() { ! ssh_users_noted otto; }
    wait_ok 20 "the daemon to drop the deleted account" otto_is_gone
    admin m1 account create otto operator "${po[@]}" >/dev/null && admin m1 account add-key otto "$(cat "$DIR/own/otto.pub")" "${po[@]}" >/dev/null
    admin m1 --json account add-token otto "${po[@]}" | json 'd["token"]' >"$DIR/own/otto.token"
    wait_ok 20 "the daemon to write it down" all_noted && ssh_users_users
    export DIR BUILD URL
    python3 "$here/tests/admin/cells.py" "$team" || e2e_failed=1
fi

for interface in line ssh rest; do
    echo "the week by $interface: ${count[$interface done]:-0} done, ${count[$interface refused]:-0} refused"
done
e2e_finish
