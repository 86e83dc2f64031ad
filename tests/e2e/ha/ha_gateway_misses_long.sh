#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A gateway on an HA group keeps answering while one request waits for the clusters, and its misses do not wait for a
# majority that is lost.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
# shellcheck source=tests/lib/kms_kmip.sh
. "$here/tests/lib/kms_kmip.sh"
trap 'second signal_cluster CONT 2>/dev/null; ha_end; e2e_end' EXIT
clusters() { MEMBERS=3 start_cluster && share_secrets && second start_cluster && both allow_cloning && write_group_conf; }
t "a cluster of three and a cluster of one start" clusters
t "the HA group is created" make_group
start_gateway() {
    gateway_configure gateway $((BASE + 8200)) && sed -i 's/ringkeep.conf/group.conf/; s/= demo$/= demo-ha/' "$DIR/gateway/gateway.conf" &&
        both_up gateway $((BASE + 8200))
}
t "a gateway mounts the group" start_gateway
gateway_worker caller gateway
encrypts() { says caller "$1" status "transit/encrypt/$2" '{"plaintext":"YQ=="}'; }
t "it creates a key" encrypts 200 kept
t "it creates a key to destroy" says caller 200 status transit/keys/gone '{"type":"ecdsa-p256"}'
t "that key may be deleted" says caller 200 status transit/keys/gone/config '{"deletion_allowed":true}'
signs() { says caller "$1" status transit/sign/gone '{"input":"YQ=="}'; }
# The keyring is not strict, so a follower may use the key until it has applied the destruction.
destroyed() { signs 200 && grouped key destroy demo-ha gone && digests_agree && signs 400; }
t "a cached key that another process destroys is missing" destroyed

daemons() { local m; for m in $(members); do daemon_pid "$m"; done; }
t "the gateway answers while a batch waits for the clusters, and the batch is correct" says caller True outlasts_pause kept "$(both daemons | xargs)"
t "the first cluster is healthy" wait_ok 30 "its status" admin m1 status --check

t "m2 stops" stop_member m2
t "m3 stops" stop_member m3
t "keys work without the first cluster's majority" encrypts 200 kept
t "a rewrap is refused at once, because that cluster may have a newer version" \
    says caller 503 promptly status transit/rewrap/kept '{"ciphertext":"vault:v1:YQ=="}'
t "the second cluster confirms that a key is missing" says caller 404 promptly status transit/keys/absent
t "it confirms an empty Locate" says caller 0 promptly locate group absent
t "it cannot confirm that a token is unknown" says caller 503 promptly unknown_token
t "the second cluster is lost" second kill_cluster
t "the gateway notices that" wait_ok 10 "its log" bash -c "grep 'member demo@1' '$DIR/gateway/gateway.log' | tail -n 1 | grep 'hagroup list'"
misses_do_not_wait caller
t "keys still work" encrypts 200 kept
e2e_finish
