#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A policy change that only a destructive change can undo is announced, and confirmed at a terminal.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
MEMBERS=1 t "a cluster is up" up

keyring=("$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" policy set --keyring demo --pin-file "$(pin demo)")
core=("$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" policy set --so-pin-file "$(pin so-m1)")
answering() { python3 "$here/tests/lib/typist.py" "one-way=$1" -- "${@:2}"; }
has_value() { is "$(admin m1 policy list "${@:3}" --json | json "[r['value'] for r in d['rows'] if r['name'] == '$1'][0]")" "$2"; }
marks() { "$@" --dry-run --json | json "d['one_way'], [r['number'] for r in d['rows'] if r['one_way']]"; }
keys='can be undone only by destroying all keys' smk='can be undone only by zeroizing this core'
canceled='canceled; no policy was changed'
printf '[hsm]\n6 = 0\n33 = 10\n[keyring]\n20 = 5\n28 = 0\n33 = 1\n37 = 1\n' >"$DIR/template"
template=(--policy-template "$DIR/template")

t "a keyring's dry run warns and does not ask" refused_text 0 "key_management. to 0 $keys" answering no "${keyring[@]}" --policy 28=0 --dry-run
t "a core's dry run warns and does not ask" refused_text 0 "masking. to 0 $smk" answering no "${core[@]}" --policy 6=0 --dry-run
t "JSON marks the one-way lines of a keyring's template" is "$(marks "${keyring[@]}" "${template[@]}")" "(True, [28, 37])"
t "JSON marks the one-way lines of a core's template" is "$(marks "${core[@]}" "${template[@]}")" "(True, [6])"
t "a change that is destructive in both directions is one-way" is "$(marks "${keyring[@]}" --policy 40=1)" "(True, [40])"
t "a destructive change that can be undone without loss is not one-way" is "$(marks "${keyring[@]}" --policy 18=1)" "(False, [])"

t "the KRSO declines a template" refused_text 1 "$canceled" answering no "${keyring[@]}" "${template[@]}"
t "an empty answer cancels a one-way change" refused_text 1 "$canceled" answering '' "${keyring[@]}" --policy 28=0
t "declining leaves the keyring policy unchanged" has_value key_management 1 demo
t "the HSM SO declines a template" refused_text 1 "$canceled" answering no "${core[@]}" "${template[@]}"
t "declining leaves the HSM policy unchanged" has_value masking 1
t "the KRSO confirms a one-way change" refused_text 0 "$keys" answering yes "${keyring[@]}" --policy 28=0
t "the confirmed keyring policy is applied" has_value key_management 0 demo
t "the HSM SO confirms a one-way change" refused_text 0 "$smk" answering yes "${core[@]}" --policy 6=0
t "the confirmed HSM policy is applied" has_value masking 0

t "unchanged and reversible keyring policies need no answer" answering no "${keyring[@]}" --policy 28=0,20=5
t "unchanged and reversible HSM policies need no answer" answering no "${core[@]}" "${template[@]}"
t "--yes skips the confirmation prompt" refused_text 0 "$keys" answering no "${keyring[@]}" --policy 33=0 --yes
t "a script's standard output has no warning" is "$("${keyring[@]}" --policy 5=0 2>"$DIR/warning")" $'policy 5: 1 -> 0\nok'
t "a script gets the one-way warning on standard error" grep "$keys" "$DIR/warning"
t "a script changes an HSM policy with a warning" refused_text 0 "$smk" "${core[@]}" --policy 7=0
t "keyring create warns about one-way policies in its template" refused_text 0 "force_stc. to 1 $keys" \
    admin m1 keyring create frozen "${template[@]}" --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
e2e_finish
