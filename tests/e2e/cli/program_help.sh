#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every program that people start answers --help and --version, and a typing error suggests nothing destructive.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP=$BUILD/ringkeep
answers() { "$1" "$2" >"$DIR/answer" && grep -i "$3" "$DIR/answer"; }
programs=("$BUILD"/ringkeep{,d,-run,-people,-gateway} "$here/deploy/package/ringkeep-tamper" "$here/export/ringkeep-export")
[ ! -e "$BUILD/ringkeep-snmp" ] || programs+=("$BUILD/ringkeep-snmp")
for program in "${programs[@]}"; do
    t "${program##*/} --help" answers "$program" --help "^usage: ${program##*/} "
    t "${program##*/} --version" answers "$program" --version "^${program##*/} $(<"$here/VERSION")$"
done
t "ringkeep --json --version" is "$("$RINGKEEP" --json --version | jq -r 'select(.ok).version')" "$(<"$here/VERSION")"
t "an unknown option before --json gives JSON" is "$("$RINGKEEP" status --bogus --json | jq -r .error)" USAGE

suggests_nothing() { refused 2 client "$@" && client "$@" 2>&1 | no_match 'did you mean'; }
t "a mistyped alias suggests no deletion" suggests_nothing account undelete alice
t "swapped words suggest no deletion" suggests_nothing destroy key
t "a mistyped option suggests no deletion" suggests_nothing key extract demo k --destroyy
t "help describes a command" refused_text 0 'ringkeep key create <keyring>' client help key create
e2e_finish
