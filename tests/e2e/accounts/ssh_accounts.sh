#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests SSH users against a real sshd on loopback: the shell, a single command and its exit code, role restrictions,
# delegation tokens, and ending an account, including while a member is partitioned. A mount namespace gives the
# script its own users, groups and /run.
# shellcheck source=tests/lib/ssh_users.sh
. "$(dirname "$0")/../../lib/ssh_users.sh"
ssh_users_alone "$0" "$@"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
missing=$(ssh_users_missing)
[ -z "$missing" ] || { skip "accounts by ssh" "$missing"; e2e_finish; }
trap ssh_users_end EXIT
by_ssh() { "$DIR/ssh" "$@"; }
po() { admin "$@" --po-pin-file "$(pin po)"; }

t "the test sets up a private user database" ssh_users_machine
t "a cluster of three is up" up
# Global settings of a site, which the accounts must not inherit.
ssh-keygen -q -t ed25519 -N '' -f "$DIR/own/ca"
SSHD_GLOBAL="TrustedUserCAKeys $DIR/own/ca.pub
AuthorizedKeysCommand /bin/cat $DIR/own/carol.pub
AuthorizedKeysCommandUser root
PermitTunnel yes
AcceptEnv *"
t "sshd runs" ssh_users_sshd $((BASE + 99)) alice carol laptop signed

# -- an account ------------------------------------------------------------------------------------
t "an account is made" po m1 account create alice monitor
t "an SSH key is added to the account" po m1 account add-key alice "$(cat "$DIR/own/alice.pub")"
t "account add-key refuses a private key" refused_text 2 'private key' po m1 account add-key alice "$(cat "$DIR/own/alice")"
wait_ok 20 "the daemon has written it down" ssh_users_noted alice
as_user() { setpriv --reuid "$1" --regid "$2" --clear-groups "$DIR/own/bin/ringkeep-shell" -c whoami; }
t "the account's uid is refused before SSH users are set up" refused_text 4 'this user has no account' as_user 80000 79999
t "ringkeep-people creates a Unix user for the account" ssh_users_users
t "the account's uid is refused with another group id" refused_text 4 'this user has no account' as_user 80000 80000
t "the account's Unix user has uid 80000" is "$(id -u alice)" 80000
shell() { by_ssh -tt alice@127.0.0.1 2>&1; }
lines() { printf 'mem li\rwhoami\rnonsense\rexit\r' | shell | tee /dev/stderr | grep -q 'alice@m1> '; }
t "ssh alice@m1 opens the shell" lines
listed() { by_ssh alice@127.0.0.1 member list | grep -q m3; }
t "ssh alice@m1 member list runs one command" listed
t "ssh returns exit code 1 for a command that the role forbids" refused_text 1 'requires the role operator' by_ssh alice@127.0.0.1 affinity create x
t "ssh returns exit code 2 for a usage error" refused 2 by_ssh alice@127.0.0.1 no such verb
t "ssh returns exit code 5 for an unknown keyring" refused 5 by_ssh alice@127.0.0.1 keyring roles nothing
t "the SSH shell runs the checklist" refused_text 8 'checks passed' by_ssh alice@127.0.0.1 status --production
for what in 'status --via id' 'status --socket /etc/passwd' 'policy list --config /etc/passwd' 'sign a b' '/bin/sh' 'setup' 'smk list /tmp'; do
    t "the SSH shell refuses: $what" refused_text 2 'not a command that you may use|options that name files, programs or hosts' by_ssh alice@127.0.0.1 "$what"
done
t "SSH port forwarding is refused" refused 255 by_ssh -W 127.0.0.1:$((BASE + 1792)) alice@127.0.0.1
t "the account's key cannot log in as root" refused 255 by_ssh root@127.0.0.1 id
at_desk() { ssh_users_desk alice "$@"; }
t "ringkeep --member runs a command over SSH" at_desk member list
t "--member reports an insufficient role without asking for a password" refused_text 1 'requires the role operator' at_desk affinity create x
told() { by_ssh alice@127.0.0.1 affinity create x --json | grep -q '"error": "ROLE"'; }
t "--json over SSH reports the error ROLE" told
t "--member refuses a host name that looks like an ssh option" refused 2 "$BUILD/ringkeep" --member -oProxyCommand=id status
t "the log names the refused account and its address" logs m1 'who="alice ssh 127.0.0.1" code="ROLE" what="affinity create"'

