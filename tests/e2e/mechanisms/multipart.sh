#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests multi-part operations that continue after the member that started them is killed, digests of a key (keyring
# policy 9), and generating a large RSA key while other clients sign.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
new_pin() { (umask 077 && head -c 12 /dev/urandom | base64 >"$DIR/secrets/$1.pin"); }
new_pin first
new_pin parts
printf '[keyring]\n9 = 1\n' >"$DIR/policies"
t "a keyring that allows key digests is created" admin m1 keyring create parts --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" --policy-template "$DIR/policies"
t "the keyring is assigned to the client" admin m1 keyring assign parts demo-client --po-pin-file "$(pin po)"
t "the keyring's first password is changed" client keyring password parts --pin-file "$(pin first)" --new-pin-file "$(pin parts)"

start() { # start KEYRING: runs parts_client, with replies on descriptor 7 and commands on 8
    local line
    coproc program { "$BUILD/tests/standalone/parts_client" "$RINGKEEP_CONF" "$1" "$(pin "$1")" 2>&1; }
    # shellcheck disable=SC2154
    exec 7<&"${program[0]}" 8>&"${program[1]}"
    eval "exec ${program[0]}<&- ${program[1]}>&-"
    read -r -t 90 line <&7 && [ "$line" = ready ]
}
next_line_matches() { # next_line_matches SECONDS PATTERN: matches the application's next line
    local line=
    read -r -t "$1" line <&7
    echo "it said: $line"
    [[ $line =~ $2 ]]
}
asked() { # asked COMMAND PATTERN
    echo "$1" >&8
    next_line_matches 120 "$2"
}

# -- multi-part operations --
kill_member() {
    local pid
    pid=$(daemon_pid "$1") && kill -9 "$pid"
}
in_parts() { # in_parts TYPE MEMBER: kills MEMBER in the middle of a multi-part signature and digest
    t "$1: a key pair is generated" asked "key $1" '^ok key'
    t "$1: a multi-part signature and a key digest begin" asked begin '^ok begin'
    t "$1: the signature and the digest accept more parts" asked more '^ok more'
    t "$1: a context is refused with another key, another operation or a flipped bit" asked tamper '^ok tamper'
    t "$1: $2 is killed" kill_member "$2"
    t "$1: the multi-part operations continue after the member is killed" asked more '^ok more'
    t "$1: the multi-part operations finish with correct results" asked end '^ok end'
    t "$1: $2 is back" wait_ok 120 "$2 to be authorized" member_is "$2" authorized
}
start parts || { echo "not ok a program logs in"; e2e_failed=1; }
in_parts rsa "$(await_role leader)"
in_parts ec m1
in_parts ec m2
in_parts ec m3
exec 8>&- 7<&-

start demo || { echo "not ok a program logs in"; e2e_failed=1; }
t "keys are generated in a keyring with policy 9 off" asked "key ec" '^ok key'
t "digesting a key is refused while policy 9 is off" asked begin '^error begin 61 '
exec 8>&- 7<&-

# -- CKA_TRUSTED follows the keyring record, even after an application has listed the keys --
trusted() { # trusted COUNT: expects COUNT trusted keys, and sets $key to the secret key's id
    local line
    echo trusted >&8
    read -r -t 90 line <&7
    echo "it said: $line"
    key=${line##* }
    [[ $line == "ok trusted $1, by template $1,"* ]]
}
start demo || { echo "not ok a program logs in"; e2e_failed=1; }
t "a secret key is generated for the trust checks" asked "key ec" '^ok key'
t "no key is trusted" trusted 0
trusted 0 >/dev/null
t "the KRSO marks the key as trusted" client key trust demo "$key" --pin-file "$(pin demo)"
count_trusted() { asked trusted '^ok trusted'; }
t "CKA_TRUSTED reads true" repeat_until 30 "the record to be seen" "grep 'ok trusted 1, by template 1,'" count_trusted
t "the KRSO removes the key's trusted status" client key distrust demo "$key" --pin-file "$(pin demo)"
t "CKA_TRUSTED reads false" repeat_until 30 "the record to be seen" "grep 'ok trusted 0, by template 0,'" count_trusted
exec 8>&- 7<&-

# Generating a large RSA key may outlast the 5 s request and 20 s call timeouts, and must not block other clients.
# 8,192 bits can take 40 s of CPU time, too long for a busy machine, so that size needs JUDGE_SPEED.
bits=6144
[ -z "${JUDGE_SPEED:-}" ] || bits=8192
start demo || { echo "not ok a program logs in"; e2e_failed=1; }
t "a signing key is generated" asked "key ec" '^ok key'
long() { echo "long $bits" | "$BUILD/tests/standalone/parts_client" "$RINGKEEP_CONF" demo "$(pin demo)" >"$DIR/long" 2>&1; }
long &
maker=$!
t "another application starts generating a $bits-bit RSA key" wait_ok 60 "the key to be begun" grep -qx ready "$DIR/long"
signs_meanwhile() { # signing must keep succeeding until the key is generated
    local line
    while kill -0 "$maker" 2>/dev/null; do
        echo "signs 2" >&8
        read -r -t 120 line <&7
        echo "it said: $line"
        [[ $line =~ ^ok\ signs\ [1-9] ]] || return 1
    done
}
t "signing continues while the large RSA key is generated" signs_meanwhile
wait "$maker"
made() { cat "$DIR/long" && grep -q '^ok long' "$DIR/long"; }
t "the large RSA key is generated" made
exec 8>&- 7<&-
t "all members agree on one digest" digests_agree
e2e_finish
