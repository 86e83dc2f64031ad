# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# Helpers for keys whose signatures are recorded. Source it after e2e.sh, and run in $DIR.
# shellcheck source=tests/lib/key_states.sh
. "$here/tests/lib/key_states.sh"
scenario() { states signatures.py "$module" "$@"; }                   # TOKEN SCENARIO [ARGUMENT...]
record() { as_user key config "$1" "$2" --record-signatures "${@:3}"; } # KEYRING KEY on|off
in_cores() { grep -ahF "$1" m*/core/audit | grep -ac '"class":"signature"'; }
records_after() { # records_after KEYRING KEY: signs a new message, and counts its records
    head -c 20 /dev/urandom >message && as_user sign "$1" "$2" --in message --out signature >&2 && in_cores "$(sha256sum <message | cut -c1-64)"
}
is_recorded() { [ "$(records_after "$@")" -ge 1 ]; }
is_unrecorded() { is "$(records_after "$@")" 0; }
auditor() { admin m1 "$@" --auditor-pin-file "$(pin auditor)"; }
select_classes() { (umask 077 && echo password-of-the-auditor >"$(pin auditor)") && auditor auditor init --all-members && auditor audit classes "$1"; }
