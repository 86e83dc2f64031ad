# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Damages the files of the member $bad, for tests/e2e/damage/store_repair*.sh.
bad=m3

store_of() { echo "$DIR/$bad/store/$(cat "$DIR/$bad/store/CURRENT")"; }
data() { echo "$(store_of)/data.mdb"; }
halve() { truncate -s $(($(stat -c %s "$1") / 2)) "$1"; }
# flip_in FILE HEX OFFSET: flips a bit at this offset from every occurrence of these bytes.
flip_in() {
    python3 -c '
import re, sys
with open(sys.argv[1], "r+b") as f:
    found = [m.start() + int(sys.argv[3]) for m in re.finditer(re.escape(bytes.fromhex(sys.argv[2])), f.read())]
    for at in found:
        f.seek(at); old = f.read(1)[0]; f.seek(at); f.write(bytes([old ^ 1]))
sys.exit(not found)' "$@"
}
text() { printf %s "$1" | hex; }
# A member that was damaged within a day would stay down.
a_day_passes() { rm -f "$DIR/$bad/store/LAST_DAMAGE" && : >"$DIR/$bad/log/ringkeepd.log"; }
may_crash() { local signal; for signal in BUS SEGV ABRT; do expect_death "$signal" "$(daemon_pid "$bad")"; done; }

checks() { refused_text "$1" "$2" "$BUILD/ringkeep" check "$DIR/$bad"; } # checks CODE TEXT
is_tidy() { prints_nothing find "$DIR/$bad/store" -name 'damaged.*' -o -name DAMAGED -o -name SUSPECT; }
is_whole() {
    wait_ok 60 "$bad" member_is "$bad" authorized && wait_ok 60 "its state" is_tidy && digests_agree &&
        is "$(member_field "$bad" id)" "${bad_id:?}"
}
# heals TEXT COMMAND...: after COMMAND has damaged the stopped member, the check reports TEXT, and a start repairs it.
heals() {
    stop_member "$bad" && a_day_passes && "${@:2}" && checks 1 "$1" && checks 1 'remedy: start the member' &&
        start_member "$bad" && is_whole
}
# stays_down TEXT: the member starts, logs TEXT, and is not restarted.
stays_down() { start_member "$bad" && logs "$bad" "will not be restarted: .*$1" && wait_ok 20 "its end" no_daemon "$bad"; }
