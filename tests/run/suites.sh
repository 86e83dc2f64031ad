# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Decides which tests belong to each suite of tests/run/run.sh.

# Slow tests of code that rarely changes. Like the scripts named *_long, they run before a release.
rare=(other_debian benchmarks libraft_workarounds spin_models systemd_service)
# Tests that build the product a second time, or an image of it. Each has a release stage of its own.
staged=(tsan docker_compose)
# Unit tests that take more than a few seconds.
slow_units=(cluster_members cluster_transfer hsm_key_checks hsm_pqc keymgr_clone log_check p11_shared raft_chaos
    raft_membership raft_replica raft_snapshots)

is_one_of() { # NAME LIST...
    local name=$1 one
    shift
    for one in "$@"; do [ "$one" != "$name" ] || return 0; done
    return 1
}
is_long() { [[ $1 == *_long && -e tests/e2e/$1.sh ]] || is_one_of "$1" "${rare[@]}"; }

# The suite of `make test`.
in_default_suite() { ! is_long "$1" && ! is_one_of "$1" "${staged[@]}"; }
# The two halves of the default suite, each of which is a release stage under ASan.
in_scripts_suite() { [ -e "tests/e2e/$1.sh" ] && in_default_suite "$1"; }
in_programs_suite() { [ ! -e "tests/e2e/$1.sh" ] && in_default_suite "$1"; }
# `make test-long`: also the scripts that check more when FULL is set. The upgrade has a release stage of its own.
in_long_suite() { [ "$1" != release_upgrade_long ] && { is_long "$1" || grep -qs '{FULL' "tests/e2e/$1.sh"; }; }
# The suite of `make check`: lint, the smoke test and the fast unit tests.
in_quick_suite() { is_one_of "$1" lint smoke || { [ "$(kind_of "$1")" = unit ] && ! is_one_of "$1" "${slow_units[@]}" "${rare[@]}"; }; }
