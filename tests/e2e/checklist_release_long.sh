#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# During an upgrade, a member of 0.7.0 does not mistake a newer member's finding for a protection that was never set up.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
use_release 3ff1b526 # 0.7.0
cd "$DIR" || exit 1
listen() { printf '[monitoring]\nlisten = 127.0.0.1:%s\n' $((BASE + 90 + $1)) >>"m$1/ringkeepd.conf" && kill -HUP "$(member_pid "m$1")"; }
upgrade() { stop_member m1 && start_member m1 && wait_ok 60 "m1" member_is m1 authorized; }
lock_out() { for _ in {1..10}; do refused 4 admin m1 audit rotate --auditor-pin-file "$(pin po)" || return; done; }
MEMBERS=3 step "0.7.0 starts three members" old "$tree/deploy/up.sh"
step "it has an Auditor" old admin m1 auditor init --all-members --auditor-pin-file "$(pin demo)"
step "it offers metrics" eval 'listen 1 && listen 2 && listen 3'
step "m1 is upgraded" upgrade
t "wrong passwords lock its Auditor" lock_out
t "m1 reports the lock" wait_ok 20 "the finding" says auditor "locked the Auditor .* on m1$"
t "m1 reports that nothing has scraped it" wait_ok 20 "the finding" finds monitoring m1
t "its line names the older members" refused_text 0 "an older release .* \(m2, m3\)" check_field monitoring examined
t "0.7.0's command line shows the findings" refused_text 8 "locked the Auditor" old admin m1 status --production
t "neither fails status --check" admin m1 status --check
odd_socket() { ln m1/ctl/admin.sock "it's" && "$BUILD/ringkeep" --socket "it's" status --production | grep -F -- "it'\\''s' backup key"; }
t "a printed fix quotes the socket's path" odd_socket
AT=m2 t "0.7.0 does not say that m1 lacks an Auditor" wait_ok 20 "a pass" result_is auditor passed
AT=m2 t "it does not say that m1 serves no metrics" wait_ok 20 "a pass" result_is monitoring passed
e2e_finish
