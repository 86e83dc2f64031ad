/* SPDX-License-Identifier: Apache-2.0 */
/* Admits one process for each member, so that a copied machine cannot displace the running original
 * (docs/internals/replication.md 33). Loop thread.
 *
 * It refuses the newcomer in these cases:
 *
 * - The known process is still connected, and has answered within 10 s. The kernel closes the
 *   connections of a process that ends, so a restart does not wait.
 * - The newcomer advertises a new address, and either no dial of the recorded address has failed
 *   yet, or another member still hears the known process.
 * - The newcomer was seen beside the original, which has been silent for less than 30 s. The
 *   original can therefore restart. */
#include <stdio.h>
#include <string.h>

#include "base/address.h"
#include "base/log.h"
#include "cluster/health/internal.h"
#include "peer.pb-c.h"

/* The sender of a hello. */
struct claimant {
    const struct directory_row *row;
    uint64_t run; /* 0 if its Raft has not started */
    const char *address;
    bool elsewhere; /* it advertises another address than its row */
    const struct link *accepted;
};

/* -- the refused processes -- */

static struct duplicates *duplicates_of(struct cluster *c, uint64_t raft_id)
{
    struct peer *p = peer_find(c, raft_id);
    if (raft_id == c->self.raft_id) {
        return &c->health->duplicates;
    }
    return p != NULL ? &p->duplicates : NULL;
}

static struct duplicate *find_refused(struct duplicates *all, uint64_t run)
{
    for (unsigned i = 0; i < LIMIT_DUPLICATES; i++) {
        if (all->refused[i].last_ms != 0 && all->refused[i].run == run) {
            return &all->refused[i];
        }
    }
    return NULL;
}

/* A copy that advertises the original's address is named by the host from which it connects. */
static void locate(const struct claimant *who, char out[LIMIT_ADDRESS])
{
    const char *address = who->address, *port = NULL;
    if (!who->elsewhere && who->accepted != NULL) {
        address = link_address(who->accepted);
        port = strrchr(address, ':');
    }
    const int size = port != NULL ? (int)(port - address) : (int)LIMIT_ADDRESS - 1;
    (void)snprintf(out, LIMIT_ADDRESS, "%.*s", size, address);
}

static struct duplicate *note(struct cluster *c, struct duplicates *all, const struct claimant *who)
{
    struct duplicate *d = find_refused(all, who->run);
    if (d == NULL) {
        d = &all->refused[0];
        for (unsigned i = 1; i < LIMIT_DUPLICATES; i++) {
            if (all->refused[i].last_ms < d->last_ms) {
                d = &all->refused[i];
            }
        }
        *d = (struct duplicate){ .run = who->run, .first_ms = cluster_now_ms(c) };
        locate(who, d->address);
    }
    d->last_ms = cluster_now_ms(c);
    return d;
}

static enum err confirm(struct duplicate *d, const struct directory_row *row, char *why)
{
    char hex[CLUSTER_HEX];
    (void)snprintf(why, LINK_WHY, "refused a copy of %s at %s", row->name, d->address);
    if (!d->confirmed) {
        log_security("peer", cluster_hex(row->member_id, hex), why, err_name(ERR_IDENTITY));
    }
    d->confirmed = true;
    return ERR_EXISTS;
}

/* -- admission -- */

static bool others_hear_original(const struct peer *p, uint64_t run)
{
    for (unsigned i = 0; i < p->c->peer_count; i++) {
        const struct peer_path path = paths_reported(p->c->peers[i], p->row.raft_id);
        if ((path.flags & PATH_CONTACT) != 0 && path.run != 0 && path.run != run) {
            return true;
        }
    }
    return false;
}

/* The kernel closes the connections of a process that ends, so a restart does not wait here. */
static bool original_may_run(struct peer *p, const struct claimant *who)
{
    const uint64_t contact_ms = peer_contact_ms(p);
    const bool answers = p->run != 0 && cluster_is_recent(p->c, contact_ms, LIMIT_ORIGINAL_MS);
    if (who->accepted == NULL) {
        return answers && p->up; /* otherwise the process at the recorded address prevails */
    }
    if (answers && (p->up || p->incoming > 0)) {
        return true;
    }
    const struct duplicate *d = find_refused(&p->duplicates, who->run);
    if (d != NULL && d->confirmed && cluster_is_recent(p->c, contact_ms, LIMIT_TAKEOVER_MS)) {
        return true;
    }
    return who->elsewhere && (!p->absent || others_hear_original(p, who->run));
}

