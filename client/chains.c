/* SPDX-License-Identifier: Apache-2.0 */
/* Steps one ordinary call per chain, so that each request has its own retries and failover. */
#include "client/chains.h"

#include <stdlib.h>

#include "client/base/text.h"

struct chain {
    struct client_call call;
    struct client_request request;
    bool in_flight, ended;
};

struct run {
    struct ringkeep_client *client;
    struct client_sleeper sleeper;
    struct chain *chains;
    unsigned count;
    client_chain_cb cb;
    void *arg;
};

static enum err begin_next(struct run *r, unsigned i)
{
    struct chain *x = &r->chains[i];
    struct client_request next = { 0 };
    client_unlock(r->client);
    const enum err e = r->cb(r->arg, i, x->request.reply, &next);
    message_drop(&x->request.arena);
    client_lock(r->client);
    x->request = next;
    x->ended = e != ERR_OK || next.message == NULL;
    x->in_flight = !x->ended;
    if (x->in_flight) {
        client_update_clock(r->client);
        client_call_probe_members(r->client);
        x->call.waiter.sleeper = &r->sleeper;
        client_call_begin(&x->call, r->client, &x->request);
    }
    return e;
}

static enum err step(struct chain *x)
{
    const enum err e = client_call_poll(&x->call);
    x->in_flight = e == CLIENT_WAITS;
    return e;
}

/* Advances each chain until it waits or ends, and lowers *wake_ms to the earliest timer. */
static enum err advance(struct run *r, uint64_t *wake_ms)
{
    r->sleeper.starved = false;
    for (unsigned i = 0; i < r->count; i++) {
        struct chain *x = &r->chains[i];
        enum err e = ERR_OK;
        while (e == ERR_OK && !x->ended) {
            if (x->in_flight) {
                e = step(x);
            } else {
                e = begin_next(r, i);
            }
        }
        if (e != CLIENT_WAITS) {
            TRY(e);
        }
        if (x->in_flight && x->call.wake_ms < *wake_ms) {
            *wake_ms = x->call.wake_ms;
        }
    }
    return ERR_OK;
}

static enum err drive(struct run *r)
{
    for (;;) {
        uint64_t wake_ms = UINT64_MAX;
        TRY(advance(r, &wake_ms));
        if (wake_ms == UINT64_MAX) {
            return ERR_OK;
        }
        /* Limit the wait, because no wakeup arrives for a connection that became free while a
         * callback ran. */
        const uint64_t soon_ms = r->client->now_ms + LIMIT_HEDGE_MS;
        client_mux_wait(r->client, &r->sleeper, wake_ms < soon_ms ? wake_ms : soon_ms);
    }
}

enum err client_chains_run(struct ringkeep_client *c, unsigned count, client_chain_cb cb, void *arg)
{
    struct run r = { c, { .event = -1 }, calloc(count, sizeof *r.chains), count, cb, arg };
    if (r.chains == NULL) {
        return ERR_NOMEM;
    }
    client_text_clear();
    client_lock(c);
    const enum err e = drive(&r);
    for (unsigned i = 0; i < count; i++) {
        if (r.chains[i].in_flight) {
            client_call_cancel(&r.chains[i].call);
        }
        message_drop(&r.chains[i].request.arena);
    }
    client_mux_flush(c);
    client_unlock(c);
    free(r.chains);
    return e;
}
