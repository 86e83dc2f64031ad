#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Simulates a week of administration over the command line, SSH and REST, including the refusals, and counts them at
# the end. CELLS=all (`make admin-test`) also runs every command with every role over REST, over SSH and from an
# administrator's workstation.
# shellcheck source=tests/lib/ssh_users.sh
. "$(dirname "$0")/../lib/ssh_users.sh"
ssh_users_alone "$0" "$@"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
missing=$(ssh_users_missing)
[ -z "$missing" ] || { skip "a week of administration" "$missing"; e2e_finish; }
trap ssh_users_end EXIT
URL=https://127.0.0.1:$((8443 + BASE)) po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)")

# -- three doors: each answers by JSON ---------------------------------------------------------------
line() { admin m1 --json "$@"; }
ssh() { ssh_users_desk "$1" --json "${@:2}"; }
rest() { # rest ACCOUNT PATH [BODY]
    curl -s --noproxy '*' --max-time 90 --cacert "$DIR/client/ca.crt" -H "Authorization: Bearer $(cat "$DIR/own/$1.token")" \
        ${3:+-H 'Content-Type: application/json' --data "$3"} "$URL/api/v1/$2"
}
declare -A count=()
name_of() { # of the error, or OK
    local name
    name=$(grep -o '"error": "[A-Z_]*"' <<<"$1" | tail -n 1 | cut -d'"' -f4)
    grep -q '"ok": true' <<<"$1" && name=OK
    echo "${name:-nothing}"
}
does() { # does EXPECTED WHAT DOOR WORDS..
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

t "this machine has its own users" ssh_users_machine
MEMBERS=1 t "a member is up" up
rest_on() {
    printf '[rest]\nlisten = 127.0.0.1:%s\n' "$((8443 + BASE))" >>"$DIR/m1/ringkeepd.conf"
    stop_member m1 && start_member m1 && wait_ok 40 "its admin socket" admin m1 status && admin m1 cluster authorize "${co[@]}"
}
t "it listens for REST" rest_on
t "sshd runs" ssh_users_sshd $((BASE + 99)) ada otto mona aude kim

# -- Monday: the team -----------------------------------------------------------------------------------
team="ada:admin otto:operator mona:monitor aude:audit kim:helpdesk"
does OK "a role for the help desk" line account define-role helpdesk 'status,whoami,keyring list,client list,client revoke' "${po[@]}"
for one in $team; do
    who=${one%:*}
    does OK "an account for $who" line account create "$who" "${one#*:}" "${po[@]}"
    does OK "her SSH key" line account add-key "$who" "$(cat "$DIR/own/$who.pub")" "${po[@]}"
    (umask 077 && line account add-token "$who" "${po[@]}" | json 'd["token"]' >"$DIR/own/$who.token")
done
does EXISTS "not twice" line account create ada admin "${po[@]}"
does NOTFOUND "no role that there is not" line account create eve emperor "${po[@]}"
all_noted() { for one in $team; do ssh_users_keyed "${one%:*}" || return 1; done; }
wait_ok 20 "the daemon to write them down" all_noted
t "they are users of this machine" ssh_users_users

# -- Tuesday: keyrings for a program ------------------------------------------------------------------------
(umask 077 && echo the-first-password >"$DIR/first" && echo not-the-password >"$DIR/wrong")
does OK "a keyring, with the CO's password from the desk" ssh otto keyring create payments "${co[@]}" --password-pin-file "$DIR/first"
does EXISTS "not twice" ssh otto keyring create payments "${co[@]}" --password-pin-file "$DIR/first"
does PIN_INCORRECT "not with a wrong password" ssh otto keyring create invoices --co-pin-file "$DIR/wrong" --password-pin-file "$DIR/first"
does ROLE "not by who may only look" ssh mona keyring create invoices "${co[@]}" --password-pin-file "$DIR/first"
does OK "the PO lends a program his power" line po delegate otto --for 1h "${po[@]}"
admin m1 po delegate otto --for 1h --out "$DIR/own/power" "${po[@]}" >/dev/null
does OK "which lets a client use the keyring" rest otto keyring/assign "{\"keyring\": \"payments\", \"client\": \"demo-client\", $(lent po "$DIR/own/power")}"
does EXISTS "once" rest otto keyring/assign "{\"keyring\": \"payments\", \"client\": \"demo-client\", $(lent po "$DIR/own/power")}"
does USAGE "not without it" rest otto keyring/assign '{"keyring": "payments", "client": "demo-client"}'
does ROLE "and it makes no invite" rest otto member/invite "{$(lent po "$DIR/own/power")}"
shown() { "$here/examples/rest.py" "$URL" "$DIR/client/ca.crt" "$DIR/own/otto.token" "$DIR/own/power" payments demo-client | grep -qx 'demo-client: might already'; }
t "the example in Python does the same" shown

# -- Wednesday: somebody looks ------------------------------------------------------------------------------------
for who in mona aude kim; do
    does OK "$who sees the state" rest $who status
    does OK "and so she does by SSH" ssh $who status
done
in_shell() { KEY=$DIR/own/$1 "$DIR/ssh" "$1@127.0.0.1" "$2"; }
t "the login shell takes an option after a command that also has subcommands" refused_text 0 '"link"' in_shell mona 'console --json'
does OK "the unused link is ended" ssh mona console end all
does ROLE "the help desk sees no members" rest kim member/list
does ROLE "nor by SSH" ssh kim member list
does OK "the auditor begins" ssh aude auditor init --auditor-pin-file "$DIR/first"
does ROLE "who is nobody else" ssh mona auditor status --auditor-pin-file "$DIR/first"
told() { "$here/examples/rest.sh" "$URL" "$DIR/client/ca.crt" "$DIR/own/mona.token" | grep -q 'the MTK, which seals'; }
t "the example with curl says what to do" told

# -- Thursday: a client's key was stolen ------------------------------------------------------------------------------
does NOTFOUND "not a client that there is not" ssh kim client revoke nobody "${po[@]}"
does OK "the help desk ends it" ssh kim client revoke demo-client "${po[@]}"
does ROLE "but makes no other" rest kim client/register '{"name": "x", "spki": "00"}'

# -- Friday: somebody leaves --------------------------------------------------------------------------------------------
does ROLE "an operator ends no account" ssh otto account delete mona "${po[@]}"
does OK "an administrator does" ssh ada account delete otto "${po[@]}"
does IDENTITY "his token is nobody's" rest otto status
t "sshd refuses his key" refused_text 3 "Permission denied" ssh otto status
does OK "the week's list of accounts" line account list

# -- each cell ----------------------------------------------------------------------------------------------------------------
if [ "${CELLS:-}" = all ]; then
    admin m1 account create otto operator "${po[@]}" >/dev/null && admin m1 account add-key otto "$(cat "$DIR/own/otto.pub")" "${po[@]}" >/dev/null
    admin m1 --json account add-token otto "${po[@]}" | json 'd["token"]' >"$DIR/own/otto.token"
    wait_ok 20 "the daemon to write it down" all_noted && ssh_users_users
    export DIR BUILD URL
    python3 "$here/tests/admin/cells.py" "$team" || e2e_failed=1
fi

for door in line ssh rest; do
    echo "the week by $door: ${count[$door done]:-0} done, ${count[$door refused]:-0} refused"
done
e2e_finish
