#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rewords every finding, which must change no verdict, exit code or console link, and runs advice for awkward labels.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
chmod 755 "$DIR" && mkdir -m 755 "$DIR/bin" && ln -s "$BIN/ringkeep-hsm" "$DIR/bin" &&
    cp "$BUILD/tests/standalone/reworded_daemon" "$DIR/bin/ringkeepd" && cp "$BUILD/tests/standalone/reworded_cli" "$DIR/bin/ringkeep"
BIN=$DIR/bin
at_m1() { (cd "$DIR/m1" && "$BIN/ringkeep" "$@"); }
status() { at_m1 --socket ctl/admin.sock status "$@"; }
doctor() { at_m1 --config "$DIR/client/ringkeep.conf" client doctor "$@"; }

# decisions LIST COMMAND...: prints all that programs may act on, and leaves the JSON in $DIR/last.
decisions() {
    "${@:2}" --json >"$DIR/last" 2>/dev/null
    echo "exit $?"
    json "d.get('verdict'), [(f['id'], f['severity'], f['subject'], f['command']) for f in d['$1']]" <"$DIR/last" || return
    [ "$1" != findings ] || ! command -v node >/dev/null || node "$here/tests/console/links.js" "$here/appliance/console/page/advice.js" <"$DIR/last"
}
# unchanged PATTERN LIST COMMAND...: the decisions match the pattern, and are the same with other sentences.
unchanged() {
    local plain reworded=
    rm -f "$DIR/m1/reword" && plain=$(decisions "${@:2}") && touch "$DIR/m1/reword" && reworded=$(decisions "${@:2}")
    rm -f "$DIR/m1/reword"
    is "$reworded" "$plain" && is "$(json "{'(reworded)' in f['sentence'] for f in d['$2']}" <"$DIR/last")" "{True}" &&
        refused_text 0 "$1" echo "${plain//$'\n'/ }"
}
stays() { wait_ok 30 "the same decisions" unchanged "$@"; }

t "three members are up" checklist_up
t "a healthy cluster stays so" stays "^exit 0 \('HEALTHY'.*'create-recovery-key', 'advice'" findings status --check
t "the checklist keeps its results" stays "^exit 8 .*'hosts', 'warning'" checks status --production
t "the doctor passes" stays "^exit 0 .*'login', 'ok'" findings doctor

# The checklist advises an application for the first keyring that has an officer's client and a key.
advises() { # advises LABEL APPLICATION
    local co=(--co-pin-file "$(pin co)") line words
    admin m1 keyring create "$1" "${co[@]}" --password-pin-file "$(pin co)" && po m1 keyring assign "$1" demo-client &&
        client keyring password "$1" --pin-file "$(pin co)" --new-pin-file "$(pin demo)" &&
        client key create "$1" --type aes:256 --label k --pin-file "$(pin demo)" || return
    line=$(status --production | sed -n 's/^ *run: \(ringkeep .* app add .*\)/\1/p')
    words=$(status --production --json | json "'\n'.join(next(f['command'] for f in d['checks'] if f['id'] == 'app-roles')[1:])")
    is "$(sh -c "ringkeep() { shift 2; printf '%s\n' \"\$@\"; }; $line")" "$words" && grep -qxF -- "$1" <<<"$words" &&
        line=${line/NAME/$2} && (cd "$DIR" && PATH=$BUILD:$PATH sh -c "${line/FILE/$(pin demo)} --pins secrets/cores --po-pin-file $(pin po)") &&
        po m1 keyring unassign "$1" demo-client
}
t "the demo keyring has no officer's client" po m1 keyring unassign demo demo-client
t "advice runs for a label with parentheses" advises "web (prod)" one
t "advice runs for a label with quotes" advises "it's \"run: \$x\"" two

doctor_advises() { # LABEL
    local words
    admin m1 keyring create "$1" --co-pin-file "$(pin co)" --password-pin-file "$(pin co)" && po m1 keyring assign "$1" demo-client || return
    mapfile -t words < <(doctor --json | json "'\n'.join([f['command'] for f in d['findings'] if f['id'] == 'first-password'][-1][1:])")
    client "${words[@]}" --pin-file "$(pin co)" --new-pin-file "$(pin demo)" && po m1 keyring unassign "$1" demo-client
}
t "the doctor's advice runs for such a label" doctor_advises "new (it's)"

t "a member stops" stop_member m3
t "the cluster stays degraded" stays "^exit 8 \('DEGRADED'.*'unreachable', 'warning', 'm3'" findings status --check
if command -v node >/dev/null; then
    t "the console links its removal" stays "start-members #members.member%20delete" findings status
else
    skip "the console links its removal" "node is not installed"
fi
t "the doctor still fails without a keyring" stays "^exit 5 .*'unreachable', 'warning'" findings doctor
echo damage >"$DIR/m3/tls/member.crt"
t "check still finds damage" stays "^exit 1 .*'tls-damaged', 'critical'" findings at_m1 check "$DIR/m3"
t "another member stops" stop_member m2
t "the cluster stays critical" stays "^exit 8 \('CRITICAL'.*'regain-quorum', 'todo'" findings status --check
