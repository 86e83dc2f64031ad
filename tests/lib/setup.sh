# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For tests of `ringkeep setup` without systemd. Source it after e2e.sh; it makes $DIR the working directory.
chmod 711 "$DIR"
export HOME=$DIR/home
mkdir -p "$DIR/secrets" "$HOME"
cd "$DIR" || exit 1
under=() # a program that runs setup

rk() { "$BUILD/ringkeep" --socket "$DIR/$1/ctl/admin.sock" "${@:2}"; }
# MTK names the file that the member is started with. AS and AT replace its name and address.
set_up() { # set_up MEMBER ARGUMENT..: starts the member when setup asks for that, and keeps the output in MEMBER.out
    local m=$1 running code
    : >"$m.out"
    setsid -w "${under[@]}" "$BUILD/ringkeep" setup "${AS:-$m}" "${@:2}" --dir "$DIR/$m" --address "${AT:-127.0.0.1}:$((BASE + ${m#m} * 10))" \
        <"${INPUT:-/dev/null}" >"$m.out" 2>&1 &
    running=$!
    while kill -0 "$running" 2>/dev/null; do
        if grep -q 'setup waits for it' "$m.out"; then
            start_member "$m" ${MTK:+--mtk "$MTK"}
            break
        fi
        nap 0.05
    done
    wait "$running"
    code=$?
    cat "$m.out"
    return "$code"
}
lose() { stop_member "$1" && rm -rf "${DIR:?}/$1" "$DIR/home/.config"; } # with the machine's pinned cores
invite() { grep -o 'rk1-[^ ]*' m1.out | head -n 1; }
field() { rk "$1" --json "${@:3}" | json "d['$2']"; } # field MEMBER NAME COMMAND..
is_protected() {
    is "$(field "$1" cluster_backup_every_hours status)" 24 && is "$(field "$1" cluster_auditor audit status)" yes &&
        field "$1" classes audit status | grep first
}
