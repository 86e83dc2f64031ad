#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Stops each way in which a key arrives before each of its writes. No version ever has more use than at the end.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_arrivals.sh
. "$here/tests/lib/key_arrivals.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
t "commands can be interrupted" build_stopper
t "a key is copied while it is enabled" small_key
t "its versions work" usable_are 6

# With the limit 0 every write is single, with 4 a key arrives in several transactions, and with 1024 in one.
for limit in 0 4 1024; do
    for way in clone archive blob; do
        t "$way, limit $limit: the key is disabled and destroyed" lose_disabled
        t "$way, limit $limit: no version works at any point" limited $limit arrives_disabled $way 1
        t "$way, limit $limit: the key is whole" has_objects 9
    done
    for way in versions archive; do
        t "$way, limit $limit: two versions are trimmed, and the key is disabled" lose_trimmed 3
        t "$way, limit $limit: they do not work at any point" limited $limit arrives_disabled $way 1
        t "$way, limit $limit: they are back" has_objects 9
    done
    t "undeletion, limit $limit: the disabled key is destroyed" eval 'key purge --all-objects --confirm demo; key destroy orders'
    t "undeletion, limit $limit: no version works at any point" limited $limit arrives_disabled undeletion 1
done
e2e_finish
