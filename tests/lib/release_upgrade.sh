# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # tests/lib/e2e.sh sets here and e2e_failed
# Moves members between a real release and this build, while an application of that release signs and creates keys.
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
old() { BUILD=$released BIN=$released "$@"; }
user() { client "$@" --pin-file "$(pin demo)"; }
step() { # like t, but the remaining steps depend on this one
    t "$@"
    [ "$e2e_failed" -eq 0 ] || e2e_finish
}
use_release() { # use_release COMMIT: sets `tree` to its sources, and `released` to its programs
    tree=$(release_tree "$1") || { skip "the upgrade from a release" "this checkout lacks commit $1"; e2e_finish; }
    released=$tree/build/dev
    step "the release is built" release_build "$1" programs
}

rounds() { wc -l <"$DIR/rounds"; }
reached_or_ended() { [ "$(rounds)" -ge "$1" ] || ! kill -0 "$application"; }
keeps_working() { wait_ok 30 "20 more keys" reached_or_ended $(($(rounds) + 20)) && kill -0 "$application"; }
application_begin() {
    : >"$DIR/rounds"
    touch "$DIR/running"
    python3 "$here/tests/lib/partition.py" "$released/libringkeep-pkcs11.so" "$(pin demo)" demo work "$DIR/running" >"$DIR/rounds" &
    application=$!
    step "an application of the release signs and creates keys" keeps_working
}
application_end() {
    t "the application works in the upgraded cluster" keeps_working
    rm "$DIR/running"
    wait "$application"
    t "no call failed, and every key still gives its first signature" is $? 0
}

replace() { # replace MEMBER: restarts it with the programs in BIN, as in docs/operations/upgrade.md
    stop_member "$1" && start_member "$1" && wait_ok 60 "$1 to unseal" member_is "$1" authorized &&
        wait_ok 60 "a healthy cluster" admin "$1" status --check &&
        grep -qzxF "$BIN" "/proc/$(member_pid "$1")/cmdline" && keeps_working
}
