#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rotates, destroys and lists the uses of keys in an HA group whose second cluster accepts connections but never answers.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'second signal_cluster CONT; ha_end; e2e_end' EXIT
MEMBERS=1 t "two clusters start" two_clusters
t "the HA group is created" make_group
t "the group has a named key" grouped key create demo-ha orders
t "that key may be destroyed" grouped key config demo-ha orders --deletion allow
t "the group has an ordinary key" grouped key create demo-ha --label spare
t "the second cluster is frozen" second signal_cluster STOP
t "a rotation names the frozen keyring" refused_text 3 'needs every member.*demo@1' grouped key rotate demo-ha orders
t "the destruction of a named key names the frozen keyring" refused_text 3 'needs every member.*demo@1' grouped key destroy demo-ha orders
t "an ordinary key is destroyed" grouped key destroy demo-ha spare
t "the list of unused keys warns of the silent member" refused_text 0 '1 of the members did not answer' grouped key list demo-ha --unused 1h
t "the cluster thaws" second signal_cluster CONT
t "the group is synchronized" grouped hagroup synchronize demo-ha
t "the ordinary key is gone everywhere" both lacks spare
has_one_version() { is "$(as_user --json key show demo orders | jq .latest_version)" 1; }
t "the named key is unchanged everywhere" both has_one_version
t "it is rotated now" grouped key rotate demo-ha orders
e2e_finish
