#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Searches for 1,000 keys with known values, imported or created in the core, while they are in use. Neither the keys
# nor their AES key schedules may appear in a daemon, launcher, client, file, network traffic or idle worker, or in
# what a crashed client, daemon or worker leaves behind. A planted key is the positive control. secret_leaks.sh has
# the controls for passwords and the SMK, and searches backups.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/scale.sh
. "$here/tests/lib/scale.sh"
if [ "$(id -u)" -ne 0 ]; then
    skip "1,000 keys are never where they must not be" "needs root"
    e2e_finish
fi
canary=$here/tests/e2e/core/canary.py
conf=$DIR/client/ringkeep.conf
IMPORTED=${IMPORTED:-900} GENERATED=${GENERATED:-100}
ulimit -c unlimited # so that only a process's own protection prevents a core dump

workers_of() { pgrep -P "$(member_pid "$1")" -f 'ringkeep-hsm worker'; }
keymgr_of() { pgrep -P "$(member_pid "$1")" -f 'ringkeep-hsm keeper'; }
new_pin() { (umask 077 && head -c 15 /dev/urandom | base64 | tr -d '\n' | tr '+/' 'ab' >"$(pin "$1")"); }
# Creates a keyring with policy 48, so that the test can read the values of the keys that it generates.
make_keyring() {
    printf '[keyring]\n48 = 1\n' >"$DIR/template"
    new_pin first && new_pin canary
    admin m1 keyring create canary --co-pin-file "$(pin co)" --password-pin-file "$(pin first)" --policy-template "$DIR/template" &&
        admin m1 keyring assign canary demo-client --po-pin-file "$(pin po)" &&
        client keyring password canary --pin-file "$(pin first)" --new-pin-file "$(pin canary)"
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
t "a keyring with readable keys is created" make_keyring
"$canary" capture "$DIR/capture" $((1792 + BASE)) $((1815 + BASE)) >"$DIR/capture.ready" &
capture=$!
wait_ok 10 "the capture" grep -q ready "$DIR/capture.ready"
t "$IMPORTED keys are imported and $GENERATED generated" make_keys
t "search patterns are built for all keys" list_needles

# -- positive controls --
head -n 1 "$DIR/apart/keys" | unhex >"$DIR/planted"
mkfifo "$DIR/hold"
mkdir "$DIR/crash"
# holds MODE: starts a process that keeps the planted key in memory until descriptor 9 is closed.
holds() {
    : >"$DIR/hold.ready"
    (cd "$DIR/crash" && exec "$canary" "$1" "$DIR/planted") <"$DIR/hold" >"$DIR/hold.ready" &
    holder=$!
    exec 9>"$DIR/hold"
    wait_ok 10 "the holder" grep -q ready "$DIR/hold.ready"
}
holds hold
# No -q: grep would exit early and kill the search with SIGPIPE.
finds() { "$canary" "$@" | grep '^key 0 ' >/dev/null; }
t "a planted key is found in a process of the test" finds memory "$DIR/needles" "$holder"
t "a planted key is found in a file" finds files "$DIR/needles" "$DIR/planted"
# Lists the core dumps under $DIR.
cores() { find "$DIR" -type f \( -name core -o -name 'core.[0-9]*' \); }
crash() { kill "-$2" "$1" && wait "$1" 2>/dev/null; }
crash "$holder" ABRT
exec 9>&-
if [ -n "$(cores)" ]; then
    t "a planted key is found in a core dump" finds files "$DIR/needles" "$(cores)"
    find "$DIR/crash" -name 'core*' -delete
else
    skip "what a crash leaves" "no file here: $(cat /proc/sys/kernel/core_pattern)"
fi
if grep -qw aes /proc/cpuinfo; then
    holds cipher
    keeps() { "$canary" memory "$DIR/needles" "$holder" >"$DIR/found"; grep -q 'key 0 (encryption)' "$DIR/found" && grep -q 'key 0 (decryption)' "$DIR/found"; }
    t "a planted key's AES schedules are found in cipher contexts" keeps
    exec 9>&-
    wait "$holder"
else
    skip "what ciphers keep of a key" "this processor has no AES, and libcrypto another form for it"
fi
rm "$DIR/planted"

# -- while the keys are in use --
"$BUILD/tests/standalone/canary_keys" use "$conf" canary "$(pin canary)" 600 "$DIR/enough" >"$DIR/used" &
user=$!
wait_ok 60 "each key to be used" grep -qx 'in use' "$DIR/used"
t "no key is in the memory of a client that uses the keys" clean memory "$user"
has_snapshot() { [ "$(member_field "$1" snapshot)" -gt 0 ] && find "$DIR/$1/raft" -name 'snapshot-*' | grep -q .; }
for m in $(members); do
    t "$m has snapshots" wait_ok 30 "a snapshot" has_snapshot "$m"
    t "no key in daemon and launcher of $m" clean memory "$(daemon_pid "$m")" "$(member_pid "$m")"
    t "no key in the files of $m" clean files "$DIR/$m"
done
t "no key is in the memory of m1's key manager" clean memory "$(keymgr_of m1)"
# Make the worker's directory writable, so that permissions cannot be what prevents a core dump.
worker_dir=$(readlink "/proc/$(workers_of m2 | head -n 1)/cwd")
mode=$(stat -c %a "$worker_dir")
case $worker_dir in "$DIR"/*) chmod 1777 "$worker_dir" ;; esac
gone() { [ ! -e "/proc/$1" ]; }
shoot() { # SIGNAL PID: raises the process's core size limit if permitted, then signals it
    prlimit --core=unlimited --pid "$2" 2>/dev/null
    kill "-$1" "$2" && wait_ok 10 "its end" gone "$2"
}
t "a busy worker is killed with SIGSEGV" shoot SEGV "$(workers_of m2 | head -n 1)"
no_core() { [ -z "$(cores)" ]; }
t "a crashed worker leaves no core file" no_core
alive() { kill -0 "$user" 2>/dev/null; }
t "the client keeps running after the worker's crash" alive
# Crash a second client while it uses the keys. handle_segv=0 stops ASan from intercepting the signal.
(cd "$DIR/crash" && ASAN_OPTIONS=${ASAN_OPTIONS:-}:handle_segv=0 exec "$BUILD/tests/standalone/canary_keys" use "$conf" canary "$(pin canary)" 600 "$DIR/never") >"$DIR/second" &
second=$!
wait_ok 60 "each key to be used" grep -qx 'in use' "$DIR/second"
t "a client crashes" kill -SEGV "$second"
wait "$second" 2>/dev/null
left_clean() { [ -z "$(cores)" ] || clean files "$(cores)"; }
t "no key is in the crashed client's core dump" left_clean
find "$DIR/crash" -name 'core*' -delete
touch "$DIR/enough"
wait "$user"
# The client has one thread, so the killed worker can have lost at most one operation.
went_on() { cat "$DIR/used"; grep -qE '^used [1-9][0-9]{3}' "$DIR/used" && grep -qE '^lost [01]$' "$DIR/used"; }
t "the worker's crash cost at most one operation" went_on
all_used() { grep -qx "keys $((IMPORTED + GENERATED))" "$DIR/used"; }
t "all keys were used" all_used

# The clients have finished, so these crashes fail no operation.
t "a worker is killed with SIGABRT" shoot ABRT "$(workers_of m2 | head -n 1)"
t "a daemon is killed with SIGSEGV" shoot SEGV "$(daemon_pid m2)"
t "the crashed worker and daemon leave no core file" no_core
chmod "$mode" "$worker_dir"
t "m2 is back" wait_ok 60 "authorized" member_is m2 authorized

# -- at rest -----------------------------------------------------------------------------------
for m in $(members); do
    mapfile -t workers < <(workers_of "$m")
    t "no key is left in the workers of $m" clean memory "${workers[@]}"
    t "no key is left in the key manager of $m" clean memory "$(keymgr_of "$m")"
    t "no key in the files of $m after the use" clean files "$DIR/$m"
done
kill -TERM "$capture"
wait "$capture"
on_wire() { clean streams "$DIR/capture"; }
t "no key on the wire, from its import to its use" on_wire
went_by() { "$canary" streams "$DIR/needles" "$DIR/capture" >"$DIR/found"; cat "$DIR/found"; grep -qE "^ports .*\b($((1792 + BASE))|$((1802 + BASE))|$((1812 + BASE)))\b" "$DIR/found"; }
t "the capture includes the client listener's traffic" went_by
e2e_finish
