# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Blocks members' ports, and copies and moves members. Source after e2e.sh.

peer_port() { echo $((BASE + 1783 + 10 * ${1#m})); }
transfer_port() { echo $(($(peer_port "$1") + 1)); }
# A firewall rule needs the network namespace that the runner gives each test.
can_block() { [ "$(ip -o link show up | wc -l)" -eq 1 ] && nft list tables >/dev/null 2>&1; }
block() { nft "table inet paths { chain in { type filter hook input priority 0; tcp dport $* drop; }; }"; } # block PORT [MATCH]
unblock() { nft delete table inet paths; }

healthy() { local m; for m; do admin "$m" status --check || return; done; }
become_healthy() { wait_ok 30 "health at $*" healthy "$@"; }
reports() { local m; for m in "${@:2}"; do refused_text 8 "$1" admin "$m" status --check || return; done; } # reports PATTERN MEMBER...
come_to_report() { wait_ok 15 "$1" reports "$@" || reports "$@"; }
throughout() { # throughout SECONDS CONDITION...
    local end=$((SECONDS + $1))
    while [ "$SECONDS" -lt "$end" ]; do "${@:2}" && nap 0.5 || return; done
}

place() { # place MEMBER PLACE: gives a stopped member the usual ports of the member PLACE
    local port
    port=$(peer_port "$2")
    sed -i -E "s/^(client = .*:).*/\1$((port - 1))/; s/^(peer = .*:).*/\1$port/; s/^(admin = .*:).*/\1$((port + 2))/" "$DIR/$1/ringkeepd.conf"
}
copy_member() { stop_member "$1" && cp -a "$DIR/$1" "$DIR/$2" && place "$2" "$2" && start_member "$1"; }
listed_at() { # listed_at OBSERVER MEMBER PLACE
    local port
    port=$(peer_port "$3")
    admin "$1" member list | grep -E "^$2 .*:$((port - 1)) .*:$port "
}
# add_placed NAME: starts a new member, and joins it. The caller sources deploy/trial/steps.sh.
add_placed() {
    mkdir "$DIR/$1" && sed "s/^name = .*/name = $1/" "$DIR/m1/ringkeepd.conf" >"$DIR/$1/ringkeepd.conf" &&
        place "$1" "$1" && new_pin "so-$1.pin" && start_member "$1" && join_member "$1"
}
