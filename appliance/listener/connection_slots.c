/* SPDX-License-Identifier: Apache-2.0 */
/* Enforces connection limits and timeouts so that one client cannot exhaust a listener
 * (docs/internals/load-balancing.md 7). Loop thread. */
#include "appliance/listener/internal.h"

#include "appliance/limits.h"
#include "base/log.h"

void server_log(struct server *s, const char *what, enum err e)
{
    const uint64_t second = clock_mono_ms(s->o.clock) / 1000;
    if (s->log_s != second) {
        s->log_s = second;
        s->log_lines = 0;
    }
    if (s->log_lines++ < LIMIT_REFUSALS_LOGGED) {
        log_security("door", s->o.name, what, err_name(e));
    }
}

/* -- connection lists -- */

void server_list_add(struct server_conn *c, enum server_connection_slot slot)
{
    struct server_list *list = &c->server->lists[slot];
    c->slot = slot;
    c->newer = NULL;
    c->older = list->newest;
    *(list->newest != NULL ? &list->newest->newer : &list->oldest) = c;
    list->newest = c;
    list->count++;
}

void server_list_remove(struct server_conn *c)
{
    struct server_list *list = &c->server->lists[c->slot];
    *(c->newer != NULL ? &c->newer->older : &list->newest) = c->older;
    *(c->older != NULL ? &c->older->newer : &list->oldest) = c->newer;
    list->count--;
}

unsigned server_connections(const struct server *s)
{
    unsigned count = 0;
    for (unsigned slot = 0; slot < SERVER_CONNECTION_SLOTS; slot++) {
        count += s->lists[slot].count;
    }
    return count;
}

/* -- connection limits -- */

/* A real client authenticates within milliseconds, so the oldest unauthenticated connection is the
 * one to close. */
void server_make_space(struct server *s)
{
    const struct server_list *unauthenticated = &s->lists[SLOT_UNKNOWN];
    if (unauthenticated->count > s->o.max_unauthenticated) {
        server_log(s, "too many unauthenticated connections", ERR_FULL);
        server_drop(unauthenticated->oldest);
    }
}

static bool is_idle(const struct server_conn *c, uint64_t now_ms)
{
    return c->held == 0 && !c->is_dirty && !c->is_later && c->partial_ms == 0 &&
           now_ms - c->active_ms >= LIMIT_IDLE_MS;
}

/* The key with the most connections gives one up first, and then the one unused for longest. */
static bool goes_before(const struct server_conn *c, const struct server_conn *other)
{
    if (other == NULL) {
        return true;
    }
    if (c->share->connections != other->share->connections) {
        return c->share->connections > other->share->connections;
    }
    return c->active_ms < other->active_ms;
}

/* Closes an idle connection of this share, or with NULL of any. Returns false if there is none. */
static bool close_idle(struct server *s, const struct server_share *share)
{
    const uint64_t now_ms = clock_mono_ms(s->o.clock);
    struct server_conn *found = NULL;
    if (s->o.may_close == NULL) {
        return false;
    }
    for (struct server_conn *c = s->lists[SLOT_KNOWN].oldest; c != NULL; c = c->newer) {
        if (c->share != NULL && (share == NULL || c->share == share) && is_idle(c, now_ms) &&
            goes_before(c, found) && s->o.may_close(s->o.handlers.arg, c)) {
            found = c;
        }
    }
    if (found != NULL) {
        server_drop(found);
    }
    return found != NULL;
}

static enum err find_slot(struct server_conn *c)
{
    struct server *s = c->server;
    const struct server_share *share = c->tls != NULL ? server_share_of(c) : NULL;
    if (share != NULL && share->connections >= s->o.per_key) {
        c->met = (struct server_limit){ s->o.per_key, true };
    } else if (s->lists[SLOT_KNOWN].count >= s->o.connections) {
        c->met = (struct server_limit){ s->o.connections, false };
    } else {
        return ERR_OK;
    }
    if (close_idle(s, c->met.of_key ? share : NULL)) {
        return ERR_OK;
    }
    server_log(s, c->met.of_key ? "too many connections from one client" : "too many connections",
               ERR_BUSY);
    return ERR_BUSY;
}

struct server_limit server_limit_met(const struct server_conn *c)
{
    return c->met;
}

enum err server_authenticate(struct server_conn *c)
{
    struct server *s = c->server;
    c->met.connections = 0;
    if (c->slot != SLOT_UNKNOWN) {
        return ERR_OK;
    }
    if (c->tls != NULL) {
        TRY(tls_peer_spki_hash(c->tls, c->spki_hash));
    }
    TRY(find_slot(c));
    if (c->tls != NULL) {
        TRY(server_share_join(c));
    }
    c->active_ms = clock_mono_ms(s->o.clock);
    server_list_remove(c);
    server_list_add(c, SLOT_KNOWN);
    c->in.limit = s->o.frame_limit;
    return ERR_OK;
}

/* -- timeouts -- */

/* Returns why the connection has timed out, or NULL if it has not. */
static const char *timeout_reason(const struct server_conn *c, uint64_t now)
{
    if (c->slot == SLOT_UNKNOWN) {
        if (now - c->since_ms > LIMIT_HANDSHAKE_MS) {
            return "the connection did not authenticate in time";
        }
        return NULL;
    }
    if (c->partial_ms != 0 && now - c->partial_ms > LIMIT_FRAME_MS) {
        return "timed out on an incomplete frame";
    }
    if (c->writing && now - c->sending_ms > LIMIT_FRAME_MS) {
        return "the client is not reading its replies";
    }
    return NULL;
}

void server_sweep(struct server *s)
{
    const uint64_t now = clock_mono_ms(s->o.clock);
    for (unsigned slot = 0; slot < SLOT_LEAVING; slot++) {
        struct server_conn *older = NULL;
        for (struct server_conn *c = s->lists[slot].newest; c != NULL; c = older) {
            const char *why = timeout_reason(c, now);
            older = c->older;
            if (why != NULL) {
                server_log(s, why, ERR_TIMEOUT);
                server_drop(c);
            } else {
                server_stream_trim(c);
            }
        }
    }
}
