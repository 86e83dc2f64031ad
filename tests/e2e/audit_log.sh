#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the audit log with real processes. Actions are recorded; the files verify with the command line, with an
# independent implementation and offline; and tampering is detected.
MEMBERS=1
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
t "a member is up" up
(umask 077 && echo password-of-the-auditor >"$(pin auditor)")
t "an auditor is made" admin m1 auditor init --auditor-pin-file "$(pin auditor)"
auditor() { admin m1 "$@" --auditor-pin-file "$(pin auditor)"; }
t "he chooses what is recorded" auditor audit classes access,manage,keymanage,first,external,failure,success
t "a word that is no class is refused" refused_text 2 "'uses' is not an audit class: choose from" auditor audit classes uses
t "nobody else chooses" refused 4 admin m1 audit classes none --auditor-pin-file "$(pin po)"

search() { admin m1 audit search "$@"; }
has() { [ "$(search "$@" | wc -l)" -ge 1 ]; }
t "a key is made" client key generate demo --pin-file "$(pin demo)" --type ec:P-256 --label k --id 01
echo data >"$DIR/data"
sign() { client sign demo 01 --pin-file "$(pin demo)" --in "$DIR/data" --out "$DIR/sig.$1"; }
t "it signs, three times" eval 'sign 1 && sign 2 && sign 3'
t "a note with a line end and a quote" admin m1 audit note 'a "note"
{"n":1}'
t "a note that is too long is refused" refused_text 1 'a note must have 1 to 256 bytes' admin m1 audit note "$(printf '%300s' x)"
t "the key's making shows" wait_ok 20 "it is exported" has class=keymanage "what=key pair made"
t "so does its first use" wait_ok 20 "it is exported" has class=first what=signed
t "once" is "$(search class=first what=signed | wc -l)" 1
t "the note is one record" wait_ok 20 "it is exported" has class=external 'note=a "note"'
t "who chose the classes shows" has "what=classes of the audit log chosen" role=auditor
t "what an officer's login was for shows" has role=co "note=keyring create demo"
t "the log is right" admin m1 audit verify

# -- without a member ---------------------------------------------------------------------------
t "what members know of their logs is saved" eval "admin m1 --json audit heads >'$DIR/heads'"
t "the log is copied" admin m1 audit export --out "$DIR/log"
offline() { "$BUILD/ringkeep" --socket /nowhere --heads "$DIR/heads" audit verify --in "$1"; }
t "it is right by itself" offline "$DIR/log"
t "so are the files" offline "$DIR/m1/audit"
identity=$(json 'd["rows"][0]["identity"]' <"$DIR/heads")
t "a second implementation says so, too" python3 "$here/tests/e2e/audit.py" "$identity" "$DIR/log"
n=$(search class=first what=signed | json 'd["n"]')
t "a record is proved" admin m1 audit prove "$n" --in "$DIR/log" --out "$DIR/proof"
t "which shows without the log" refused_text 0 '^1 record is as' offline "$DIR/proof"
sed "s/signed/copied/" "$DIR/proof" >"$DIR/forged"
t "another record has no such proof" refused_text 1 "at record $n: " offline "$DIR/forged"

# -- what was done to it --------------------------------------------------------------------------
sed "s/\"what\":\"signed\"/\"what\":\"verified\"/" "$DIR/log" >"$DIR/edited"
t "an edited record is found" refused_text 1 "at record $n: record $n was edited" offline "$DIR/edited"
grep -v "^{\"n\":$n," "$DIR/log" >"$DIR/cut"
t "a missing one is found" refused_text 1 "at record $n: " offline "$DIR/cut"
head -n 3 "$DIR/log" >"$DIR/short"
heads_are_there() { admin m1 --json audit heads | json 'd["rows"][0]["count"] > 2' | grep -q True; }
t "the other members get the head" wait_ok 60 "it is replicated" heads_are_there
t "they are asked" eval "admin m1 --json audit heads >'$DIR/heads'"
t "an end that was cut off is found" refused_text 1 "the log is truncated|the end was cut off" offline "$DIR/short"
t "a second implementation finds the edited one" refused_text 1 "was edited" python3 "$here/tests/e2e/audit.py" "$identity" "$DIR/edited"

# -- files ------------------------------------------------------------------------------------------
files() { find "$DIR/m1/audit" -name '*.log' | wc -l; }
before=$(files)
t "another file is begun" auditor audit rotate
more_files() { [ "$(files)" -gt "$before" ]; }
t "it is there" wait_ok 20 "the next round" more_files
newest=$(find "$DIR/m1/audit" -name '*.log' | sort | tail -n 1)
t "and can be read alone" wait_ok 20 "it has its first seal" offline "$newest"

# -- a crash ----------------------------------------------------------------------------------------
killed() { kill -KILL "$(member_pid m1)"; }
is_gone() { ! pgrep -f "$DIR/m1" >/dev/null; }
t "the member is killed" killed
t "it stops" wait_ok 20 "all of it is gone" is_gone
start_member m1
t "it comes back" wait_ok 60 "it answers" admin m1 status
t "its log goes on, and is right" wait_ok 60 "it is exported" admin m1 audit verify
