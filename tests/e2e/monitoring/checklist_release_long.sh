#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# During an upgrade, the members of both releases report each other's findings.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
use_release "$LAST_RELEASE"
cd "$DIR" || exit 1
listen() { printf '[monitoring]\nlisten = 127.0.0.1:%s\n' $((BASE + 90 + $1)) >>"m$1/ringkeepd.conf" && kill -HUP "$(member_pid "m$1")"; }
upgrade() { stop_member m1 && start_member m1 && wait_ok 60 "m1" member_is m1 authorized; }
lock_out() { for _ in {1..10}; do refused 4 admin "$1" audit rotate --auditor-pin-file "$(pin po)" || return; done; }
MEMBERS=3 step "the last release starts three members" old "$tree/deploy/up.sh"
step "it has an Auditor" old admin m1 auditor init --all-members --auditor-pin-file "$(pin demo)"
step "it offers metrics" eval 'listen 1 && listen 2 && listen 3'
step "m1 is upgraded" upgrade
t "it has the answers of the last release" wait_ok 30 "all answers" result_is unchecked passed
t "wrong passwords lock its Auditor" lock_out m1
t "m1 reports the lock" wait_ok 20 "the finding" says auditor "locked the Auditor .* on m1$"
t "m1 reports that nothing has scraped the members" wait_ok 20 "the finding" finds monitoring "m1 m2 m3"
t "the last release's command line shows the findings" refused_text 8 "locked the Auditor" old admin m1 status --production
t "neither fails status --check" admin m1 status --check
odd_socket() { ln m1/ctl/admin.sock "it's" && "$BUILD/ringkeep" --socket "it's" status --production | grep -F -- "it'\\''s' backup key"; }
t "a printed fix quotes the socket's path" odd_socket
AT=m2 t "a member of the last release reports the lock too" wait_ok 20 "the finding" says auditor "locked the Auditor .* on m1$"
t "wrong passwords lock the Auditor of m2" lock_out m2
t "m1 reports that lock too" wait_ok 20 "the finding" finds auditor "m1 m2"
e2e_finish
