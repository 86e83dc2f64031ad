#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests Debian 12 and 13 together. Installs the release that the host does not run into a directory
# (tests/lib/release_root.sh), builds Ringkeep there, signs, and serves nginx with keys from a keyring. Then switches
# the members of a running cluster to that build one by one, and back, while keys are created and used. `make
# test-release` runs every test in that release, and shares the build.
CORE=shipped # must match the chroot's core: cheap password hashing derives another key from the domain secret
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_root.sh
. "$here/tests/lib/release_root.sh"
set +e +o pipefail
other=$(other_release)
none() { # none REASON: skips the rest of the script
    skip "Debian $other" "$1"
    e2e_finish
}

mounted() { # mounts a tmpfs inside a Debian root, in a private mount namespace
    # shellcheck disable=SC2016
    RELEASE_ROOTS=$DIR/roots unshare --mount -- bash -c '
        mkdir -p "$RELEASE_ROOTS/1/dev" && mount -t tmpfs none "$RELEASE_ROOTS/1/dev" && touch "$RELEASE_ROOTS/1/dev/null" || exit 1
        . "$0/deploy/lib.sh" && . "$0/tests/lib/release_root.sh"
        (release_remove 1) && exit 1
        [ -e "$RELEASE_ROOTS/1/dev/null" ] && umount "$RELEASE_ROOTS/1/dev" && release_remove 1 && [ ! -e "$RELEASE_ROOTS/1" ]' "$here"
}
[[ $BUILD != */asan ]] || none "it has a build of its own, without sanitizers"
why=$(release_unavailable_reason)
[ -z "$why" ] || none "$why"
t "a Debian root is not removed while something is mounted inside it" mounted

# -- the other release alone --
(release_make "$other") >"$DIR/root.log" 2>&1 || none "$(tail -n 1 "$DIR/root.log")"
there() { in_release "$other" "$@"; }
if ! there flock /build/lock "$here/deploy/install.sh" build run release >"$DIR/packages.log" 2>&1; then
    there apt-get update -qq -o APT::Update::Error-Mode=any >/dev/null 2>&1 || none "its mirror cannot be reached"
    tail -n 20 "$DIR/packages.log"
    echo "not ok Debian $other has the packages"
    exit 1
fi
build=$here/build/dev # inside the chroot, this path is the other release's build
t "Ringkeep builds on Debian $other" there flock /build/lock make -C "$here" -s -j"$(nproc)" programs
there env RINGKEEP_TEST_BUILD="$build" "$here/tests/run/release_light.sh" >"$DIR/light.log" 2>&1 || e2e_failed=1
sed -E "s/^(ok|not ok|skip) /&Debian $other: /" "$DIR/light.log"

# -- both in one cluster ----------------------------------------------------------------------
# shellcheck source=deploy/trial/steps.sh
. "$here/deploy/trial/steps.sh"
set +e +o pipefail
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
t "a cluster of three is up" up
users() { # the same uids must own the members' directories inside and outside the chroot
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

# Only Debian 13 has ML-DSA. Generating a key requires Debian 13 on all three members, but an existing key signs as
# long as one member runs it.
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
t "ML-DSA keys can be generated only on Debian 13" quantum

"$BUILD/tests/standalone/key_generator" "$RINGKEEP_CONF" demo "$(pin demo)" 900 2 "$DIR/enough" 20 >"$DIR/made" &
maker=$!
until [ -e "$DIR/enough" ]; do echo "signs 1"; sleep 1; done | "$BUILD/tests/standalone/long_client" "$RINGKEEP_CONF" demo "$(pin demo)" >"$DIR/signed" &
signer=$!
made() { [ "$(grep -c '^acked' "$DIR/made")" -gt "$1" ] && grep -q '^ok signs' "$DIR/signed"; }
t "keys are made and used" wait_ok 60 "keys" made 10

# Removes a member and replaces it with a new one that runs the other release.
replace() { # replace MEMBER VIA_MEMBER
    admin "$2" member remove "$1" --po-pin-file "$(pin po)" && stop_member "$1" || return 1
    find "$DIR/$1" -mindepth 1 ! -name ringkeepd.conf -delete
    rm -f "$DIR/secrets/cores" # the CLI has pinned the old core's key under this name
    start_there "$1"
    wait_ok 30 "the admin socket of $1" admin "$1" --json status && join_member "$1" "$2" && wait_ok 60 "three voters" voters "$2" 3 && runs_there "$1"
}
t "m2 is replaced by a member on Debian $other" replace m2 m1
t "a cluster of mixed releases refuses to generate ML-DSA keys" quantum
t "m3 is replaced by a member on Debian $other" replace m3 m2
group_of() { admin m2 status --json | json 'next(r["links"] for r in d["rows"] if r["name"] == "m1")'; }
classical() { is "$(group_of)" X25519; }
t "a link between the two releases negotiates X25519" wait_ok 30 "the links" classical
t "m1 is replaced by a member on Debian $other" replace m1 m3
t "with all members replaced, ML-DSA works only if they run Debian 13" quantum
# Restarts a member on the host's release, keeping its data.
back() {
    stop_member "$1" && start_member "$1" && wait_ok 60 "$1 back" member_is "$1" authorized && ! runs_there "$1"
}
for m in m1 m2 m3; do
    t "$m goes back to this machine's release with its data" back "$m"
    t "ML-DSA support matches the releases that the members now run" quantum
done
count=$(grep -c '^acked' "$DIR/made")
t "key generation continues after all the switches" wait_ok 60 "more keys" made $((count + 10))
touch "$DIR/enough"
wait "$maker"
maker_code=$?
wait "$signer"
no_error() { no_match -h '^error' "$DIR/made" "$DIR/signed" && [ "$maker_code" -eq 0 ]; }
t "no creation and no signature saw an error" no_error
t "digests agree at the end" digests_agree
e2e_finish
