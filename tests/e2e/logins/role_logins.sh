#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests roles with real processes: dual identity, LCO and CU, cluster-wide lockouts and login delays, PO and CO
# passwords, and kill -9 between counting an attempt and checking the password.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
# secret NAME: creates a password file if it is missing, and prints its path.
secret() {
    [ -e "$(pin "$1")" ] || (umask 077 && printf 'password-of-%s-%s\n' "$1" "$RANDOM$RANDOM" >"$(pin "$1")")
    pin "$1"
}
for name in first so2 co2 lco2 cu2 wrong first1 own1 first3 own3 po-second co-second; do secret "$name" >/dev/null; done
client_name() { admin m1 --json client list | python3 -c 'import json,sys; print(json.load(sys.stdin)["rows"][0]["name"])'; }
who=$(client_name)
printf '[keyring]\n50 = 0\n' >"$DIR/locks"
keyring() { # NAME IDENTITY FIRST_PIN: creates a keyring that locks after ten wrong passwords
    admin m1 keyring create "$1" --identity "$2" --policy-template "$DIR/locks" --co-pin-file "$(pin co)" --password-pin-file "$(pin "$3")" &&
        admin m1 keyring assign "$1" "$who" --po-pin-file "$(pin po)"
}
field() { # KEYRING ROLE NAME [member]
    admin "${4:-m1}" --json keyring roles "$1" | python3 -c '
import json, sys
rows = {r["role"]: r for r in json.load(sys.stdin)["rows"]}
print(rows.get(sys.argv[1], {}).get(sys.argv[2], "none"))' "$2" "$3"
}
as() { # ROLE PIN COMMAND...
    client --role "$1" --pin-file "$(pin "$2")" "${@:3}"
}

# -- dual identity ---------------------------------------------------------------
t "creating a dual-identity keyring warns that policy 15 is off" refused_text 0 'policy 15 .so_reset. is off.*KRSO' keyring two dual first
t "a new dual-identity keyring has no KRCO" is "$(field two krco state)" none
t "the KRSO must change its first password before setting roles" refused_text 4 'changed first' as krso first role set two krco --new-pin-file "$(pin co2)"
t "the KRSO changes its first password" client keyring password two --role krso --pin-file "$(pin first)" --new-pin-file "$(pin so2)"
t "the KRSO creates the KRCO" client role set two krco --pin-file "$(pin so2)" --new-pin-file "$(pin first)"
t "the KRCO must change its first password" is "$(field two krco state)" "must change its password"
t "the KRCO changes its first password" client keyring password two --pin-file "$(pin first)" --new-pin-file "$(pin co2)"
t "the KRCO makes a key" client key create two --pin-file "$(pin co2)" --type ec:P-256 --label k --id 01
t "the KRSO cannot generate keys" refused 1 as krso so2 key create two --type ec:P-256 --label s --id 02
t "the KRSO cannot reset the KRCO while HSM policy 15 is off" refused 1 client role set two krco --pin-file "$(pin so2)" --new-pin-file "$(pin first)"
for role in lco cu; do
    t "the KRCO creates the $role" client role set two "$role" --pin-file "$(pin co2)" --new-pin-file "$(pin first)"
    t "the $role changes its password" client keyring password two --role "$role" --pin-file "$(pin first)" --new-pin-file "$(pin "${role}2")"
done
echo data >"$DIR/data"
sign() { as "$1" "$2" sign two 01 --in "$DIR/data" --mechanism ECDSA_SHA256 --out "$DIR/sig"; }
t "the LCO makes a key" as lco lco2 key create two --type ec:P-256 --label l --id 03
t "the CU cannot generate keys" refused_text 1 'role' as cu cu2 key create two --type ec:P-256 --label c --id 04
t "the CU signs" sign cu cu2
t "the LCO signs" sign lco lco2
t "the KRSO cannot sign, because it does not see the key" refused 5 sign krso so2
t "the CU cannot destroy keys" refused_text 1 'role' as cu cu2 key destroy two 01
keys() { as "$1" "$2" --json key list two | python3 -c 'import json,sys; print(sum(1 for r in json.load(sys.stdin)["rows"] if "private" in r["class"]))'; }
t "the KRCO sees the private keys" is "$(keys krco co2)" 2
t "the KRSO sees no private keys" is "$(keys krso so2)" 0
t "keyring roles shows the CU as ready" refused_text 0 'cu +ready' client keyring roles two

