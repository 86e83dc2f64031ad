/* SPDX-License-Identifier: Apache-2.0 */
/* The rule, shared by the driver and the workers, for which requests may run twice. */
#ifndef RINGKEEP_HSM_SIM_BOUNDARY_REPEAT_H
#define RINGKEEP_HSM_SIM_BOUNDARY_REPEAT_H

#include "proto/core.h"

/* True if the request is idempotent. */
static inline bool core_deaths_may_repeat(const struct core_request *request)
{
    const struct core_command_row *row = core_command_find(request->command);
    return row != NULL && row->repeats &&
           (row->single_use == CORE_SECTIONS || request->section[row->single_use].size == 0);
}

#endif
