#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tamper events in a cluster: failover, memory, old disk images, the shipped sensors, transport and policies 40 and 48.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
BIN=$DIR/bin # for the core with test hooks, which marks the SMK in its memory
mkdir "$BIN" && cp "$BUILD/ringkeepd" "$BIN/" && cp "$BUILD/ringkeep-hsm-hooks" "$BIN/ringkeep-hsm"
is_marked() { admin m1 --json tamper show | grep -F "\"member\": \"$1\""; }
marked() { wait_ok 20 "the mark of $1" is_marked "$1"; }
cleared() { shows "$1" locked && as_so "$1" tamper clear && becomes "$1" authorized; }
swap_core() { stop_member m3 && mv "$DIR/m3/core" "$DIR/$1" && cp -a "$DIR/$2" "$DIR/m3/core" && start_member m3; }
t "a cluster of three is up" up
t "a key is generated" make_key kept
clients_at m3
printf '\n[monitoring]\nlisten = 127.0.0.1:%s\n' $((BASE + 90)) >>"$DIR/m3/ringkeepd.conf" && kill -HUP "$(member_pid m3)"
metric() { curl -s --noproxy '*' --max-time 10 "http://127.0.0.1:$((BASE + 90))/metrics" | grep -x "ringkeep_tampered $1"; }
t "ringkeep_tampered is 0 before any event" wait_ok 10 "the metric" metric 0
cp -a "$DIR/m3/core" "$DIR/earlier"

# -- an event ------------------------------------------------------------------------------------
canary=$here/tests/e2e/core/canary.py # runs $BUILD/tests/standalone/needles
keymgr_pid() { pgrep -P "$(member_pid m3)" -f 'ringkeep-hsm keeper'; }
scan() { local pids; mapfile -t pids < <(pgrep -P "$(member_pid m3)" -f ringkeep-hsm) && "$canary" memory "$DIR/needles" "$(keymgr_pid)" "${pids[@]}"; }
as_root() { if [ "$(id -u)" -eq 0 ]; then t "$@"; else skip "$1" "not root"; fi; }
has_smk() { echo "{\"smk\": \"$("$canary" smk "$(keymgr_pid)")\"}" >"$DIR/needles" && refused_text 1 '^smk ' scan; }
as_root "the core's memory holds the SMK" has_smk
program "$(at m3)"
t "an application logs in at m3" ready
echo "signs 6" >&8
t "root signals a tamper event at m3" machine m3 tamper signal lid
t "the application fails over without an error" next_line_matches '^ok signs .* [0-9]{2,}$'
t "m3 is locked" shows m3 locked
as_root "the locked core's memory holds no SMK" scan
t "ringkeep_tampered is 1 after the event" wait_ok 10 "the metric" metric 1
t "the cluster marks m3 as tampered" marked m3
t "m1 is unaffected by m3's tamper event" tamper_is m1 none
t "m3 starts with a core image from before the event" swap_core locked earlier
t "peers refuse to unseal the earlier image" logs m3 'inherit.*TAMPERED'
t "the earlier image reports that it is marked as tampered" shows m3 marked
t "the earlier image has no event to clear" refused_text 0 none as_so m3 tamper clear
t "a new tamper event is signaled on the earlier image" machine m3 tamper signal another
t "the new event locks the earlier image" shows m3 locked
t "the HSM SO clears the new event" as_so m3 tamper clear
stays_sealed() { sleep 5 && member_is m3 sealed && is_marked m3; }
t "clearing a different event does not remove the cluster's tamper mark" stays_sealed
t "m3 starts with its real, locked core state" swap_core unused locked
t "m3 unseals from a peer once the original event is cleared" cleared m3
kill -STOP "$(keymgr_pid)"
t "a tamper event is accepted while the key manager hangs" machine m3 tamper signal hung
t "the replacement key manager is locked until the event is cleared" cleared m3

