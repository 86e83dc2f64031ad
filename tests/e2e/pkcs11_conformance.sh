#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The conformance suite through the module, on a cluster of three; what it leaves in memory;
# slot numbers and handles before and after a kill and a restart of all members.
# CONFORMANCE_TSAN: a build directory with the module and the suite under ThreadSanitizer.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
module=$BUILD/libringkeep-pkcs11.so
suite() { # BUILD GROUP..: its lines
    "$1/tests/conformance/conformance" "$1/libringkeep-pkcs11.so" demo "$(pin demo)" "${@:2}"
}
t "make up makes a cluster of three" up
suite "$BUILD" || e2e_failed=1
vendor_functions() { sed -n 's/^CK_RV \(CA_[A-Za-z]*\)(.*/\1/p' "$here/client/ringkeep_pkcs11.h" | LC_ALL=C sort | tr '\n' ' '; }
exported() { test "$(nm -D --defined-only "$module" | awk '{ print $3 }' | LC_ALL=C sort | tr '\n' ' ')" = "$(vendor_functions)C_GetFunctionList C_GetInterface C_GetInterfaceList "; }
# A forked child cannot reach what other threads' stacks pointed at: no leaks counted there.
valgrind_finds_nothing() {
    "${checked[@]}" --leak-check=full --errors-for-leak-kinds=definite "${driver[@]}" objects digests operations recover stress logins finalize &&
        "${checked[@]}" --leak-check=no "${driver[@]}" fork
}
checked=(env CONFORMANCE_SLOW_START=1 valgrind -q --error-exitcode=66)
driver=("$BUILD/tests/conformance/conformance" "$module" demo "$(pin demo)")
if [[ $BUILD == */asan ]]; then
    skip "valgrind" "this is built with AddressSanitizer"
else
    t "the module exports the standard's symbols and no other" exported
    t "valgrind finds nothing" valgrind_finds_nothing
fi
# A child forked among threads that have ended is no leak of theirs.
tsan_finds_nothing() { TSAN_OPTIONS=exitcode=66:report_thread_leaks=0 suite "$CONFORMANCE_TSAN" sessions stress fork logins finalize >"$DIR/tsan.out" 2>&1 || { grep -v '^ok' "$DIR/tsan.out"; return 1; }; }
[ -z "${CONFORMANCE_TSAN:-}" ] || t "ThreadSanitizer finds nothing" tsan_finds_nothing

listed() { suite "$BUILD" list | grep -E '^(slot|object) '; }
same_as_before() { listed >"$DIR/now" && diff "$DIR/before" "$DIR/now" && [ "$(grep -c ^object "$DIR/now")" -ge 3 ]; }
t "objects of the token" suite "$BUILD" keep
listed >"$DIR/before"
kill_leader() { kill -KILL "$(daemon_pid "$(await_role leader)")"; }
t "the leader is killed" kill_leader
t "slot and handles are the same at the others" same_as_before
# One after the other: together they would need a login of the CO.
again() {
    for m in $(members); do
        wait_ok 60 "$m in service" member_is "$m" authorized && stop_member "$m" || return 1
        start_member "$m"
        wait_ok 60 "$m back" member_is "$m" authorized || return 1
    done
}
t "all members stop and start, one after the other" again
t "slot and handles are the same after that" same_as_before

# Operations in parts while each member in turn is killed between two parts.
coproc parts { "$BUILD/tests/standalone/p11_stays" "$module" demo "$(pin demo)" 2>&1; }
exec 5<&"${parts[0]}" 6>&"${parts[1]}" # the functions run in shells of their own
hears() { # WHAT IT SAYS
    local line=
    read -r -t 120 line <&5
    echo "it said: $line"
    [ "$line" = "$1" ]
}
said() { echo "$1" >&6 && hears 0x0; }
t "a program that works in parts" hears ready
t "it begins a signature, a verification and two encryptions" said begin
killed_between() { # MEMBER
    kill -KILL "$(daemon_pid "$1")" && said more && wait_ok 60 "$1 back" member_is "$1" authorized
}
for m in $(members); do t "they go on after $m was killed" killed_between "$m"; done
t "each ends as it would in one call" said end
exec 5<&- 6>&-

# A keyring whose keys may be digested.
printf '[keyring]\n9 = 1\n' >"$DIR/policies"
for name in first digests; do (umask 077 && printf 'password-of-%s-%s\n' "$name" "$RANDOM$RANDOM" >"$(pin "$name")"); done
made() {
    admin m1 keyring create digests --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" --policy-template "$DIR/policies" &&
        admin m1 keyring assign digests demo-client --po-pin-file "$(pin po)" &&
        client keyring passwd digests --pin-file "$(pin first)" --new-pin-file "$(pin digests)"
}
t "a keyring whose keys may be digested" made
"$BUILD/tests/conformance/conformance" "$module" digests "$(pin digests)" digest-key || e2e_failed=1
e2e_finish
