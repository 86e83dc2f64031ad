#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What one process has created exists for every other at once, and a member that is cut off loses its clients.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/current.sh
. "$here/tests/lib/current.sh"
with_rest
t "a cluster of three is up" up
clients_at m1 m3
worker writer "$(at m1)"
worker reader "$(at m3)"

by_label() { for i in {1..8}; do ask writer make "$1$i" "$2" && says reader True find "$1$i" "$2" || return; done; }
by_handle() { for i in {1..8}; do ask writer make "$1$i" && says reader True "$1" "$answer" || return; done; }
t "a new key is found by its label" by_label a 32
t "it is found although an older key has that label" by_label a 16
t "it is used by its handle" by_handle signs
t "it is listed with its class" by_handle listed
t "it is listed with all objects" by_handle mirrored
t "it is found once the module has a copy of the keyring" by_label b 32
t "it is then also used by its handle" by_handle signs
t "a keyring is created" admin m1 keyring create other --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
new_slot() { as_po keyring assign other at-m3 && says reader 2 slots; }
t "a new slot is listed" new_slot
t "an account is created" as_po account create mia monitor
t "REST is open" wait_ok 20 "REST" responds 200 m3 ready
new_tokens() { for _ in 1 2 3; do responds 200 m3 api/v1/whoami "$(new_token mia)" || return; done; }
t "a new token works at another member" new_tokens
t "an unknown token does not" responds 401 m3 api/v1/whoami unknown

if nft list ruleset >/dev/null 2>&1; then
    worker idle "$(at m3)"
    t "an application finds a key, and then idles" says idle True find b1
    t "m3 is cut off" cut_off m3
    t "its application finds new keys at once" by_label c 32
    t "a key is destroyed" says writer True destroy b1
    service_is_limited() { admin m3 --json status | grep -q 'its data may be out of date'; }
    t "m3 reports that it is not current" wait_ok 10 "its status" service_is_limited
    t "the idle application's first call cannot use the destroyed key" says idle False signs b1
    t "m3 stays ready, because it knows of no current member" responds 200 m3 ready
    t "the client is revoked" refused_text 8 'm3 *not confirmed' as_po client revoke at-m3
    t "m3 does not overrule the revocation" says reader False signs b2
    t "it does not at the next call either" says reader False signs b2
    t "m3 is reconnected" reconnect
else
    skip "a member that is cut off" "nft cannot drop packets here"
fi

t "m3 stops" stop_member m3
t "the writer has seen only what m1 has" says writer False find absent
t "m2 stops" stop_member m2
t "without a majority, a search is answered" says writer False find absent
t "keys work, and searches do not wait" says writer 0 slow_rounds b2 1
e2e_finish