# -- sshd accepts only keys registered in the cluster --
with_key() { KEY=$DIR/own/$1 by_ssh "${@:2}"; }
t "the site's AuthorizedKeysCommand admits nobody" refused 255 with_key carol alice@127.0.0.1 whoami
ssh-keygen -q -s "$DIR/own/ca" -I signed -n alice "$DIR/own/signed.pub"
t "a certificate from the site's SSH CA is refused" refused 255 with_key signed alice@127.0.0.1 whoami
settings() { /usr/sbin/sshd -T -f "$DIR/own/sshd_config" -C user=alice,host=h,addr=127.0.0.1 | grep -E '^(permittunnel|acceptenv) ' | sort | xargs; }
t "accounts do not inherit the site's PermitTunnel and AcceptEnv" is "$(settings)" 'acceptenv LANG acceptenv LC_* permittunnel no'
# hold KEY: opens a shared SSH connection for `held` to use. Do not call inside t.
hold() {
    KEY=$DIR/own/$1 "$DIR/ssh" -M -S "$DIR/own/held-$1" -N alice@127.0.0.1 >/dev/null 2>&1 &
    holder=$!
    t "a connection stays open" wait_ok 20 "the connection" test -S "$DIR/own/held-$1"
}
held() { SHARED=$DIR/own/held-$1 KEY=/dev/null by_ssh alice@127.0.0.1 "${@:2}"; }
t "the account gets a second SSH key" po m1 account add-key alice "$(cat "$DIR/own/laptop.pub")"
hold laptop
t "the new key works without running ringkeep-people" held laptop whoami
ssh_users_users
t "the second SSH key is removed" po m1 account remove-key alice "$(ssh-keygen -lf "$DIR/own/laptop.pub" | cut -d' ' -f2)"
t "sshd refuses the removed key immediately" refused 255 with_key laptop alice@127.0.0.1 whoami
t "an open connection of the removed key loses its rights" refused_text 4 'current SSH key' held laptop whoami
kill "$holder"

# -- a remote shell reconnects after the member closes its idle connection --
mkfifo "$DIR/own/typed"
at_desk shell <"$DIR/own/typed" >"$DIR/own/shown" 2>&1 &
desk=$!
exec 7>"$DIR/own/typed"
echo whoami >&7
t "a shell is open" wait_ok 20 "its answer" grep -q '^account ' "$DIR/own/shown"
idle=()
for _ in 1 2 3 4 5 6 7 8; do
    setpriv --reuid 80000 --regid 79999 --clear-groups "$DIR/own/bin/ringkeep-shell" -c relay <"$DIR/own/typed" >/dev/null 7>&- &
    idle+=($!)
done
t "more idle connections make the member close one" wait_ok 20 "the log" logs m1 'closed a connection of alice'
kill "${idle[@]}" 2>/dev/null
wait "${idle[@]}"
relays() { [ "$(pgrep -c -P "$(pgrep -P "$desk" -n)" -r Z)" -gt 0 ]; }
wait_ok 20 "its ssh to end" relays
echo 'member list' >&7
exec 7>&-
wait "$desk"
t "the remote shell reconnects for its next command" is "$? $(grep -c '^m3 ' "$DIR/own/shown")" '0 1'

