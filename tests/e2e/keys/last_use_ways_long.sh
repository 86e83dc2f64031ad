#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Uses through HA groups, the gateway and combined requests are recorded. Cloned and restored keys do not pass for unused.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/restore.sh
. "$here/tests/lib/restore.sh"
# shellcheck source=tests/lib/last_use.sh
. "$here/tests/lib/last_use.sh"
trap 'ha_end; e2e_end' EXIT
cd "$DIR" || exit 1
stay_within_hour 180
t "two clusters start" two_clusters
t "two keys are cloned into an HA group" eval 'make_key far && make_key idle && make_group'
in_group() { CONF=$HA_CONF KEYRING=demo-ha "$@"; }
t "cloning is no use of the original" use_is idle never
t "a clone's earlier uses are unknown" second use_is idle unknown
t "a clone does not pass for long unused" second left_out records_too_short 2 1h
t "a key signs in the second cluster" second sign_by far
t "the group knows that use" in_group use_is far used
t "the group selects only the other key" in_group unused_are idle 0s
CONF=$HA_CONF t "one keyring of the group selects none" left_out ha_group 2 0s
CONF=$HA_CONF t "it names the group" refused_text 0 "in one keyring of an HA group; give the group 'demo-ha'" keys list --keys
t "a queue signs through the group" driver "$HA_CONF" demo-ha "$HA_PIN" each 1
t "that use is recorded" in_group use_is idle used

t "a wrapping key and an extractable key are created" eval 'keys create --label kek --type aes:256 --usage wrap &&
    keys create --label dek --type aes:256 --extractable && keys create --label spare --type aes:256'
t "wrapping uses both" eval 'keys wrap dek --with kek --out wrapped && use_is kek used && use_is dek used'

t "a gateway starts" "$here/deploy/gateway.sh"
t "it creates keys" api transit/keys/derived '{"derived":true}'
t "it creates an RSA key" api transit/keys/rsa '{"type":"rsa-2048"}'
t "neither is used yet" eval 'use_is derived never && use_is rsa never'
t "a derived key encrypts" api transit/encrypt/derived '{"plaintext":"YQ==","context":"YQ=="}'
t "that is a use of its base key" use_is derived used
t "the gateway checks a PSS signature itself" api transit/verify/rsa "{\"input\":\"YQ==\",\"signature\":\"vault:v1:$(head -c 256 /dev/zero | base64 -w 0)\"}"
t "that is a use too" use_is rsa used

t "a recovery key is created" admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
t "the keyring is destroyed and restored" eval 'backup saved && destroy_keyring && restore saved'
t "a restored key's uses are unknown" use_is spare unknown
t "no restored key passes for unused" left_out records_too_short 1 1m
e2e_finish
