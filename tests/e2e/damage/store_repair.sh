#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A member repairs its store and its TLS files without reading the damaged ones. store_repair_long.sh has more kinds of
# damage.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/store_damage.sh
. "$here/tests/lib/store_damage.sh"
t "a cluster of three is up" up
t "a key is made" make_key one
t "all members have the key" digests_agree
bad_id=$(member_field "$bad" id)

t "a truncated store is replaced" heals 'store: .*page [0-9]+' eval 'halve "$(data)"'
t "the replacement is a peer's state" logs "$bad" "installed another member's state"
t "a store without CURRENT is found" heals 'CURRENT does not name' rm "$DIR/$bad/store/CURRENT"
t "that store is not fetched again" prints_no 'fetching the state' cat "$DIR/$bad/log/ringkeepd.log"
spoil_keys() { flip_in "$DIR/$bad/tls/member.key" "$(text 'KEY-----
M')" 70 && halve "$DIR/$bad/tls/server.key" && halve "$DIR/$bad/tls/ca.crt"; }
t "damaged keys and certificates are replaced" heals 'tls: member.key is damaged' spoil_keys
clients_at "$bad"
t "the member serves clients with its new key" retry_ok 20 "a client" "$BUILD/ringkeep" --config "$(at "$bad")" key list demo --pin-file "$(pin demo)"
t "the member stops" stop_member "$bad"
t "the check passes, and lists the repairs" checks 0 'listener_key: tls/server.key is damaged'
e2e_finish
