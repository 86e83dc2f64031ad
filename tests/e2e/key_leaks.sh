#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Searches for 1,000 keys with known values, imported or created in the core, while they are in use. Neither the keys
# nor their AES key schedules may appear in a daemon, launcher, client, file, network traffic or idle worker, or in
# what a crashed client, daemon or worker leaves behind. A planted key is the positive control. secret_leaks.sh has
# the controls for passwords and the SMK, and searches backups.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
if [ "$(id -u)" -ne 0 ]; then
    skip "1,000 keys are never where they must not be" "needs root"
    e2e_finish
fi
canary=$here/tests/e2e/canary.py
conf=$DIR/client/ringkeep.conf
IMPORTED=${IMPORTED:-900} GENERATED=${GENERATED:-100}
ulimit -c unlimited # whoever would dump a core, may

workers_of() { pgrep -P "$(member_pid "$1")" -f 'ringkeep-hsm worker'; }
keymgr_of() { pgrep -P "$(member_pid "$1")" -f 'ringkeep-hsm keeper'; }
new_pin() { (umask 077 && head -c 15 /dev/urandom | base64 | tr -d '\n' | tr '+/' 'ab' >"$(pin "$1")"); }
# A keyring in which a made key that is neither sensitive nor unextractable may be read.
make_keyring() {
    printf '[keyring]\n48 = 1\n' >"$DIR/template"
    new_pin first && new_pin canary
    admin m1 keyring create canary --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" --policy-template "$DIR/template" &&
        admin m1 keyring assign canary demo-client --po-pin-file "$(pin po)" &&
        client keyring passwd canary --pin-file "$(pin first)" --new-pin-file "$(pin canary)"
}
make_keys() { "$BUILD/tests/standalone/canary_keys" make "$conf" canary "$(pin canary)" "$IMPORTED" "$GENERATED" "$DIR/keys"; }
list_needles() {
    "$canary" needles "$DIR/keys" >"$DIR/needles" || return 1
    mkdir "$DIR/apart" && mv "$DIR/keys" "$DIR/apart/"
    [ "$(wc -l <"$DIR/apart/keys")" -eq $((IMPORTED + GENERATED)) ]
}
clean() { "$canary" "$1" "$DIR/needles" "${@:2}"; }

for i in 1 2 3; do write_conf "m$i" "$i" "$(printf 'snapshot_threshold = 200\nsnapshot_trailing = 200')"; done
t "a cluster of three is up" up
t "a keyring for keys that are known" make_keyring
"$canary" capture "$DIR/capture" $((1792 + BASE)) $((1815 + BASE)) >"$DIR/capture.ready" &
capture=$!
wait_ok 10 "the capture" grep -q ready "$DIR/capture.ready"
t "$IMPORTED keys are imported and $GENERATED made" make_keys
t "all of them are known" list_needles

# -- the search finds what is there ------------------------------------------------------
head -n 1 "$DIR/apart/keys" | unhex >"$DIR/planted"
mkfifo "$DIR/hold"
mkdir "$DIR/crash"
# holds VERB: a process of the test that has the planted key, ended by closing 9.
holds() {
    : >"$DIR/hold.ready"
    (cd "$DIR/crash" && exec "$canary" "$1" "$DIR/planted") <"$DIR/hold" >"$DIR/hold.ready" &
    holder=$!
    exec 9>"$DIR/hold"
    wait_ok 10 "the holder" grep -q ready "$DIR/hold.ready"
}
holds hold
# Without -q: grep would leave before the search is through, which then ends by SIGPIPE.
finds() { "$canary" "$@" | grep '^key 0 ' >/dev/null; }
t "a planted key is found in a process of the test" finds memory "$DIR/needles" "$holder"
t "and in a file" finds files "$DIR/needles" "$DIR/planted"
# What a crash leaves in a folder that all may write to: crash PID SIGNAL.
cores() { find "$DIR" -type f \( -name core -o -name 'core.[0-9]*' \); }
crash() { kill "-$2" "$1" && wait "$1" 2>/dev/null; }
crash "$holder" ABRT
exec 9>&-
if [ -n "$(cores)" ]; then
    t "and in what it leaves when it crashes" finds files "$DIR/needles" "$(cores)"
    find "$DIR/crash" -name 'core*' -delete
else
    skip "what a crash leaves" "no file here: $(cat /proc/sys/kernel/core_pattern)"
