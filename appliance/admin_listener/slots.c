/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses which admin connection to close when a new one needs a slot. Loop thread. */
#include "appliance/admin_listener/slots.h"

#include <string.h>

#include "appliance/command/access.h"
#include "appliance/limits.h"
#include "base/log.h"

struct census {
    struct server_conn *conn[LIMIT_ADMIN_CONNECTIONS];
    unsigned count;
};

/* A connection that could be closed. */
struct candidate {
    struct server_conn *conn;
    bool revoked, idle;
    unsigned share; /* connections of its account */
    uint64_t used;
};

static void count_slot(void *arg, struct server_conn *conn)
{
    struct census *c = arg;
    const struct slot *slot = server_user(conn);
    if (slot != NULL && slot->who.refusal == NULL && c->count < LIMIT_ADMIN_CONNECTIONS) {
        c->conn[c->count++] = conn;
    }
}

static unsigned share_of(const struct census *c, const char *account)
{
    unsigned share = 0;
    for (unsigned i = 0; i < c->count; i++) {
        const struct slot *slot = server_user(c->conn[i]);
        if (strcmp(slot->who.account, account) == 0) {
            share++;
        }
    }
    return share;
}

/* Eviction order: revoked first, then idle, then the larger share, then the least recently used. */
static bool evicts_before(const struct candidate *a, const struct candidate *b)
{
    if (a->revoked != b->revoked) {
        return a->revoked;
    }
    if (a->idle != b->idle) {
        return a->idle;
    }
    if (a->share != b->share) {
        return a->share > b->share;
    }
    return a->used < b->used;
}

/* Returns the connection to evict, or NULL. An account at its limit replaces only its own. A valid,
 * busy connection is evicted only for an account that has at least two fewer. */
static struct server_conn *choose_victim(const struct census *c,
                                         struct store *store,
                                         const char *account)
{
    const unsigned own = share_of(c, account);
    struct candidate best = { .conn = NULL };
    for (unsigned i = 0; i < c->count; i++) {
        const struct slot *slot = server_user(c->conn[i]);
        if (own >= LIMIT_ADMIN_SHARE && strcmp(slot->who.account, account) != 0) {
            continue;
        }
        const struct candidate x = { .conn = c->conn[i],
                                     .revoked = access_revoked(store, &slot->who),
                                     .idle = server_held(c->conn[i]) == 0,
                                     .share = share_of(c, slot->who.account),
                                     .used = slot->used };
        const bool may_close = x.revoked || x.idle || x.share > own + 1;
        if (may_close && (best.conn == NULL || evicts_before(&x, &best))) {
            best = x;
        }
    }
    return best.conn;
}

enum err slots_evict_if_needed(struct server *server,
                               struct store *store,
                               const struct admin_who *who)
{
    struct census c = { .count = 0 };
    server_each(server, count_slot, &c);
    const bool has_share = share_of(&c, who->account) >= LIMIT_ADMIN_SHARE;
    if (!has_share && c.count < LIMIT_ADMIN_CONNECTIONS) {
        return ERR_OK;
    }
    /* HTTPS connections are never idle, so an account at its limit may not replace one. */
    struct server_conn *conn = NULL;
    if (!has_share || who->kind != ADMIN_HTTPS) {
        conn = choose_victim(&c, store, who->account);
    }
    if (conn == NULL) {
        log_security("admin", who->account,
                     has_share ? "too many connections of one account" : "too many connections",
                     err_name(ERR_BUSY));
        return ERR_BUSY;
    }
    const struct slot *slot = server_user(conn);
    log_info("admin: closed a connection of %s to admit %s", slot->who.account, who->account);
    server_drop(conn);
    return ERR_OK;
}
