# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for tests/e2e/approval_*.sh. Source after tests/lib/e2e.sh. They work in $DIR.
unset SSH_AUTH_SOCK
po() { admin "$@" --po-pin-file "$(pin po)"; }
user() { client "$@" --pin-file "$(pin demo)"; }
new_approver() { ssh-keygen -q -N '' -f "$1" -t "${2:-ed25519}" "${@:3}"; }
request() { cat request.id; }
# asks COMMAND...: the command must be refused for lack of approvals. Saves the approval request's id in request.id.
asks() {
    refused_text 1 'request [0-9a-f]{32} has [0-9]+ of' "$@" >asked || { cat asked; return 1; }
    grep -oE -m 1 'request [0-9a-f]{32}' asked | cut -d ' ' -f 2 >request.id
}
vote() { admin "${AT:-m1}" approval "$1" "$(request)" --ssh-key "$2" "${@:3}"; }
consent() { vote approve alice && vote approve bob; }
approved() { asks "$@" && consent && "$@"; }
shows() { admin "${AT:-m1}" approval show "$(request)" | tee /dev/stderr | grep -qE -- "$1"; }
object_id() { user --json key list demo | json "[r['object'] for r in d['rows'] if r['label'] == '$1' and '$2' in r['class']][0]"; }
in_audit_log() { admin m1 audit search --all-members class=manage | grep -qE -- "$1"; }
audited() { wait_ok 10 "the audit record $1" in_audit_log "$1"; }
