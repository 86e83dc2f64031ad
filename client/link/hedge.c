/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a request's attempt at one member, and a hedged attempt at another if the first is slow. */
#include "client/link/hedge.h"

#include <stdio.h>

#include "base/log.h"
#include "base/minimum.h"
#include "client.pb-c.h"
#include "client/base/denial.h"
#include "client/base/text.h"
#include "client/base/limits.h"
#include "client/link/hello.h"
#include "client/link/pool.h"
#include "client/link/recovered.h"
#include "client/link/session.h"
#include "client/stc/channel.h"
#include "proto/frame.h"
#include "proto/wire.h"

#define MAP_RETRY_MS 250u

/* -- one member --------------------------------------------------------------------------- */

enum err client_try_await(struct client_call *call, struct client_try *t)
{
    struct ringkeep_client *c = call->client;
    if (t->deadline_ms == 0) {
        const uint64_t timeout_ms =
            minimum(client_pool_silence_ms(c, t->member, call->failed), call->request->request_ms);
        t->deadline_ms = minimum(c->now_ms + timeout_ms, call->deadline_ms);
    }
    if (call->seeking.until_ms != 0 && call->request->write == NULL && !call->request->changes) {
        t->deadline_ms = minimum(t->deadline_ms, call->seeking.until_ms);
    }
    if (c->now_ms >= t->deadline_ms) {
        client_text_set("%s: no %s in time", c->members[t->member].address,
                        t->slot.conn == NULL ? "connection" : "answer");
        return ERR_TIMEOUT;
    }
    call->wake_ms = minimum(call->wake_ms, t->deadline_ms);
    return CLIENT_WAITS;
}

/* Requests the member map if the member reported a newer one, at most once per MAP_RETRY_MS. */
static void refresh_map(struct ringkeep_client *c, struct client_conn *conn)
{
    const struct client_member *m = &c->members[conn->member];
    if (m->map_reported > m->map_taken && c->now_ms >= c->map_ask_at_ms) {
        c->map_ask_at_ms = c->now_ms + MAP_RETRY_MS;
        (void)!client_hello_ask(c, conn); /* the attempt itself reports any connection failure */
    }
}

static enum err broken(const struct client_conn *conn)
{
    client_text_set("%s", conn->why);
    return conn->error;
}

/* After a timeout the connection keeps opening in the background, for a later call to use. */
enum err client_try_connect(struct client_call *call, struct client_try *t)
{
    struct ringkeep_client *c = call->client;
    if (t->conn == NULL && call->seeking.until_ms != 0 && call->redials > 0 &&
        c->members[t->member].behind_until_ms != 0) {
        t->conn = client_mux_take_new(c, t->member); /* a load balancer may choose another member */
    }
    if (t->conn == NULL) {
        const enum err e = client_mux_take(c, t->member, call->packed, &t->conn);
        if (e != ERR_OK && e != CLIENT_WAITS) {
            return e;
        }
    }
    if (t->conn != NULL && t->conn->broken) {
        return broken(t->conn);
    }
    if (t->conn == NULL || !t->conn->ready) {
        client_waiter_set_starved(&call->waiter);
        return client_try_await(call, t);
    }
    if (!t->connected) {
        t->connected = true;
        t->deadline_ms = 0;
        refresh_map(c, t->conn);
    }
    return ERR_OK;
}

/* Logs the result with the request number, which the member's and the core's logs also show. */
static enum err log_result(const struct client_call *call, const struct client_try *t, enum err e)
{
    const struct ringkeep_client *c = call->client;
    char first[40] = "";
    if (!c->debugs || e == CLIENT_WAITS) {
        return e;
    }
    if (t->slot.number != call->op) {
        (void)snprintf(first, sizeof(first), " first=" LOG_OPERATION, call->op);
    }
    client_debug("op=" LOG_OPERATION "%s %s at %s: %s", t->slot.number, first,
                 frame_name(t->slot.type), c->members[t->member].address,
                 e == ERR_OK ? "done" : err_text(e));
    return e;
}

