# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Stops the commands that bring the key `orders` into the keyring demo. Source it after e2e.sh, and run in $DIR.
# shellcheck source=tests/lib/key_returns.sh
. "${here:?}/tests/lib/key_returns.sh"
# shellcheck source=tests/lib/stopper.sh
. "$here/tests/lib/stopper.sh"

# shellcheck disable=SC2034 # the scripts choose among these
declare -A arrival=([clone]="key clone origin --to demo --target-pin-file $(pin demo) orders" [blob]="key insert demo blob"
    [archive]="partition archive restore demo archives/enabled --with-purged" [undeletion]="key undelete demo orders"
    [versions]="key undelete demo orders@")

save_enabled() { mkdir archives && clone demo origin orders && as_user partition archive backup demo archives/enabled; }
small_key() { # three versions, each with a private key and an HMAC secret
    key create orders --type ec:P-256 && key rotate orders && key rotate orders && key config orders --deletion allow &&
        key extract orders --out blob && save_enabled
}
large_key() { # 300 versions, which exceed a transaction
    python3 -c 'import base64, json, os
print(json.dumps({"name": "k", "type": "aes256-gcm96", "keys": {n: base64.b64encode(os.urandom(32)).decode() for n in range(1, 301)}}))' >export.json &&
        key import export.json --label orders --deletion allow && save_enabled
}
usable_are() {
    is "$(RINGKEEP_CONF=$DIR/client/ringkeep.conf foreign /usr/bin/python3 -B "$here/tests/lib/usable_keys.py" \
        "$BUILD/libringkeep-pkcs11.so" demo "$(pin demo)")" "$1"
}
shows_disabled() { refused_text 0 '^state +disabled' key show orders; }
nothing_works() { usable_are 0 && { ! key show orders &>/dev/null || shows_disabled; }; }
has_objects() { is "$(objects_of demo | grep -c ' orders')" "$1"; }

lose_disabled() { state demo orders disabled && erase orders; }
lose_trimmed() { # LATEST: the earlier versions are deleted while they are enabled
    state demo orders enabled && trim_key orders "$1" && state demo orders disabled
}

is_stopped_or_gone() { ! grep -qs '^State:.[^TZ]' "/proc/$1/status"; }
resume() { printf '%b' "\\x$(printf %02x "$2")" | dd of=left conv=notrunc status=none && kill -CONT "$1"; } # PID WRITES
# step PID STRIDE CHECK...: runs the check whenever the command has stopped, and lets it make STRIDE more writes.
step() {
    local pid=$1 stops=0
    while wait_ok 120 "the next write" is_stopped_or_gone "$pid" && has_stopped; do
        stops=$((stops + 1))
        "${@:3}" || { echo "at stop $stops" && kill -KILL "$pid"; return 1; }
        resume "$pid" "$2"
    done
    wait "$pid" && [ "$stops" -gt 0 ] && "${@:3}"
}
arrives_disabled() { # WAY STRIDE: nothing works before any of these writes, or at the end
    # shellcheck disable=SC2086 # it is a list of arguments
    start_stoppable "$2" ${arrival[$1]}
    step $! "$2" nothing_works && shows_disabled
}
run_arrival() {
    # shellcheck disable=SC2086
    as_user ${arrival[$1]}
}

is_midway() { objects_of demo | grep -q 'secret key' && key list --keys | grep -q 'being restored'; }
stop_midway() { # WAY STRIDE: leaves the command stopped, with its id in $midway, once a version has arrived
    # shellcheck disable=SC2086
    start_stoppable "$2" ${arrival[$1]}
    midway=$!
    while wait_ok 120 "the next write" is_stopped_or_gone $midway && has_stopped; do
        ! is_midway || return 0
        resume $midway "$2"
    done
    return 1
}
interrupt() { stop_midway "$@" && kill -KILL $midway; }
