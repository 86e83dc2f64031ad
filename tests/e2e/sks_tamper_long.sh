#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tamper events in a cluster: failover, memory, old disk images, the shipped sensors, transport and policies 40 and 48.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=tests/lib/program.sh
. "$here/tests/lib/program.sh"
BIN=$DIR/bin # the core with its hooks marks the SMK in its memory
mkdir "$BIN" && cp "$BUILD/ringkeepd" "$BIN/" && cp "$BUILD/ringkeep-hsm-hooks" "$BIN/ringkeep-hsm"
is_marked() { admin m1 --json tamper show | grep -F "\"member\": \"$1\""; }
marked() { wait_ok 20 "the mark of $1" is_marked "$1"; }
cleared() { shows "$1" locked && as_so "$1" tamper clear && becomes "$1" authorized; }
swap_core() { stop_member m3 && mv "$DIR/m3/core" "$DIR/$1" && cp -a "$DIR/$2" "$DIR/m3/core" && start_member m3; }
t "a cluster of three is up" up
t "it has a key" make_key kept
clients_at m3
printf '\n[monitoring]\nlisten = 127.0.0.1:%s\n' $((BASE + 90)) >>"$DIR/m3/ringkeepd.conf" && kill -HUP "$(member_pid m3)"
metric() { curl -s --noproxy '*' --max-time 10 "http://127.0.0.1:$((BASE + 90))/metrics" | grep -x "ringkeep_tampered $1"; }
t "the metric is 0" wait_ok 10 "the metric" metric 0
cp -a "$DIR/m3/core" "$DIR/earlier"

# -- an event ------------------------------------------------------------------------------------
canary=$here/tests/e2e/canary.py # runs $BUILD/tests/standalone/needles
keymgr_pid() { pgrep -P "$(member_pid m3)" -f 'ringkeep-hsm keeper'; }
scan() { local pids; mapfile -t pids < <(pgrep -P "$(member_pid m3)" -f ringkeep-hsm) && "$canary" memory "$DIR/needles" "$(keymgr_pid)" "${pids[@]}"; }
as_root() { if [ "$(id -u)" -eq 0 ]; then t "$@"; else skip "$1" "not root"; fi; }
has_smk() { echo "{\"smk\": \"$("$canary" smk "$(keymgr_pid)")\"}" >"$DIR/needles" && refused_text 1 '^smk ' scan; }
as_root "the core's memory holds the SMK" has_smk
program "$(at m3)"
t "an application logs in at m3" ready
echo "signs 6" >&8
t "root reports an event there" machine m3 tamper signal lid
t "the application fails over without an error" says '^ok signs .* [0-9]{2,}$'
t "m3 is locked" shows m3 locked
as_root "its core's memory holds no SMK" scan
t "the metric is 1" wait_ok 10 "the metric" metric 1
t "the cluster marks it" marked m3
t "the others are unaffected" tamper_is m1 none
t "an earlier image is started" swap_core locked earlier
t "donors refuse it" logs m3 'inherit.*TAMPERED'
t "it says why" shows m3 marked
t "it has no event to clear" refused_text 0 none as_so m3 tamper clear
t "an event of its own" machine m3 tamper signal another
t "locks it" shows m3 locked
t "and can be cleared" as_so m3 tamper clear
stays_sealed() { sleep 5 && member_is m3 sealed && is_marked m3; }
t "but that lifts no mark" stays_sealed
t "the real disk returns" swap_core unused locked
t "once cleared, it unseals from a peer" cleared m3
kill -STOP "$(keymgr_pid)"
t "an event ends a key manager that hangs" machine m3 tamper signal hung
t "and locks its successor" cleared m3

