#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Damages the files that only a member's core holds. What can be repaired is repaired and reported once. What cannot stops
# the core once and changes no file, and the named remedies work.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
t "a cluster is up" up
t "a key is made" make_key kept
core=$DIR/m3/core
noted() { admin m3 --json status | json "sum('$1' in r for r in d.get('recent_repairs', []))"; }
is_noted() { is "$(noted "$1")" 1; }
repaired() { wait_ok 20 "one repair of $1" is_noted "$1"; }
starts() { grep -c 'started keeper' "$DIR/m3/log/run.log"; }
checks() { refused_text "$1" "$2" "$BUILD/ringkeep" check "$DIR/m3"; }

# -- while it runs --
rm "$core/state.0" "$core/audit"
t "a deleted state file is repaired" repaired 'core_state: core/state.0'
t "a deleted audit log is repaired" repaired 'audit_log: core/audit was damaged'
t "the core did not restart" is "$(starts)" 1
t "the new files belong to the core" is "$(stat -c '%U %a' "$core"/* | sort -u | wc -l)" 1
t "the log still verifies" admin m3 audit verify
: >"$(admin m3 --json audit status | json "'$DIR/m3/' + d['file']")"
t "an emptied export file is replaced" repaired 'audit_log: audit export'

# -- while it is stopped --
t "m3 stops" stop_member m3
t "check finds the repaired files intact" checks 0 sound
flip_byte "$core/state.1" 200
t "check finds a flipped bit in a state file" checks 1 'core: state.1 is damaged'
start_member m3
t "peers unseal m3" becomes m3 authorized
t "the state file is repaired from the other" repaired 'core_state: core/state.1'

# -- what needs an operator --
sums() { sha256sum "$core"/*; }
stays_down() { # CAUSE
    local before count
    before=$(sums) count=$(starts)
    checks 1 "$1.*ringkeep member delete" || return
    start_member m3
    wait_ok 20 "the remedy" status_has m3 "$1" && status_has m3 "ringkeep member delete" &&
        log_has m3 "$1.*ringkeep member delete" keeper && stop_member m3 &&
        is "$(starts)" $((count + 1)) && is "$(sums)" "$before"
}
t "m3 stops" stop_member m3
flip_byte "$core/mtk" 5
t "a damaged MTK stops the core once, and nothing is set aside" stays_down 'key is wrong or damaged'
flip_byte "$core/mtk" 5
mv "$core/mtk" "$DIR/mtk"
t "a missing MTK does the same" stays_down 'key is missing'
mv "$DIR/mtk" "$core/mtk"
start_member m3
t "with the MTK put back, m3 serves" becomes m3 authorized

t "m3 is prepared for transport" machine m3 stm transport --out "$DIR/string"
t "m3 stops" stop_member m3
before=$(sums)
printf '\002' | dd of="$DIR/m3/core.hold" bs=1 seek=1 conv=notrunc status=none # one bit makes it a decommissioning
start_member m3
t "a flipped bit in core.hold leaves the member in transport" shows m3 transport
t "it erases nothing" is "$(sums)" "$before"

t "m3 stops" stop_member m3
rm "$DIR/m3/core.hold" && : >"$core/state.0" && : >"$core/state.1"
t "the loss of both state files does not make a new core" stays_down 'both files are damaged or missing'
t "the member is deleted" admin m1 member delete m3 --po-pin-file "$(pin po)"
mkdir "$DIR/old" && mv "$DIR"/m3/{core,store,raft,tls} "$DIR/old"
start_member m3
t "its new core is initialized" init_core m3
t "it joins again" join_member m3
t "it serves" becomes m3 authorized
t "the key signs" signs
