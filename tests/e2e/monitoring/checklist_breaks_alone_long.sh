#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Continues checklist_breaks_long.sh on a cluster of one, whose audit log it fills and whose clock it moves. The script has
# an /etc and a /mnt of its own.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
clock_shift_begin || { skip "the checklist" "it needs root and an overlay file system"; e2e_finish; }
cd "$DIR" || exit
as_po=(--po-pin-file "$(pin po)") as_auditor=(--auditor-pin-file "$(pin auditor)")
restart() {
    stop_member m1 && start_member m1 && wait_ok 20 "m1" member_is m1 sealed && admin m1 cluster unseal --co-pin-file "$(pin co)"
}
mount -t tmpfs -o mode=755 tmpfs /mnt && printf '[hsm]\n60 = 1\n' >/mnt/small
printf '127.0.0.1 %s\n' localhost alpha beta >/etc/hosts
configure() { # configure MEMBER HOST PORT
    mkdir "$1" && printf '[member]\nname = %s\nclient = %s\npeer = %s\nadmin = %s\n[paths]\nsocket = ctl/admin.sock\n' \
        "$1" "$2:$((BASE + $3))" "$2:$((BASE + $3 + 1))" "$2:$((BASE + $3 + 3))" >"$1/ringkeepd.conf" && chmod -R a+rX "$1"
}
one_member() { configure m1 alpha 1792 && MEMBERS=1 CORE_POLICIES=/mnt/small checklist_up; }
t "a cluster of one is up" one_member
second_name() { configure m2 beta 1802 && cp "$(pin so-m1)" "$(pin so-m2)" && start_member m2 && . "$here/deploy/trial/steps.sh" && join_member m2; }
remove_second() { wait_ok 20 "the link" all_connected && po m1 member remove m2 && stop_member m2 && rm -r m2; }
THEN=remove_second t "two names of one host are found" breaks hosts "m1, m2 share a host" second_name -- "${as_po[@]}"

# The smaller log begins with a start at which the old one is empty.
is_exported() { is "$(audit_field kept_bytes)" 0; }
is_small() { is "$(audit_field room_bytes)" 1048576; }
shrink() { for _ in 1 2 3; do wait_ok 20 "the export" is_exported && { is_small || { restart && false; }; } && return; done; }
auditor() { admin m1 "$@" "${as_auditor[@]}"; }
rotate() { auditor audit rotate; }
audit_field() { admin m1 --json audit status | json "d['$1']"; }
has_records() { [ "$(audit_field records)" -ge "$1" ]; }
add_records() { python3 "$here/tests/e2e/audit/audit_records.py" add "$1"; }
fill_to() { # fill_to PERCENT: a record takes less than half a percent, so this never goes far beyond
    local percent count records
    while percent=$(audit_field full_percent) && [ "$percent" -lt "$1" ]; do
        count=$((2 * ($1 - percent))) records=$(audit_field records)
        add_records "$count" && wait_ok 20 "the records" has_records $((records + count)) || return
    done
}
is_released() { [ "$(audit_field full_percent)" -lt 50 ]; }
mark() { client key create demo --type ec:P-256 --label ca --record-signatures on --pin-file "$(pin demo)"; }
sign() { client sign demo ca --in /mnt/small --out "$DIR/signature" --pin-file "$(pin demo)"; }
t "the audit log is small" shrink
t "the Auditor holds it" eval 'auditor auditor init --all-members && auditor audit classes access,manage,keymanage,success,failure,hold'
t "a full log is set to stop nothing" admin m1 policy set --policy audit_full=0 --so-pin-file "$(pin so-m1)"
t "a full log records no class" breaks audit-classes "full and held by the Auditor on m1" \
    add_records 1000 -- "${as_auditor[@]}"
almost_full() { wait_ok 20 "the release" is_released && fill_to 81; }
t "the log fills beyond the share of signatures" almost_full
t "without a marked key, status --check passes" admin m1 status --check
cannot_sign() {
    mark && refused_text 3 "audit log is full" sign &&
        wait_ok 20 "the problem" refused_text 8 "m1 cannot serve every key: .*marked keys" admin m1 status --check
}
follow_status() { status_has m1 "audit rotate" && rotate; }
THEN=follow_status t "a marked key that cannot sign fails status --check" breaks health "marked keys" cannot_sign
t "the key signs again" sign

lock_out() { for _ in {1..10}; do refused 4 admin m1 audit rotate --auditor-pin-file "$(pin demo)" || return; done; }
ten_minutes() { clock_shift 601; }
THEN=ten_minutes t "a locked Auditor is found" breaks auditor "locked the Auditor" lock_out
t "the printed search shows the attempts" refused_text 0 PIN_ admin m1 audit search role=auditor
t "the Auditor logs in again" auditor audit classes manage,keymanage,success

as_one_user() {
    mkdir -m 755 /mnt/bin /mnt/wrapper && install "$BUILD/ringkeep-run" "$BIN"/{ringkeepd,ringkeep-hsm} /mnt/bin &&
        printf '#!/bin/sh\nexec setpriv --reuid ringkeep --regid ringkeep --clear-groups %s "$@" --bin /mnt/bin --allow-swap\n' \
            /mnt/bin/ringkeep-run | install /dev/stdin /mnt/wrapper/ringkeep-run &&
        stop_member m1 && find m1 -printf '%u:%g\0%p\0' >owners && chown -R ringkeep: m1 && BIN=/mnt/wrapper restart
}
as_two_users() {
    local owner path
    stop_member m1 || return
    while read -rd '' owner && read -rd '' path; do [ ! -e "$path" ] || chown "$owner" "$path"; done <owners
    restart
}
THEN=as_two_users t "a core that runs as the daemon's user is found" breaks core-user "shares the daemon's user on m1" \
    as_one_user -- "${as_po[@]}"

t "an administrator has a token for one day" eval 'po m1 account create alice admin && po m1 account add-token alice 1'
t "an expired token is no credential" breaks accounts "alice has no key and no valid token" clock_shift $((2 * 86400)) -- "${as_po[@]}"
near_the_end() { clock_shift $(($(date -d "$(openssl x509 -in client/client.crt -noout -enddate | cut -d= -f2)" +%s) - EPOCHSECONDS - 20 * 86400)); }
t "a certificate that nobody has renewed is found" on_client client breaks client-certificates "that of demo-client" near_the_end
e2e_finish
