/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `member remove`, including removal of a compromised member, and `member delete`. Under
 * the PO's login, this member's core signs a membership list that marks the member as removed. Once
 * that list is committed, the other members refuse it on every listener. Loop thread. */
#include <stdio.h>

#include "appliance/audit/read.h"
#include "appliance/backup/overview.h"
#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/command/request.h"
#include "base/log.h"
#include "keyring/store/query.h"
#include "cluster/health/tolerance.h"
#include "proto/history.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define SETTLE_TIMEOUT_MS 20000u
#define SIGNATURE_TIMEOUT_MS 4000u
#define REPORT_TIMEOUT_MS 3000u
#define SETTLE_POLL_MS 100u

struct removal {
    struct cluster_member member;
    bool orderly;
    bool for_cause; /* compromised, so it is removed without being contacted */
    void (*next)(struct admin_request *r); /* the removal or its preview */
    unsigned waited_ms;
    uint64_t version;
    struct buf membership;
    char loss[BACKUPS_LOSS]; /* what ends with the member */
};

static void drop_removal(void *state)
{
    buf_drop(&((struct removal *)state)->membership);
}

/* -- committing the removal -- */

static const char *done_text(const struct removal *m)
{
    if (m->orderly) {
        return "removed from the cluster";
    }
    if (m->for_cause) {
        return "removed from the cluster for cause";
    }
    return "deleted from the cluster";
}

/* Returns the follow-up advice. A core that was not erased keeps its secrets permanently. */
static const char *next_text(const struct removal *m)
{
    if (m->orderly) {
        return "to reuse that machine: stop its member, delete its store and raft directories, and "
               "start it. Then run there: ringkeep hsm zeroize zeroize; ringkeep init LABEL; "
               "ringkeep member join TOKEN, with a token from ringkeep member invite";
    }
    if (!m->for_cause) {
        return "its core was not contacted and keeps its copy of the SMK, which decrypts "
               "everything stored so far; this cannot be undone. If the machine may be "
               "compromised: run ringkeep smk rollover start --for-cause and "
               "ringkeep ca rotate start --for-cause, change the passwords of "
               "the PO, the CO and the keyrings used there, "
               "end their sessions, and replace the keys that must stay secret";
    }
    return "every listener now rejects it, and the cores generate new ticket and login keys "
           "within seconds: its copies of those keys become useless, and all existing logins "
           "and activations end. Its copy of the SMK still decrypts everything stored so "
           "far, including the "
           "keys of keyrings that were used there. Stop the machine, run ringkeep smk "
           "rollover start --for-cause and "
           "ringkeep ca rotate start --for-cause, change the passwords of "
           "the PO, the CO and the keyrings used there, and replace the keys that must stay "
           "secret. Run ringkeep client trust on a client that does not trust the new login "
           "key";
}

static void reply_removed(struct admin_request *r)
{
    const struct removal *m = r->state;
    char hex[2 * ID_SIZE + 1];
    cluster_reload_members(r->a->cluster); /* the caller's next command must not see the member */
    log_security("member", hex_from(bytes_of(m->member.member_id, ID_SIZE), hex), done_text(m),
                 "OK");
    admin_text(r, "removed", m->member.name);
    admin_number(r, "roster_version", m->version);
    admin_text(r, "core", m->orderly ? "it erased its keys" : "it may hold the SMK still");
    admin_text(r, "ends_with_it", m->loss);
    admin_text(r, "next", next_text(m));
    admin_done(r);
}

static void on_committed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, reply_removed);
}

static void commit(struct admin_request *r)
{
    const struct removal *m = r->state;
    Ringkeep__MembershipPut put = RINGKEEP__MEMBERSHIP_PUT__INIT;
    put.membership = wire_data(buf_bytes(&m->membership));
    put.version = m->version;
    admin_propose(r, RINGKEEP__COMMAND__OP_MEMBERSHIP_PUT, &put, "saving the new membership list",
                  on_committed);
}

static void on_retired(void *arg, enum err e, const char *text)
{
    struct admin_request *r = arg;
    char message[256];
    if (e == ERR_OK) {
        commit(r);
        return;
    }
    (void)snprintf(message, sizeof message,
                   "the member did not leave the cluster (%s): try again, or stop it and run "
                   "ringkeep member delete",
                   text != NULL ? text : "no response");
    admin_fail(r, e, message);
}

