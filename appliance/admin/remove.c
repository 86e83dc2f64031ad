/* SPDX-License-Identifier: Apache-2.0 */
/* member remove, for cause too, and member delete: the roster with the member's row in state
 * removed is made by this member's core with the PO logged in, and committed; from that commit on
 * the others refuse the member at every door. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/admin/audit_read.h"
#include "appliance/admin/find.h"
#include "appliance/admin/handlers.h"
#include "appliance/admin/preview.h"
#include "appliance/admin/request.h"
#include "base/log.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "appliance/task/wire.h"

/* Cluster version from which every core takes new keys from another while it works. */
#define RENEWS_FROM 2u

struct removal {
    struct cluster_member member;
    bool orderly;
    bool for_cause; /* in wrong hands: not asked, refused at once */
    bool renews;    /* the cores draw new ticket and login keys */
    uint64_t version;
    struct buf membership;
};

static void drop_removal(void *state)
{
    buf_drop(&((struct removal *)state)->membership);
}

/* -- after the core -------------------------------------------------------------------- */

static const char *done_text(const struct removal *m)
{
    if (m->orderly) {
        return "removed from the cluster";
    }
    return m->for_cause ? "removed from the cluster for cause" : "deleted from the cluster";
}

/* What is left to do: nothing takes back from a core what it was given. */
static const char *next_text(const struct removal *m)
{
    if (m->orderly) {
        return "to use that machine again: stop the member there, delete its folders store and "
               "raft, start it; then there: "
               "ringkeep hsm zeroize zeroize; ringkeep init LABEL; ringkeep member join TOKEN, of "
               "ringkeep member invite here";
    }
    if (!m->for_cause) {
        return "its core was not asked and keeps its copy of the SMK, which opens what was stored "
               "until now; nothing takes that back. Where the machine may be in wrong hands: "
               "change the "
               "passwords of the PO, the CO and of the keyrings used there, ending their sessions, "
               "and "
               "make new keys for what must not be known";
    }
    return m->renews
               ? "it is refused at every door, and the cores draw new ticket and login keys "
                 "within seconds: its copies of these open nothing new, every login of before "
                 "ends. What it has it keeps: its copy of the SMK opens what was stored until "
                 "now, keys of keyrings that were used there too. Stop the machine; change the "
                 "passwords of the PO, the CO and of the keyrings used there; make new keys for "
                 "what must not be known. A client that does not trust the new login key is "
                 "registered again"
               : "it is refused at every door and gets no SMK again. What it has it keeps: its "
                 "copy of the SMK and tickets open what was stored until now, keys of keyrings "
                 "that were used there too. Not every member has this release, so the ticket and "
                 "login keys stay as it knows them. Stop the machine; change the passwords of the "
                 "PO, the CO and of the keyrings used there, ending their sessions; make new keys "
                 "for what must not be known. The cluster's SMK stays the same: whoever has that "
                 "copy must get no later backup or disk of a member";
}

static void say_removed(struct admin_request *r)
{
    const struct removal *m = r->state;
    char hex[2 * ID_SIZE + 1];
    log_security("member", hex_from(bytes_of(m->member.member_id, ID_SIZE), hex), done_text(m),
                 "OK");
    admin_text(r, "removed", m->member.name);
    admin_number(r, "roster_version", m->version);
    admin_text(r, "core", m->orderly ? "it erased its keys" : "it may hold the SMK still");
    admin_text(r, "next", next_text(m));
    admin_done(r);
}

static void on_committed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, say_removed);
}

static void commit(struct admin_request *r)
{
    const struct removal *m = r->state;
    Ringkeep__MembershipPut put = RINGKEEP__MEMBERSHIP_PUT__INIT;
    put.membership = wire_data(buf_bytes(&m->membership));
    put.version = m->version;
    admin_propose(r, RINGKEEP__COMMAND__OP_MEMBERSHIP_PUT, &put, "the new roster", on_committed);
}

static void on_retired(void *arg, enum err e, const char *text)
{
    struct admin_request *r = arg;
    char say[256];
    if (e == ERR_OK) {
        commit(r);
        return;
    }
    (void)snprintf(say, sizeof say,
                   "the member did not leave by itself (%s): try again, or stop it and run "
                   "ringkeep member delete",
                   text != NULL ? text : "no answer");
    admin_fail(r, e, say);
}

