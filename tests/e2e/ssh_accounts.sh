#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests SSH users against a real sshd on loopback: the shell, a single command and its exit code, role restrictions,
# delegation tokens, and ending an account, including while a member is partitioned. A mount namespace gives the
# script its own users, groups and /run.
# shellcheck source=tests/lib/ssh_users.sh
. "$(dirname "$0")/../lib/ssh_users.sh"
ssh_users_alone "$0" "$@"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
missing=$(ssh_users_missing)
[ -z "$missing" ] || { skip "accounts by ssh" "$missing"; e2e_finish; }
trap ssh_users_end EXIT
by_ssh() { "$DIR/ssh" "$@"; }
po() { admin "$@" --po-pin-file "$(pin po)"; }

t "the machine has its own users" ssh_users_machine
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
t "with a key" po m1 account add-key alice "$(cat "$DIR/own/alice.pub")"
t "a private key is none" refused_text 2 'private key' po m1 account add-key alice "$(cat "$DIR/own/alice")"
noted_key() { ssh_users_noted alice && grep -q '^key ssh-ed25519 ' "$DIR/m1/ctl/people"; }
wait_ok 20 "the daemon has written it down" noted_key
as_user() { setpriv --reuid "$1" --regid "$2" --clear-groups "$DIR/own/bin/ringkeep-shell" -c whoami; }
t "her uid is no account before SSH is set up" refused_text 4 'this user has no account' as_user 80000 79999
t "it becomes a user of this machine" ssh_users_users
t "another user with her uid is no account" refused_text 4 'this user has no account' as_user 80000 80000
t "with a number of its own" is "$(id -u alice)" 80000
shell() { by_ssh -tt alice@127.0.0.1 2>&1; }
lines() { printf 'mem li\rwhoami\rnonsense\rexit\r' | shell | tee /dev/stderr | grep -q 'alice@m1> '; }
t "ssh alice@m1 opens the shell" lines
listed() { by_ssh alice@127.0.0.1 member list | grep -q m3; }
t "ssh alice@m1 member list runs one command" listed
t "its exit code comes back: refused" refused_text 1 'requires the role operator' by_ssh alice@127.0.0.1 affinity create x
t "wrong usage" refused 2 by_ssh alice@127.0.0.1 no such verb
t "not found" refused 5 by_ssh alice@127.0.0.1 keyring roles nothing
for what in 'status --via id' 'status --socket /etc/passwd' 'policy list --config /etc/passwd' 'sign a b' '/bin/sh' 'setup' 'smk list /tmp'; do
    t "not in this shell: $what" refused_text 2 'not a command that you may use|options that name files, programs or hosts' by_ssh alice@127.0.0.1 "$what"
done
t "no port goes through" refused 255 by_ssh -W 127.0.0.1:$((BASE + 1792)) alice@127.0.0.1
t "no other user is let in by her key" refused 255 by_ssh root@127.0.0.1 id
at_desk() { ssh_users_desk alice "$@"; }
t "ringkeep --member does the same from her desk" at_desk member list
t "which asks for no password where her role may not" refused_text 1 'requires the role operator' at_desk affinity create x
told() { by_ssh alice@127.0.0.1 affinity create x --json | grep -q '"error": "ROLE"'; }
t "programs are told the same by ssh" told
t "what would be an option to ssh is no host" refused 2 "$BUILD/ringkeep" --member -oProxyCommand=id status
t "the log names her and her address" logs m1 'who="alice ssh 127.0.0.1" code="ROLE" what="affinity create"'

# -- only the member's keys count ---------------------------------------------------------------------
with_key() { KEY=$DIR/own/$1 by_ssh "${@:2}"; }
t "the site's AuthorizedKeysCommand admits nobody" refused 255 with_key carol alice@127.0.0.1 whoami
ssh-keygen -q -s "$DIR/own/ca" -I signed -n alice "$DIR/own/signed.pub"
t "nor does its certificate authority" refused 255 with_key signed alice@127.0.0.1 whoami
settings() { /usr/sbin/sshd -T -f "$DIR/own/sshd_config" -C user=alice,host=h,addr=127.0.0.1 | grep -E '^(permittunnel|acceptenv) ' | sort | xargs; }
t "no tunnel and no environment is inherited" is "$(settings)" 'acceptenv LANG acceptenv LC_* permittunnel no'
# hold KEY: a connection that stays open, for `held`. Not within t.
hold() {
    KEY=$DIR/own/$1 "$DIR/ssh" -M -S "$DIR/own/held-$1" -N alice@127.0.0.1 >/dev/null 2>&1 &
    holder=$!
    t "a connection stays open" wait_ok 20 "the connection" test -S "$DIR/own/held-$1"
}
held() { SHARED=$DIR/own/held-$1 KEY=/dev/null by_ssh alice@127.0.0.1 "${@:2}"; }
t "she gets a second key" po m1 account add-key alice "$(cat "$DIR/own/laptop.pub")"
hold laptop
t "which works without ringkeep-people" held laptop whoami
ssh_users_users
t "it is removed" po m1 account remove-key alice "$(ssh-keygen -lf "$DIR/own/laptop.pub" | cut -d' ' -f2)"
t "sshd refuses it at once" refused 255 with_key laptop alice@127.0.0.1 whoami
t "and its open session has no rights" refused_text 4 'current SSH key' held laptop whoami
kill "$holder"

