# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # e2e.sh sets here
# Helpers that create partitions. The KRSO's password is in tenant.pin, and the KRCO's in demo.pin.
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
partition() { admin m1 partition "$@" --co-pin-file "$(pin co)" --password-pin-file "$(pin first)"; }
start() {
    up && (umask 077 && echo the-first-password >"$(pin first)" && echo the-tenant-password >"$(pin tenant)")
}
new_partition() { # new_partition LABEL OPTION...
    partition create "$@" && admin m1 keyring assign "$1" demo-client --po-pin-file "$(pin po)" &&
        client keyring password "$1" --role krso --pin-file "$(pin first)" --new-pin-file "$(pin tenant)" &&
        client role set "$1" krco --pin-file "$(pin tenant)" --new-pin-file "$(pin first)" &&
        client keyring password "$1" --pin-file "$(pin first)" --new-pin-file "$(pin demo)"
}
figure() { admin "${3:-m1}" partition show "$1" --json | json "d['$2']"; }
succeeds_with() { refused_text 0 "$@"; }
application() {
    RINGKEEP_CONF=${CONF:-$DIR/client/ringkeep.conf} foreign python3 "$here/tests/lib/partition.py" \
        "$BUILD/libringkeep-pkcs11.so" "$(pin demo)" "$@"
}
