# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the tests of the hold on the cluster version.
po() { admin "$@" --po-pin-file "$(pin po)"; }
version_is() { # version_is "VERSION yes|no": every member reports this version and hold
    local m
    for m in $(members); do is "$(member_field "$m" cluster_version version_held)" "$1" || return; done
}
# The leader considers a raise once a second.
version_stays() { await_role leader && for _ in 1 2 3; do nap 1 && version_is "$1" || return; done; }
restart_alone() { # restarts the only member with the programs in BIN
    stop_member m1 && start_member m1 && wait_ok 60 m1 member_is m1 sealed &&
        admin m1 cluster unseal --co-pin-file "$(pin co)" && wait_ok 60 "a healthy member" admin m1 status --check
}
# After all members were down at once, one needs the CO's password, and unseals the others.
all_serve() {
    local m
    wait_ok 60 m1 member_is m1 sealed && await_role leader && admin m1 cluster unseal --co-pin-file "$(pin co)" || return
    for m in $(members); do wait_ok 60 "a healthy $m" admin "$m" status --check || return; done
}
