/* SPDX-License-Identifier: Apache-2.0 */
/* Exchanges rollback detection data. In each hello and once a second, members report their own log
 * position and what they know of the others', so that any member can detect a peer whose disk was
 * rolled back (docs/internals/replication.md 12). The replica acts on the result. Loop thread. */

#include "base/log.h"
#include "base/repair.h"
#include "cluster/link/internal.h"
#include "peer.pb-c.h"

/* -- sending -- */

static void put(uint64_t raft_id, const struct rollback_claim *from, Ringkeep__PeerRollback *to)
{
    *to = (Ringkeep__PeerRollback)RINGKEEP__PEER_ROLLBACK__INIT;
    to->raft_id = raft_id;
    to->run = from->run;
    to->term = from->term;
    to->vote = from->vote;
    to->last_term = from->stored.term;
    to->last_index = from->stored.index;
    to->cut_term = from->truncation.term;
    to->cut_index = from->truncation.index;
}

static Ringkeep__PeerRollback *put_self(struct cluster *c)
{
    static _Thread_local Ringkeep__PeerRollback self;
    struct rollback_claim claim;
    if (c->replica == NULL) {
        return NULL;
    }
    replica_claim(c->replica, &claim);
    if (claim.run == 0) {
        return NULL; /* Raft has not started yet */
    }
    put(c->self.raft_id, &claim, &self);
    return &self;
}

static bool put_known(struct cluster *c, uint64_t raft_id, Ringkeep__PeerRollback *to)
{
    struct rollback_claim known;
    if (c->replica == NULL || !replica_known(c->replica, raft_id, &known)) {
        return false;
    }
    put(raft_id, &known, to);
    return true;
}

void rollback_sync_fill_hello(struct cluster *c, uint64_t to_raft_id, void *hello)
{
    static _Thread_local Ringkeep__PeerRollback known;
    Ringkeep__PeerHello *h = hello;
    h->rollback = put_self(c);
    h->known = put_known(c, to_raft_id, &known) ? &known : NULL;
}

void rollback_sync_fill_status(struct cluster *c, void *status)
{
    static _Thread_local Ringkeep__PeerRollback known[LIMIT_MEMBERS], *list[LIMIT_MEMBERS];
    Ringkeep__PeerStatus *s = status;
    s->rollback = put_self(c);
    s->known = list;
    s->n_known = 0;
    for (unsigned i = 0; i < c->directory.count; i++) {
        const uint64_t raft_id = c->directory.row[i].raft_id;
        if (raft_id != c->self.raft_id && put_known(c, raft_id, &known[s->n_known])) {
            list[s->n_known] = &known[s->n_known];
            s->n_known++;
        }
    }
    s->has_quarantine = 1;
    s->quarantine = (uint32_t)rollback_sync_quarantine(c, c->self.raft_id, &s->until_index);
    s->has_until_index = 1;
}

/* -- receiving -- */

static void get(const Ringkeep__PeerRollback *from, struct rollback_claim *to)
{
    *to = (struct rollback_claim){ .run = from->run,
                                   .term = from->term,
                                   .vote = from->vote,
                                   .stored = { from->last_term, from->last_index },
                                   .truncation = { from->cut_term, from->cut_index } };
}

/* Processes a member's claim about its own log. `rollback` is NULL if its Raft has not started
 * yet. */
static void handle_claim(struct cluster *c,
                         const struct directory_row *row,
                         const Ringkeep__PeerRollback *rollback)
{
    struct rollback_claim claim;
    char hex[CLUSTER_HEX];
    uint64_t until = 0;
    if (c->replica == NULL || rollback == NULL || rollback->raft_id != row->raft_id) {
        return;
    }
    get(rollback, &claim);
    const enum rollback_event news = replica_heard(c->replica, row->raft_id, &claim);
    if (news == ROLLBACK_DETECTED) {
        (void)rollback_sync_quarantine(c, row->raft_id, &until);
        log_security("peer", cluster_hex(row->member_id, hex),
                     "rollback detected: its disk is an older copy or lost the end of its log; its "
                     "votes do not count until it has caught up",
                     err_name(ERR_CORRUPT));
        log_warn("rollback detected on member %s: it has stored %llu and must reach %llu before it "
                 "votes again, in a later term; check its disk",
                 row->name, (unsigned long long)claim.stored.index, (unsigned long long)until);
    } else if (news == ROLLBACK_OVER) {
        log_info("member %s has caught up after its rollback: its votes count again", row->name);
    }
}

static void handle_report(struct cluster *c,
                          const struct directory_row *from,
                          const Ringkeep__PeerRollback *known)
{
    struct rollback_claim highest;
    uint64_t until = 0;
    if (c->replica == NULL || known == NULL || known->raft_id == 0) {
        return;
    }
    get(known, &highest);
    const bool knew =
        rollback_sync_quarantine(c, c->self.raft_id, &until) == REPLICA_ROLLBACK_BEHIND;
    if (replica_reported(c->replica, from->raft_id, known->raft_id, &highest) ==
        ROLLBACK_DETECTED) {
        log_error("rollback detected on this member: %s has seen it with entry %llu in term %llu; "
                  "it accepts entries, and votes again in a later term once it has caught up; "
                  "check whether its disk was restored or is faulty",
                  from->name, (unsigned long long)highest.stored.index,
                  (unsigned long long)highest.term);
        if (!knew) {
            repair_note(REPAIR_LOG, "raft: the log or vote is older than %s has seen it",
                        from->name);
        }
    }
}

void rollback_sync_hello(struct cluster *c, const struct directory_row *from, const void *hello)
{
    const Ringkeep__PeerHello *h = hello;
    handle_claim(c, from, h->rollback);
    if (h->known != NULL && h->known->raft_id == c->self.raft_id) {
        handle_report(c, from, h->known);
    }
}

void rollback_sync_status(struct cluster *c, struct peer *from, const void *status)
{
    const Ringkeep__PeerStatus *s = status;
    handle_claim(c, &from->row, s->rollback);
    for (size_t i = 0; i < s->n_known && i < LIMIT_MEMBERS; i++) {
        if (directory_by_raft_id(&c->directory, s->known[i]->raft_id) != NULL) {
            handle_report(c, &from->row, s->known[i]);
        }
    }
    uint64_t until = 0;
    if (s->quarantine == REPLICA_ROLLBACK_BEHIND && from->rollback != REPLICA_ROLLBACK_BEHIND &&
        rollback_sync_quarantine(c, from->row.raft_id, &until) == REPLICA_ROLLBACK_NONE) {
        log_warn("rollback detected on member %s: it reports the loss of its log or vote, and does "
                 "not vote until it has caught up; check its disk",
                 from->row.name);
    }
    if (s->quarantine > REPLICA_ROLLBACK_CAUGHT_UP) {
        from->rollback = REPLICA_ROLLBACK_NONE;
    } else {
        from->rollback = (enum replica_rollback)s->quarantine;
    }
    from->rollback_until = s->until_index;
}

enum replica_rollback rollback_sync_quarantine(struct cluster *c, uint64_t raft_id, uint64_t *until)
{
    struct rollback_point point = { 0, 0 };
    enum replica_rollback rollback = REPLICA_ROLLBACK_NONE;
    if (c->replica != NULL) {
        rollback = replica_rollback(c->replica, raft_id, &point);
    }
    *until = point.index;
    return rollback;
}
