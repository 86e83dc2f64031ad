#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Measures many clients. Part of `make bench-servers`; it starts three clusters of its own.
#
#   bench/fleet.sh [BUILD_DIRECTORY]
#
# - CLIENTS clients sign, each with its own keyring and one call at a time. The baseline is 16 such clients. This
#   cluster has the tests' cheap password hash, which only shortens the set-up.
# - PROCESSES processes log in to KEYRINGS keyrings at once, with the real hash, while 16 clients sign. The script fails
#   if a login fails or costs an attempt.
# - The same, with a password that `app add` has generated.
#
# The argument selects another build of the members, such as a release's. ROWS selects `clients`, `restart` or
# `apps`, and ROUNDS repeats each measurement.
generator=$(cd "$(dirname "$0")/.." && realpath "${BUILD:-build/dev}")/ringkeep-bench-fleet
[ $# -eq 0 ] || BUILD=$(realpath -e "$1") || exit
# shellcheck source=bench/lib.sh
. "$(dirname "$0")/lib.sh"
[ -x "$generator" ] || fail "$generator is missing; run make bench-build"
CLIENTS=${CLIENTS:-1000} PROCESSES=${PROCESSES:-200} KEYRINGS=${KEYRINGS:-20} few=16 password=secrets/demo.pin
ulimit -n "$(ulimit -Hn)"

# Reads lines "CLIENT KEYRING", creates them in a new cluster, and writes the generator's list.
declare_hosts() {
    admin m1 po delegate "$(id -un)" --for 1h --out "$DIR/po.token" --po-pin-file "$DIR/secrets/po.pin" >/dev/null # it needs no hash
    awk -v dir="$DIR" -v password="$password" '
        BEGIN { printf "[cluster]\npo_pin_file = po.token\nco_pin_file = secrets/co.pin\n[member m1]\nsocket = m1/ctl/admin.sock\n" }
        !seen[$2]++ { printf "[keyring %s]\npin_file = %s\n", $2, password }
        { printf "[client %s]\ndirectory = %s\nkeyring = %s\n", $1, $1, $2; print dir "/" $1 "/ringkeep.conf", $2 >(dir "/hosts") }' >"$DIR/fleet.conf"
    "$BUILD/ringkeep" --pins "$DIR/secrets/cores" apply "$DIR/fleet.conf" >"$DIR/apply.out" 2>&1 || fail "$(tail -n 3 "$DIR/apply.out")"
}
new_cluster() {
    "$here/deploy/down.sh" >/dev/null
    find "$DIR" -mindepth 1 -delete
    cluster_up
}
generate() { # SIGNERS [PROCESSES]
    "$generator" "$DIR/hosts" "$DIR/$password" "$1" "$SECONDS_EACH" "$(daemon_pids)" "$(core_pids)" "${@:2}" >"$DIR/out" ||
        fail "$1 clients were not measured"
}
printed() { awk -v name="$1" '$1 == name { print $2 } $2 == name { print }' "$DIR/out"; }
rate() { printed signing | cut -d' ' -f3; }

clients_up() {
    password=secrets/demo.pin
    BIN=$BUILD/tests/quick new_cluster
    seq "$CLIENTS" | sed 's/.*/host-& tenant-&/' | declare_hosts
}
# Only the first round shows the memory, because a daemon keeps what it has allocated.
clients_figure() { # ROUND
    local before many memory=
    generate "$few"
    before=$(rate)
    generate "$CLIENTS"
    many=$(printed signing)
    [ "$1" -gt 1 ] || memory=" member_kib_per_client=$(($(printed memory) / $(members | wc -l) / CLIENTS))"
    generate "$few"
    echo "$(line "p256_${CLIENTS}_clients" "$(mean "$before" "$(rate)")" 0 "$many")$memory"
}

declare_fleet() {
    { seq -f 'signer-%g signers' "$few" && seq "$PROCESSES" | awk -v n="$KEYRINGS" '{ print "host-" $1, "app-" 1 + $1 % n }'; } | declare_hosts
}
restart_up() {
    password=secrets/demo.pin logins=logins
    new_cluster
    declare_fleet
}
apps_up() {
    password=model/pin logins=app_logins
    new_cluster
    add_application model
    declare_fleet
}
apps_figure() { restart_figure; }
attempts() { seq -f 'keyring roles app-%g' "$KEYRINGS" | admin m1 shell; }
has_attempts() { [ "$(attempts)" = "$1" ]; }
restart_figure() {
    local before
    sleep 10 # the cores skip the hash of a password that they have checked in the last ten seconds
    before=$(attempts)
    generate "$few" "$PROCESSES"
    wait_for 10 "all login attempts to be returned" has_attempts "$before"
    echo "$(line "p256_beside_${PROCESSES}_$logins" "$(rate)" 0 "$(grep '^figure restart' "$DIR/out")")" \
        "keyrings=$KEYRINGS logins_s=$(sed -n 's/^restart //p' "$DIR/out")"
}

for row in ${ROWS:-clients restart apps}; do
    "${row}_up"
    for round in $(seq "${ROUNDS:-1}"); do "${row}_figure" "$round"; done
done