enum err client_try_ask(struct client_call *call,
                        struct client_try *t,
                        unsigned type,
                        const void *message)
{
    struct client_slot *slot = &t->slot;
    if (slot->conn == NULL) {
        slot->waiter = &call->waiter;
        slot->session = t->session.number;
        slot->flags = client_current_flags(call, type);
        TRY(client_mux_send(call->client, t->conn, type, message, slot));
        if (call->op == 0) {
            call->op = slot->number;
        }
    }
    if (!slot->done) {
        return log_result(call, t, client_try_await(call, t));
    }
    if (slot->error != ERR_OK) {
        client_text_set("%s", t->conn->why);
        return log_result(call, t, slot->error);
    }
    const enum err e =
        client_recovered_check(call->client, t->conn, wire_bytes(slot->reply->recovery_epoch));
    if (e != ERR_OK) { /* the connection is older than the news of the recovery */
        t->conn->retired = call->client->mux.needs_sweep = true;
        client_text_set("%s", t->conn->why);
        return log_result(call, t, e);
    }
    client_call_note(call->client, t->member, slot->reply);
    client_current_note(call->client, slot);
    if (slot->reply->error == ERR_APPROVAL || slot->reply->error == ERR_APPROVAL_ELSEWHERE) {
        call->request->repeatable = false; /* an abandoned hedge could spend the approval */
        call->second_at_ms = UINT64_MAX;
    }
    if (slot->reply->error == ERR_OK || slot->reply->text == NULL) {
        client_text_clear(); /* discard any error text from another member */
    } else if (!client_text_set_denial(err_from_wire(slot->reply->error), slot->reply->denial)) {
        client_text_set_foreign(slot->reply->text);
    }
    return log_result(call, t, err_from_wire(slot->reply->error));
}

/* A follower costs a member about half as much as a call of its own. */
static unsigned load_of(unsigned followers)
{
    return followers / 2;
}

void client_try_set_followers(struct client_call *call, unsigned count)
{
    struct client_member *m = &call->client->members[call->first.member];
    m->outstanding = m->outstanding - load_of(call->first.followers) + load_of(count);
    call->first.followers = count;
}

void client_try_end(struct client_call *call, struct client_try *t)
{
    client_session_leave(call->client, t);
    if (t->conn != NULL) {
        client_mux_release(call->client, t->conn);
    }
    call->client->members[t->member].outstanding -= load_of(t->followers);
    client_pool_release(call->client, t->member);
    *t = (struct client_try){ 0 };
}

/* -- the request ---------------------------------------------------------------------------- */

/* Returns the minimum delay before hedging, or 0 for no hedging. Only repeatable requests and
 * writes, which their request id deduplicates, may be sent twice. */
static uint64_t min_hedge_delay_ms(const struct client_request *r)
{
    if (r->prepare != NULL || r->staging != NULL || r->min_timeout_ms > 0) {
        return 0; /* the request is prepared for one core, or is slow at every member */
    }
    if (r->write != NULL) {
        return LIMIT_HEDGE_WRITE_MS;
    }
    if (r->repeatable) {
        return LIMIT_HEDGE_MS;
    }
    return 0;
}

/* A write keeps its first base index unless the recovery epoch changed. The new history contains
 * nothing of this write, unless an earlier attempt's outcome is unknown. */
static void set_base_index(const struct client_call *call, struct client_request *r)
{
    const bool cut = call->epoch_changed && !call->outcome_unknown && !r->rebased;
    if (r->write != NULL && (r->write->base_index == 0 || cut)) {
        r->write->base_index = call->client->index;
        r->rebased = r->rebased || cut;
    }
}

static enum err prepare(struct client_call *call, struct client_request *r)
{
    if (r->prepare == NULL) {
        return ERR_OK;
    }
    client_unlock(call->client);
    const enum err e = r->prepare(call, r->arg);
    client_lock(call->client);
    return e;
}

/* Fills in the message's session and indexes, and sets the attempt's deadline. The first attempt
 * gets the full request timeout and schedules the hedge; a hedged attempt gets second_ms. */
