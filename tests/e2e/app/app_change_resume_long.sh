#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Kills `ringkeep app rotate` and `app replace` before each of their renames or connections in turn, and repeats them.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
MEMBERS=1 t "a member is up" up
# change_resumes SYSTEM_CALL COMMAND NAME OPTION...
change_resumes() {
    local n before name=$3 role=cu
    [ "$name" != boss ] || role=krco
    for ((n = 1; ; n++)); do
        before=$(cat "$name/pin")
        ASAN_OPTIONS=detect_leaks=0 strace -o /dev/null -e "trace=$1" -e "inject=$1:signal=KILL:when=$n" "$BUILD/ringkeep" \
            --socket m1/ctl/admin.sock --pins secrets/cores app "${@:2}" --role $role "${po[@]}" </dev/null && break
        is $? 137 || return
        [ "$2" = replace ] || signs "$name" || return
        if [ "$2" = replace ] || [ -e "$name.rotating/pin" ] || [ "$before" = "$(cat "$name/pin")" ]; then
            "${@:2}" --role $role || return
        fi
        [ "$before" != "$(cat "$name/pin")" ] && rotate "$name" --role $role --end-old --force && signs "$name" &&
            is "$(cat "$name"/client.{key,crt} | grep -c BEGIN)" 2 || return
        [ $role = cu ] || cmp boss/pin boss.officer.pin || return
    done
    echo "# $((n - 1)) interruptions of $2 at $1" >>counts
    [ "$n" -gt 5 ] && rotate "$name" --role $role --end-old --force
}
t "an application runs as the CU" add web --key tls
t "another runs as the officer" add boss --key tls --role krco
t "a rotation killed at each rename leaves a working directory, and resumes" change_resumes renameat rotate web --new-key --kubernetes web.yaml
t "a replacement killed at each rename resumes" change_resumes renameat replace web
t "they spent no attempt" unspent web
for command in rotate replace; do
    t "$command, killed at each connection, keeps the officer's password" change_resumes connect $command boss
done
cat counts
e2e_finish
