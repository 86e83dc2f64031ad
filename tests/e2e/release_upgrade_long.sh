#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Upgrades three members from the last release, built from the git history, to this build. An application logs in once
# through that release's PKCS#11 module, and signs and creates keys throughout. None of its calls may fail.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
tree=$(release_tree "$LAST_RELEASE") || { skip "the upgrade from the last release" "this checkout lacks commit $LAST_RELEASE"; e2e_finish; }
released=$tree/build/dev
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
old() { BUILD=$released BIN=$released "$@"; }
user() { client "$@" --pin-file "$(pin demo)"; }
step() { # like t, but the remaining steps depend on this one
    t "$@"
    [ "$e2e_failed" -eq 0 ] || e2e_finish
}
step "the last release is built" release_build "$LAST_RELEASE" programs
MEMBERS=3 step "the last release starts a cluster of three" old "$tree/deploy/up.sh"
has_version_of() { # has_version_of SOURCES
    local m version
    version=$(command_version "$1")
    for m in $(members); do is "$(member_field "$m" cluster_version)" "$version" || return 1; done
}
step "the cluster has the last release's version" wait_ok 30 "the cluster version" has_version_of "$tree"

head -c 200000 /dev/urandom >"$DIR/plain"
rsa_sign() { user sign demo rsa --mechanism SHA256_RSA_PKCS --in "$DIR/plain" --out "$DIR/$1"; }
make_data() {
    user key generate demo --type aes:256 --label files && user encrypt demo files --in "$DIR/plain" --out "$DIR/sealed" &&
        user key generate demo --type rsa:2048 --label rsa && rsa_sign before.sig
}
use_data() { cmp "$DIR/plain" <(user decrypt demo --in "$DIR/sealed") && rsa_sign after.sig && cmp "$DIR"/{before,after}.sig; }
count_objects() { user --json key list demo --linearizable | json 'len(d["rows"])'; }
step "the release encrypts and signs a file" old make_data
objects=$(count_objects)

# -- the application ------------------------------------------------------------------------------
: >"$DIR/rounds"
touch "$DIR/running"
python3 "$here/tests/lib/partition.py" "$released/libringkeep-pkcs11.so" "$(pin demo)" demo work "$DIR/running" >"$DIR/rounds" &
application=$!
rounds() { wc -l <"$DIR/rounds"; }
reached_or_ended() { [ "$(rounds)" -ge "$1" ] || ! kill -0 "$application"; }
keeps_working() { wait_ok 30 "20 more keys" reached_or_ended $(($(rounds) + 20)) && kill -0 "$application"; }
step "an application of the release signs and creates keys" keeps_working

# -- one member at a time, as in docs/operations/upgrade.md -----------------------------------------
replace() { # replace MEMBER: restarts it with the programs in BIN
    stop_member "$1" && start_member "$1" && wait_ok 60 "$1 to unseal" member_is "$1" authorized &&
        wait_ok 60 "a healthy cluster" admin "$1" status --check &&
        grep -qzxF "$BIN" "/proc/$(member_pid "$1")/cmdline" && keeps_working
}
first=$(await_role leader)
step "the leader is upgraded while the application works" replace "$first"
step "the upgraded member is rolled back while the application works" old replace "$first"
for m in $(members); do
    step "$m is upgraded while the application works" replace "$m"
    t "after $m, the new command line decrypts and signs with the old keys" use_data
done
t "the cluster has this build's version" wait_ok 60 "the cluster version" has_version_of "$here"
t "the application works in the upgraded cluster" keeps_working
rm "$DIR/running"
wait "$application"
t "no call failed, and every key still gives its first signature" is $? 0
t "each of the application's $(rounds) keys is stored exactly once" is "$(count_objects)" $((objects + $(rounds)))
t "the old command line decrypts and signs with the old keys" old use_data
t "all members have the same state" digests_agree
for m in $(members); do t "$m stops" stop_member "$m"; done
for m in $(members); do t "the data of $m is consistent" "$BUILD/ringkeep" check "$DIR/$m"; done
e2e_finish
