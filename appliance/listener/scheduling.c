/* SPDX-License-Identifier: Apache-2.0 */
/* Fair scheduling: each client may start the same number of requests per loop iteration, however
 * many connections it has. Further requests wait for the next iteration, and reading pauses until
 * then. Handshakes wait likewise, so that a wave of new clients does not stall the others.
 * Loop thread. */
#include "appliance/listener/internal.h"

#include <stdlib.h>
#include <string.h>

#include "appliance/limits.h"

/* -- per-client quotas -- */

static struct server_share **find(struct server *s, const uint8_t spki_hash[X509_SPKI_HASH])
{
    struct server_share **at = &s->shares[get_u64(spki_hash) % SERVER_SHARES];
    while (*at != NULL && memcmp((*at)->spki_hash, spki_hash, X509_SPKI_HASH) != 0) {
        at = &(*at)->next;
    }
    return at;
}

const struct server_share *server_share_of(const struct server_conn *c)
{
    return *find(c->server, c->spki_hash);
}

enum err server_share_join(struct server_conn *c)
{
    struct server_share **at = find(c->server, c->spki_hash);
    if (*at == NULL) {
        *at = calloc(1, sizeof **at);
        if (*at == NULL) {
            return ERR_NOMEM;
        }
        memcpy((*at)->spki_hash, c->spki_hash, X509_SPKI_HASH);
    }
    c->share = *at;
    c->share->connections++;
    return ERR_OK;
}

void server_share_leave(struct server_conn *c)
{
    struct server_share *share = c->share;
    c->share = NULL;
    if (share != NULL && --share->connections == 0) {
        *find(c->server, share->spki_hash) = share->next;
        free(share);
    }
}

bool server_quota_take(struct server_conn *c)
{
    struct server *s = c->server;
    struct server_share *share = c->share != NULL ? c->share : &c->alone;
    unsigned quota = LIMIT_TURN_REQUESTS / (s->shared > 0 ? s->shared : 1);
    if (quota > LIMIT_TURN_SHARE) {
        quota = LIMIT_TURN_SHARE;
    } else if (quota < LIMIT_TURN_MIN_SHARE) {
        quota = LIMIT_TURN_MIN_SHARE;
    }
    if (share->turn != s->turn) {
        share->turn = s->turn;
        share->taken = 0;
        s->sharing++;
    }
    if (share->taken >= quota) {
        return false;
    }
    share->taken++;
    s->requests++;
    return true;
}

/* A busy member has few iterations, and must still admit the clients of one that has failed. */
bool server_handshake_take(struct server *s)
{
    return s->handshakes++ <= s->served / LIMIT_TURN_HANDSHAKE;
}

/* -- connections deferred to the next loop iteration -- */

static void on_keep_awake(uv_idle_t *idle)
{
    (void)idle; /* an active idle handle keeps the loop from sleeping */
}

void server_defer_input(struct server_conn *c)
{
    struct server *s = c->server;
    if (c->is_later) {
        return;
    }
    c->is_later = true;
    s->later_count++;
    c->later_next = NULL;
    c->later_last = s->later_last;
    *(s->later_last != NULL ? &s->later_last->later_next : &s->later) = c;
    s->later_last = c;
    (void)uv_read_stop(&c->io.stream);
    (void)uv_idle_start(&s->keep_awake, on_keep_awake);
}

void server_cancel_deferral(struct server_conn *c)
{
    struct server *s = c->server;
    if (!c->is_later) {
        return;
    }
    c->is_later = false;
    s->later_count--;
    *(c->later_last != NULL ? &c->later_last->later_next : &s->later) = c->later_next;
    *(c->later_next != NULL ? &c->later_next->later_last : &s->later_last) = c->later_last;
    if (s->later == NULL) {
        (void)uv_idle_stop(&s->keep_awake);
    }
}

/* Renews the quotas and resumes each deferred connection once, even if it is deferred again. */
void server_iteration_begin(struct server *s)
{
    unsigned count = s->later_count;
    s->turn++;
    s->shared = s->sharing;
    s->served = s->requests;
    s->sharing = s->requests = s->handshakes = 0;
    while (count-- > 0 && s->later != NULL) {
        struct server_conn *c = s->later;
        server_cancel_deferral(c);
        server_stream_resume(c);
    }
}
