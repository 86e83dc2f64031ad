# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for tests/e2e/failover/unattended_client*.sh, which work in $DIR. Source it after clock_shift.sh and e2e.sh.
clock_shift_begin || { skip "unattended clients" "it needs root, mount namespaces and a build without ASan" && exit 0; }
cd "$DIR" && chmod 711 . && mkdir -m 755 empty && mkfifo answers && echo 0 >hours && install "$BUILD/ringkeep" . || exit 1
MODULE=$BUILD/libringkeep-pkcs11.so
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
# lives STEP...: runs an application, and between its own steps those that are shell commands.
lives() {
    local step
    # shellcheck disable=SC2094 # it is a pipe
    python3 "${here:?}/tests/lib/unattended.py" "$MODULE" "${TOKEN:-demo}" "$(pin demo)" "$@" <answers 3>&1 >&2 |
        while read -r step; do
            (eval "$step") >&2 </dev/null
            echo $?
        done >answers
    return "${PIPESTATUS[0]}"
}
set_relogin() { sed -i 's/^\[client\]/&\nrelogin = yes/' "$1"; }
as_nobody() { setpriv --reuid nobody --regid nogroup --clear-groups "$@"; }
has_current_certificate() { openssl x509 -in "$DIR/m1/tls/server.crt" -checkend 3600; }
# pass HOURS: a worker caches a login's keys for a second, and a client reads the wall clock once a second.
pass() {
    local after
    echo $(($(cat hours) + $1)) >hours && clock_shift $(($(cat hours) * 3600)) || return
    after=$(($(date +%s%3N) + 1100))
    noticed() { [ "$(date +%s%3N)" -gt "$after" ] && has_current_certificate; }
    wait_ok 20 "the new time" noticed
}