# -- a shell at her desk whose idle connection the member closes ----------------------------------------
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
t "more idle connections displace it" wait_ok 20 "the log" logs m1 'closed a connection of alice'
kill "${idle[@]}" 2>/dev/null
wait "${idle[@]}"
relays() { [ "$(pgrep -c -P "$(pgrep -P "$desk" -n)" -r Z)" -gt 0 ]; }
wait_ok 20 "its ssh to end" relays
echo 'member list' >&7
exec 7>&-
wait "$desk"
t "and it connects again" is "$? $(grep -c '^m3 ' "$DIR/own/shown")" '0 1'

# -- more power ---------------------------------------------------------------------------------------
t "she becomes an administrator" po m1 account role alice admin
t "no file of the member is hers even then" refused_text 2 'this command uses local files' by_ssh alice@127.0.0.1 smk backup /tmp/hers
t "nor does the member read one for her" refused_text 2 'this command uses a local file' by_ssh alice@127.0.0.1 keyring import /etc/hostname
t "another role binds at once" po m1 account role alice operator
t "with the PO's password, sealed at her desk" at_desk affinity create north --po-pin-file "$(pin po)"
t "and typed into ssh" by_ssh alice@127.0.0.1 affinity create south --po-pin-fd 0 <"$(pin po)"
t "the PO lends her his power" po m1 po delegate alice --for 1h --out "$DIR/own/power"
t "it stands for his password" at_desk affinity delete north --po-pin-file "$DIR/own/power"
t "for her alone" refused_text 4 'issued to another account' admin m2 affinity delete south --po-pin-file "$DIR/own/power"
t "it makes no invite" refused_text 1 "requires the officer's password" at_desk member invite --po-pin-file "$DIR/own/power"
po m1 po delegate root --for 1h --out "$DIR/own/roots" >/dev/null
lent() { admin m1 "$@" --po-pin-file "$DIR/own/roots"; }
t "it creates no account" refused_text 1 "requires the officer's password" lent account create eve admin
t "changes no account's role" refused_text 1 "requires the officer's password" lent account role alice admin
t "adds no token" refused_text 1 "requires the officer's password" lent account add-token alice 3650
t "adds no key" refused_text 1 "requires the officer's password" lent account add-key alice "$(cat "$DIR/own/carol.pub")"
t "defines no role" refused_text 1 "requires the officer's password" lent account define-role all account
t "the CO lends root his" admin m1 co delegate root --out "$DIR/own/co" --co-pin-file "$(pin co)"
printf 'password-of-lent-1\n' >"$DIR/own/first" && chmod 600 "$DIR/own/first"
t "a keyring is made by it" admin m2 keyring create lent --co-pin-file "$DIR/own/co" --password-pin-file "$DIR/own/first"
t "and many" admin m2 keyring create lent --count 3 --co-pin-file "$DIR/own/co" --password-pin-file "$DIR/own/first"

# -- a role of her own does what its words say ----------------------------------------------------------
own_role() { po m1 account define-role mine 'audit,auditor,keyring' && po m1 account role alice mine; }
t "she gets a role of her own" own_role
t "'audit' reads the log" refused_text 0 'affinity create' at_desk audit search account=alice
t "'keyring' creates one with a policy" at_desk keyring create hers --policy strict=1 --co-pin-file "$(pin co)" --password-pin-file "$DIR/own/first"

