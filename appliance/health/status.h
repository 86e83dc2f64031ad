/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of the `status` command: status.c reports this member, members.c the member
 * table, network.c blocked paths and duplicates, repairs.c the repairs, and
 * next.c the to-do list. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_HEALTH_STATUS_H
#define RINGKEEP_APPLIANCE_HEALTH_STATUS_H

#include "appliance/command/request.h"
#include "proto/status.h"

#define STATUS_NAMES 256u /* a comma-separated list of member names; longer ones are cut */
#define STATUS_NETWORK 1024u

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

/* Writes the first problem that `status --check` would report, or "". It builds the reply for a
 * request without a caller, so the functions that add fields must not end their request. */
enum err status_first_problem(struct appliance *a, char out[STATUS_LINE]) MUST_USE;
/* Adds the field contact_ms; UINT64_MAX means never. */
void status_put_contact(struct admin_request *r, uint64_t ms);
/* Adds a row for each member and fills the tally. */
void status_put_members(struct admin_request *r, struct status_tally *t);
/* Writes a phrase to follow the member's name, or returns false if its network has no fault. */
bool status_describe_network(const struct cluster_member *m,
                             const struct cluster_member *all,
                             char out[STATUS_NETWORK]);
/* Adds the field `tolerance`, and a field `next` for each kind of network fault. */
void status_put_network(struct admin_request *r, const struct cluster_member *all, unsigned count);
/* Adds this member's count of repairs, and the latest ones, newest first. */
void status_put_repairs(struct admin_request *r);
/* Adds a field `next` for each member that has repaired itself within LIMIT_REPAIR_SHOWN_S. */
void status_put_next_repairs(struct admin_request *r);
/* Adds a field `next` for each thing to do, the most urgent first. A step that one command
 * resolves ends in "run: ringkeep ...", which the command line shows on a line of its own. */
void status_put_next(struct admin_request *r, const struct status_tally *t);
/* Adds the field `next` for an initialized core that lacks the SMK of this member's data. */
void status_put_next_lost_smk(struct admin_request *r);
/* Adds the field `next` for a core that was zeroized. */
void status_put_next_erasure(struct admin_request *r);

#endif
