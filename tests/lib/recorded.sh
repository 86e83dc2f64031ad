# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Starts this build on the recordings in tests/vectors. Source it first, in place of e2e.sh.
CORE=shipped
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "${BASH_SOURCE[0]}")/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "${BASH_SOURCE[0]}")/e2e.sh"
clock_shift_begin && shifts=yes
# shellcheck disable=SC2034 # tests/lib/key_copies.sh reads it
PLAINTEXT=$DIR/plain

lay() { # ARCHIVE: unpacks its cluster directories and restores their owners
    tar -C "$DIR" -xJf "$1" || return 1
    chmod 711 "$DIR"
    local member
    for member in "$DIR"/m[0-9] "$DIR/other/m1"; do
        [ "$(id -u)" -eq 0 ] && [ -d "$member" ] || continue
        find "$member" -mindepth 1 -maxdepth 1 -type d ! -name core ! -name log -exec chown -R ringkeep: {} + &&
            chown -R ringkeep-core: "$member/core" || return 1
    done
}
# Certificates, grace periods and tokens expire, so the clock goes back to the recording if it can.
go_back() { # TIME_FILE SECONDS_LATER
    [ -n "${shifts:-}" ] && [ -e "$1" ] || return 0
    clock_shift 0 && clock_shift $(($(cat "$1") + $2 - $(date +%s)))
}
is_within() { [ "$(date +%s)" -lt $(($(cat "$1") + $2 * 86400)) ]; } # TIME_FILE DAYS

# use_recording NAME [DAYS]: replaces DIR with a recording of tests/vectors/clusters, whose checks hold for that many days.
# Do not call inside t.
use_recording() {
    "$here/deploy/down.sh" >/dev/null 2>&1
    find "$DIR" -mindepth 1 -delete
    t "the recording $1 is unpacked" lay "$here/tests/vectors/clusters/$1.tar.xz"
    go_back "$DIR/time" 60
    is_within "$DIR/time" "${2:-800}" || { skip "the recording $1" "it has expired, and the clock was not set back"; e2e_finish; }
    cd "$DIR" || exit 1
}
every() { local m; for m in $(members); do "$@" "$m" || return; done; }
is_authorized() { wait_ok 60 "$1 to unseal" member_is "$1" authorized; }
start_recorded() { # one member needs the CO's password, and unseals the others
    every start_member && wait_ok 60 m1 member_is m1 sealed && await_role leader && admin m1 cluster unseal --co-pin-file "$(pin co)" &&
        every is_authorized
}
knows_no_newer() { [ "$(member_field "$1" cluster_version)" -eq "$(member_field "$1" knows_version)" ]; }
version_rises() { wait_ok 60 "this build's cluster version" every knows_no_newer; }

# The next two check the recordings of three members. They need tests/lib/key_copies.sh.
has_recorded_objects() { diff objects <(objects_of demo | awk '{ print $1 }' | sort); }
use_recorded_keys() { # SUFFIX
    opens demo "files-$1" "files-$1".{1,2,3} && opens "ring-$1" "other-$1" "other-$1".{1,2,3} && signs_as demo "ec-$1" "ec-$1.pem" &&
        as_user sign demo "rsa-$1" --mechanism SHA256_RSA_PKCS --in plain --out signature && cmp signature "rsa-$1.sig" &&
        refused 5 seal demo "gone-$1" never
}
