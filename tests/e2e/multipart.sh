#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests multi-part operations that continue after the member that started them is killed, digests of a key (keyring
# policy 9), and generating a large RSA key while other clients sign.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
new_pin() { (umask 077 && head -c 12 /dev/urandom | base64 >"$DIR/secrets/$1.pin"); }
new_pin first
new_pin parts
printf '[keyring]\n9 = 1\n' >"$DIR/policies"
t "a keyring whose keys may be digested" admin m1 keyring create parts --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" --policy-template "$DIR/policies"
t "the client may use it" admin m1 keyring assign parts demo-client --po-pin-file "$(pin po)"
t "its first password is changed" client keyring passwd parts --pin-file "$(pin first)" --new-pin-file "$(pin parts)"

start() { # start KEYRING: into descriptors 7 and 8
    local line
    coproc program { "$BUILD/tests/standalone/parts_client" "$RINGKEEP_CONF" "$1" "$(pin "$1")" 2>&1; }
    # shellcheck disable=SC2154
    exec 7<&"${program[0]}" 8>&"${program[1]}"
    eval "exec ${program[0]}<&- ${program[1]}>&-"
    read -r -t 90 line <&7 && [ "$line" = ready ]
}
says() { # says SECONDS PATTERN: the program's next line
    local line=
    read -r -t "$1" line <&7
    echo "it said: $line"
    [[ $line =~ $2 ]]
}
asked() { # asked COMMAND PATTERN
    echo "$1" >&8
    says 120 "$2"
}

# -- parts --------------------------------------------------------------------------
kill_member() {
    local pid
    pid=$(daemon_pid "$1") && kill -9 "$pid"
}
in_parts() { # in_parts TYPE: two parts, a member dies, two more, each other member in turn
    t "$1: a pair" asked "key $1" '^ok key'
    t "$1: a signature and a digest over a key begin" asked begin '^ok begin'
    t "$1: they go on" asked more '^ok more'
    t "$1: another key, operation or a changed bit is refused" asked tamper '^ok tamper'
    t "$1: $2 is killed" kill_member "$2"
    t "$1: they go on elsewhere" asked more '^ok more'
    t "$1: and end right" asked end '^ok end'
    t "$1: $2 is back" wait_ok 120 "$2 to be authorized" member_is "$2" authorized
}
start parts || { echo "not ok a program logs in"; e2e_failed=1; }
in_parts rsa "$(await_role leader)"
in_parts ec m1
in_parts ec m2
in_parts ec m3
exec 8>&- 7<&-

start demo || { echo "not ok a program logs in"; e2e_failed=1; }
t "where policy 9 is off, no key is digested" asked "key ec" '^ok key'
t "and the operation says why" asked begin '^error begin 61 '
exec 8>&- 7<&-

# -- trusted keys: read as the record says, by a program that has its list already --------
trusted() { # trusted COUNT: sets key
    local line
    echo trusted >&8
    read -r -t 90 line <&7
    echo "it said: $line"
    key=${line##* }
    [[ $line == "ok trusted $1,"* ]]
}
start demo || { echo "not ok a program logs in"; e2e_failed=1; }
t "a secret key" asked "key ec" '^ok key'
t "no key is trusted" trusted 0
trusted 0 >/dev/null
t "the KRSO trusts it" client key trust demo "$key" --pin-file "$(pin demo)"
sees() { trusted "$1"; }
t "CKA_TRUSTED reads true" wait_ok 30 "the record to be seen" sees 1
t "the KRSO trusts it no longer" client key distrust demo "$key" --pin-file "$(pin demo)"
t "CKA_TRUSTED reads false" wait_ok 30 "the record to be seen" sees 0
exec 8>&- 7<&-

# -- long keys ------------------------------------------------------------------------
# Longer than a request's 5 s and a call's 20 s may be: others must not wait for it. One of
# 8,192 bits may need 40 s of a processor, which a busy machine does not give in time.
bits=6144
[ -z "${JUDGE_SPEED:-}" ] || bits=8192
start demo || { echo "not ok a program logs in"; e2e_failed=1; }
t "a key to sign with" asked "key ec" '^ok key'
long() { echo "long $bits" | "$BUILD/tests/standalone/parts_client" "$RINGKEEP_CONF" demo "$(pin demo)" >"$DIR/long" 2>&1; }
long &
maker=$!
t "another program makes $bits bits" wait_ok 60 "the key to be begun" grep -qx ready "$DIR/long"
signs_meanwhile() { # not one error, and none that waited for the key
    local line
    while kill -0 "$maker" 2>/dev/null; do
        echo "signs 2" >&8
        read -r -t 120 line <&7
        echo "it said: $line"
        [[ $line =~ ^ok\ signs\ [1-9] ]] || return 1
    done
}
t "signing goes on meanwhile" signs_meanwhile
wait "$maker"
made() { cat "$DIR/long" && grep -q '^ok long' "$DIR/long"; }
t "the key is there" made
exec 8>&- 7<&-
t "all members agree on one digest" digests_agree
e2e_finish
