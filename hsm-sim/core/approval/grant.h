/* SPDX-License-Identifier: Apache-2.0 */
/* A grant is a spent approval that covers the requests of one command: one action on a list of
 * objects, by one login, under one rule. It exists only in memory. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_APPROVAL_GRANT_H
#define RINGKEEP_HSM_SIM_CORE_APPROVAL_GRANT_H

#include "hsm-sim/core/quorum/quorum.h"

/* Returns true if one of the caller's grants covers the request, and consumes a single-use grant.
 * `scope` comes from approval_scope. */
bool approval_grant_use(struct keymgr_call *call,
                        const struct approval_rule *rule,
                        struct bytes scope,
                        struct bytes ids);

#endif
