#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A disabled key that exceeds one transaction never works while it returns.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_arrivals.sh
. "$here/tests/lib/key_arrivals.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
t "commands can be interrupted" build_stopper
t "a key with 300 versions is copied while it is enabled" large_key
t "its HMAC secrets work" usable_are 300

for way in archive clone; do
    t "$way: the key is disabled and destroyed" lose_disabled
    t "$way: no version works at any stop" arrives_disabled $way 7
    t "$way: the key is whole" has_objects 600
done
t "versions are trimmed" lose_trimmed 300
t "none works during their undeletion" arrives_disabled versions 100
e2e_finish