static void dismiss(struct admin_request *r)
{
    const struct removal *m = r->state;
    if (!m->orderly) {
        commit(r);
        return;
    }
    r->doing = "asking the member to leave";
    const enum err e =
        cluster_retire(r->a->cluster, m->member.raft_id, buf_bytes(&m->membership), on_retired, r);
    if (e != ERR_OK) {
        admin_fail(r, e, "the member is not responding: stop it and run ringkeep member delete");
    }
}

/* Whether the member is one of exactly two voters. */
static bool is_half_of_pair(const struct admin_request *r, const struct cluster_member *leaving)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    unsigned voters = 0;
    bool votes = false;
    for (unsigned i = 0; i < count; i++) {
        if (members[i].vote == REPLICA_VOTER) {
            voters++;
            votes = votes || members[i].raft_id == leaving->raft_id;
        }
    }
    return votes && voters == 2;
}

static void await_demotion(struct admin_request *r)
{
    struct removal *m = r->state;
    if (!is_half_of_pair(r, &m->member)) {
        dismiss(r);
    } else if (m->waited_ms < SETTLE_TIMEOUT_MS) {
        m->waited_ms += SETTLE_POLL_MS;
        admin_later(r, SETTLE_POLL_MS, await_demotion);
    } else {
        admin_fail(r, ERR_TIMEOUT,
                   "the member is marked as non-voting, but still votes: repeat this command, or "
                   "keep the member with ringkeep member promote");
    }
}

static void on_demoted(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, await_demotion);
}

/* One of two voters gives up its vote first. Once the list is committed, the other refuses it, and
 * could neither win an election nor change the voters without it. */
static void on_membership(struct admin_request *r, const struct core_reply *core)
{
    struct removal *m = r->state;
    Ringkeep__MemberNonVoting demotion = RINGKEEP__MEMBER_NON_VOTING__INIT;
    m->version = core->number;
    if (!admin_require(r, buf_append(&m->membership,
                                     core->section[CORE_OUT(MEMBER_REMOVE, membership)],
                                     LIMIT_MEMBERSHIP))) {
        return;
    }
    if (!is_half_of_pair(r, &m->member)) {
        dismiss(r);
        return;
    }
    m->waited_ms = 0;
    demotion.member_id = wire_array(m->member.member_id, ID_SIZE);
    demotion.non_voting = 1;
    admin_propose(r, RINGKEEP__COMMAND__OP_MEMBER_NON_VOTING, &demotion, "ending the member's vote",
                  on_demoted);
}

/* -- checks and preparation -- */

static void make_membership(struct admin_request *r)
{
    struct removal *m = r->state;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (query_cluster_now(r->a->store, &row) != ERR_OK) {
        admin_fail(r, ERR_IO,
                   "cannot read this member's store: stop the member and run ringkeep check on its "
                   "directory");
        return;
    }
    const struct core_request q = { .command = CORE_MEMBER_REMOVE,
                                    .handle = r->handle,
                                    .number = m->for_cause ? KEYMGR_RENEW : 0,
                                    .section = { bytes_of(m->member.member_id, ID_SIZE),
                                                 wire_bytes(row->membership) } };
    admin_core(r, &q, "removing the member from the membership list", on_membership);
}

/* Has a leaving member publish its audit head first, since the cluster keeps that head as final. */
static void publish_head(struct admin_request *r)
{
    const struct removal *m = r->state;
    if (m->orderly) {
        admin_audit_refresh(r, &m->member, make_membership);
    } else {
        make_membership(r);
    }
}

/* Whether the removal would leave no majority that acknowledges writes. A standby does not help,
 * because promoting it takes a majority. */
static bool costs_majority(const struct admin_request *r, const struct cluster_member *leaving)
{
    struct cluster_member members[LIMIT_MEMBERS];
    bool others_vote = false;
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    const int before = tolerance_of(members, count);
    for (unsigned i = 0; i < count; i++) {
        if (members[i].raft_id == leaving->raft_id) {
            members[i].vote = REPLICA_SPARE;
        }
        others_vote = others_vote || members[i].vote == REPLICA_VOTER;
    }
    return others_vote && before >= 0 && tolerance_of(members, count) < 0;
}

