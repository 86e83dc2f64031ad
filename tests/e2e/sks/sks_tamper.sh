#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Signals and clears tamper events on a lone member, and checks that nothing destroys the only copy of its SMK by
# accident.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
MEMBERS=1 t "a member is up" up
t "a key is generated" make_key kept
t "only its owner can use the launcher's socket" is "$(stat -c %a "$DIR/m1/run.sock")" 600
t "tamper signal refuses --via" refused_text 2 "acts on this machine only" machine m1 tamper signal x --via false
t "tamper signal refuses a directory that is not a member's" refused_text 5 "is not a member's data directory" machine secrets tamper signal x
mkdir "$DIR/other" && : >"$DIR/other/ringkeepd.conf" && { chown nobody "$DIR/other" 2>/dev/null || chmod 0 "$DIR/other"; }
t "tamper signal refuses a member that another user owns" refused_text 1 "run this command as the owner of" machine other tamper signal x
chmod 700 "$DIR/other"
t "policy 46 forbids decommissioning" refused_text 1 "HSM policy 46" machine m1 hsm decommission decommission
t "policy 40 is refused on the only copy of the SMK" refused_text 1 "only copy.*add a member" as_so m1 policy set --policy 40=1
t "secure transport mode is refused on the only copy of the SMK" refused_text 1 "only copy.*add a member" machine m1 stm transport
t "stm recover refuses a malformed transport string" refused_text 2 "eight groups of four hexadecimal digits" machine m1 stm recover --pin-file "$(pin co)"
t "the member still signs" signs

t "root signals a tamper event" machine m1 tamper signal "Tür geöffnet"
t "the member is locked" shows m1 locked
t "a locked member accepts a second tamper event" machine m1 tamper signal "$(printf 'second\n%0500d' 0)"
t "the locked member restarts" restart m1
t "the tamper lock survives a restart" shows m1 locked
t "tamper show keeps the first event's reason" refused_text 0 "Tür geöffnet" admin m1 tamper show
t "the independent implementation finds the event in both state slots" core_state event "$DIR/m1/core" "$DIR/m1/core/mtk" "Tür geöffnet"
t "the second event is audited too" audited m1 "tamper event.*second 000"
t "status --check fails and suggests tamper clear" refused_text 8 "run: ringkeep .*tamper clear" admin m1 status --check
t "the CO cannot unseal a locked member" refused_text 7 "tamper event.*tamper clear" unseal m1
t "policies cannot change on a locked member" refused 7 as_so m1 policy set --policy 48=0
t "tamper clear refuses a wrong password" refused 4 admin m1 tamper clear --so-pin-file "$(pin co)"
as_so m1 tamper clear >"$DIR/cleared" 2>&1
t "the HSM SO clears the tamper event" test $? -eq 0
t "tamper clear says so" grep -qi cleared "$DIR/cleared"
t "tamper clear advises cluster unseal" grep -qE "run: ringkeep .*cluster unseal" "$DIR/cleared"
t "clearing the tamper event is audited" audited m1 "tamper event cleared"
t "the CO unseals the cleared member" unseal m1
t "the key signs again" retry_ok 10 "a signature" signs

mkdir "$DIR/forbids" && cp -a "$DIR"/m1/core "$DIR/forbids"
t "the HSM SO allows decommissioning" as_so m1 policy set --policy 46=0
t "decommission --dry-run warns about the only copy of the SMK" refused_text 0 "only copy of the SMK" machine m1 hsm decommission decommission --dry-run
t "decommission requires its confirmation word" refused_text 1 "To confirm, add the argument: decommission" machine m1 hsm decommission
t "the key still signs after the dry run and the unconfirmed attempt" signs
without_audit_log() { # NAME: starts a copy of the core, which cannot open its log
    mv "$DIR/$1" "$DIR/m2" && : >"$DIR/m2/ringkeepd.conf" && rm "$DIR/m2/core/audit" && mkdir "$DIR/m2/core/audit" &&
        start_member m2 && logs m2 "not restarted.*keeper" run
}
t "a core without its audit log stays down" without_audit_log forbids
t "policy 46 holds without an audit log" refused_text 1 "HSM policy 46" machine m2 hsm decommission decommission
stop_member m2 && rm -r "$DIR/m2" && mkdir "$DIR/allows" && cp -a "$DIR"/m1/core "$DIR/allows"
t "a core that allows decommissioning stays down too" without_audit_log allows
t "root decommissions a core that has no audit log" machine m2 hsm decommission decommission --confirm "$DIR/m2"
t "decommissioning erases the state and the MTK" erased m2
as_service() { # restarts m1 with its MTK on a separate medium and the systemd unit's capabilities
    local limit=()
    [ "$(id -u)" -ne 0 ] || limit=(setpriv --bounding-set "-all,+chown,+ipc_lock,+kill,+setgid,+setuid")
    stop_member m1 && mkdir -m 711 "$DIR/medium" && mv "$DIR/m1/core/mtk" "$DIR/medium" || return
    setsid -f "${limit[@]}" "$BUILD/ringkeep-run" --dir "$DIR/m1" --bin "$BIN" --mtk "$DIR/medium/mtk" --log - $SWAP_OPTION </dev/null >"$DIR/service.log" 2>&1
    becomes m1 sealed || { cat "$DIR/service.log"; false; }
}
t "the member restarts with the service's limited capabilities" as_service
mv "$DIR/medium" "$DIR/unplugged"
t "the only copy of the SMK is kept" refused_text 1 'only copy of the SMK.*add --confirm m1$' machine m1 hsm decommission decommission
decommission() { machine m1 hsm decommission decommission --confirm m1 2>&1 | tee "$DIR/said"; return "${PIPESTATUS[0]}"; }
t "decommission fails if it cannot reach the MTK file" refused_text 70 "cannot erase .*medium/mtk" decommission
t "it has announced the loss first" grep "warning: .*only copy of the SMK" "$DIR/said"
mv "$DIR/unplugged" "$DIR/medium"
t "root decommissions the member" machine m1 hsm decommission decommission --confirm "$DIR/m1"
t "decommissioning empties the MTK file on the medium" is "$(stat -c %s "$DIR/medium/mtk")" 0
t "decommissioning erases the core's state" erased m1
t "the audit log survives and records the decommissioning" audited m1 "decommission.*by root"
t "the member reports that it is decommissioned" shows m1 decommissioned
known_answers() { is "$(grep -cFf <(core_state known) "$here/tests/unit/hsm-sim/hsm_tamper.c")" 2; }
t "the unit test's vectors match the independent implementation" known_answers
e2e_finish
