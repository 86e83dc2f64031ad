/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the state of a stored approval request from its votes. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_APPROVAL_TALLY_H
#define RINGKEEP_APPLIANCE_STATE_APPROVAL_TALLY_H

#include "appliance/task/appliance.h"
#include "proto/approval.h"

struct Ringkeep__ApprovalRow;

/* A request is rejected once too few approvers remain for its quorum. */
enum tally_state { TALLY_PENDING, TALLY_APPROVED, TALLY_REJECTED, TALLY_USED, TALLY_EXPIRED };
#define TALLY_NAMES (LIMIT_APPROVERS * (LIMIT_APPROVER_NAME + 1u) + 1u)
struct tally {
    enum tally_state state;
    struct approval_rule rule;
    unsigned approvals;
    char id[APPROVAL_ID_TEXT];
    char approved_by[TALLY_NAMES], rejected_by[TALLY_NAMES];
    char member[LIMIT_NAME + 1]; /* the member that must run the operation; empty if removed */
    bool here;                   /* `member` is this member */
};
enum err tally_read(const struct appliance *a,
                    const struct Ringkeep__ApprovalRow *row,
                    struct tally *out) MUST_USE;

#endif