static void on_membership(struct admin_request *r, const struct core_reply *core)
{
    struct removal *m = r->state;
    m->version = core->number;
    enum err e = buf_append(&m->membership, core->section[CORE_OUT(MEMBER_REMOVE, membership)],
                            LIMIT_MEMBERSHIP);
    if (e == ERR_OK && m->orderly) {
        r->doing = "asking the member to leave";
        e = cluster_retire(r->a->cluster, m->member.raft_id, buf_bytes(&m->membership), on_retired,
                           r);
    } else if (e == ERR_OK) {
        commit(r);
    }
    if (e != ERR_OK) {
        admin_fail(r, e, "the member does not answer: stop it and run ringkeep member delete");
    }
}

/* -- before it ----------------------------------------------------------------------------- */

static void make_membership(struct admin_request *r)
{
    struct removal *m = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    m->renews = m->for_cause && cluster_version(r->a->cluster) >= RENEWS_FROM;
    if (store_view_open(r->a->store, &view) != ERR_OK || query_cluster(view, &row) != ERR_OK) {
        admin_fail(
            r, ERR_IO,
            "this member's store cannot be read: stop it and run ringkeep check on its folder");
        return;
    }
    const struct core_request q = { .command = CORE_MEMBER_REMOVE,
                                    .handle = r->handle,
                                    .number = m->renews ? KEYMGR_RENEW : 0,
                                    .section = { bytes_of(m->member.member_id, ID_SIZE),
                                                 wire_bytes(row->membership) } };
    admin_core(r, &q, "taking the member from the roster", on_membership);
}

/* The cluster keeps the last head of the member's audit log, so it should cover all records. */
static void publish_head(struct admin_request *r)
{
    const struct removal *m = r->state;
    if (m->orderly) {
        admin_audit_refresh(r, &m->member, make_membership);
    } else {
        make_membership(r);
    }
}

static const char *objection(const struct admin_request *r, const struct removal *m, enum err *e)
{
    *e = ERR_WRONG_STATE;
    if (m->member.self) {
        return "a member is removed at another one: ringkeep status lists them";
    }
    if (m->orderly && !m->member.alive) {
        return "it does not answer: start it, or where it is lost run ringkeep member delete";
    }
    if (!m->orderly && !m->for_cause && m->member.alive) {
        return "it answers: run ringkeep member remove, or stop it first";
    }
    if (admin_find_last_voter(r, &m->member)) {
        *e = ERR_LAST_VOTER;
        return "all others are readers: promote one first";
    }
    *e = ERR_BUSY;
    return cluster_members_settled(r->a->cluster)
               ? NULL
               : "another member is joining or leaving: try again when ringkeep member list shows "
                 "no joining one";
}

/* NULL: the request has ended. */
static const struct removal *find_removal(struct admin_request *r, bool orderly)
{
    struct removal *m = admin_state(r, sizeof *m, drop_removal);
    enum err e = ERR_OK;
    if (m == NULL) {
        return NULL;
    }
    m->for_cause = orderly && admin_argument(r, "for_cause") != NULL;
    m->orderly = orderly && !m->for_cause;
    if (!admin_find_member(r, &m->member)) {
        return NULL;
    }
    const char *why = objection(r, m, &e);
    if (why != NULL) {
        admin_fail(r, e, why);
        return NULL;
    }
    return m;
}

static void begin(struct admin_request *r, bool orderly)
{
    if (find_removal(r, orderly) != NULL) {
        admin_act(r, "po", ROLE_PO, publish_head);
    }
}

static void preview(struct admin_request *r, bool orderly)
{
    const struct removal *m = find_removal(r, orderly);
    if (m != NULL) {
        admin_preview(r, "remove member %s from the cluster; %s", m->member.name,
                      m->orderly     ? "its core would erase its keys"
                      : m->for_cause ? "its core would keep the SMK, and every login would end"
                                     : "its core would keep the SMK");
    }
}

void admin_member_remove(struct admin_request *r)
{
    begin(r, true);
}

void admin_member_remove_preview(struct admin_request *r)
{
    preview(r, true);
}

void admin_member_delete(struct admin_request *r)
{
    begin(r, false);
}

void admin_member_delete_preview(struct admin_request *r)
{
    preview(r, false);
}
