#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A login costs no more on a member whose 10,000 clients have logged in to the role than on one with five.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
few() { DIR=$DIR/few BASE=$((BASE + 50)) "$@"; }
trap 'few "$here/deploy/down.sh" &>/dev/null; e2e_end' EXIT
logins() { foreign python3 -B "$here/tests/lib/many_logins.py" "$BUILD/libringkeep-pkcs11.so" "$@"; }
assign_all() {
    local file pid pids=()
    for file in "$DIR"/names.*; do
        admin m1 keyring assign demo --clients "$file" --po-pin-file "$(pin po)" >/dev/null &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || return; done
}
fill() { # COUNT, which includes the client of `up`
    MEMBERS=1 up && umask 077 && mkdir "$DIR/hosts" &&
        cp "$DIR"/client/client.{key,crt} "$DIR/hosts" && seq -f host-%g $(($1 - 1)) | split -l 1000 - "$DIR/names." &&
        admin m1 po delegate root --for 1h --out "$DIR/token" --po-pin-file "$(pin po)" &&
        /usr/bin/python3 "$here/tests/lib/register_clients.py" "$DIR/m1/ctl/admin.sock" "$DIR/token" $(($1 - 1)) "$DIR/hosts" &&
        assign_all
}
compare() { logins compare "$DIR/few" "$(few daemon_pid m1)" "$DIR" "$(daemon_pid m1)" >"$DIR/figures"; }
t "a member has ${CLIENTS:=10000} clients" fill "$CLIENTS"
t "all of them log in" logins all "$DIR"
t "another member has five clients" few fill 5
t "those five log in" logins all "$DIR/few"
t "a login takes about the same wall time and processor time at both" compare
cat "$DIR/figures"
e2e_finish