# -- cluster-wide lockouts --
wrong() { client key list "$1" --role "$2" --pin-file "$(pin wrong)" 2>&1; }
lock_cu() {
    for i in $(seq 1 10); do wrong two cu | grep -q 'login: wrong password' || { echo "try $i"; return 1; }; done
    wrong two cu | grep -q locked
}
t "ten wrong passwords lock the CU" lock_cu
t "the locked CU's correct password is refused" refused_text 4 locked sign cu cu2
for m in $(members); do t "$m shows the CU as locked" is "$(field two cu state "$m")" locked; done
t "the CU's lockout costs the KRCO no attempts" is "$(field two krco tries_left)" 10
t "the KRCO resets the CU's password" client role set two cu --pin-file "$(pin co2)" --new-pin-file "$(pin first)"
t "the CU changes its reset password" client keyring password two --role cu --pin-file "$(pin first)" --new-pin-file "$(pin cu2)"
t "the CU signs after the reset" sign cu cu2
t "the KRCO removes the CU" client role remove two cu --pin-file "$(pin co2)"
t "the removed CU cannot log in" refused 5 sign cu cu2

# -- single identity: one password, one counter ------------------------------------
t "a single-identity keyring is created" keyring one single first1
t "the single-identity keyring's first password is changed" client keyring password one --pin-file "$(pin first1)" --new-pin-file "$(pin own1)"
both_count() {
    wrong one krso | grep -q 'login: wrong password' && wrong one krco | grep -qz 'login: wrong password.*once locked, it cannot be reset' &&
        is "$(field one krso tries_left)" 8 && is "$(field one krco tries_left)" 8
}
t "KRSO and KRCO share one failure counter" both_count
t "the KRSO logs in with the correct password" client key list one --role krso --pin-file "$(pin own1)"
# Each core also keeps a local failure count until it sees the correct password. On a busy machine the wrong attempts
# may have reached other cores, so one member with a cleared count is enough.
cleared() {
    local m
    for m in $(members); do [ "$(field one krco tries_left "$m")" != 10 ] || return 0; done
    return 1
}
t "the KRSO's login also resets the KRCO's counter" cleared
compares() { cat "$DIR"/m*/log/*.log | grep -c 'wrong password for a keyring role'; }
patient() { # a busy machine may answer "later", never "wrong" or "locked"
    local out
    for _ in 1 2 3 4 5; do
        out=$(client key list "$1" --pin-file "$(pin "$2")" 2>&1) && return 0
        echo "$out"
        grep -qE 'wrong|locked' <<<"$out" && return 1
        retried "a correct login failed: ${out##*$'\n'}"
    done
    return 1
}
at_once() { # far more concurrent logins than the failure limit of 10
    local pids=() bad=0
    for i in $(seq 1 64); do patient one own1 >"$DIR/at.$i" 2>&1 & pids+=($!); done
    for p in "${pids[@]}"; do wait "$p" || bad=$((bad + 1)); done
    cat "$DIR"/at.* | sort | uniq -c | head -n 5
    [ "$bad" -eq 0 ]
}
t "64 concurrent correct logins all succeed" at_once
last_two() {
    local before after
    for _ in $(seq 1 9); do wrong one krco >/dev/null; done
    is "$(field one krco tries_left)" 1 || return 1
    before=$(compares)
    wrong one krco >"$DIR/a" & wrong one krso >"$DIR/b" &
    wait %1 %2
    wait
    after=$(compares)
    cat "$DIR/a" "$DIR/b"
    is $((after - before)) 1
}
t "with one attempt left, only one of two concurrent passwords is checked" last_two
t "the shared lockout also refuses the KRSO" refused_text 4 locked client key list one --role krso --pin-file "$(pin own1)"
in_list() { admin m1 keyring list | grep -qE "$1"; }
t "keyring list shows the lockout and that it cannot be reset" in_list 'one .*krco locked, it cannot be reset'
t "status shows the locked KRCO" refused_text 0 'keyring one: krco locked' admin m1 status --verbose

# -- by default, failures delay logins instead of locking the role --
server_with_an_old_file() {
    for i in $(seq 1 10); do wrong demo krco >"$DIR/old"; done
    grep -qE 'login: (wrong password|too many)' "$DIR/old"
}
t "ten logins with an outdated PIN file are refused" server_with_an_old_file
t "the correct password is accepted after the delay" retry_ok 40 "the right password" client key list demo --pin-file "$(pin demo)"
t "a wrong password reports the remaining attempts or the delay" refused_text 4 'left for this role|logins are blocked' client key list demo --pin-file "$(pin wrong)"
crlf() { (umask 077 && printf '\xef\xbb\xbf%s\r\n' "$(cat "$(pin demo)")" >"$DIR/crlf.pin"); client key list demo --pin-file "$DIR/crlf.pin"; }
t "a byte order mark and CRLF in a PIN file are ignored" crlf

# -- kill -9 between counting an attempt and checking the password --
t "a third keyring is made" keyring three single first3
t "the third keyring's first password is changed" client keyring password three --pin-file "$(pin first3)" --new-pin-file "$(pin own3)"
keymgr_pid() { pgrep -P "$(member_pid "$1")" -f 'ringkeep-hsm keeper' | grep .; }
replaced() { # PID_FUNCTION MEMBER OLD_PID: the process has been restarted
    local now
    now=$("$1" "$2") && [ "$now" != "$3" ]
}
# A member reports itself as authorized until it notices that its key manager died, so wait for the new process before
# checking the members' states.
kill_round() { # PID_FUNCTION DELAY_MS
    local victim pid
    victim=$(await_role leader) && pid=$("$1" "$victim") || { echo "no leader, or it has no such process"; return 1; }
    wrong three krco >"$DIR/killed" &
    sleep "$(printf '0.%03d' "$2")"
    kill -KILL "$pid" && echo "$victim" >>"$DIR/kills"
    wait $!
    wait_ok 40 "the next one" replaced "$1" "$victim" "$pid" && wait_ok 60 "all authorized" all_authorized
}
before=$(compares)
for delay in 20 60 100 140 180; do
    t "the leader's daemon dies ${delay} ms into a wrong login" kill_round daemon_pid "$delay"
    t "the leader's key manager dies ${delay} ms into a wrong login" kill_round keymgr_pid "$delay"
done
compared=$(($(compares) - before))
settled() { [ "$(field three krco tries_left m1)" -le $((10 - compared)) ]; }
t "each of the $compared password checks was counted" wait_ok 40 "the counters" settled
t "ten processes were killed" is "$(wc -l <"$DIR/kills")" 10
no_more() {
    local more=0
    for _ in $(seq 1 12); do
        wrong three krco | grep -q 'login: wrong password' && more=$((more + 1))
    done
    echo "$compared before, $more after"
    [ $((compared + more)) -le 10 ]
}
t "at most ten passwords are checked despite the kills" no_more
t "keyring delete requires its confirmation word" refused_text 1 'destroys' admin m1 keyring delete three yes --co-pin-file "$(pin co)"
t "the third keyring is deleted" erase_keyring three admin m2 --co-pin-file "$(pin co)"
gone() { prints_no '"three"' admin "$1" --json keyring list; }
for m in $(members); do t "$m no longer lists the deleted keyring" wait_ok 40 "no keyring three" gone "$m"; done

# -- passwords of the cluster's officers ----------------------------------------------
t "all are authorized" wait_ok 60 "all authorized" all_authorized
t "m3 stops" stop_member m3
t "the CO changes its password" admin m1 co password --co-pin-file "$(pin co)" --new-pin-file "$(pin co-second)"
t "the PO changes its password" admin m2 po password --po-pin-file "$(pin po)" --new-pin-file "$(pin po-second)"
start_member m3
t "m3 is back" wait_ok 60 "m3 authorized" member_is m3 authorized
t "m3 refuses the old CO password" refused_text 4 'attempts left' admin m3 cluster unseal --co-pin-file "$(pin co)"
t "m3 accepts the new CO password" admin m3 cluster unseal --co-pin-file "$(pin co-second)"
t "the old PO password cannot create an invite" refused 4 admin m1 member invite --po-pin-file "$(pin po)"
t "the new PO password creates an invite" admin m1 member invite --po-pin-file "$(pin po-second)"
t "without HSM policy 15 the PO does not reset the CO" refused 1 admin m1 co reset --po-pin-file "$(pin po-second)" --co-pin-file "$(pin first)"

# -- roles of a single core --
so=$(pin so) && [ -e "$so" ] || so=$(pin so-m3)
t "the Auditor is initialized" admin m3 auditor init --auditor-pin-file "$(pin first)"
t "the Auditor cannot be initialized twice" refused 6 admin m3 auditor init --auditor-pin-file "$(pin first)"
t "the Auditor reads its core's log status" refused_text 0 'refusals' admin m3 auditor status --auditor-pin-file "$(pin first)"
t "a wrong HSM SO password says that two attempts remain" refused_text 4 '2 attempts left, then further attempts are delayed' admin m3 hsm password --so-pin-file "$(pin wrong)" --new-pin-file "$(pin first)"
t "a second wrong HSM SO password warns of the last attempt" refused_text 4 '1 attempt left, then further attempts are delayed' admin m3 hsm password --so-pin-file "$(pin wrong)" --new-pin-file "$(pin first)"
t "the correct HSM SO password is accepted on the last attempt" admin m3 hsm password --so-pin-file "$so" --new-pin-file "$(pin first)"
t "hsm roles shows the HSM SO as ready" refused_text 0 'hsm-so.*ready' admin m3 hsm roles
t "the HSM SO makes the core accept the current time" refused_text 0 'current time' admin m3 hsm clock --so-pin-file "$(pin first)"
t "hsm zeroize requires its confirmation word" refused_text 1 'zeroize' admin m3 hsm zeroize yes --so-pin-file "$(pin first)"
t "hsm zeroize requires the HSM SO password" refused 4 admin m3 hsm zeroize zeroize --so-pin-file "$(pin wrong)"
t "the HSM SO zeroizes the core" admin m3 hsm zeroize zeroize --so-pin-file "$(pin first)"
core_is() { [ "$(admin m3 --json status | python3 -c 'import json,sys; print(json.load(sys.stdin)["state"])')" = "$1" ]; }
t "the zeroized core is uninitialized" wait_ok 60 "m3 uninitialised" core_is uninitialised
e2e_finish
