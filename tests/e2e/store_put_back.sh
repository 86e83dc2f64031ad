#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A sound store of cluster version 9 that was set aside returns only on the operator's request, and a damaged one never does.
# The script moves the stores as release 0.6.0 does. late_rollback_long.sh uses the real release.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/version_hold.sh
. "$here/tests/lib/version_hold.sh"
# shellcheck source=tests/lib/put_back.sh
. "$here/tests/lib/put_back.sh"
BIN=$BUILD/tests/version9 t "a cluster of version 9 is up" up
t "it has that version" wait_ok 30 "version 9" version_is "9 no"
t "a key is made" make_key kept
t "all members have it" digests_agree
set_aside() { stop_member "$1" && mv "$DIR/$1/store/$(cat "$DIR/$1/store/CURRENT")" "$DIR/$1/store/damaged.1"; }
for m in m1 m2 m3; do t "the store of $m is set aside" set_aside "$m"; done
t "check names the cause and the steps" check_names_cause m1
for m in m1 m2 m3; do start_member "$m"; done
t "status names them too, and blames no disk" status_names_cause m1
t "status claims no recovery key, since none was made" prints_no 'Recovery key: +created' admin m1 status
t "status --check fails" refused_text 8 "an older release has set this member's store aside" admin m1 status --check

t "m3 stops" stop_member m3
truncate -s 8192 "$DIR/m3/store/damaged.1/data.mdb" && touch "$DIR/m3/store/PUT_BACK"
t "check does not call a damaged store sound" refused_text 1 "fetches another member's state" "$BUILD/ringkeep" check "$DIR/m3"
start_member m3
t "a damaged store is not put back" logs m3 'ignoring .*PUT_BACK'

for m in m1 m2; do t "the operator follows the steps on $m" put_back "$m"; done
t "all members serve, m3 with a copy from the others" all_serve
t "the key is there" refused_text 0 kept client key list demo --pin-file "$(pin demo)"
t "status blames no disk of m1" prints_no "test this member's disk" admin m1 --json status
t "the audit log records the request" wait_ok 20 "the record" refused_text 0 'put it back' admin m1 audit search repair
t "nothing is left over" wait_ok 10 "the cleanup" has_no_leftovers
t "all members have the same state" digests_agree
e2e_finish