# -- higher roles and delegation tokens --
t "the account gets the admin role" po m1 account role alice admin
t "an admin cannot write files on the member over SSH" refused_text 2 'this command uses local files' by_ssh alice@127.0.0.1 smk backup /tmp/hers
t "an admin cannot read files on the member over SSH" refused_text 2 'this command uses a local file' by_ssh alice@127.0.0.1 keyring import /etc/hostname
t "the account's role is changed to operator" po m1 account role alice operator
t "an operator runs a command with a locally sealed PO password" at_desk affinity create north --po-pin-file "$(pin po)"
t "an operator passes the PO password on ssh's standard input" by_ssh alice@127.0.0.1 affinity create south --po-pin-fd 0 <"$(pin po)"
t "the PO issues a delegation token to the account" po m1 po delegate alice --for 1h --out "$DIR/own/power"
t "the delegation token replaces the PO password" at_desk affinity delete north --po-pin-file "$DIR/own/power"
t "another account cannot use the delegation token" refused_text 4 'issued to another account' admin m2 affinity delete south --po-pin-file "$DIR/own/power"
t "a delegation token cannot create an invite" refused_text 1 "requires the officer's password" at_desk member invite --po-pin-file "$DIR/own/power"
po m1 po delegate root --for 1h --out "$DIR/own/roots" >/dev/null
lent() { admin m1 "$@" --po-pin-file "$DIR/own/roots"; }
t "a delegation token cannot create an account" refused_text 1 "requires the officer's password" lent account create eve admin
t "a delegation token cannot change an account's role" refused_text 1 "requires the officer's password" lent account role alice admin
t "a delegation token cannot add an API token" refused_text 1 "requires the officer's password" lent account add-token alice 3650
t "a delegation token cannot add an SSH key" refused_text 1 "requires the officer's password" lent account add-key alice "$(cat "$DIR/own/carol.pub")"
t "a delegation token cannot define a role" refused_text 1 "requires the officer's password" lent account define-role all account
t "the CO issues a delegation token to root" admin m1 co delegate root --out "$DIR/own/co" --co-pin-file "$(pin co)"
printf 'password-of-lent-1\n' >"$DIR/own/first" && chmod 600 "$DIR/own/first"
t "the CO's delegation token creates a keyring" admin m2 keyring create lent --co-pin-file "$DIR/own/co" --password-pin-file "$DIR/own/first"
t "the CO's delegation token creates keyrings in bulk" admin m2 keyring create lent --count 3 --co-pin-file "$DIR/own/co" --password-pin-file "$DIR/own/first"

# -- a custom role allows the commands that it lists --
only_lists() { po m1 account define-role lister 'keyring list' && po m1 account role alice lister; }
t "the account gets a role that only lists keyrings" only_lists
t "its keyring list shows ? for clients and policies" refused_text 0 '^demo +[0-9]+ +\? +\? +active' by_ssh -tt alice@127.0.0.1 keyring list
t "the list causes no refusal" no_match -E 'code="ROLE" what="(keyring clients|policy list)"' "$DIR/m1/log/ringkeepd.log"
own_role() { po m1 account define-role mine 'audit,auditor,keyring' && po m1 account role alice mine; }
t "the account gets a custom role" own_role
t "a custom role with 'audit' reads the audit log" refused_text 0 'affinity create' at_desk audit search account=alice
t "a custom role with 'keyring' creates a keyring with a policy" at_desk keyring create hers --policy strict=1 --co-pin-file "$(pin co)" --password-pin-file "$DIR/own/first"

# -- many clients at once, and their certificates --------------------------------------------------------
name() { client --json slots >/dev/null; admin m1 --json client list | json 'd["rows"][0]["name"]'; }
who=$(name)
printf '\xef\xbb\xbfweb1 \r\nweb2\r\n\r\nnobody\r\n' >"$DIR/own/names"
two() { for n in web1 web2; do po m1 client register "$n" --out "$DIR/own/$n" || return 1; done; }
t "two more clients are registered" two
t "keyring assign --clients reports the unknown name in its file" refused_text 5 'clients listed above' po m1 keyring assign demo --clients "$DIR/own/names"
t "repeating keyring assign changes nothing" refused_text 0 'there_already +3' po m1 keyring assign demo "$who" web1 web2
users() { is "$(admin m1 --json keyring clients demo | json 'sorted(r["name"] for r in d["rows"])')" "['$who', 'web1', 'web2']"; }
t "keyring clients lists the assigned clients" users
t "client keyrings lists the assigned keyring" refused_text 0 '^demo ' admin m1 client keyrings web1
before=$(openssl x509 -in "$DIR/own/web1/client.crt" -noout -serial -pubkey)
renewed() {
    "$BUILD/ringkeep" --config "$DIR/own/web1/ringkeep.conf" client renew && "$BUILD/ringkeep" --config "$DIR/own/web1/ringkeep.conf" slots || return 1
    after=$(openssl x509 -in "$DIR/own/web1/client.crt" -noout -serial -pubkey)
    [ "$before" != "$after" ] && is "$(tail -n +2 <<<"$before")" "$(tail -n +2 <<<"$after")"
}
t "client renew issues a new certificate for the same key" renewed
ending() { is "$(admin m1 --json client list --ending "$1" | json 'len(d["rows"])')" "$2"; }
t "no client certificate expires within 30 days" ending 30 0
t "all client certificates expire within three years" ending 1095 3

