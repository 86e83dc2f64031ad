/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a V0 partition into V1 for the CO. Logins continue, and extraction still depends on the
 * KRSO's policies 3 and 7. Key manager thread. */
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"

enum err keymgr_partition_upgrade(struct keymgr_call *call, struct keymgr_out *out)
{
    RECORD_SCOPED r = { 0 };
    TRY(keymgr_record_see(call->k, call->request->section[CORE_IN(PARTITION_UPGRADE, record)], &r));
    if (policy_on(keymgr_policies_bits(&r), POLICY_PARTITION_VERSION)) {
        return ERR_OK;
    }
    TRY(record_policy_put(&r, POLICY_PARTITION_VERSION, 1));
    return keymgr_record_reply(call->k, &r, out);
}
