#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the PKCS#11 conformance suite on three members, also under valgrind. Checks that slot numbers and handles
# survive killing the leader and restarting every member.
# CONFORMANCE_TSAN names a build directory with the module and the suite under ThreadSanitizer.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
module=$BUILD/libringkeep-pkcs11.so
suite() { # suite BUILD GROUP...
    "$1/tests/conformance/conformance" "$1/libringkeep-pkcs11.so" demo "$(pin demo)" "${@:2}"
}
t "a cluster of three is up" up
if openssl_has_ml_kem; then # the mechanism list must not grow while the suite runs
    t "the members report their post-quantum algorithms" wait_ok 60 "the reports" members_report "ML-KEM ML-DSA SLH-DSA"
fi
suite "$BUILD" || e2e_failed=1
vendor_functions() { sed -n 's/^CK_RV \(CA_[A-Za-z]*\)(.*/\1/p' "$here/client/include/ringkeep_pkcs11.h" | LC_ALL=C sort | tr '\n' ' '; }
standard_functions() {
    { printf 'C_%s\n' Initialize GetFunctionList GetInterface GetInterfaceList && sed -nE 's/^[A-Z]+\((\w+),.*/C_\1/p' "$here"/tests/conformance/calls*.def; } |
        LC_ALL=C sort -u | tr '\n' ' '
}
needed_libraries() { objdump -p "$module" | awk '$1 == "NEEDED" && $2 !~ /^ld-/ { print $2 }' | xargs; }
exported() { test "$(nm -D --defined-only "$module" | awk '{ print $3 }' | LC_ALL=C sort | tr '\n' ' ')" = "$(vendor_functions)$(standard_functions)"; }
# The fork group runs without a leak check: a child loses the pointers on the other threads' stacks.
valgrind_finds_nothing() {
    "${checked[@]}" --leak-check=full --errors-for-leak-kinds=definite "${driver[@]}" objects digests operations recover stress logins finalize &&
        "${checked[@]}" --leak-check=no "${driver[@]}" fork
}
checked=(env CONFORMANCE_SLOW_START=1 valgrind -q --error-exitcode=66)
driver=("$BUILD/tests/conformance/conformance" "$module" demo "$(pin demo)")
if [[ $BUILD == */asan ]]; then
    skip "valgrind" "this is built with AddressSanitizer"
else
    t "the module exports exactly the standard functions and the CA_ functions" exported
    t "the module takes no memory from the application's allocator (base/string_copy.h)" \
        prints_no ' (strn?dup|v?asprintf|getline|getdelim|open_memstream|scandir)@' nm -D --undefined-only "$module"
    t "the loader resolves none of the module's references to them" prints_no ' CA?_' objdump -R "$module"
    t "the module needs only OpenSSL and libc" is "$(needed_libraries)" "libssl.so.3 libcrypto.so.3 libc.so.6"
    t "valgrind finds nothing" valgrind_finds_nothing
fi
# Thread leak reports are off, because a forked child cannot join its parent's finished threads.
tsan_finds_nothing() { TSAN_OPTIONS=exitcode=66:report_thread_leaks=0 suite "$CONFORMANCE_TSAN" sessions stress fork logins finalize >"$DIR/tsan.out" 2>&1 || { grep -v '^ok' "$DIR/tsan.out"; return 1; }; }
[ -z "${CONFORMANCE_TSAN:-}" ] || t "ThreadSanitizer finds nothing" tsan_finds_nothing

listed() { suite "$BUILD" list | grep -E '^(slot|object) '; }
same_as_before() { listed >"$DIR/now" && diff "$DIR/before" "$DIR/now" && [ "$(grep -c ^object "$DIR/now")" -ge 3 ]; }
t "token objects are created to compare their handles later" suite "$BUILD" keep
listed >"$DIR/before"
kill_leader() { kill -KILL "$(daemon_pid "$(await_role leader)")"; }
t "the leader is killed" kill_leader
t "slot and handles are unchanged after the leader is killed" same_as_before
# Restarts the members one at a time. If all were down together, the CO would have to unseal them.
again() {
    for m in $(members); do
        wait_ok 60 "$m in service" member_is "$m" authorized && stop_member "$m" || return 1
        start_member "$m"
        wait_ok 60 "$m back" member_is "$m" authorized || return 1
    done
}
t "all members stop and start, one after the other" again
t "slot and handles are unchanged after all members restart" same_as_before

# Multi-part operations continue while each member in turn is killed between two parts.
coproc parts { "$BUILD/tests/standalone/p11_stays" "$module" demo "$(pin demo)" 2>&1; }
exec 5<&"${parts[0]}" 6>&"${parts[1]}" # checks run in subshells, which lack the coproc's descriptors
hears() { # EXPECTED_LINE
    local line=
    read -r -t 120 line <&5
    echo "it said: $line"
    [ "$line" = "$1" ]
}
succeeds() { echo "$1" >&6 && hears 0x0; }
t "an application for multi-part operations logs in" hears ready
t "the application begins a signature, a verification and two encryptions" succeeds begin
killed_between() { # MEMBER
    kill -KILL "$(daemon_pid "$1")" && succeeds more && wait_ok 60 "$1 back" member_is "$1" authorized
}
for m in $(members); do t "the multi-part operations continue after $m is killed" killed_between "$m"; done
t "each multi-part result matches the single-part result" succeeds end
exec 5<&- 6>&-

printf '[keyring]\n9 = 1\n' >"$DIR/policies"
for name in first digests; do (umask 077 && printf 'password-of-%s-%s\n' "$name" "$RANDOM$RANDOM" >"$(pin "$name")"); done
made() {
    admin m1 keyring create digests --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" --policy-template "$DIR/policies" &&
        admin m1 keyring assign digests demo-client --po-pin-file "$(pin po)" &&
        client keyring password digests --pin-file "$(pin first)" --new-pin-file "$(pin digests)"
}
t "a keyring that allows key digests is created" made
"$BUILD/tests/conformance/conformance" "$module" digests "$(pin digests)" digest-key || e2e_failed=1
e2e_finish
