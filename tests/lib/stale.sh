# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # tests/lib/e2e.sh sets here
# For the tests of jobs that repeat a wrong password. Source after tests/lib/e2e.sh; the files are in the current directory.
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
secret() { (umask 077 && printf '%s\n' "${@:2}" >"$1"); } # secret FILE LINE...
repeat() { for _ in $(seq "$1"); do "${@:2}" || return; done; } # repeat COUNT COMMAND...
so_login() { admin "$1" hsm clock "${@:2}" </dev/null; }
restart() { stop_member "$1" && start_member "$1" && wait_ok 60 "$1 unsealed" member_is "$1" authorized; }
restart_all() {
    local m
    for m in "$@"; do restart "$m" || return; done
    become_healthy "$@"
}
# at_member MEMBER WORD...: a command of the KRCO, through a client of `clients_at`.
at_member() { RINGKEEP_CONF=$(at "$1") "$BUILD/ringkeep" "${@:2}" --pin-file "$(pin demo)" </dev/null; }
owned_key() { # owned_key LABEL: a protected key whose authorization data is in right.data
    at_member m1 key create demo --label "$1" && at_member m1 key assign demo "$1" --new-key-secret-file right.data &&
        at_member m1 key config demo "$1" --deletion protect --key-secret-file right.data
}
sign_with() { at_member "$1" sign demo "$2" --key-secret-file "$3" --in right.data --out signature; } # MEMBER LABEL FILE
