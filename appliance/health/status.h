/* SPDX-License-Identifier: Apache-2.0 */
/* A member's health. service/ finds why this member cannot serve every key, and heartbeats carry
 * that to the others. checklist/ asks all members for facts and judges them, for
 * `status --production` and for the lapses that plain `status` reports.
 *
 * `status` reads the member's state into a struct health, from which proto/health.c derives the
 * verdict and the problems. Then it adds the fields: status.c those of this member, members.c and
 * network.c the member table, and repairs.c the repairs. Last, next.c asks each subject of the
 * daemon for its steps. Problems and steps are findings (proto/finding.h), and nothing here reads
 * a reply. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_HEALTH_STATUS_H
#define RINGKEEP_APPLIANCE_HEALTH_STATUS_H

#include "appliance/command/request.h"
#include "proto/health.h"
#include "proto/status.h"

#define STATUS_NAMES 256u /* a comma-separated list of member names; longer ones are cut */

/* What the to-do list needs to know about the members. */
struct status_tally {
    unsigned voters, alive, behind; /* all voters, live voters, and live voters in quarantine */
    unsigned standbys;
    bool is_copy;               /* this process is a duplicate of a running member */
    char voter[LIMIT_NAME + 1]; /* the name of any one voter */
    uint32_t newest;            /* the highest cluster version that a member supports */
    char old[STATUS_NAMES];     /* members that do not support `newest` */
    char away[STATUS_NAMES], sealed[STATUS_NAMES], differing[STATUS_NAMES];
    char too_old[STATUS_NAMES];    /* members that are refused for their release */
    char damaged[STATUS_NAMES];    /* members that know of damage in their stores */
    unsigned sound;                /* live members that know of none */
    char audit_full[STATUS_NAMES]; /* other members whose full audit log refuses work */
    uint32_t service;              /* this member's enum service_fault */
    char faulty[STATUS_NAMES];     /* other members with a service fault */
    char restarting[STATUS_NAMES]; /* other members with a process that keeps restarting */
    char full[STATUS_NAMES], low[STATUS_NAMES]; /* members with full or nearly full disks */
};

/* Writes the first problem that `status --check` would report, or "". */
enum err status_first_problem(struct appliance *a, char out[STATUS_LINE]) MUST_USE;
/* Adds the field contact_ms; UINT64_MAX means never. */
void status_put_contact(struct admin_request *r, uint64_t ms);
/* Fills in the members and the tolerance. */
void status_read_members(struct appliance *a, struct health *h);
/* Adds a row for each member and fills the tally. */
void status_put_members(struct admin_request *r, struct status_tally *t);
/* Writes a phrase to follow the member's name, or returns false if its network has no fault. */
bool status_describe_network(const struct cluster_member *m,
                             const struct cluster_member *all,
                             char out[HEALTH_TEXT]);
/* Adds the field `tolerance`, and a step for each kind of network fault. */
void status_put_network(struct admin_request *r, const struct cluster_member *all, unsigned count);
/* Adds this member's count of repairs, and the latest ones, newest first. */
void status_put_repairs(struct admin_request *r);
/* Adds a step for each member that has repaired itself within LIMIT_REPAIR_SHOWN_S. */
void status_put_next_repairs(struct admin_request *r);
/* Adds a step for each thing to do, the most urgent first. */
void status_put_next(struct admin_request *r, const struct status_tally *t);
/* Adds the step for a core that was zeroized. */
void status_put_next_erasure(struct admin_request *r);

#endif