static void fill(struct client_call *call, struct client_try *t, struct client_request *r)
{
    const struct ringkeep_client *c = call->client;
    const bool first = t == &call->first;
    set_base_index(call, r);
    if (r->keyring_id != NULL) {
        *r->session = t->session.number;
    }
    if (r->min_index != NULL) {
        *r->min_index = c->index;
        *r->has_min_index = c->index != 0;
    }
    r->sent++;
    t->sent_us = c->now_us;
    t->deadline_ms =
        minimum(c->now_ms + (first ? r->request_ms : call->second_ms), call->deadline_ms);
    if (first) {
        const uint64_t min_delay_ms = min_hedge_delay_ms(r);
        uint64_t delay_ms = 0;
        if (min_delay_ms != 0) {
            delay_ms = client_pool_hedge_delay_ms(c, t->member);
        }
        call->second_ms = delay_ms < min_delay_ms ? min_delay_ms : delay_ms;
        if (min_delay_ms == 0) {
            call->second_at_ms = UINT64_MAX;
        } else {
            call->second_at_ms = c->now_ms + call->second_ms;
        }
        call->hedge_tried = 1ull << t->member | call->avoid | r->excluded;
        call->rounds = 0;
    }
}

static enum err ask(struct client_call *call, struct client_try *t)
{
    const struct client_request *r = call->request;
    /* A refresh carries only a sealed ticket, and never uses the channel. */
    if (call->client->config.stc && r->keyring_id != NULL && r->type != FRAME_REFRESH) {
        return client_stc_ask(call, t);
    }
    return client_try_ask(call, t, r->type, r->message);
}

static enum err advance(struct client_call *call, struct client_try *t)
{
    struct client_request *r = call->request;
    if (!t->sent) {
        TRY(client_try_connect(call, t));
        if (r->keyring_id != NULL) {
            TRY(client_session_enter(call, t));
        }
        TRY(prepare(call, r));
        if (r->type == 0) {
            return ERR_OK;
        }
        fill(call, t, r);
    }
    enum err e;
    if (!t->sent && call->client->has_reseals) {
        e = client_reseal_send(call, t, ask);
    } else {
        e = ask(call, t);
    }
    t->sent = t->slot.conn != NULL;
    return e;
}

static void advance_if_active(struct client_call *call, struct client_try *t)
{
    if (t->begun && !t->finished) {
        t->error = advance(call, t);
        t->finished = t->error != CLIENT_WAITS;
    }
}

static bool is_answered(const struct client_try *t)
{
    return t->sent && t->slot.done && t->slot.error == ERR_OK;
}

static bool is_final(const struct client_try *t)
{
    return is_answered(t) && t->finished && !client_call_is_retryable(t->error);
}

/* -- the hedged attempt -- */

static bool may_hedge(const struct client_call *call)
{
    struct ringkeep_client *c = call->client;
    const bool may = client_budget_hedge(&c->budget, client_combine_count(call));
    if (may) {
        c->counters.hedges++;
    }
    return may;
}

/* Starts a hedged attempt at the next best member. The first round skips members that are down. */
static bool begin_second(struct client_call *call)
{
    struct ringkeep_client *c = call->client;
    unsigned member = CLIENT_NO_MEMBER;
    if (call->rounds > 0 || client_pool_has_other(c, call->hedge_tried)) {
        member = client_pool_choose(c, &call->hedge_tried);
    }
    if (member != CLIENT_NO_MEMBER && !may_hedge(call)) {
        client_pool_release(c, member);
        member = CLIENT_NO_MEMBER;
    }
    if (member == CLIENT_NO_MEMBER) {
        call->rounds++;
        call->hedge_tried = 1ull << call->first.member | call->request->excluded;
        call->second_at_ms = c->now_ms + LIMIT_HEDGE_LAST_MS;
        return false;
    }
    client_debug("sending a hedged request to member %u", member);
    call->second = (struct client_try){ .begun = true, .member = member };
    return true;
}

/* Drops a hedged attempt that is also silent or cannot serve, so that the next can start. */
static void drop_second(struct client_call *call)
{
    struct client_try *two = &call->second;
    if (two->sent && !two->slot.done) {
        call->has_abandoned = true;
        call->second_ms *= 2; /* back off, in case the request is slow at every member */
    }
    client_call_evaluate_member(call->client, two->member, two->error);
    client_try_end(call, two);
}

