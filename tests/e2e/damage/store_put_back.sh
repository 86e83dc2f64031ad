#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A sound store that release 0.6.0 has set aside returns only on the operator's request, and a damaged one never does.
# shellcheck source=tests/lib/recorded.sh
. "$(dirname "$0")/../../lib/recorded.sh"
# shellcheck source=tests/lib/key_copies.sh
. "$here/tests/lib/key_copies.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
use_recording set-aside
cause="an older release took this member's sound store for damaged"
put_back() { touch "$DIR/$1/store/PUT_BACK" && stop_member "$1" && start_member "$1"; }
has_no_leftovers() { prints_nothing find "$DIR"/m?/store -name 'damaged.*' -o -name PUT_BACK -o -name LAST_DAMAGE; }
t "check names the cause" refused_text 1 "$cause" "$BUILD/ringkeep" check "$DIR/m1"
t "it names the steps" refused_text 1 "create the empty file $DIR/m1/store/PUT_BACK" "$BUILD/ringkeep" check "$DIR/m1"
for m in m1 m2 m3; do start_member "$m"; done
for m in m1 m2 m3; do t "the log of $m names them too" logs "$m" "$cause.*create the empty file .*/PUT_BACK"; done
t "status --check fails" wait_ok 30 "its answer" refused 8 admin m1 status --check

t "m3 stops" stop_member m3
truncate -s 8192 "$DIR/m3/store/damaged.1/data.mdb" && touch "$DIR/m3/store/PUT_BACK"
t "check does not call a damaged store sound" refused_text 1 "fetches another member's state" "$BUILD/ringkeep" check "$DIR/m3"
start_member m3
t "a damaged store is not put back" logs m3 'ignoring .*PUT_BACK'

for m in m1 m2; do t "the operator follows the steps on $m" put_back "$m"; done
t "all members serve, m3 with a copy from the others" all_serve
t "every object is there" has_recorded_objects
t "the keys give their recorded results" use_recorded_keys early
t "the upgrade completes" version_rises
t "status blames no disk of m1" prints_no "test this member's disk" admin m1 --json status
t "the audit log records the request" wait_ok 20 "the record" refused_text 0 'put it back' admin m1 audit search repair
t "nothing is left over" wait_ok 10 "the cleanup" has_no_leftovers
t "all members have the same state" digests_agree
e2e_finish
