/* SPDX-License-Identifier: Apache-2.0 */
/* The production checklist (checks.def). Each member collects facts about itself, and regularly
 * asks the others for theirs. The facts are advice: no security rule depends on them. Loop thread.
 */
#ifndef RINGKEEP_APPLIANCE_HEALTH_CHECKLIST_CHECKLIST_H
#define RINGKEEP_APPLIANCE_HEALTH_CHECKLIST_CHECKLIST_H

#include "appliance/task/appliance.h"
#include "proto/status.h"

/* Writes the first problem that `status --check` would report on this member, or "". */
typedef enum err (*checklist_health)(struct appliance *a, char out[STATUS_LINE]);
/* Sets a->checklist. The other functions also work if this was not called. */
enum err checklist_open(struct appliance *a, checklist_health health) MUST_USE;
void checklist_close(struct appliance *a);
/* Implements cluster_options.on_query, and passes on the queries that are not about facts. */
enum err checklist_serve(void *appliance, struct bytes query, struct buf *answer);

bool checklist_is_accepted(const struct appliance *a, const char *check);
/* Counts the checks in which members differ or have lost a protection, unless that is accepted. */
unsigned checklist_lapses(const struct appliance *a);
/* Adds a field `next` for each of them. */
struct admin_request;
void checklist_put_next(struct admin_request *r);
/* Adds a notice that names the members whose automatic unsealing needs the new password. */
void checklist_put_new_co_password(struct admin_request *r, bool is_reset);

#endif
