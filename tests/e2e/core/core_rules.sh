#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests that a core operation without its rules does not compile, and that the shipped core has no test code.
set -uo pipefail
cd "$(dirname "$0")/../../.." || exit 1
# shellcheck source=tests/lib/tally.sh
. tests/lib/tally.sh
BUILD=${RINGKEEP_TEST_BUILD:-build/dev}
scratch=$(mktemp -d) || exit 1
trap 'rm -rf "$scratch"' EXIT

# compile_with TABLE SED_SCRIPT: compiles the checks with an edited copy of one table.
compile_with() {
    local copy
    copy=$(mktemp -d -p "$scratch") && mkdir -p "$copy/${1%/*}" && sed "$2" "$1" >"$copy/$1" &&
        LC_ALL=C gcc -std=gnu11 -fsyntax-only -I"$copy" -I. hsm-sim/core/keymgr/rule_checks.c
}
rejected() { refused_text 1 "error: .*$1" compile_with "${@:2}"; }
audit=proto/table/audit.def guarded=hsm-sim/core/approval/guarded.def uses=hsm-sim/core/approval/key_uses.def
t "the unchanged tables compile" compile_with $audit ''
t "an operation needs an audit rule" rejected "audit_rule_of_DIGEST' undeclared" $audit '/(DIGEST,/d'
t "a key manager's operation needs an approval rule" rejected "approval_rule_of_SMK_BACKUP' undeclared" $guarded '/(SMK_BACKUP,/d'
t "a worker's operation needs an approval rule" rejected "approval_rule_of_COPY' undeclared" $uses '/(COPY,/d'
t "an operation cannot be both audited and exempt" rejected "redeclaration.*SIGN" $audit '$a UNAUDITED(SIGN, "x")'
t "an exemption needs a reason" rejected "STATUS: give a text" $guarded 's/(STATUS, .*/(STATUS, "")/'
t "a guard that no worker would read is refused" rejected "COPY: move this row" $guarded '$a GUARDED(COPY, KEY, NONE, x, "x")'
t "an audit rule that no worker would apply is refused" rejected "ISSUE: workers record only" $audit \
    's/UNAUDITED(ISSUE,/ACT(ISSUE, ALWAYS, MANAGE, HANDLE, NO, NO, NO, NO,/'

# symbols_match PROGRAM PATTERN: prints the matching symbols. Exits with 1 if there is none, and 2 if it cannot tell.
symbols_match() {
    local names
    names=$(nm --defined-only -j "$1") && grep -qx keymgr_answer <<<"$names" || return 2
    grep -v self_test <<<"$names" | grep -E "$2"
}
lacks() {
    symbols_match "$@"
    [ $? -eq 1 ]
}
test_code='(^|_)test_|^(cheap|fixture|__wrap)_|^(worker|keymgr)_probe$|^fastkey_fault_plant$'
t "the symbol search finds test code in the test build of the core" symbols_match "$BUILD/tests/quick/ringkeep-hsm" "$test_code"
t "the shipped core contains no test code" lacks "$BUILD/ringkeep-hsm" "$test_code"
t "the linker drops functions that only clients call" lacks "$BUILD/ringkeep-hsm" \
    '^(envelope_pin_seal_to|envelope_pin_seal_with)$'
e2e_finish
