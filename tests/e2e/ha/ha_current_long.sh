#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key that one process creates in an HA group exists for another at once, even if the write skipped a cluster.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters start" two_clusters
t "the HA group is created" make_group
t "the recovery mode is set to manual" grouped hagroup recover demo-ha manual
worker writer "$HA_CONF" demo-ha
worker reader "$HA_CONF" demo-ha
by_label() { for i in {1..8}; do ask writer make "key$i" && says reader True find "key$i" || return; done; }
t "a new key is found" by_label
skipping() { # a member that has not yet applied `away` would still accept the write
    says reader False find late && away demo && digests_agree && ask writer make late && grep -x '[0-9]\+' <<<"$answer" &&
        back demo && says reader True find late
}
t "a key that the first cluster has missed is found" skipping
t "that cluster still lacks it" lacks late
t "the key signs" says reader True signs late
e2e_finish
