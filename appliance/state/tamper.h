/* SPDX-License-Identifier: Apache-2.0 */
/* What the daemon knows of this member's tamper state: from the core or, while the core is down,
 * from the launcher's files in the working directory. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_TAMPER_H
#define RINGKEEP_APPLIANCE_STATE_TAMPER_H

#include "appliance/task/appliance.h"
#include "base/control.h"

struct store_view;

struct tamper_state {
    const char *name, *next;    /* the state and its remedy, which is NULL for "none" */
    const char *const *command; /* if not NULL, the remedy is continued by "run: " and this */
    struct control event;       /* time_s is 0 if none; only the launcher's files give text */
    uint64_t mark_s;            /* tamper time in this member's replicated row, or 0 */
};
/* Determines the tamper state. If `view` is NULL, the replicated mark is taken as 0. */
void tamper_state_read(const struct appliance *a,
                       const struct store_view *view,
                       struct tamper_state *out);
/* Like tamper_state_read, but opens its own view. */
void tamper_state_now(const struct appliance *a, struct tamper_state *out);
/* Returns the tamper time that this member's replicated row should have, or 0 for no mark. */
uint64_t tamper_state_wanted(const struct appliance *a, const struct tamper_state *t);

#endif
