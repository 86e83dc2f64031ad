/* SPDX-License-Identifier: Apache-2.0 */
/* What the daemon knows of this member's tamper state: from the core or, while the core is down,
 * from the launcher's files in the working directory. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_TAMPER_H
#define RINGKEEP_APPLIANCE_STATE_TAMPER_H

#include "appliance/task/appliance.h"
#include "base/control.h"

struct store_view;

struct tamper_state {
    const char *name, *next; /* next: the remedy; NULL if the name is "none" */
    struct control event;    /* time_s is 0 if there is none; its text only from a file */
    uint64_t mark_s;         /* in this member's replicated row */
};
/* view may be NULL. */
void tamper_state_read(const struct appliance *a,
                       const struct store_view *view,
                       struct tamper_state *out);
/* The same with a view of its own. */
void tamper_state_now(const struct appliance *a, struct tamper_state *out);
/* The mark that the row should have. */
uint64_t tamper_state_wanted(const struct appliance *a, const struct tamper_state *t);

#endif