static const char *refusal_reason(const struct admin_request *r,
                                  const struct removal *m,
                                  enum err *e)
{
    *e = ERR_WRONG_STATE;
    if (m->member.self) {
        return "a member cannot remove itself: run this command on another member (see ringkeep "
               "status)";
    }
    if (!m->member.alive && is_half_of_pair(r, &m->member)) {
        *e = ERR_NO_QUORUM;
        return "the member is one of two voters, so nothing can change without it: start it, or if "
               "it is lost, stop this member and run ringkeep cluster recover";
    }
    if (m->orderly && !m->member.alive) {
        return "the member is not responding: start it, or run ringkeep member delete if it is "
               "lost";
    }
    if (!m->orderly && !m->for_cause && m->member.alive) {
        return "the member is still running: use ringkeep member remove, or stop it first";
    }
    if (m->orderly && costs_majority(r, &m->member)) {
        return "the remaining voters would have no majority: first start or reconnect those that "
               "are down, or "
               "run ringkeep member delete for those that are lost";
    }
    if (admin_find_last_voter(r, &m->member)) {
        *e = ERR_LAST_VOTER;
        return "all other members are non-voting: promote one first";
    }
    return NULL;
}

/* Whether to wait for the leaving member to sign the current membership list. Offline cores and
 * clients may need that signature to trust its successors. */
static bool awaits_signature(const struct admin_request *r, const struct removal *m)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    return m->orderly && m->member.authorized && m->waited_ms < SIGNATURE_TIMEOUT_MS &&

           query_cluster_now(r->a->store, &row) == ERR_OK &&
           history_lacks(wire_bytes(row->history), row->membership_version, m->member.member_id);
}

/* Waits for an earlier join, removal or recovery to finish, since the leader changes the Raft
 * configuration one step at a time. */
static void await_settled(struct admin_request *r)
{
    struct removal *m = r->state;
    enum err e = ERR_OK;
    const char *why = refusal_reason(r, m, &e);
    if (why != NULL) {
        admin_fail(r, e, why);
    } else if (cluster_members_settled(r->a->cluster) && !awaits_signature(r, m)) {
        publish_head(r);
    } else if (m->waited_ms < SETTLE_TIMEOUT_MS) {
        m->waited_ms += SETTLE_POLL_MS;
        admin_later(r, SETTLE_POLL_MS, await_settled);
    } else {
        admin_fail(r, ERR_BUSY,
                   "another member is joining or leaving: try again when ringkeep member list "
                   "shows none joining");
    }
}

/* Resolves the member, and continues if it may be removed. A member that has only just joined gets
 * time for its first status report, so that it is not taken for lost. */
static void find_leaving(struct admin_request *r)
{
    struct removal *m = r->state;
    enum err e = ERR_OK;
    if (!admin_find_member(r, &m->member)) {
        return;
    }
    if (m->orderly && m->member.heard_ms_ago == UINT64_MAX && m->waited_ms < REPORT_TIMEOUT_MS) {
        m->waited_ms += SETTLE_POLL_MS;
        admin_later(r, SETTLE_POLL_MS, find_leaving);
        return;
    }
    m->waited_ms = 0;
    const char *why = refusal_reason(r, m, &e);
    if (why != NULL) {
        admin_fail(r, e, why);
        return;
    }
    backups_loss(r->a, m->member.member_id, m->loss);
    m->next(r);
}

static void begin(struct admin_request *r, bool orderly, void (*next)(struct admin_request *r))
{
    struct removal *m = admin_state(r, sizeof *m, drop_removal);
    if (m != NULL) {
        m->for_cause = orderly && admin_argument(r, "for_cause") != NULL;
        m->orderly = orderly && !m->for_cause;
        m->next = next;
        find_leaving(r);
    }
}

static void act(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, await_settled);
}

static void preview(struct admin_request *r)
{
    const struct removal *m = r->state;
    const char *effect = "its core would keep the SMK";
    if (m->orderly) {
        effect = "its core would erase its keys";
    } else if (m->for_cause) {
        effect = "its core would keep the SMK, and every login and activation would end";
    }
    admin_preview(r, "remove member %s from the cluster; %s. The cluster would lose %s",
                  m->member.name, effect, m->loss);
}

void admin_member_remove(struct admin_request *r)
{
    begin(r, true, act);
}

void admin_member_remove_preview(struct admin_request *r)
{
    begin(r, true, preview);
}

void admin_member_delete(struct admin_request *r)
{
    begin(r, false, act);
}

void admin_member_delete_preview(struct admin_request *r)
{
    begin(r, false, preview);
}
