#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Upgrades three members from the last release, built from the git history, to this build. An application logs in once
# through that release's PKCS#11 module, and signs and creates keys throughout. That release's gateway and command line
# are kept busy too. None of their calls may fail.
CORE=shipped
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/release_upgrade.sh
. "$here/tests/lib/release_upgrade.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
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

# The gateway and the command line have a keyring of their own, so that demo counts the application's keys.
po=(--po-pin-file "$(pin po)") co=(--co-pin-file "$(pin co)")
busy_up() {
    admin m1 keyring create busy "${co[@]}" --password-pin-file "$(pin po)" && admin m1 keyring assign busy demo-client "${po[@]}" &&
        client keyring password busy --pin-file "$(pin po)" --new-pin-file "$(pin demo)" && gateway_configure gateway $((BASE + 1797)) &&
        printf '[mount2]\nname = busy\nkeyring = busy\npin_file = ../secrets/demo.pin\n' >>"$DIR/gateway/gateway.conf" &&
        gateway_up gateway $((BASE + 1797))
}
api() { # PATH BODY
    curl -sS --fail-with-body --noproxy '*' --max-time 60 --cacert "$DIR/gateway/ca.crt" -H "X-Vault-Token: $(<"$DIR/gateway/token")" \
        -d "$2" "https://127.0.0.1:$((BASE + 1797))/v1/busy/$1"
}
requests() { # NAME
    local sealed
    api "keys/$1" '{}' && sealed=$(api "encrypt/$1" '{"plaintext": "aGk="}') && api "keys/$1/rotate" '{}' &&
        api "decrypt/$1" "$(jq -c '.data | {ciphertext}' <<<"$sealed")" | grep aGk=
}
commands() { # NAME
    user key create busy "$1" && user encrypt busy "$1" --in "$DIR/plain" --out "$DIR/$1" && user key rotate busy "$1" &&
        user decrypt busy --in "$DIR/$1" | cmp - "$DIR/plain" && user key config busy "$1" --deletion allow &&
        user key list busy --keys && user key destroy busy "$1" && rm "$DIR/$1"
}
repeat() { # FUNCTION: calls it while the application runs, and logs its latest round
    local n=0
    while [ -e "$DIR/running" ]; do
        "$1" "$1-$((++n))" >"$DIR/$1.log" 2>&1 || return
        echo >>"$DIR/$1.rounds"
        nap 0.1
    done
}
has_rounds() { [ "$(wc -l <"$DIR/$1.rounds")" -ge "$2" ] || ! kill -0 "${busy[$1]}"; }
goes_on() { wait_ok 60 "two more rounds" has_rounds "$1" $(($(wc -l <"$DIR/$1.rounds") + 2)) && kill -0 "${busy[$1]}" || ! cat "$DIR/$1.log"; }
all_go_on() { goes_on requests && goes_on commands; }
administers() { # MEMBER
    admin "$1" status --check && admin "$1" keyring create "at-$1" "${co[@]}" --password-pin-file "$(pin po)" &&
        admin "$1" client register "at-$1" --out "$DIR/at-$1" "${po[@]}" && admin "$1" keyring assign "at-$1" "at-$1" "${po[@]}" &&
        admin "$1" keyring list && admin "$1" member list && admin "$1" audit verify --all-members
}
step "the release starts a gateway" old busy_up
objects=$(count_objects)

application_begin
declare -A busy
for caller in requests commands; do
    : >"$DIR/$caller.rounds"
    old repeat $caller &
    busy[$caller]=$!
done
step "the release's gateway and command line work" all_go_on
first=$(await_role leader)
step "the leader is upgraded while the application works" replace "$first"
step "the upgraded member is rolled back while the application works" old replace "$first"
for m in $(members); do
    step "$m is upgraded while the application works" replace "$m"
    t "after $m, the new command line decrypts and signs with the old keys" use_data
    t "after $m, the old gateway and command line still work" all_go_on
    t "the old command line administers the cluster at $m" old administers "$m"
done
t "the cluster has this build's version" wait_ok 60 "the cluster version" has_version_of "$here"
t "the old gateway and command line work at that version" all_go_on
application_end
for caller in requests commands; do
    wait "${busy[$caller]}"
    t "none of the $caller failed" eval "[ $? -eq 0 ] || ! cat '$DIR/$caller.log'"
done
t "each of the application's $(rounds) keys is stored exactly once" is "$(count_objects)" $((objects + $(rounds)))
t "the old command line decrypts and signs with the old keys" old use_data
t "all members have the same state" digests_agree
for m in $(members); do t "$m stops" stop_member "$m"; done
for m in $(members); do t "the data of $m is consistent" "$BUILD/ringkeep" check "$DIR/$m"; done
e2e_finish
