/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `member promote` and `member demote`, which set whether a member votes, and `cluster
 * pair`, which sets whether both members of a pair vote. The leader then changes the Raft
 * configuration (cluster/health/membership.c). Loop thread. */
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/step.h"
#include "base/log.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct voting {
    struct cluster_member member;
    bool non_voting;
};

static void reply_voting(struct admin_request *r)
{
    const struct voting *v = r->state;
    char hex[2 * ID_SIZE + 1];
    cluster_reload_members(r->a->cluster); /* the caller's next command must see the setting */
    log_security("member", hex_from(bytes_of(v->member.member_id, ID_SIZE), hex),
                 v->non_voting ? "demoted to a non-voting member" : "promoted to a voting member",
                 "OK");
    admin_text(r, "member", v->member.name);
    admin_text(r, "vote", v->non_voting ? "reader" : "voter or standby");
    admin_step(r, TODO_NAMING("await-votes", NULL, RINGKEEP("member", "list")),
               "ringkeep member list shows when the change takes effect: 1, 3, 5, 7 or 9 members "
               "vote, and an extra one is a standby");
    admin_done(r);
}

static void on_put(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, reply_voting);
}

static void put(struct admin_request *r)
{
    const struct voting *v = r->state;
    Ringkeep__MemberNonVoting m = RINGKEEP__MEMBER_NON_VOTING__INIT;
    m.member_id = wire_array(v->member.member_id, ID_SIZE);
    m.non_voting = v->non_voting;
    admin_propose(r, RINGKEEP__COMMAND__OP_MEMBER_NON_VOTING, &m, "saving the member", on_put);
}

static void begin(struct admin_request *r, bool non_voting)
{
    struct voting *v = admin_state(r, sizeof *v, NULL);
    if (v == NULL || !admin_find_member(r, &v->member)) {
        return;
    }
    v->non_voting = non_voting;
    if (non_voting && admin_find_last_voter(r, &v->member)) {
        admin_fail(r, ERR_LAST_VOTER,
                   "this is the only member that can vote: promote another one first");
        return;
    }
    admin_act(r, "po", ROLE_PO, put);
}

void admin_member_promote(struct admin_request *r)
{
    begin(r, false);
}

void admin_member_demote(struct admin_request *r)
{
    begin(r, true);
}

/* -- cluster pair -- */

static unsigned count_eligible(const struct admin_request *r)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    unsigned eligible = 0;
    for (unsigned i = 0; i < count; i++) {
        if (!members[i].non_voting) {
            eligible++;
        }
    }
    return eligible;
}

static void reply_pair(struct admin_request *r)
{
    const bool *pair = r->state;
    log_security("cluster", "pair", *pair ? "both of two members vote" : "one of two members votes",
                 "OK");
    admin_text(r, "pair", *pair ? "on" : "off");
    if (count_eligible(r) > 2) {
        admin_text(r, "next",
                   "nothing changes now: the setting applies while only two members can vote");
    } else {
        admin_text(r, "next",
                   *pair
                       ? "with two members, writes stop when either one is down: add a third member"
                       : "with two members, an acknowledged write may be stored on only one disk: "
                         "add a third member");
    }
    admin_done(r);
}

static void on_pair_put(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, reply_pair);
}

static void put_pair(struct admin_request *r)
{
    Ringkeep__ClusterPair m = RINGKEEP__CLUSTER_PAIR__INIT;
    m.pair = *(const bool *)r->state;
    admin_propose(r, RINGKEEP__COMMAND__OP_CLUSTER_PAIR, &m, "saving the cluster setting",
                  on_pair_put);
}

void admin_cluster_pair(struct admin_request *r)
{
    const char *off = admin_argument(r, "off");
    bool *pair = admin_state(r, sizeof *pair, NULL);
    if (pair == NULL) {
        return;
    }
    if (off != NULL && strcmp(off, "off") != 0) {
        admin_fail(r, ERR_USAGE, "only 'off' may follow: ringkeep cluster pair [off]");
        return;
    }
    *pair = off == NULL;
    admin_act(r, "po", ROLE_PO, put_pair);
}
