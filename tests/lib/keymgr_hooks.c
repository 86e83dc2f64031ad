/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and changes the private state of a key manager. */
#include "tests/lib/keymgr_hooks.h"

#include <assert.h>

#include "hsm-sim/core/state/memory.h"

void keymgr_test_policy(struct keymgr *k, unsigned number, uint32_t value)
{
    k->state.policy.value[number] = value;
    const enum err e = keymgr_store(k);
    assert(e == ERR_OK);
}

void keymgr_test_opener(struct keymgr *k, enum smk_use use, struct smk_opener *out)
{
    *out = k->opener[use];
}