static void advance_hedge(struct client_call *call)
{
    const struct client_try *one = &call->first, *two = &call->second;
    for (;;) {
        if (!two->begun &&
            (one->finished || call->client->now_ms < call->second_at_ms || !begin_second(call))) {
            call->wake_ms = minimum(call->wake_ms, call->second_at_ms);
            return;
        }
        advance_if_active(call, &call->second);
        if (!two->finished || one->finished || is_final(two)) {
            return;
        }
        drop_second(call);
    }
}

/* Unless the first attempt has a final reply, the hedge wins with a final reply, or with any reply
 * once the first has ended. */
static bool second_wins(const struct client_call *call)
{
    const struct client_try *one = &call->first, *two = &call->second;
    return !is_final(one) && (is_final(two) || (one->finished && is_answered(two)));
}

/* Ends the first attempt, and makes the hedged attempt the first. */
static void promote_hedge(struct client_call *call)
{
    struct ringkeep_client *c = call->client;
    struct client_try *one = &call->first;
    client_pool_record_latency(c, one->member, c->now_us - one->sent_us);
    if (!one->finished) {
        call->has_abandoned = true;
        client_pool_failed(c, one->member); /* until client/link/mux.c sees its late reply */
    }
    client_try_end(call, one);
    *one = call->second;
    call->second = (struct client_try){ 0 };
}

static void drop_reply(struct client_request *r)
{
    message_drop(&r->arena);
    r->reply = NULL;
}

/* Moves the winning attempt's reply into the request, and abandons the other attempt. */
static enum err take_winner(struct client_call *call)
{
    struct client_request *r = call->request;
    struct client_try *one = &call->first, *two = &call->second;
    if (two->begun && second_wins(call)) {
        promote_hedge(call);
    } else if (two->begun) {
        call->has_abandoned = call->has_abandoned || (two->sent && !two->slot.done);
        client_try_end(call, two);
    }
    const bool answered = is_answered(one);
    if (answered && call->second_at_ms != UINT64_MAX) {
        client_pool_record_latency(call->client, one->member, call->client->now_us - one->sent_us);
        call->client->members[one->member].requests += one->followers;
    }
    call->lost = call->has_abandoned || !answered;
    drop_reply(r); /* from an earlier attempt */
    r->serial = one->session.serial;
    r->member = one->member;
    r->arena = one->slot.arena;
    r->reply = one->slot.reply;
    one->slot.arena = NULL;
    if (answered && r->reply != NULL && r->reply->has_reseal_under) {
        client_reseal_note(call, one->error);
    }
    return one->error;
}

enum err client_hedge_step(struct client_call *call)
{
    struct client_try *one = &call->first;
    const struct client_try *two = &call->second;
    advance_if_active(call, one);
    if (!one->sent) {
        drop_reply(call->request);
        call->lost = false; /* nothing of the request itself was sent */
        return one->error;
    }
    const bool final = is_final(one);
    if (!final) {
        advance_hedge(call);
    }
    const bool late = one->finished && !one->slot.done; /* the request timed out */
    const bool over = one->finished && (!two->begun || two->finished);
    if (final || late || over || is_final(two)) {
        return take_winner(call);
    }
    return CLIENT_WAITS;
}

void client_hedge_clear(struct client_call *call)
{
    struct client_try *t = &call->first;
    client_session_leave(call->client, t);
    t->sent = t->finished = call->has_abandoned = false;
    t->deadline_ms = 0;
}

/* -- steps on behalf of a call whose owner waits -- */

/* With a ready connection, this neither blocks nor releases the lock. */
static void send_for_owner(struct client_call *call)
{
    advance_if_active(call, &call->first);
    if (!call->first.sent) {
        client_waiter_notify(call->client, &call->waiter, NULL);
    }
}

void client_hedge_replace(struct client_call *call)
{
    if (call->first.slot.done) {
        return; /* the connection has failed */
    }
    client_mux_withdraw(&call->first.slot);
    client_hedge_clear(call);
    call->op = 0;
    send_for_owner(call);
}

void client_hedge_send_beside(struct client_call *call, const struct client_try *other)
{
    if (client_mux_take_this(other->conn)) {
        call->client->members[other->member].outstanding++;
        call->tried |= 1ull << other->member;
        call->first =
            (struct client_try){ .begun = true, .member = other->member, .conn = other->conn };
    }
    send_for_owner(call);
}
