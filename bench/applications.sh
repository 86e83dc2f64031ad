#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Measures what ordinary applications do besides signing in a loop: logging in for each signature, using session keys,
# searching, starting, and listing a keyring. Part of `make bench-quick`; it starts a cluster of its own.
#
#   bench/applications.sh [BUILD_DIRECTORY]
#
# The argument selects another build to measure, such as a release's; the load generator is always that of BUILD.
# Variables: those of bench/lib.sh, PAIRS (the key pairs to list) and DELAY_MS (added to each round trip of a listing).
generator=$(cd "$(dirname "$0")/.." && realpath "${BUILD:-build/dev}")/ringkeep-bench-p11
[ $# -eq 0 ] || BUILD=$(realpath -e "$1") || exit
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
[ -x "$generator" ] || fail "$generator is missing; run make bench-build"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf SOFTHSM2_CONF=$DIR/softhsm/softhsm2.conf
module=$BUILD/libringkeep-pkcs11.so pin=$DIR/secrets/demo.pin PAIRS=${PAIRS:-100} DELAY_MS=${DELAY_MS:-10}

beside_softhsm() { # WORK [THREADS]
    local ours theirs
    ours=$("$generator" "$module" demo "$pin" "${2:-1}" "$SECONDS_EACH" "$1") || fail "$1 was not measured"
    theirs=$("$generator" "$softhsm" peer "$DIR/softhsm/pin" "${2:-1}" "$SECONDS_EACH" "$1") || fail "SoftHSM was not measured"
    awk -v name="$1${2:+_$2}" '{ printf "bench p11_%s ratio=%.3f ops=%d p50_us=%d p99_us=%d errors=0 softhsm_ops=%d softhsm_p50_us=%d\n", name, $1 / $4, $1, $2, $3, $4, $5 }' <<<"$ours $theirs"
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
    awk -v name="$1" '{ printf "bench first_signature_%s round_trips=%d ms=%d ms_with_10ms_delay=%d\n", name, $5, $3, $6 }' <<<"$near $far"
}

on_demo() { "$BUILD/ringkeep" "$1" "$2" demo "${@:3}" --pin-file "$pin" >/dev/null; }
certify() { # NAME [ISSUER]: writes NAME.key and NAME.crt
    local issuer=()
    [ $# -eq 1 ] || issuer=(-CA "$DIR/$2.crt" -CAkey "$DIR/$2.key")
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj "/CN=$1" "${issuer[@]}" \
        -keyout "$DIR/$1.key" -out "$DIR/$1.crt" 2>/dev/null || fail "openssl did not certify $1"
}
listing() { # NAME PATTERN COMMAND...: the command prints a matching line for each pair
    local counts
    counts=$(relayed "$DELAY_MS" "${@:3}")
    [ "$(grep -c "$2" "$DIR/relayed.out")" -eq "$PAIRS" ] || fail "$1 did not list $PAIRS keys"
    awk -v row="$1 pairs=$PAIRS delay_ms=$DELAY_MS" '{ printf "bench %s connections=%d round_trips=%d ms=%d\n", row, $1, $2, $3 }' <<<"$counts"
}
listings() {
    local name others java=(java -cp "$DIR" LoadKeyStore "$module" "$pin")
    mapfile -t others < <(seq -f pair-%g 2 "$PAIRS")
    for name in "${others[@]}"; do make_pair "$name"; done
    GNUTLS_PIN=$(<"$pin") listing p11tool_list_all 'Type: Private key' p11tool --provider "$module" --login --list-all pkcs11:token=demo
    listing ssh_keygen_download '^ecdsa' ssh-keygen -D "$module"
    command -v javac >/dev/null || { echo "skip java_keystore_load: javac is missing"; return; }
    javac -d "$DIR" "$here/bench/LoadKeyStore.java"
    for name in bench "${others[@]}"; do on_demo cert import "$DIR/$name.crt" --label "$name"; done
    listing java_keystore_load '^key ' "${java[@]}"
    for name in issuer root; do on_demo cert import "$DIR/$name.crt" --label "$name"; done
    listing java_keystore_load_chains '^key ' "${java[@]}"
}
make_pair() { certify "$1" issuer && on_demo key import "$DIR/$1.key" --label "$1"; }

cluster_up
soft_setup
port=$(member_field m1 address) && port=${port##*:}
beside_softhsm login_cycle
beside_softhsm session_key
beside_softhsm session_cycle
beside_softhsm find_sign
beside_softhsm find_nothing
beside_softhsm find_nothing 16
certify root
certify issuer root
make_pair bench
new_process p11 "$generator" "$module" demo "$pin" once
new_process cli "$BUILD/ringkeep" sign demo bench --in "$here/VERSION" --out "$DIR/once.sig" --pin-file "$pin"
listings