# -- the sensors ---------------------------------------------------------------------------------
mkdir -p "$DIR/libexec" "$DIR/hwmon/hwmon0" && cp "$here/deploy/package/ringkeep-tamper" "$DIR/libexec" && echo 1 >"$DIR/libexec/program"
export RINGKEEP=$BUILD/ringkeep MEMBER_DIR=$DIR/m3 HWMON=$DIR/hwmon CHECKSUMS=$DIR/sums MEDIUM=$DIR/m3/core/mtk INTERVAL=0.2
sensor=$DIR/libexec/ringkeep-tamper
t "a missing intrusion sensor is an error, not a tamper event" refused_text 2 "no intrusion sensor" "$sensor" chassis once
t "missing checksums are an error, not a tamper event" refused_text 2 "record" "$sensor" binaries once
echo 0 >"$HWMON/hwmon0/intrusion0_alarm"
quiet() { "$sensor" record && "$sensor" chassis once && "$sensor" medium once && "$sensor" binaries once && tamper_is m3 none; }
t "the sensors signal no event on an untouched machine" quiet
timeout 60 "$sensor" binaries >/dev/null &
watcher=$!
sleep 1 && echo 2 >"$DIR/libexec/program"
t "a changed binary is reported" wait_ok 10 "its record" audited m3 "binary changed: .*/program"
t "the event for a changed binary can be cleared while the sensor runs" cleared m3
kill "$watcher"
mv "$MEDIUM" "$DIR/mtk"
t "a removed MTK medium is reported" "$sensor" medium once
t "the member is marked although its core cannot start" marked m3
t "m3 is stopped" stop_member m3
mv "$DIR/mtk" "$MEDIUM" && start_member m3
t "with its MTK back, m3 is locked until the event is cleared" cleared m3
t "m3 is stopped again" stop_member m3
echo 1 >"$HWMON/hwmon0/intrusion0_alarm"
t "a chassis intrusion at a stopped member is recorded as pending" refused_text 0 pending "$sensor" chassis once
start_member m3
t "the pending event locks m3 at startup" cleared m3
t "the chassis intrusion is audited" audited m3 "chassis intrusion"

# -- secure transport mode -----------------------------------------------------------------------
opens() { is "$(core_state opens "$DIR/m3/core" "$DIR/m3/core/mtk")" "$1"; }
recover() { machine m3 stm recover --pin-file "$DIR/$1"; }
(umask 077 && printf '%032d' 0 >"$DIR/wrong" && : >"$DIR/typed")
t "stm recover is refused outside secure transport mode" refused_text 5 "not in secure transport mode" recover wrong
t "stm transport does not overwrite a file" refused 6 machine m3 stm transport --out "$DIR/wrong"
mkdir "$DIR/m3/core.hold.new"
t "the transport string is still shown after a write error" refused_text 70 "the state may be sealed already.*: [0-9a-f-]{39}" machine m3 stm transport
rmdir "$DIR/m3/core.hold.new"
t "the MTK opens both state slots before transport" opens 2
verification=$(machine m3 stm transport --out "$DIR/string" --json | json 'd["verification"]')
t "the MTK opens neither state slot in transport mode" opens 0
t "the independent implementation computes the same verification string" is "$(core_state verification "$DIR/m3/core" "$DIR/m3/core/mtk" "$DIR/string")" "${verification:-none}"
t "the cluster marks the member in transport" marked m3
t "the member in transport restarts" restart m3
t "transport mode survives a restart" shows m3 transport
t "stm transport is refused in transport mode" refused_text 6 already machine m3 stm transport
t "a wrong transport string is refused" refused_text 4 "transport string is wrong" recover wrong
rm "$DIR/m3/core.hold"
t "m3 restarts after core.hold is deleted" restart m3
t "deleting core.hold does not make the state readable" logs m3 "cannot decrypt the core's state" keeper
printf '\xef\xbb\xbf%s\r\n' "$(tr 'a-f-' 'A-F ' <"$DIR/string")" >"$DIR/typed"
t "stm recover ignores case and separators, and prints the same verification string" refused_text 0 "$verification" recover typed
t "the HSM SO returns the recovered member to service" cleared m3
t "the core's files and the logs do not contain the transport string" no_match -rlaF -e "$(tr -d - <"$DIR/string")" -f "$DIR/string" "$DIR"/m3/{core,log,audit}
cp -a "$DIR/m3/core" "$DIR/unsealed"
machine m3 stm transport --json | json 'd["transport_string"]' >"$DIR/typed"
t "the core's state is replaced during a second transport" swap_core shipped unsealed
t "the member with the replaced state is still in transport mode" shows m3 transport
t "stm recover detects the replaced state" refused_text 1 "it was replaced" recover typed
t "the replaced state locks the member" shows m3 locked

# -- policies 48 and 40 --------------------------------------------------------------------------
t "policy 48 is turned off at m2" as_so m2 policy set --policy 48=0
t "a tamper event is signaled with policy 48 off" machine m2 tamper signal lid
t "the event locks m2 even with policy 48 off" shows m2 locked
t "the cluster marks m2 even with policy 48 off" marked m2
t "m2 restarts with policy 48 off" restart m2
t "with policy 48 off, a restart clears the tamper event" becomes m2 authorized
t "policy 40 is turned on" as_so m2 policy set --policy 40=1
t "m2 stays authorized when policy 40 is turned on" member_is m2 authorized
t "with policy 40 on, a tamper event decommissions the member" refused_text 0 decommissioned machine m2 tamper signal drill
t "the cluster marks the decommissioned member" marked m2
t "the decommissioned member restarts" restart m2
t "the member is still decommissioned after a restart" shows m2 decommissioned
t "the decommissioned member has neither state nor MTK" erased m2
t "the cluster has lost no key" retry_ok 10 "a signature" signs
t "the members' data agree" digests_agree
e2e_finish
