#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Measures what ordinary applications do besides signing in a loop: logging in for each signature, using session keys,
# searching, starting, and listing a keyring. Part of `make bench-quick`; it starts a cluster of its own.
#
#   bench/applications.sh [BUILD_DIRECTORY]
#
# The argument selects another build to measure, such as a release's; the load generator is always that of BUILD.
# Variables: those of bench/lib.sh, and PAIRS (the key pairs that p11tool lists).
generator=$(cd "$(dirname "$0")/.." && realpath "${BUILD:-build/dev}")/ringkeep-bench-p11
[ $# -eq 0 ] || BUILD=$(realpath -e "$1") || exit
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
[ -x "$generator" ] || fail "$generator is missing; run make bench-build"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf SOFTHSM2_CONF=$DIR/softhsm/softhsm2.conf
module=$BUILD/libringkeep-pkcs11.so pin=$DIR/secrets/demo.pin PAIRS=${PAIRS:-100}

beside_softhsm() { # WORK GOAL
    local ours theirs
    ours=$("$generator" "$module" demo "$pin" 1 "$SECONDS_EACH" "$1") || fail "$1 was not measured"
    theirs=$("$generator" "$softhsm" peer "$DIR/softhsm/pin" 1 "$SECONDS_EACH" "$1") || fail "SoftHSM was not measured"
    awk -v name="$1" -v goal="$2" '{ printf "bench p11_%s ratio=%.3f ops=%d p50_us=%d p99_us=%d errors=0 softhsm_ops=%d softhsm_p50_us=%d goal=%s\n", name, $1 / $4, $1, $2, $3, $4, $5, goal }' <<<"$ours $theirs"
}

relayed() { # DELAY_MS COMMAND...
    "$here/bench/round_trips.py" "$RINGKEEP_CONF" "$port" "$@" 2>"$DIR/relayed.out" || fail "$2 failed: $(tail -n 3 "$DIR/relayed.out")"
}
median_run() { for _ in 1 2 3; do relayed "$@"; done | sort -n -k3 | sed -n 2p; }
# The times omit the password hash, because the core has just checked the same password.
new_process() { # NAME COMMAND...
    local near far
    near=$(median_run 0 "${@:2}")
    far=$(median_run 10 "${@:2}")
    awk -v name="$1" '{ printf "bench first_signature_%s round_trips=%d ms=%d ms_with_10ms_delay=%d goal=round_trips:8\n", name, $5, $3, $6 }' <<<"$near $far"
}

make_pair() { "$BUILD/ringkeep" key generate demo --type ec:P-256 --label "$1" --pin-file "$pin" >/dev/null; }
listing() {
    local i counts
    for i in $(seq 2 "$PAIRS"); do make_pair "pair-$i"; done
    counts=$(GNUTLS_PIN=$(<"$pin") relayed 0 p11tool --provider "$module" --login --list-all pkcs11:token=demo)
    [ "$(grep -c 'Type: Private key' "$DIR/relayed.out")" -eq "$PAIRS" ] || fail "p11tool did not list $PAIRS private keys"
    awk -v pairs="$PAIRS" '{ printf "bench p11tool_list_all pairs=%d connections=%d round_trips=%d ms=%d goal=connections:1\n", pairs, $1, $2, $3 }' <<<"$counts"
}

cluster_up
soft_setup
port=$(member_field m1 address) && port=${port##*:}
beside_softhsm login_cycle ratio:0.5
beside_softhsm session_key ratio:0.5
beside_softhsm find_sign ratio:1.0
grep -q discovery "$module" || { echo "skip round trips: clients before 0.5.0 cannot be confined to a relay"; exit 0; }
make_pair bench
new_process p11 "$generator" "$module" demo "$pin" once
new_process cli "$BUILD/ringkeep" sign demo bench --in "$here/VERSION" --out "$DIR/once.sig" --pin-file "$pin"
listing
