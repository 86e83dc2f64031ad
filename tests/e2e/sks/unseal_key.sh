#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sets, uses and removes the unseal key of a lone member.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/tamper.sh
. "$here/tests/lib/tamper.sh"
# shellcheck source=tests/lib/unseal_key.sh
. "$here/tests/lib/unseal_key.sh"
MEMBERS=1 t "a member is up" up
t "a wrong CO password sets no key" key PIN_INCORRECT set m1 --co-pin-file "$(pin po)"
t "the CO sets a key" key OK set m1 --co-pin-file "$(pin co)"
t "a new key is due for its first use" says m1 unseal_key_due '^[0-9a-f]{16}$'
OF=m2 t "another key is refused" refused_text 0 "this is not the member's unseal key" key WRONG_KEY use m1
t "the member restarts" restart m1
t "the key unseals it" unseals m1
t "status says that the key unsealed it" says m1 unsealed_by_key yes
t "a proved key is not due" lacks m1 unseal_key_due
t "the audit log names the key" audited m1 "unseal key used.*$(member_field m1 unseal_key)"
t "the member restarts again" restart m1
t "it is sealed" wait_ok 20 "the seal" unblocked m1
t "no key is set on a sealed member" key SEALED set m1 --co-pin-file "$(pin co)"
t "a dry run names the key" refused_text 0 "end the unseal key $(member_field m1 unseal_key)" \
    admin m1 cluster remove-unseal-key --dry-run
t "a sealed member's key is removed" refused_text 0 'removed +1' admin m1 cluster remove-unseal-key
t "the removal can be repeated" refused_text 0 'removed +0' admin m1 cluster remove-unseal-key
t "the removed key unseals nothing" refused_text 0 "this member has no unseal key" key NOTFOUND use m1
t "the CO still unseals the member" unseal m1
e2e_finish
