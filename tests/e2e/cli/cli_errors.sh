#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests command-line error messages: each names the problem and the next step, and every suggested command works as
# printed. Also checks that an installed CLI finds the daemon's executable, and that one command can create many
# keyrings.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/application_key.sh
. "$here/tests/lib/application_key.sh"
MEMBERS=1
t "a cluster of one is up" up
export PATH=$BUILD:$PATH HOME=$DIR/home RINGKEEP_CONF=$DIR/client/ringkeep.conf
mkdir -p "$HOME"

# -- set up a second member using only the suggested commands --
offset=$((BASE + 10))
mkdir "$DIR/m2"
cat >"$DIR/m2/ringkeepd.conf" <<EOF
[member]
name = m2
client = 127.0.0.1:$((1792 + offset))
peer = 127.0.0.1:$((1793 + offset))
admin = 127.0.0.1:$((1795 + offset))
[paths]
socket = ctl/admin.sock
EOF
start_member m2
socket=$DIR/m2/ctl/admin.sock
at_m2() { ringkeep --socket "$socket" "$@"; }
printf 'first-password\n' >"$DIR/new.pin" && chmod 600 "$DIR/new.pin"
# typed TEXT OPTION...: runs the command that follows "run: " in TEXT, with its uppercase placeholders filled in.
typed() {
    local line=${1#*run: }
    line=${line%% (*}
    line=${line%%;*}
    line=${line//LABEL/second}
    line=${line//CLIENT/new-client}
    line=${line//NAME/new-client}
    echo "typed: $line"
    eval "$line $(printf '%q ' "${@:2}")"
}
step() { grep -m 1 -E '^next|^ +run: ' <<<"$1" | sed 's/^next *//'; }
t "the second machine answers" wait_ok 20 "m2" at_m2 status
init_by_status() { typed "$(step "$(at_m2 status)")" --so-pin-file "$DIR/new.pin" | tee "$DIR/init"; grep -q 'member join' "$DIR/init"; }
t "a new member's status suggests an init command that works" init_by_status
both_names() { grep -qE '^fingerprint +[a-z]+([- ][a-z]+){5}' "$DIR/init" && grep -qE '^fingerprint_hex +[0-9a-f]{16}$' "$DIR/init"; }
t "a core's fingerprint is shown in words and in hex" both_names
known_in_both() { HOME=$DIR/other ringkeep --pins "$DIR/pins" --via "ringkeep --socket $socket relay" auditor init --auditor-pin-file "$DIR/new.pin" 2>&1 | grep -F "$(sed -n 's/^fingerprint_hex *//p' "$DIR/init")" | grep -F "$(sed -n 's/^fingerprint  *//p' "$DIR/init")"; }
t "a remote command shows the same fingerprint in words and hex" known_in_both

token() { admin m1 --json member invite --po-pin-file "$(pin po)" | json 'd["token"]'; }
token=$(token)
join() { at_m2 member join "$token" --so-pin-file "$DIR/new.pin" --domain-pin-file "$1"; }
printf 'word-word-word-word-word-word-word-word\n' >"$DIR/wrong" && chmod 600 "$DIR/wrong"
t "a join with a wrong cluster secret is refused with the reason" refused_text 1 'the cluster secret .* or the invite is wrong' join "$DIR/wrong"
t "the same invite then works with the right cluster secret" join "$(pin domain)"

new_client() {
    ringkeep client init "$DIR/new" | tee "$DIR/output"
    typed "$(step "$(cat "$DIR/output")" | sed 's/.*: ringkeep/run: ringkeep/')" --socket "$DIR/m1/ctl/admin.sock" --po-pin-file "$(pin po)" &&
        ringkeep --config "$DIR/new/ringkeep.conf" slots
}
t "client init suggests a registration command that works" new_client
new_keyring() {
    admin m1 keyring create second --co-pin-file "$(pin co)" --password-pin-file "$DIR/new.pin" >"$DIR/output"
    typed "$(step "$(cat "$DIR/output")")" --po-pin-file "$(pin po)"
}
t "keyring create suggests an assignment command that works" new_keyring

# -- fixtures for the refusals below --
po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
key() { admin m1 key "$@" --pin-file "$(pin demo)"; }
openssl ecparam -name prime256v1 -genkey -noout -out "$DIR/key.pem" 2>/dev/null
prepare() {
    admin m1 auditor init --auditor-pin-file "$(pin so-m1)" && po affinity create near && po affinity create far &&
        key create demo --label twin && application_key demo twin && key import demo "$DIR/key.pem" &&
        admin m1 cert import demo "$DIR/client/client.crt" --pin-file "$(pin demo)"
}
t "an Auditor, two affinity groups, duplicate key labels and a certificate are created" prepare
t "a keyring without a grace period is created" admin m1 keyring create graceless --policy 62=0 --co-pin-file "$(pin co)" --password-pin-file "$DIR/new.pin"
# shellcheck disable=SC2034 # used by one of the cases below
certificate=$(key list demo | awk '/certificate/ { print $1; exit }')

# -- cases: exit code | message pattern | command at m1 --
exits_with() { eval "refused_text $1 \"\$2\" admin m1 $3"; }
cases() {
    local code names line
    while IFS='|' read -r code names line; do
        t "exit $code, '$names': ${line%% --*}" exits_with "$code" "$names" "$line"
    done
}
cases <<'EOF'
6|this core is already initialized|init again --so-pin-file $(pin so-m1)
1|already belongs to a cluster|cluster create other --so-pin-file $(pin so-m1) --po-pin-file $(pin po) --co-pin-file $(pin co)
6|is already assigned to this client|keyring assign demo demo-client --po-pin-file $(pin po)
6|another keyring has this label|keyring create demo --co-pin-file $(pin co) --password-pin-file $DIR/new.pin
6|a client with this name or key is already registered|client register demo-client --out $DIR/third --po-pin-file $(pin po)
5|no such client: see ringkeep client list|keyring assign demo nobody --po-pin-file $(pin po)
5|no such keyring: see ringkeep keyring list|keyring assign nothing demo-client --po-pin-file $(pin po)
5|the keyring is not assigned to this client|keyring unassign second demo-client --po-pin-file $(pin po)
2|name must have 1 to 64|client register '' --out $DIR/fourth --po-pin-file $(pin po)
2|Is a directory|client register x $DIR --po-pin-file $(pin po)
2|No such file|keyring assign demo demo-client --po-pin-file $DIR/nothing
4|wrong password; .* left,|keyring assign demo demo-client --po-pin-file $DIR/new.pin
1|nothing to set back|cluster clock --co-pin-file $(pin co)
5|no member has this name|member remove m9 --po-pin-file $(pin po)
2|must be host:port|member address m2 nowhere
2|ringkeepd.conf|member address m1 127.0.0.1:1
1|objects from all clients, and destroys it after.*add the argument: delete|keyring delete demo nothing --co-pin-file $(pin co)
1|this permanently destroys the keyring and its 0 objects|keyring delete graceless nothing --co-pin-file $(pin co)
1|only a deleted keyring can be destroyed, and this one is live|keyring delete demo destroy --co-pin-file $(pin co)
5|no such deleted keyring, or its grace period has expired|keyring undelete nothing --co-pin-file $(pin co)
4|starting with rk1-|member join rk1-nonsense --so-pin-file $(pin so-m1) --domain-pin-file $(pin domain)
2|requires a subcommand|member
2|the label must have 1 to 32|init '' --so-pin-file $(pin so-m1)
2|the label must have 1 to 32|cluster create '' --so-pin-file $(pin so-m1) --po-pin-file $(pin po) --co-pin-file $(pin co)
2|the label must have 1 to 32|keyring create '' --co-pin-file $(pin co) --password-pin-file $DIR/new.pin
2|identity must be single .* or dual|keyring create k --identity triple --co-pin-file $(pin co) --password-pin-file $DIR/new.pin
1|already belongs to a cluster|member join $(token) --so-pin-file $(pin so-m1) --domain-pin-file $(pin domain)
1|its policies are kept. To confirm, add the argument: zeroize|hsm zeroize nothing --so-pin-file $(pin so-m1)
1|and the policies of this core. To confirm, add the argument: factory-reset|hsm factory-reset nothing --so-pin-file $(pin so-m1)
2|sessions must be 'end'|hsm password now --so-pin-file $(pin so-m1) --new-pin-file $DIR/new.pin
4|then further attempts are delayed|hsm clock --so-pin-file $DIR/new.pin
4|then the role is blocked for ten minutes|auditor status --auditor-pin-file $DIR/new.pin
4|then further attempts are delayed|keyring assign demo demo-client --po-pin-file $DIR/new.pin
4|then further attempts are delayed|cluster clock --co-pin-file $DIR/new.pin
6|this core already has an Auditor|auditor init --auditor-pin-file $DIR/new.pin
2|give the keyring's label or id|keyring assign '' demo-client --po-pin-file $(pin po)
2|give the client's name|keyring assign demo '' --po-pin-file $(pin po)
2|the name must have 1 to 64|affinity create '' --po-pin-file $(pin po)
2|give the name of the affinity group|affinity delete '' --po-pin-file $(pin po)
5|no such affinity group|affinity delete nothing --po-pin-file $(pin po)
6|another affinity group has this name|affinity create near --po-pin-file $(pin po)
6|another affinity group has this name|affinity rename far near --po-pin-file $(pin po)
2|only 'standby' may follow|affinity add near m1 now --po-pin-file $(pin po)
5|the member is not in this group|affinity remove near m1 --po-pin-file $(pin po)
2|only 'off' may follow|cluster pair on --po-pin-file $(pin po)
1|a member cannot remove itself|member remove m1 --po-pin-file $(pin po)
1|the member is still running: use ringkeep member remove|member delete m2 --po-pin-file $(pin po)
5|no keyring 'nothing' for this client|key list nothing --pin-file $(pin demo)
5|no object 'nothing' in this keyring|key destroy demo nothing --pin-file $(pin demo)
2|'twin' names several keys|key export-public demo twin --pin-file $(pin demo)
2|'twin' names several keys|sign demo twin --in $DIR/new.pin --pin-file $(pin demo)
1|is not a public key|key export-public demo $certificate --pin-file $(pin demo)
6|the keyring already contains this object, with CKA_ID|key import demo $DIR/key.pem --pin-file $(pin demo)
1|has certificates, but no key|key import demo $DIR/client/client.crt --pin-file $(pin demo)
1|has no certificate|cert import demo $DIR/key.pem --pin-file $(pin demo)
1|cannot set HSM policy 57 .host_time. to 0: |policy set --policy 57=0 --so-pin-file $(pin so-m1)
1|first remove this member from its cluster|policy set --policy 15=1 --so-pin-file $(pin so-m1)
4|attempts left for this role.*then its logins are delayed|key list demo --pin-file $DIR/new.pin
0|is ready .* give the client a keyring|client register fifth --out $DIR/fifth --po-pin-file $(pin po)
1|the new password must differ|po password --po-pin-file $(pin po) --new-pin-file $(pin po)
1|HSM policy 15 .so_reset., which was off when the cluster was created|co reset --po-pin-file $(pin po) --co-pin-file $DIR/new.pin
1|the new password must differ from the current one|keyring password demo --pin-file $(pin demo) --new-pin-file $(pin demo)
0|existing keys stay at risk|keyring password demo --pin-file $(pin demo) --new-pin-file $DIR/new.pin
EOF
last_try() {
    for _ in $(seq 1 20); do # no retry: each wrong password uses up an attempt
        admin m1 auditor status --auditor-pin-file "$DIR/new.pin" 2>&1 | grep -F '1 attempt left' && return
    done
}
t "wrong passwords leave the Auditor one attempt" last_try
t "m2 is demoted to a non-voting member" po member demote m2
t "m2 reports itself as non-voting" wait_ok 20 "votes" votes m2 "m2 reader"
cases <<'EOF'
4|that was the last attempt|auditor status --auditor-pin-file $DIR/new.pin
4|: [0-9]+ seconds|auditor status --auditor-pin-file $DIR/new.pin
1|this is the only member that can vote|member demote m1 --po-pin-file $(pin po)
EOF
t "the only voter cannot be removed" refused_text 1 'all other members are non-voting: promote one first' \
    at_m2 member remove m1 --po-pin-file "$(pin po)"
t "m2 votes again" po member promote m2
t "both vote" wait_ok 20 "two voters" voters m1 2
if [ "$(id -u)" -eq 0 ]; then
    foreign_key() { chmod 755 "$DIR" && chmod 711 "$DIR/new" && setpriv --reuid 65534 --regid 65534 --clear-groups "$BUILD/ringkeep" client init "$DIR/new"; }
    t "client init names the owner of another user's file" refused_text 2 'belongs to user 0' foreign_key
    install -m 600 -o 65534 "$DIR/new.pin" "$DIR/foreign.pin"
    t "a password file owned by another user is refused" refused_text 2 'belongs neither to you nor to root' admin m1 member invite --po-pin-file "$DIR/foreign.pin"
fi

# -- status with a member down --
check() { admin m1 status --check; }
t "status --check passes with both members serving" wait_ok 30 "no trouble" check
t "status reports the cluster as HEALTHY" refused_text 0 'demo-cluster: HEALTHY, 2 of 2 members serve' admin m1 status
t "m2 is stopped" stop_member m2
dead() { refused_text 8 'problem: m2 does not answer' check; }
t "status --check exits 8 when a member is down" wait_ok 30 "trouble" dead
t "status shows when the stopped member was last seen" refused_text 0 'm2 .* unknown +[0-9]+ s ago +unknown' admin m1 status
next_names() { admin m1 --json status | json 'any("m2" in s and "do not answer" in s for s in d["next_steps"])' | grep -q True; }
t "the next steps in status name the stopped member" next_names
cases <<'EOF'
3|one of two voters.*cluster recover|member remove m2 --po-pin-file $(pin po)
EOF

# -- an installed CLI finds ringkeepd --
mkdir -p "$DIR/any/bin" "$DIR/any/libexec/ringkeep"
cp "$BUILD/ringkeep" "$DIR/any/bin" && cp "$BUILD/ringkeepd" "$DIR/any/libexec/ringkeep"
t "an installed CLI checks a member's directory" "$DIR/any/bin/ringkeep" check "$DIR/m2"
t "an installed CLI refuses cluster recover while a peer responds" refused_text 1 'responds at' "$DIR/any/bin/ringkeep" cluster recover "$DIR/m2/ringkeepd.conf"
start_member m2

# -- many keyrings ------------------------------------------------------------------------------------
many() { admin m1 keyring create app --count "$1" --co-pin-file "$(pin co)" --password-pin-file "$DIR/new.pin"; }
t "keyring create --count 3 succeeds" many 3
t "--count 5 creates only the two missing keyrings" refused_text 0 'made +2' many 5
five() { [ "$(admin m1 keyring list | grep -c '^app-')" -eq 5 ]; }
t "five numbered keyrings are listed" five
e2e_finish