# -- the sensors ---------------------------------------------------------------------------------
mkdir -p "$DIR/libexec" "$DIR/hwmon/hwmon0" && cp "$here/deploy/package/ringkeep-tamper" "$DIR/libexec" && echo 1 >"$DIR/libexec/program"
export RINGKEEP=$BUILD/ringkeep MEMBER_DIR=$DIR/m3 HWMON=$DIR/hwmon CHECKSUMS=$DIR/sums MEDIUM=$DIR/m3/core/mtk INTERVAL=0.2
sensor=$DIR/libexec/ringkeep-tamper
t "a missing sensor is no event" refused_text 2 "no intrusion sensor" "$sensor" chassis once
t "nor are missing checksums" refused_text 2 "record" "$sensor" binaries once
echo 0 >"$HWMON/hwmon0/intrusion0_alarm"
quiet() { "$sensor" record && "$sensor" chassis once && "$sensor" medium once && "$sensor" binaries once && tamper_is m3 none; }
t "an untouched machine raises nothing" quiet
timeout 60 "$sensor" binaries >/dev/null &
watcher=$!
sleep 1 && echo 2 >"$DIR/libexec/program"
t "a changed binary is reported" wait_ok 10 "its record" audited m3 "binary changed: .*/program"
t "once" cleared m3
kill "$watcher"
mv "$MEDIUM" "$DIR/mtk"
t "a removed medium is reported" "$sensor" medium once
t "the member is marked although its core cannot start" marked m3
t "it is stopped" stop_member m3
mv "$DIR/mtk" "$MEDIUM" && start_member m3
t "with its medium it is locked, until cleared" cleared m3
t "it is stopped again" stop_member m3
echo 1 >"$HWMON/hwmon0/intrusion0_alarm"
t "its chassis is opened meanwhile" refused_text 0 pending "$sensor" chassis once
start_member m3
t "it starts locked" cleared m3
t "for that reason" audited m3 "chassis intrusion"

# -- secure transport mode -----------------------------------------------------------------------
opens() { is "$(core_state opens "$DIR/m3/core" "$DIR/m3/core/mtk")" "$1"; }
recover() { machine m3 stm recover --pin-file "$DIR/$1"; }
(umask 077 && printf '%032d' 0 >"$DIR/wrong" && : >"$DIR/typed")
t "there is nothing to recover yet" refused_text 5 "not in secure transport mode" recover wrong
t "an existing file is not overwritten" refused 6 machine m3 stm transport --out "$DIR/wrong"
mkdir "$DIR/m3/core.hold.new"
t "after a write error the string is still shown" refused_text 70 "the state may be sealed already.*: [0-9a-f-]{39}" machine m3 stm transport
rmdir "$DIR/m3/core.hold.new"
t "the MTK opens both slots" opens 2
verification=$(machine m3 stm transport --out "$DIR/string" --json | json 'd["verification"]')
t "in transport it opens neither" opens 0
t "the second implementation agrees" is "$(core_state verification "$DIR/m3/core" "$DIR/m3/core/mtk" "$DIR/string")" "${verification:-none}"
t "the member is marked" marked m3
t "it arrives" restart m3
t "in transport" shows m3 transport
t "a second transport is refused" refused_text 6 already machine m3 stm transport
t "a wrong string is refused" refused_text 4 "transport string is wrong" recover wrong
rm "$DIR/m3/core.hold"
t "it restarts without the launcher's file" restart m3
t "and its state stays unreadable" logs m3 "cannot decrypt the core's state" keeper
printf '\xef\xbb\xbf%s\r\n' "$(tr 'a-f-' 'A-F ' <"$DIR/string")" >"$DIR/typed"
t "the string, however typed, gives the same verification" refused_text 0 "$verification" recover typed
t "the HSM SO returns it to service" cleared m3
t "no file of the member has the string" no_match -rlaF -e "$(tr -d - <"$DIR/string")" -f "$DIR/string" "$DIR"/m3/{core,log,audit}
cp -a "$DIR/m3/core" "$DIR/unsealed"
machine m3 stm transport --json | json 'd["transport_string"]' >"$DIR/typed"
t "on a second trip the state is replaced" swap_core shipped unsealed
t "the member arrives" shows m3 transport
t "recovery notices" refused_text 1 "it was replaced" recover typed
t "and locks the member" shows m3 locked

# -- policies 48 and 40 --------------------------------------------------------------------------
t "policy 48 is turned off at m2" as_so m2 policy set --policy 48=0
t "an event" machine m2 tamper signal lid
t "still locks it" shows m2 locked
t "and marks it" marked m2
t "but a restart" restart m2
t "clears it" becomes m2 authorized
t "policy 40 is turned on" as_so m2 policy set --policy 40=1
t "which destroys nothing" member_is m2 authorized
t "an event now decommissions" refused_text 0 decommissioned machine m2 tamper signal drill
t "the cluster marks it" marked m2
t "it restarts" restart m2
t "decommissioned" shows m2 decommissioned
t "without state or MTK" erased m2
t "the cluster has lost no key" wait_ok 10 "a signature" signs
t "the members' data agree" digests_agree
e2e_finish
