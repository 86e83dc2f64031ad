# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Decides which tests belong to each suite of tests/run/run.sh.

# Slow tests of code that rarely changes, the slowest short forms of release stages, the timing analyses, and the tests that
# build the last release. Like the scripts named *_long, they run before a release.
rare=(other_debian benchmarks libraft_workarounds spin_models systemd_service systemd_unseal_long client_programs damage_short key_sequences
    lifecycle_short oracle_compare oracle_decrypt oracle_field oracle_keyrings oracle_nonce oracle_timing released_clusters
    rolling_upgrade)
# Tests that build the product a second time, or an image of it. Each has a release stage of its own.
staged=(tsan docker_compose)
# The tests that cost most time or processor. CI runs them, but plain `make test` does not, so that it ends in 12 minutes.
slow=(alert_rules alerts_provoked attack_catalogue audit_callers audit_events audit_records backup_named_keys chaos_short
    cluster_members cluster_transfer combined_calls core_damage debian_packages disk_rollback full_disk gateway_erase
    gateway_kmip_guards gateway_kmip_names gateway_kmip_owners gateway_kms_kmip gateway_status hsm_programs key_leaks
    listener_capacity listener_limits log_check log_damage make_install member_disk non_voting_members offline_check peer_unseal
    provoke_disk raft_snapshots release_tools released_data ring_corruption role_logins search_index secret_leaks simulator
    smk_backup state_transfer store_swaps strict_keyrings strict_lease terminal_output tutorials)
# Unit tests that take more than a few seconds.
slow_units=(cluster_members cluster_transfer hsm_key_checks hsm_pqc keymgr_clone log_check p11_shared raft_chaos
    raft_membership raft_replica raft_snapshots)

is_one_of() { # NAME LIST...
    local name=$1 one
    shift
    for one in "$@"; do [ "$one" != "$name" ] || return 0; done
    return 1
}
is_script() { compgen -G "tests/e2e/*/$1.sh" >/dev/null; }
is_long() { { [[ $1 == *_long ]] && is_script "$1"; } || is_one_of "$1" "${rare[@]}"; }

# The suite of .ci/run.
in_ci_suite() { ! is_long "$1" && ! is_one_of "$1" "${staged[@]}"; }
# Its two parts: the suite of `make test`, and the rest.
in_default_suite() { in_ci_suite "$1" && ! in_slow_suite "$1"; }
in_slow_suite() { is_one_of "$1" "${slow[@]}"; }
# Two other halves of it, each of which is a release stage under ASan.
in_scripts_suite() { is_script "$1" && in_ci_suite "$1"; }
in_programs_suite() { ! is_script "$1" && in_ci_suite "$1"; }
# `make test-long`: also the scripts that check more when FULL is set. The upgrade has a release stage of its own.
in_long_suite() { [ "$1" != release_upgrade_long ] && { is_long "$1" || grep -qs '{FULL' tests/e2e/*/"$1.sh"; }; }
# The suite of `make check`: lint, the smoke test and the fast unit tests.
in_quick_suite() { is_one_of "$1" lint smoke || { [ "$(kind_of "$1")" = unit ] && ! is_one_of "$1" "${slow_units[@]}" "${rare[@]}"; }; }
