/* SPDX-License-Identifier: Apache-2.0 */
/* Predicts the cost of a core call from recent similar calls, classified by operation, mechanism,
 * key size and data size. A collision between classes only worsens the estimate; clients are
 * charged the measured cost. */
#ifndef RINGKEEP_HSM_SIM_DRIVER_CORE_COSTS_H
#define RINGKEEP_HSM_SIM_DRIVER_CORE_COSTS_H

#include "proto/core.h"

#define CORE_COSTS_CLASSES 4096u
#define CORE_COSTS_RELAY_NS 20000u /* ns, for a call that a worker only relays */

struct core_costs {
    uint32_t ns[CORE_COSTS_CLASSES]; /* average cost per class; 0 if unknown */
};
unsigned core_costs_class(const struct core_request *r);
/* For an unknown class, returns a cost high enough that the call has a worker to itself. */
uint32_t core_costs_expect(const struct core_costs *c, unsigned class);
void core_costs_learn(struct core_costs *c, unsigned class, uint32_t ns);

/* Returns the slot space to reserve for the reply, which may be larger than the request. */
size_t core_costs_reply_size(const struct core_command_row *row,
                             const struct core_request *request);

#endif