static enum err admit_process(struct peer *p, const struct claimant *who, char *why)
{
    if (original_may_run(p, who)) {
        struct duplicate *d = note(p->c, &p->duplicates, who);
        if (peer_contact_ms(p) > d->first_ms + LIMIT_PING_MS) {
            return confirm(d, who->row, why);
        }
        (void)snprintf(why, LINK_WHY, "this member's previous process may still be running");
        return ERR_BUSY;
    }
    struct duplicate *d = find_refused(&p->duplicates, who->run);
    if (d != NULL) {
        *d = (struct duplicate){ 0 };
    }
    if (p->run != 0) {
        p->c->events->on_replaced(p);
    }
    p->run = who->run;
    p->paths = (struct peer_paths){ 0 };
    return ERR_OK;
}

enum err duplicates_admit(struct cluster *c,
                          const void *hello,
                          const struct link *accepted,
                          char *why)
{
    const Ringkeep__PeerHello *h = hello;
    struct peer *p = peer_find(c, h->raft_id);
    struct claimant who = { .row = directory_by_raft_id(&c->directory, h->raft_id),
                            .run = h->rollback != NULL ? h->rollback->run : 0,
                            .address = h->raft_address,
                            .accepted = accepted };
    (void)snprintf(why, LINK_WHY, "the key belongs to no other member");
    REQUIRE(who.row != NULL, ERR_IDENTITY);
    if (who.address == NULL || !address_is_valid(who.address)) {
        who.address = who.row->peer_address;
    }
    who.elsewhere = strcmp(who.address, who.row->peer_address) != 0;
    if (h->raft_id == c->self.raft_id) {
        REQUIRE(strcmp(who.address, c->peer_address) != 0, ERR_WRONG_STATE);
        return confirm(note(c, &c->health->duplicates, &who), who.row, why);
    }
    REQUIRE(p != NULL, ERR_NOMEM);
    if (who.run != p->run) {
        TRY(admit_process(p, &who, why));
    }
    if (accepted != NULL) {
        p->arrived_ms = cluster_now_ms(c);
    }
    return ERR_OK;
}

/* -- reporting -- */

const char *duplicates_refused(struct cluster *c, uint64_t raft_id)
{
    const struct duplicates *all = duplicates_of(c, raft_id);
    for (unsigned i = 0; all != NULL && i < LIMIT_DUPLICATES; i++) {
        const struct duplicate *d = &all->refused[i];
        if (d->confirmed && cluster_is_recent(c, d->last_ms, LIMIT_DUPLICATE_MS)) {
            return d->address;
        }
    }
    return NULL;
}

void duplicates_heard(struct cluster *c, uint64_t raft_id, const char *address)
{
    struct duplicates *all = duplicates_of(c, raft_id);
    if (all != NULL) {
        all->reported.last_ms = cluster_now_ms(c);
        (void)snprintf(all->reported.address, LIMIT_ADDRESS, "%s", address);
    }
}

void duplicates_fill_member(struct cluster *c, struct cluster_member *m)
{
    const struct duplicates *all = duplicates_of(c, m->raft_id);
    const char *address = duplicates_refused(c, m->raft_id);
    if (address == NULL && all != NULL &&
        cluster_is_recent(c, all->reported.last_ms, CLUSTER_ALIVE_MS)) {
        address = all->reported.address;
    }
    m->network.is_copy = m->self && cluster_is_recent(c, c->refused_ms, LIMIT_DUPLICATE_MS);
    m->network.may_be_copy = m->self && c->may_be_copy;
    if (m->network.is_copy) {
        address = c->peer_address;
    }
    if (address != NULL) {
        (void)snprintf(m->network.duplicate, LIMIT_ADDRESS, "%s", address);
    }
}
