#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the audit log with real processes. Actions are recorded; the files verify with the command line, with an
# independent implementation and offline; and tampering is detected.
MEMBERS=1
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
t "a member is up" up
(umask 077 && echo password-of-the-auditor >"$(pin auditor)")
t "the Auditor is initialized" admin m1 auditor init --auditor-pin-file "$(pin auditor)"
auditor() { admin m1 "$@" --auditor-pin-file "$(pin auditor)"; }
t "an unknown audit class is refused" refused_text 2 "'uses' is not an audit class: choose from" auditor audit classes uses
t "setting audit classes requires the Auditor's password" refused 4 admin m1 audit classes none --auditor-pin-file "$(pin po)"

search() { admin m1 audit search "$@"; }
has() { [ "$(search "$@" | wc -l)" -ge 1 ]; }
t "a key is made" client key create demo --pin-file "$(pin demo)" --type ec:P-256 --label k --id 01
echo data >"$DIR/data"
sign() { client sign demo 01 --pin-file "$(pin demo)" --in "$DIR/data" --out "$DIR/sig.$1"; }
t "the key signs three times" eval 'sign 1 && sign 2 && sign 3'
t "a note with a newline and quotes is accepted" admin m1 audit note 'a "note"
{"n":1}'
t "a note that is too long is refused" refused_text 1 'a note must have 1 to 256 bytes' admin m1 audit note "$(printf '%300s' x)"
t "key generation is recorded" wait_ok 20 "it is exported" has class=keymanage "what=key pair made"
t "a key's first use is recorded" wait_ok 20 "it is exported" has class=first what=signed
t "three signatures leave only one first-use record" is "$(search class=first what=signed | wc -l)" 1
t "a note with a newline and quotes is found in the log" wait_ok 20 "it is exported" has class=external 'note=a "note"'
t "the Auditor selects the audit classes" auditor audit classes access,manage,keymanage,first,external,failure,success
t "a change of audit classes is recorded with its role" wait_ok 20 "it is exported" has "what=classes of the audit log chosen" role=auditor
t "a CO login is recorded with its command" has role=co "note=keyring create demo"
t "the audit log verifies" admin m1 audit verify

# -- offline verification --
t "the audit heads are saved" eval "admin m1 --json audit heads >'$DIR/heads'"
t "the audit log is exported" admin m1 audit export --out "$DIR/log"
offline() { "$BUILD/ringkeep" --socket /nowhere --heads "$DIR/heads" audit verify --in "$1"; }
t "the export verifies offline" offline "$DIR/log"
t "the member's log directory verifies offline" offline "$DIR/m1/audit"
identity=$(json 'd["rows"][0]["identity"]' <"$DIR/heads")
t "an independent implementation verifies the export" python3 "$here/tests/e2e/audit/audit.py" "$identity" "$DIR/log"
n=$(search class=first what=signed | json 'd["n"]')
t "an inclusion proof is created for a record" admin m1 audit prove "$n" --in "$DIR/log" --out "$DIR/proof"
t "the inclusion proof verifies without the log" refused_text 0 '^1 record is as' offline "$DIR/proof"
sed "s/signed/copied/" "$DIR/proof" >"$DIR/forged"
t "a proof with a modified record fails" refused_text 1 "at record $n: " offline "$DIR/forged"

# -- tampering --
sed "s/\"what\":\"signed\"/\"what\":\"verified\"/" "$DIR/log" >"$DIR/edited"
t "an edited record is detected" refused_text 1 "at record $n: record $n was edited" offline "$DIR/edited"
grep -v "^{\"n\":$n," "$DIR/log" >"$DIR/cut"
t "a deleted record is detected" refused_text 1 "at record $n: " offline "$DIR/cut"
head -n 3 "$DIR/log" >"$DIR/short"
heads_are_there() { admin m1 --json audit heads | json 'd["rows"][0]["count"] > 2' | grep -q True; }
t "the log's head reaches the replicated state" wait_ok 60 "it is replicated" heads_are_there
t "the current audit heads are saved" eval "admin m1 --json audit heads >'$DIR/heads'"
t "a truncated log is detected" refused_text 1 "the log is truncated|the end was cut off" offline "$DIR/short"
t "an independent implementation detects the edited record" refused_text 1 "was edited" python3 "$here/tests/e2e/audit/audit.py" "$identity" "$DIR/edited"

# -- files ------------------------------------------------------------------------------------------
files() { find "$DIR/m1/audit" -name '*.log' | wc -l; }
before=$(files)
t "the Auditor rotates the log" auditor audit rotate
more_files() { [ "$(files)" -gt "$before" ]; }
t "rotation creates a new log file" wait_ok 20 "the next round" more_files
newest=$(find "$DIR/m1/audit" -name '*.log' | sort | tail -n 1)
t "the new log file verifies on its own" wait_ok 20 "it has its first seal" offline "$newest"

# -- a crash ----------------------------------------------------------------------------------------
killed() { kill -KILL "$(member_pid m1)"; }
is_gone() { ! pgrep -f "$DIR/m1" >/dev/null; }
t "the member is killed" killed
t "all of the killed member's processes exit" wait_ok 20 "all of it is gone" is_gone
start_member m1
t "the member restarts after the crash" wait_ok 60 "it answers" admin m1 status
t "the audit log verifies after the crash" wait_ok 60 "it is exported" admin m1 audit verify
