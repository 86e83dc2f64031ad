/* SPDX-License-Identifier: Apache-2.0 */
/* The production checklist (checks.def). Each member collects facts about itself, and regularly
 * asks the others for theirs. The facts are advice: no security rule depends on them. Loop thread.
 *
 * Observing and judging are separate, because only a member can see its own host, and most checks
 * concern all members. facts.c builds this member's facts with the examine_*.c files, and survey.c
 * keeps each member's last answer. The judge_*.c files turn the answers and the store into one
 * verdict for each check. report.c shows the verdicts for `status --production`, accept.c records
 * those that the PO accepts, and lapses.c tells plain `status` of a protection that has gone,
 * as watch.c does of a gateway that has gone and of an overdue rotation. */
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
/* Adds a step for the gateways that have gone, and one for overdue rotations. */
void checklist_put_next_watched(struct admin_request *r);
/* Returns "connected", "gone" or "unknown". */
const char *checklist_gateway_presence(const struct appliance *a, const char *name);
/* Returns the name of a connected gateway of an earlier release, or NULL. */
const char *checklist_old_gateway(const struct appliance *a);
/* Whether every member has reported since that time, on the monotonic clock. */
bool checklist_has_heard_all(const struct appliance *a, uint64_t since_ms);
/* Adds the step that says why automatic unsealing leaves this member sealed. */
void checklist_put_next_sealed(struct admin_request *r);

#endif
