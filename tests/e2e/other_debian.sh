#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests Debian 12 and 13 together. Installs the release that the host does not run into a directory
# (tests/lib/release_root.sh), builds Ringkeep there, signs, and serves nginx with keys from a keyring. Then switches
# the members of a running cluster to that build one by one, and back, while keys are created and used. `make
# test-release` runs every test in that release, and shares the build.
CORE=shipped # as in the root: a core with cheap password hashing derives another key from the domain secret
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/release_root.sh
. "$here/tests/lib/release_root.sh"
set +e +o pipefail
other=$(other_release)
none() { # REASON
    skip "Debian $other" "$1"
    e2e_finish
}

mounted() { # a tmpfs below a root, in a namespace of this test's own
    # shellcheck disable=SC2016
    RELEASE_ROOTS=$DIR/roots unshare --mount -- bash -c '
        mkdir -p "$RELEASE_ROOTS/1/dev" && mount -t tmpfs none "$RELEASE_ROOTS/1/dev" && touch "$RELEASE_ROOTS/1/dev/null" || exit 1
        . "$0/deploy/lib.sh" && . "$0/tests/lib/release_root.sh"
        (release_remove 1) && exit 1
        [ -e "$RELEASE_ROOTS/1/dev/null" ] && umount "$RELEASE_ROOTS/1/dev" && release_remove 1 && [ ! -e "$RELEASE_ROOTS/1" ]' "$here"
}
[[ $BUILD != */asan ]] || none "it has a build of its own, without sanitizers"
why=$(release_hindrance)
[ -z "$why" ] || none "$why"
t "no root is removed while something is mounted below it" mounted

# -- that release ---------------------------------------------------------------------------
(release_make "$other") >"$DIR/root.log" 2>&1 || none "$(tail -n 1 "$DIR/root.log")"
there() { in_release "$other" "$@"; }
if ! there flock /build/lock "$here/deploy/install.sh" build run release >"$DIR/packages.log" 2>&1; then
    there apt-get update -qq -o APT::Update::Error-Mode=any >/dev/null 2>&1 || none "its mirror cannot be reached"
    tail -n 20 "$DIR/packages.log"
    echo "not ok Debian $other has the packages"
    exit 1
fi
build=$here/build/dev # the root's own
t "it builds on Debian $other" there flock /build/lock make -C "$here" -s -j"$(nproc)" programs
there env RINGKEEP_TEST_BUILD="$build" "$here/tests/run/release_light.sh" >"$DIR/light.log" 2>&1 || e2e_failed=1
sed -E "s/^(ok|not ok|skip) /&Debian $other: /" "$DIR/light.log"

# -- both in one cluster ----------------------------------------------------------------------
# shellcheck source=deploy/steps.sh
. "$here/deploy/steps.sh"
set +e +o pipefail
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
users() { # the members' folders belong to them on either side
    local user
    for user in ringkeep ringkeep-core; do
        there useradd --system --no-create-home --uid "$(id -u "$user")" "$user" || there usermod --uid "$(id -u "$user")" "$user" || return 1
    done
}
[ "$(id -u)" -ne 0 ] || t "both releases have the same users" users
start_there() {
    (in_release "$other" setsid "$build/ringkeep-run" --dir "$DIR/$1" --bin "$build" --workers 2 </dev/null >>"$DIR/$1/start.log" 2>&1 &)
}
runs_there() { [ "$(readlink "/proc/$(daemon_pid "$1")/root")" != / ]; }

# ML-DSA, which only Debian 13 has: a key is made where all three are of it. Once there, it signs as
# long as one of them is.
keys() { "$BUILD/tests/standalone/pqc_client" "$RINGKEEP_CONF" demo "$(pin demo)" "$@"; }
makes() { keys ML-DSA-65 >"$DIR/quantum.new" && awk '{ print $3 }' "$DIR/quantum.new" >"$DIR/quantum"; }
refuses() { [[ $(keys ML-DSA-65) =~ ^error.*"not every member's OpenSSL" ]]; }
quantum() {
    local m able=0
    for m in m1 m2 m3; do
        if runs_there "$m"; then [ "$other" = 12 ] || able=$((able + 1)); else [ "$other" = 13 ] || able=$((able + 1)); fi
    done
    if [ "$able" -eq 3 ]; then wait_ok 60 "a key of ML-DSA" makes; else wait_ok 60 "a refusal" refuses; fi || return 1
    [ -e "$DIR/quantum" ] || return 0
    if [ "$able" -gt 0 ]; then keys "$(cat "$DIR/quantum")"; else [[ $(keys "$(cat "$DIR/quantum")") =~ ^error.*"OpenSSL" ]]; fi
}
t "keys of ML-DSA are for Debian 13 alone" quantum

"$BUILD/tests/standalone/key_generator" "$RINGKEEP_CONF" demo "$(pin demo)" 900 2 "$DIR/enough" 20 >"$DIR/made" &
maker=$!
until [ -e "$DIR/enough" ]; do echo "signs 1"; sleep 1; done | "$BUILD/tests/standalone/long_client" "$RINGKEEP_CONF" demo "$(pin demo)" >"$DIR/signed" &
signer=$!
made() { [ "$(grep -c '^acked' "$DIR/made")" -gt "$1" ] && grep -q '^ok signs' "$DIR/signed"; }
t "keys are made and used" wait_ok 60 "keys" made 10

# A new machine of the other release takes the place of a member that leaves.
replace() { # m1 m2
    admin "$2" member remove "$1" --po-pin-file "$(pin po)" && stop_member "$1" || return 1
    find "$DIR/$1" -mindepth 1 ! -name ringkeepd.conf -delete
    rm -f "$DIR/secrets/cores" # the new core has a name that is known with another key
    start_there "$1"
    wait_ok 30 "the admin socket of $1" admin "$1" --json status && join_member "$1" "$2" && wait_ok 60 "three voters" voters "$2" 3 && runs_there "$1"
}
t "m2 gives way to one of Debian $other" replace m2 m1
t "no key of ML-DSA is made that some member cannot use" quantum
t "m3 gives way to one of Debian $other" replace m3 m2
group_of() { admin m2 status --json | json 'next(r["links"] for r in d["rows"] if r["name"] == "m1")'; }
classical() { is "$(group_of)" X25519; }
t "a link between both releases has the key exchange that both know" wait_ok 30 "the links" classical
t "m1 gives way to one of Debian $other" replace m1 m3
t "nor where none can use it, and it is made where all can" quantum
# And the same machine with another system on its disk.
back() {
    stop_member "$1" && start_member "$1" && wait_ok 60 "$1 back" member_is "$1" authorized && ! runs_there "$1"
}
for m in m1 m2 m3; do
    t "$m goes back to this machine's release with its data" back "$m"
    t "ML-DSA follows" quantum
done
count=$(grep -c '^acked' "$DIR/made")
t "keys are made all the while" wait_ok 60 "more keys" made $((count + 10))
touch "$DIR/enough"
wait "$maker"
maker_code=$?
wait "$signer"
no_error() { no_match -h '^error' "$DIR/made" "$DIR/signed" && [ "$maker_code" -eq 0 ]; }
t "no creation and no signature saw an error" no_error
t "digests agree at the end" digests_agree
e2e_finish
