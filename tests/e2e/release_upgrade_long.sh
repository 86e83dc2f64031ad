#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Upgrades three members from the last release, built from the git history, to this build. An application logs in once
# through that release's PKCS#11 module, and signs and creates keys throughout. None of its calls may fail.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
use_release "$LAST_RELEASE"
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
    user key create demo --type aes:256 --label files && user encrypt demo files --in "$DIR/plain" --out "$DIR/sealed" &&
        user key create demo --type rsa:2048 --label rsa && rsa_sign before.sig
}
use_data() { cmp "$DIR/plain" <(user decrypt demo --in "$DIR/sealed") && rsa_sign after.sig && cmp "$DIR"/{before,after}.sig; }
count_objects() { user --json key list demo --linearizable | json 'len(d["rows"])'; }
step "the release encrypts and signs a file" old make_data
objects=$(count_objects)

application_begin
first=$(await_role leader)
step "the leader is upgraded while the application works" replace "$first"
step "the upgraded member is rolled back while the application works" old replace "$first"
for m in $(members); do
    step "$m is upgraded while the application works" replace "$m"
    t "after $m, the new command line decrypts and signs with the old keys" use_data
done
t "the cluster has this build's version" wait_ok 60 "the cluster version" has_version_of "$here"
application_end
t "each of the application's $(rounds) keys is stored exactly once" is "$(count_objects)" $((objects + $(rounds)))
t "the old command line decrypts and signs with the old keys" old use_data
t "all members have the same state" digests_agree
for m in $(members); do t "$m stops" stop_member "$m"; done
for m in $(members); do t "the data of $m is consistent" "$BUILD/ringkeep" check "$DIR/$m"; done
e2e_finish