fi
if grep -qw aes /proc/cpuinfo; then
    holds cipher
    keeps() { "$canary" memory "$DIR/needles" "$holder" >"$DIR/found"; grep -q 'key 0 (encryption)' "$DIR/found" && grep -q 'key 0 (decryption)' "$DIR/found"; }
    t "what ciphers keep of a key is found" keeps
    exec 9>&-
    wait "$holder"
else
    skip "what ciphers keep of a key" "this processor has no AES, and libcrypto another form for it"
fi
rm "$DIR/planted"

# -- while all are in use -------------------------------------------------------------------
"$BUILD/tests/standalone/canary_keys" use "$conf" canary "$(pin canary)" 600 "$DIR/enough" >"$DIR/used" &
user=$!
wait_ok 60 "each key to be used" grep -qx 'in use' "$DIR/used"
t "no key in the client that uses them" clean memory "$user"
has_snapshot() { [ "$(member_field "$1" snapshot)" -gt 0 ] && find "$DIR/$1/raft" -name 'snapshot-*' | grep -q .; }
for m in $(members); do
    t "$m has snapshots" wait_ok 30 "a snapshot" has_snapshot "$m"
    t "no key in daemon and launcher of $m" clean memory "$(daemon_pid "$m")" "$(member_pid "$m")"
    t "no key in the files of $m" clean files "$DIR/$m"
done
t "no key in the keeper of m1" clean memory "$(keymgr_of m1)"
# What a worker that is shot in the middle of its work leaves behind, where it may write.
folder=$(readlink "/proc/$(workers_of m2 | head -n 1)/cwd")
mode=$(stat -c %a "$folder")
case $folder in "$DIR"/*) chmod 1777 "$folder" ;; esac
gone() { [ ! -e "/proc/$1" ]; }
shoot() { # SIGNAL PID, whose own limit for dumps is lifted first, where that may be
    prlimit --core=unlimited --pid "$2" 2>/dev/null
    kill "-$1" "$2" && wait_ok 10 "its end" gone "$2"
}
t "a worker is shot" shoot SEGV "$(workers_of m2 | head -n 1)"
no_core() { [ -z "$(cores)" ]; }
t "it leaves no core file" no_core
alive() { kill -0 "$user" 2>/dev/null; }
t "the keys are still in use" alive
# One more client, which crashes with keys in use; its dump, if any, has none. ASan lets it crash.
(cd "$DIR/crash" && ASAN_OPTIONS=${ASAN_OPTIONS:-}:handle_segv=0 exec "$BUILD/tests/standalone/canary_keys" use "$conf" canary "$(pin canary)" 600 "$DIR/never") >"$DIR/second" &
second=$!
wait_ok 60 "each key to be used" grep -qx 'in use' "$DIR/second"
t "a client crashes" kill -SEGV "$second"
wait "$second" 2>/dev/null
left_clean() { [ -z "$(cores)" ] || clean files "$(cores)"; }
t "no key in what it leaves" left_clean
find "$DIR/crash" -name 'core*' -delete
touch "$DIR/enough"
wait "$user"
# One thread: the worker had one operation of it in hand at most.
went_on() { cat "$DIR/used"; grep -qE '^used [1-9][0-9]{3}' "$DIR/used" && grep -qE '^lost [01]$' "$DIR/used"; }
t "the use went on, but for what the shot worker had in hand" went_on
all_used() { grep -qx "keys $((IMPORTED + GENERATED))" "$DIR/used"; }
t "all keys were used" all_used

# Nobody waits for these any more.
t "another worker is shot" shoot ABRT "$(workers_of m2 | head -n 1)"
t "a daemon is shot" shoot SEGV "$(daemon_pid m2)"
t "they leave no core file" no_core
chmod "$mode" "$folder"
t "m2 is back" wait_ok 60 "authorized" member_is m2 authorized

# -- at rest -----------------------------------------------------------------------------------
for m in $(members); do
    mapfile -t workers < <(workers_of "$m")
    t "no key is left in the workers of $m" clean memory "${workers[@]}"
    t "no key in the keeper of $m" clean memory "$(keymgr_of "$m")"
    t "no key in the files of $m after the use" clean files "$DIR/$m"
done
kill -TERM "$capture"
wait "$capture"
on_wire() { clean streams "$DIR/capture"; }
t "no key on the wire, from its import to its use" on_wire
went_by() { "$canary" streams "$DIR/needles" "$DIR/capture" >"$DIR/found"; cat "$DIR/found"; grep -qE "^ports .*\b($((1792 + BASE))|$((1802 + BASE))|$((1812 + BASE)))\b" "$DIR/found"; }
t "the capture has the client door" went_by
e2e_finish