# -- an account is deleted while a member is unreachable --
hold alice
kill -STOP "$(daemon_pid m1)"
ended() { po m2 account delete alice || refused 5 po m2 account delete alice; } # an earlier attempt may have succeeded
t "the account is deleted while m1 is frozen" retry_ok 60 "its end" ended
kill -CONT "$(daemon_pid m1)"
gone() { [ "$(held alice member list >/dev/null 2>&1; echo $?)" -eq 4 ]; }
t "m1 refuses the deleted account once it catches up" wait_ok 20 "a refusal" gone
noted_gone() { ! ssh_users_noted alice; }
wait_ok 20 "the daemon has written it down" noted_gone
t "ringkeep-people updates the Unix users after the deletion" ssh_users_users
t "sshd refuses the deleted account" refused 255 by_ssh alice@127.0.0.1 member list

# -- another account of the same name -------------------------------------------------------------------
again() { po m1 account create alice operator && po m1 account add-key alice "$(cat "$DIR/own/alice.pub")"; }
t "a new account reuses the deleted name" again
wait_ok 20 "the daemon has written it down" ssh_users_noted alice
ssh_users_users
t "the deleted account's open connection cannot act as the new account" refused 4 held alice whoami
kill "$holder"
t "the deleted account's delegation token is refused" refused_text 4 'deleted account of the same name' at_desk affinity delete south --po-pin-file "$DIR/own/power"
t "the new account gets a delegation token" po m1 po delegate alice --out "$DIR/own/power2"
t "the new delegation token works" at_desk affinity delete south --po-pin-file "$DIR/own/power2"
t "scheduled backups are off" admin m1 backup schedule 0
t "a recovery key is made" po m1 backup key 1 alice --out "$DIR/own/shares"
t "an operator downloads a backup" at_desk backup create --out "$DIR/own/desk.rkbackup"
t "the download is whole" admin m1 backup verify "$DIR/own/desk.rkbackup"
t "the member keeps no copy" prints_nothing find "$DIR/m1/backup" -name '*.rkbackup' -o -name '*.part'
t "a delegation token can delete an account" lent account delete alice

# -- user lists that a compromised daemon could write --
hostile() { # TEXT: runs ringkeep-people on this user list
    { echo "ringkeep-people 1"; printf '%b\n' "$1"; } >"$DIR/own/people"
    "$BUILD/ringkeep-people" "$DIR/own/people" /bin/false
}
for text in 'account root 1' 'account a:b 1' 'account mallory 99999999' 'account mallory -1' 'account x 1\naccount y 1' \
    'account x 1\nmallory::0:0::/root:/bin/sh'; do
    t "ringkeep-people refuses: $text" refused 1 hostile "$text"
done
t "ringkeep-people skips the key lines of the last release" hostile "account x 1\nkey command=\"id\" $(cat "$DIR/own/carol.pub")"
t "no key line reaches the users" no_match ssh-ed25519 /var/lib/extrausers/passwd
t "ringkeep-people accepts a list that names an existing system user" hostile 'account daemon 1\naccount carol 2'
is_carol() { is "$(getent passwd 80002)" 'carol:*:80002:79999:Ringkeep account:/:/bin/false' && is "$(id -u daemon)" 1; }
t "the system user is unchanged, and the other account is created" is_carol
echo 'ldap:x:80005:500:A directory user:/home/ldap:/bin/sh' >>/var/lib/extrausers/passwd
t "ringkeep-people warns about a uid that belongs to another user" refused_text 0 'uid 80005 belongs to another user' hostile 'account dave 5\naccount ldap 6'
t "the other user keeps its uid and name" is "$(cut -d: -f1,3 /var/lib/extrausers/passwd)" ldap:80005
e2e_finish
