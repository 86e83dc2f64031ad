#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A key stays destroyed in an HA group although the destroying client knows nothing of the group.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/ha_unaware.sh
. "$here/tests/lib/ha_unaware.sh"
group_up
for k in pair purged regretted; do t "the group has the key $k" as_user key create both --type ec:P-256 --label $k; done
t "it has a secret key" as_user key create both --type aes:256 --label secret
for k in orders trimmed; do t "it has three versions of $k" three_versions both $k; done

t "a key pair is destroyed in one keyring" plain key destroy west pair
t "PKCS#11 destroys a key in the other" plain_p11_destroy east secrkey secret
t "a key is destroyed and purged" eval 'plain key destroy east purged && plain key purge east purged --confirm purged'
t "a named key is destroyed" eval 'plain key config west orders --deletion allow && plain key destroy west orders'
t "another is trimmed" eval 'plain key config east trimmed --min-decryption 3 --min-encryption 3 && plain key trim east trimmed 3'
t "the group stops using a destroyed key at once" refused_text 5 pair signs_in both pair
t "hagroup list shows what is left to destroy" refused_text 8 'east@0: 0 missing, [1-9][0-9]* destroyed elsewhere' as_user hagroup list both --check
t "a synchronization copies nothing" refused_text 0 ': 0 copied' synchronizes
t "no keyring has what was destroyed" nowhere '^(pair|purged|secret|orders.*|trimmed|trimmed@[12].*)$'
t "the version that was not trimmed is left" opens_everywhere trimmed trimmed.3
t "a trimmed one is not" refused_text 1 'too old|trimmed' opens west trimmed trimmed.1

t "one keyring undeletes the key pair" plain key undelete east pair
t "the other undeletes the named key" plain key undelete west orders
t "a key is destroyed in both keyrings" eval 'plain key destroy east regretted && plain key destroy west regretted'
t "one undeletes it" plain key undelete west regretted
t "the next synchronization spreads these" synchronizes
for k in pair regretted; do t "$k is back everywhere" signs_everywhere $k; done
t "every version of the named key is" opens_everywhere orders orders.{1,3}
t "a key that has returned is destroyed again" plain key destroy east regretted
t "the later destruction wins" eval 'synchronizes && nowhere ^regretted'

t "a keyring leaves the group" prints_no note eval 'cp client/ringkeep.conf.ha outdated.ha && as_user hagroup remove both west 2>&1'
t "it destroys its copy of a key" as_user key destroy west pair
t "a client with the old group file spares the other copy" refused_text 0 'another client has removed west@0' eval \
    'cp client/{ringkeep,outdated}.conf && cp outdated.ha client/outdated.conf.ha && CONF=client/outdated.conf as_user hagroup synchronize both'
t "the keyring destroys the key again" as_user key destroy west pair
t "it joins again" prints_no removed eval 'as_user hagroup add both west 2>&1'
t "a destruction from before that has no effect" signs_everywhere pair
t "a destruction from after that has its effect" eval 'plain key destroy west pair && synchronizes && nowhere ^pair'
t "a removal without the password says what the keyring has missed" refused_text 0 'has not learned of its removal' client hagroup remove both west </dev/null
e2e_finish