# -- many clients at once, and their certificates --------------------------------------------------------
name() { client --json slots >/dev/null; admin m1 --json client list | json 'd["rows"][0]["name"]'; }
who=$(name)
printf '\xef\xbb\xbfweb1 \r\nweb2\r\n\r\nnobody\r\n' >"$DIR/own/names"
two() { for n in web1 web2; do po m1 client register "$n" --out "$DIR/own/$n" || return 1; done; }
t "two more clients" two
t "a file of names gets a keyring, but for one" refused_text 5 'clients listed above' po m1 keyring assign demo --clients "$DIR/own/names"
t "again it changes nothing" refused_text 0 'there_already +3' po m1 keyring assign demo "$who" web1 web2
users() { is "$(admin m1 --json keyring clients demo | json 'sorted(r["name"] for r in d["rows"])')" "['$who', 'web1', 'web2']"; }
t "who may use it" users
t "and what one may use" refused_text 0 '^demo ' admin m1 client keyrings web1
before=$(openssl x509 -in "$DIR/own/web1/client.crt" -noout -serial -pubkey)
renewed() {
    "$BUILD/ringkeep" --config "$DIR/own/web1/ringkeep.conf" client renew && "$BUILD/ringkeep" --config "$DIR/own/web1/ringkeep.conf" slots || return 1
    after=$(openssl x509 -in "$DIR/own/web1/client.crt" -noout -serial -pubkey)
    [ "$before" != "$after" ] && is "$(tail -n +2 <<<"$before")" "$(tail -n +2 <<<"$after")"
}
t "a client renews its certificate and is the same client" renewed
ending() { is "$(admin m1 --json client list --ending "$1" | json 'len(d["rows"])')" "$2"; }
t "none ends within 30 days" ending 30 0
t "all within three years" ending 1095 3

# -- an account that ends, and a member that does not hear of it ------------------------------------------
hold alice
kill -STOP "$(daemon_pid m1)"
ended() { po m2 account delete alice || refused 5 po m2 account delete alice; } # an answer may be lost
t "while a member hears nothing, the others end the account" wait_ok 60 "its end" ended
kill -CONT "$(daemon_pid m1)"
gone() { [ "$(held alice member list >/dev/null 2>&1; echo $?)" -eq 4 ]; }
t "that member refuses her, too, once it has heard" wait_ok 20 "a refusal" gone
noted_gone() { ! ssh_users_noted alice; }
wait_ok 20 "the daemon has written it down" noted_gone
t "she is no user of this machine" ssh_users_users
t "and sshd lets her in no more" refused 255 by_ssh alice@127.0.0.1 member list

# -- another account of the same name -------------------------------------------------------------------
again() { po m1 account create alice operator && po m1 account add-key alice "$(cat "$DIR/own/alice.pub")"; }
t "the name is given again" again
wait_ok 20 "the daemon has written it down" noted_key
ssh_users_users
t "the old connection is not the new account" refused 4 held alice whoami
kill "$holder"
t "the old account's power is void" refused_text 4 'deleted account of the same name' at_desk affinity delete south --po-pin-file "$DIR/own/power"
t "a new one is lent" po m1 po delegate alice --out "$DIR/own/power2"
t "and works" at_desk affinity delete south --po-pin-file "$DIR/own/power2"
t "a lent power can take access away" lent account delete alice

# -- what a daemon that was taken over could write -----------------------------------------------------------
hostile() { # TEXT: it is refused whole
    { echo "ringkeep-people 1"; printf '%b\n' "$1"; } >"$DIR/own/people"
    "$BUILD/ringkeep-people" "$DIR/own/people" /bin/false
}
for text in 'account root 1' 'account a:b 1' 'account mallory 99999999' 'account mallory -1' 'account x 1\naccount y 1' \
    "account x 1\nkey command=\"id\" $(cat "$DIR/own/carol.pub")" 'key ssh-ed25519 AAAA' 'account x 1\nmallory::0:0::/root:/bin/sh'; do
    t "not: ${text%% AAAA*}" refused 1 hostile "$text"
done
t "the name of a user that the machine has" hostile 'account daemon 1\naccount carol 2'
is_carol() { is "$(getent passwd 80002)" 'carol:*:80002:79999:Ringkeep account:/:/bin/false' && is "$(id -u daemon)" 1; }
t "is left to that user" is_carol
echo 'ldap:x:80005:500:A directory user:/home/ldap:/bin/sh' >>/var/lib/extrausers/passwd
t "a uid that another user has" refused_text 0 'uid 80005 belongs to another user' hostile 'account dave 5\naccount ldap 6'
t "stays that user's, as does the name" is "$(cut -d: -f1,3 /var/lib/extrausers/passwd)" ldap:80005
e2e_finish
