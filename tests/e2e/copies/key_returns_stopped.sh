#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key that arrives in single writes has its state from the first of them, and can be disabled meanwhile.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/key_arrivals.sh
. "$here/tests/lib/key_arrivals.sh"
cd "$DIR" && umask 077 || exit
t "a cluster is up" returns_up
t "commands can be interrupted" build_stopper
t "a key is copied while it is enabled" small_key
t "its versions work" usable_are 6
t "it is disabled and destroyed" lose_disabled
t "no version works while an archive restores it" limited 0 arrives_disabled archive 9
t "two versions are trimmed, and the key is disabled" lose_trimmed 3
t "they do not work while they are undeleted" limited 0 arrives_disabled versions 9
t "the key is enabled and destroyed" eval 'state demo orders enabled && erase orders'
t "its clone is interrupted" limited 0 interrupt clone 6
t "it cannot be enabled" refused_text 1 'only a stricter --state' state demo orders enabled
t "it can be disabled" refused_text 0 'still being restored' state demo orders disabled
t "that names what it does not reach" refused_text 0 'does not reach clones in other keyrings' state demo orders disabled
t "the versions that have arrived stop working" usable_are 0
t "the clone is completed" run_arrival clone
t "the key is whole and disabled" eval 'has_objects 9 && shows_disabled && usable_are 0'
e2e_finish
