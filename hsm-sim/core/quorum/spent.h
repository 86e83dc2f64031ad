/* SPDX-License-Identifier: Apache-2.0 */
/* The requests that this core has executed, in its persistent state. When the list is full, the
 * oldest request is dropped, and every request that is not newer counts as executed. Nothing here
 * depends on the clock. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_QUORUM_SPENT_H
#define RINGKEEP_HSM_SIM_CORE_QUORUM_SPENT_H

#include "hsm-sim/core/state/state.h"
#include "proto/approval.h"

bool approval_spent_has(const struct keymgr_state *s, const uint8_t stamp[APPROVAL_STAMP]);
/* Marks a request as executed. The caller must then store the state. */
void approval_spent_add(struct keymgr_state *s, const uint8_t stamp[APPROVAL_STAMP]);

#endif
