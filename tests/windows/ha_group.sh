#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An HA group of two clusters replicates a key that the DLL generates, and survives the loss of one.
# shellcheck source=tests/windows/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
wine_begin
trap 'wine_end; ha_end; e2e_end' EXIT
t "two clusters are up" two_clusters
t "they form a group" make_group
use_config "$HA_CONF"
PIN=$(<"$HA_PIN") t "pkcs11-tool generates a pair in the group" \
    pkcs11_tool --token-label demo-ha --login --pin env:PIN --keypairgen --key-type EC:prime256v1 --usage-sign --label signer
t "both clusters hold it" both holds signer
threads_begin demo-ha
t "16 threads sign" threads_sign
t "the first cluster is killed" kill_cluster
t "the threads continue" threads_sign
threads_end
e2e_finish
