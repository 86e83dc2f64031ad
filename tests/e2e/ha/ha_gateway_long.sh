#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Transit on an HA group survives the loss of either cluster, with a gateway in each region.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=deploy/gateway_lib.sh
. "$here/deploy/gateway_lib.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters start" two_clusters
t "the HA group is created" make_group
cd "$DIR" && umask 077 || exit
# Gateway 0 keeps its tokens in the group's first keyring, and gateway 1 in the second cluster.
start_gateway() {
    local conf=gateway$1/gateway.conf
    gateway_configure "gateway$1" $((BASE + 1797 + 10 * $1)) && sed -i 's/ringkeep.conf/group.conf/; s/= demo$/= demo-ha/' "$conf" || return
    if [ "$1" = 1 ]; then
        sed -i '/^\[transit/a auth_mount = local' "$conf"
        printf '[mount2]\nname = local\nclient = ../second/client/ringkeep.conf\nkeyring = demo\npin_file = ../secrets/demo.pin\n' >>"$conf"
    fi
    gateway_start "gateway$1" && gateway_write_env "gateway$1" && logs "$1" 'serving keyring demo-ha'
}
logs() { wait_ok 10 "'$2' in the log" grep "$2" "gateway$1/gateway.log"; }
api() { # GATEWAY PATH [BODY]
    curl -sS --fail-with-body --noproxy '*' --max-time 60 --cacert "gateway$1/ca.crt" -H "X-Vault-Token: $(<"gateway$1/token")" \
        -H "X-Vault-Wrap-TTL: ${WRAP_TTL:-0}" ${3:+-d "$3"} "https://127.0.0.1:$((BASE + 1797 + 10 * $1))/v1/${MOUNT:-transit}/$2"
}
encrypts() { api "$1" encrypt/orders '{"plaintext": "YQ=="}' | jq -e '.data // error | {ciphertext}' >"$2"; }
decrypts() { api "$1" decrypt/orders "@$2" | grep YQ==; }
wraps() { WRAP_TTL=1h api "$1" random '{}' | jq -e '.wrap_info // error | {token}' >wrapped; }
unwraps() { MOUNT=sys api "$1" wrapping/unwrap @wrapped; }
rotates() { api "$1" keys/orders/rotate '{}'; }
rotates_thrice() { rotates "$1" && rotates "$1" && rotates "$1"; }
both_rotate() {
    rotates_thrice 0 &
    rotates_thrice 1 && wait $!
}
t "a gateway mounts the group" start_gateway 0
t "the first gateway creates a key" api 0 keys/orders '{}'
t "the first gateway encrypts" encrypts 0 before
t "the first gateway wraps a response in the group" wraps 0
t "the response is unwrapped" refused_text 0 random_bytes unwraps 0
t "the first cluster is lost" kill_cluster
t "the second gateway starts during the outage" start_gateway 1
t "the second gateway decrypts during the outage" decrypts 1 before
t "the second gateway encrypts during the outage" encrypts 1 during
t "the second gateway lists keys during the outage" refused_text 0 orders api 1 'keys?list=true'
t "the second cluster does not know the wrapping token" refused_text 22 'not valid' unwraps 1
t "key rotation is refused during the outage" refused_text 22 'every member' rotates 1
t "the second gateway logs the outage" logs 1 'group member demo@0'
t "the cluster returns" start_cluster
t "the first gateway restarts" gateway_start gateway0
t "the second gateway reconnects to the returned cluster" logs 1 'demo@0 is available again'
t "both gateways rotate at once" both_rotate
t "six concurrent rotations yield version 7" is "$(second as_user --json key show demo orders | grep -oE '"latest_version": *[0-9]+' | tr -dc 0-9)" 7
t "the group members agree after concurrent rotations" grouped hagroup list demo-ha --check
t "synchronization notes that gateway tokens are not copied" refused_text 0 "ringkeep: note: the gateway's tokens, roles and policies stay in demo@0" grouped hagroup synchronize demo-ha
t "a key is created on a real slot" second as_user key create demo --label direct
t "the gateways copy a key created on a real slot" repeat_until 10 "the copy" 'grep -w direct' as_user key list demo --linearizable
t "a new version encrypts" encrypts 1 after
t "the second cluster is lost" second kill_cluster
for file in during after; do t "the first region decrypts the data from $file the outage" decrypts 0 $file; done
e2e_finish
