/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the votes on an approval request. */
#include "appliance/state/approval_tally.h"

#include <stdio.h>
#include <string.h>

#include <command.pb-c.h>

#include "proto/wire.h"

static void find_member(const struct appliance *a, struct bytes id, struct tally *out)
{
    struct cluster_member member[LIMIT_MEMBERS];
    const unsigned count = cluster_members(a->cluster, member, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        if (bytes_equal(id, bytes_of(member[i].member_id, ID_SIZE))) {
            memcpy(out->member, member[i].name, sizeof out->member);
            out->here = member[i].self;
        }
    }
}

enum err tally_read(const struct appliance *a, const Ringkeep__ApprovalRow *row, struct tally *out)
{
    struct bytes rule = wire_bytes(row->rule);
    unsigned rejections = 0;
    memset(out, 0, sizeof *out);
    TRY(approval_rule_next(&rule, &out->rule));
    (void)approval_id(wire_bytes(row->text), out->id);
    find_member(a, wire_bytes(row->member_id), out);
    for (size_t i = 0; i < row->n_votes; i++) {
        const Ringkeep__Vote *vote = row->votes[i];
        char *names = vote->approves ? out->approved_by : out->rejected_by;
        const size_t at = strlen(names);
        if (vote->approver < out->rule.count) {
            char name[LIMIT_APPROVER_NAME + 1];
            memcpy(name, out->rule.approver[vote->approver].name, sizeof name);
            (void)snprintf(names + at, TALLY_NAMES - at, "%s%s", at > 0 ? "," : "", name);
            *(vote->approves ? &out->approvals : &rejections) += 1;
        }
    }
    if (row->has_used_s) {
        out->state = TALLY_USED;
    } else if (clock_wall_s(a->clock) >= row->expires_s || out->member[0] == '\0') {
        out->state = TALLY_EXPIRED;
    } else if (out->approvals >= out->rule.need) {
        out->state = TALLY_APPROVED;
    } else if (rejections + out->rule.need > out->rule.count) {
        out->state = TALLY_REJECTED;
    }
    return ERR_OK;
}
