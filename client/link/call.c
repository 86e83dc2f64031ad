/* SPDX-License-Identifier: Apache-2.0 */
/* Retry and failover: classifies errors and moves a call from member to member. */
#include "client/link/call.h"

#include <stdio.h>
#include <string.h>

#include "base/random.h"
#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/approval.h"
#include "client/link/pool.h"
#include "client/link/session.h"
#include "client/link/staging.h"
#include "client/link/hedge.h"
#include "client/link/virtual.h"

#define MIN_PAUSE_MS 25u
#define MAX_PAUSE_MS 400u
#define REPLY_SHARE 32u /* a write keeps this fraction of its timeout for the last reply */

static _Thread_local uint64_t group_timeout_ms;
static _Thread_local struct {
    const struct ringkeep_client *client; /* only compared, because it may have been closed */
    enum err error;
} last_failure;
static _Thread_local enum client_written written;

uint64_t client_set_group_timeout(uint64_t ms)
{
    const uint64_t before = group_timeout_ms;
    group_timeout_ms = ms;
    return before;
}

enum err client_call_real_only(const struct ringkeep_client *c, const uint8_t *id)
{
    if (!client_is_virtual(c, id)) {
        return ERR_OK;
    }
    client_text_set("an HA group does not offer this operation; run it on the group's keyrings");
    return ERR_UNSUPPORTED;
}

/* -- error classes -- */

/* Whether a healthy member cannot serve just this request. That failover costs no retry budget. */
static bool needs_other_member(enum err e)
{
    return err_failover_of(e) == FAILOVER_OTHER || err_failover_of(e) == FAILOVER_OTHER_AGAIN;
}

static bool is_transient(enum err e)
{
    return err_failover_of(e) == FAILOVER_AGAIN || err_failover_of(e) == FAILOVER_OTHER_AGAIN;
}

bool client_call_is_retryable(enum err e)
{
    return e != ERR_OK && err_failover_of(e) != FAILOVER_STOP;
}

/* Whether the member was not reached. Such an error is less informative than any reply. */
static bool is_transport(enum err e)
{
    return e == ERR_UNREACHABLE || e == ERR_TIMEOUT || e == ERR_TLS;
}

void client_call_evaluate_member(struct ringkeep_client *c, unsigned member, enum err e)
{
    if (e == ERR_TIMEOUT || e == ERR_PROTOCOL || e == ERR_IDENTITY) {
        client_pool_failed(c, member);
    } else if (is_transport(e)) {
        return; /* client/link/mux.c has already updated the pool */
    } else if (client_call_is_retryable(e) && !needs_other_member(e)) {
        client_pool_hold(c, member);
    } else {
        client_pool_worked(c, member);
        c->served_ms = e == ERR_OK ? c->now_ms : c->served_ms;
    }
}

/* -- state carried by replies -- */

void client_call_note(struct ringkeep_client *c, unsigned member, const Ringkeep__Reply *reply)
{
    struct client_member *from = &c->members[member];
    if (reply->has_recovery_epoch && reply->recovery_epoch.len == ID_SIZE) {
        if (c->have_recovery_epoch &&
            memcmp(c->recovery_epoch, reply->recovery_epoch.data, ID_SIZE) != 0) {
            client_reset_epoch(c);
        }
        memcpy(c->recovery_epoch, reply->recovery_epoch.data, ID_SIZE);
        c->have_recovery_epoch = true;
        if (reply->has_index && reply->index > c->index) {
            c->index = reply->index;
        }
    }
    if (reply->has_map_epoch && reply->map_epoch > from->map_reported) {
        from->map_reported = reply->map_epoch;
    }
}

uint64_t client_call_index(struct ringkeep_client *c)
{
    client_lock(c);
    const uint64_t index = c->index;
    client_unlock(c);
    return index;
}

bool client_call_lacks_majority(struct ringkeep_client *c)
{
    client_lock(c);
    const bool lacks = client_current_is_lacking(c);
    client_unlock(c);
    return lacks;
}

/* -- one member ------------------------------------------------------------------------- */

static bool writes(const struct client_call *call)
{
    const struct client_request *r = call->request;
    if (r->staging != NULL && r->type != FRAME_TRANSACTION) {
        return false; /* only the commit takes effect */
    }
    return r->changes || r->write != NULL;
}

static void note_unknown_outcome(struct client_call *call, enum err e)
{
    call->outcome_unknown =
        call->outcome_unknown || (writes(call) && (call->lost || e == ERR_UNKNOWN_OUTCOME));
}

static enum err ask_member(struct client_call *call)
{
    for (;;) {
        enum err e = client_hedge_step(call);
        if (e == CLIENT_WAITS || e == ERR_OK) {
            return e;
        }
        note_unknown_outcome(call, e);
        if (!client_session_again(call, &e)) {
            return e;
        }
        client_hedge_clear(call);
    }
}

static enum err attempt(struct client_call *call)
{
    const struct client_request *r = call->request;
    if (r->attempt == NULL) {
        return ask_member(call);
    }
    call->lost = false;
    TRY(client_try_connect(call, &call->first));
    client_unlock(call->client);
    const enum err e = r->attempt(call, r->arg);
    client_lock(call->client);
    note_unknown_outcome(call, e);
    return e;
}

/* -- failover between members -- */

void client_call_probe_members(struct ringkeep_client *c)
{
    const bool resolves = c->map_is_new && c->resolves_ahead && c->hurried == 0;
    c->map_is_new = false;
    if (resolves) {
        client_pool_resolve_all(c);
    }
    unsigned member = client_pool_due(c);
    if (member == CLIENT_NO_MEMBER) {
        member = client_pool_spare(c);
    }
    if (member != CLIENT_NO_MEMBER) {
        client_mux_probe(c, member);
    }
}

/* Charges the retry budget for an attempt after a failure. Returns false if it is exhausted. */
static bool may_try(struct client_call *call)
{
    struct ringkeep_client *c = call->client;
    if (call->seeking.until_ms != 0) { /* overload is no reason to accept a stale answer */
        return c->now_ms < call->seeking.until_ms;
    }
    if (call->failed == 0) {
        client_budget_request(&c->budget);
        return true;
    }
    return client_budget_retry(&c->budget, c->now_ms);
}

/* The transaction has reserved a place on its connection. */
static bool begin_staged(struct client_call *call, struct client_conn *conn)
{
    if (call->tried == UINT64_MAX) {
        return false;
    }
    call->tried = UINT64_MAX;
    call->has_abandoned = false;
    call->first = (struct client_try){ .begun = true, .member = conn->member, .conn = conn };
    call->client->members[conn->member].outstanding++;
    conn->users++;
    return true;
}

/* Starts an attempt at the best untried member. Returns false if all have been tried. */
static bool begin_next(struct client_call *call)
{
    if (call->request->staging != NULL) {
        return begin_staged(call, call->request->staging->conn);
    }
    uint64_t tried = call->tried | call->avoid;
    unsigned member = client_pool_choose(call->client, &tried);
    if (member == CLIENT_NO_MEMBER) {
        call->avoid = 0;
        member = client_pool_choose(call->client, &call->tried);
    }
    if (member == CLIENT_NO_MEMBER) {
        return false;
    }
    call->tried |= 1ull << member;
    call->has_abandoned = false;
    call->first.begun = true;
    call->first.member = member;
    return true;
}

/* Waiting rarely changes these answers, so members that are down or sealed get a few rounds, not
 * the timeout, and their errors do not replace the answer. */
static bool is_lasting(enum err e)
{
    return e == ERR_PED_INACTIVE || e == ERR_BLOB_FOREIGN;
}

static uint64_t timeout_of(const struct ringkeep_client *c, const struct client_request *r)
{
    if (c->in_group && group_timeout_ms > 0 && r->min_timeout_ms == 0) {
        return group_timeout_ms;
    }
    if (r->timeout_ms > 0) {
        return r->timeout_ms;
    }
    return c->call_ms > r->min_timeout_ms ? c->call_ms : r->min_timeout_ms;
}

/* The time in which further rounds may begin. A write that was sent just before its deadline would
 * turn a definite refusal into an unknown outcome. */
static uint64_t time_for_rounds(const struct client_call *call)
{
    uint64_t from = call->client->now_ms;
    if (writes(call) && !call->outcome_unknown) {
        from += timeout_of(call->client, call->request) / REPLY_SHARE;
    }
    return from < call->deadline_ms ? call->deadline_ms - from : 0;
}

/* Schedules another round after a backoff. Returns false if it cannot help or no time is left. */
static bool pause_call(struct client_call *call)
{
    struct ringkeep_client *c = call->client;
    const uint64_t left = time_for_rounds(call);
    const bool gone = c->in_group && group_timeout_ms > 0 && call->kept == ERR_UNREACHABLE;
    const bool foreign = call->only_tls && c->trust.other_ca; /* no member has a trusted CA */
    const bool refused = (is_lasting(call->kept) || foreign) && call->pause_ms == MAX_PAUSE_MS;
    const bool revoked = c->current.refused && call->kept == ERR_IDENTITY;
    if (gone || refused || revoked || !call->retryable || left < (uint64_t)2 * MIN_PAUSE_MS) {
        return false;
    }
    const uint64_t ms = call->pause_ms < left / 2 ? call->pause_ms : left / 2;
    call->retry_at_ms = c->now_ms + ms + random_u64(random_system()) % (ms / 4 + 1);
    if (2 * call->pause_ms < MAX_PAUSE_MS) {
        call->pause_ms = 2 * call->pause_ms;
    } else {
        call->pause_ms = MAX_PAUSE_MS;
    }
    call->tried = call->request->excluded;
    call->retryable = false;
    call->redials = 0;
    c->counters.retries++;
    return true;
}

/* After a recovery epoch change, drops cached state and restarts the round, once. */
static bool restart_after_epoch_change(struct client_call *call, enum err e)
{
    if (e != ERR_INCARNATION || call->epoch_changed) {
        return false;
    }
    call->epoch_changed = true;
    client_reset_epoch(call->client);
    return true;
}

/* Behind a load balancer, retires the connection to reach another member. True to retry at once. */
static bool redials(struct client_call *call, enum err e)
{
    struct client_conn *conn = call->first.conn;
    if (conn == NULL || !client_call_is_retryable(e) || call->redials == LIMIT_BALANCER_DIALS) {
        return false;
    }
    if (e == ERR_BEHIND && call->client->members[conn->member].balanced) {
        if (conn->session_count == 0) { /* one with sessions may have to serve after all */
            conn->retired = call->client->mux.needs_sweep = true;
        }
        call->redials++;
        return true;
    }
    /* Keep the connection through brief errors: sessions and key authorizations end with it. */
    const bool keeps = is_transport(e) || e == ERR_BUSY || e == ERR_KEY_AUTH_ELSEWHERE ||
                       e == ERR_BLOB_FOREIGN || err_failover_of(e) == FAILOVER_OTHER_AGAIN ||
                       (is_transient(e) && call->failed == 0);
    if (!conn->replaced && (keeps || !call->client->members[conn->member].balanced)) {
        return false;
    }
    conn->retired = call->client->mux.needs_sweep = true;
    call->redials++;
    return conn->replaced || !is_transient(e); /* transient errors wait for the next round */
}

void client_call_keep_text(struct client_call *call, enum err e)
{
    if (call->kept_text != NULL) {
        (void)snprintf(call->kept_text, CLIENT_KEPT_TEXT, "%s", client_text_get());
        call->kept_cause = client_text_states_cause(e);
    }
}

void client_call_restore_text(const struct client_call *call)
{
    if (call->kept_cause) {
        client_text_set("%s", call->kept_text);
    } else if (call->kept_text != NULL && call->kept_text[0] != '\0') {
        client_text_set_foreign(call->kept_text);
    }
}

static void keep_error(struct client_call *call, enum err e)
{
    call->unanswered = call->unanswered || is_transport(e);
    call->only_tls = call->only_tls && e == ERR_TLS;
    if (e == ERR_BEHIND || (call->kept == ERR_IDENTITY && call->client->current.refused)) {
        return;
    }
    /* A sealed member knows less than one that serves. */
    if (e == ERR_SEALED && (is_lasting(call->kept) || call->kept == ERR_NO_QUORUM)) {
        return;
    }
    if (!is_transport(e) || is_transport(call->kept)) {
        call->kept = e;
    }
    if (!is_transport(e)) {
        client_call_keep_text(call, e);
    }
}

/* Whether a transaction's member is worth another round. Otherwise the transaction starts again. */
static bool waits_for_member(const struct client_call *call, enum err e)
{
    const bool brief = e == ERR_LAGGING || e == ERR_APPROVAL_ELSEWHERE;
    return !call->outcome_unknown && (e == ERR_BUSY || (brief && call->pause_ms == MIN_PAUSE_MS));
}

/* Ends the attempt and records its result. Returns true if that result ends the call. */
static bool end_attempt(struct client_call *call, enum err e)
{
    const unsigned member = call->first.member;
    client_call_evaluate_member(call->client, member, e);
    if (e == ERR_BEHIND) {
        client_current_sent_away(call);
    }
    if (redials(call, e)) {
        call->tried &= ~(1ull << member);
    }
    client_try_end(call, &call->first);
    const bool again = restart_after_epoch_change(call, e);
    if (call->request->staging != NULL && !waits_for_member(call, e)) {
        return true;
    }
    if (!again && !client_call_is_retryable(e)) {
        return true;
    }
    if (again) {
        call->tried = call->request->excluded;
    }
    /* A configured endpoint of a former member is not worth another round. */
    const bool former = is_transport(e) && call->client->have_map &&
                        call->client->config.discovery && !call->client->members[member].mapped;
    call->retryable = call->retryable || again || (is_transient(e) && !former);
    keep_error(call, e);
    if (!again && !needs_other_member(e)) {
        call->failed++;
    }
    call->client->counters.failovers++;
    client_debug("member %u: %s", member, err_text(e));
    return false;
}

static enum err give_up(struct client_call *call)
{
    if (call->kept == ERR_SEALED && call->unanswered) {
        client_text_set("a member is sealed (not authorized), and others did not respond in time; "
                        "start them, or have the CO run ringkeep cluster unseal on it");
    } else {
        client_call_restore_text(call);
    }
    client_trust_advise(&call->client->trust);
    if (call->outcome_unknown) {
        return ERR_UNKNOWN_OUTCOME;
    }
    if (call->kept == ERR_PED_INACTIVE && !call->retryable && call->inactive_login != 0 &&
        call->request->keyring_id != NULL) {
        client_session_end_login(call);
        return ERR_LOGIN_REQUIRED;
    }
    return call->kept;
}

/* Returns ERR_OK once a member is chosen, CLIENT_WAITS between rounds, or the final error. */
static enum err choose_member(struct client_call *call)
{
    const struct ringkeep_client *c = call->client;
    if (c->now_ms >= call->retry_at_ms) {
        const bool may = c->now_ms < call->deadline_ms && may_try(call);
        if (may && begin_next(call)) {
            return ERR_OK;
        }
        const bool sent_away = call->seeking.until_ms != 0;
        if (client_current_end_round(call) && c->now_ms < call->deadline_ms) {
            call->tried = call->failed = call->redials = 0;
            if (begin_next(call)) {
                return ERR_OK;
            }
        }
        call->retryable = call->retryable || !may || (sent_away && is_transport(call->kept));
        if (is_transport(call->kept)) {
            client_pool_load_saved(call->client); /* addresses may have changed while idle */
        }
        if (!pause_call(call)) {
            return give_up(call);
        }
    }
    call->wake_ms = call->retry_at_ms;
    return CLIENT_WAITS;
}

static enum err step_alone(struct client_call *call)
{
    for (;;) {
        if (call->login.ended_ms != 0) {
            TRY(client_relogin_step(call));
        }
        if (!call->first.begun && call->authorization.field != NULL) {
            TRY(client_authorization_step(call));
        }
        if (!call->first.begun) {
            TRY(choose_member(call));
        }
        const enum err e = attempt(call);
        if (e == CLIENT_WAITS) {
            return e;
        }
        const bool ends = end_attempt(call, e);
        if ((call->authorization.field != NULL && client_authorization_is_lost(call, e)) || !ends ||
            (e == ERR_LOGIN_REQUIRED && client_relogin_begin(call))) {
            continue;
        }
        REQUIRE(call->request->staging == NULL || !call->outcome_unknown, ERR_UNKNOWN_OUTCOME);
        /* despite ERR_FULL, an earlier attempt may have succeeded */
        REQUIRE(e != ERR_FULL || !call->outcome_unknown, ERR_UNKNOWN_OUTCOME);
        return e;
    }
}

enum err client_call_step(struct client_call *call)
{
    enum err e = ERR_OK;
    if (call->request->combinable != NULL) {
        e = client_combine_step(call, step_alone);
    } else if (call->reseal.running == NULL) {
        e = step_alone(call);
    }
    if (e != CLIENT_WAITS && call->authorization.field != NULL) {
        e = client_authorization_end(call, e);
    }
    if (e != CLIENT_WAITS && call->reseal.asked) {
        e = client_reseal_step(call, e, step_alone);
    }
    return e;
}

enum err client_call_poll(struct client_call *call)
{
    client_waiter_acknowledge(&call->waiter);
    call->wake_ms = call->deadline_ms;
    const enum err e = client_call_step(call);
    if (e != CLIENT_WAITS) {
        client_waiter_acknowledge(&call->waiter); /* a closing connection may have notified it */
    }
    return e;
}

void client_call_begin(struct client_call *call,
                       struct ringkeep_client *c,
                       struct client_request *r)
{
    const uint64_t call_ms = timeout_of(c, r);
    call->client = c;
    call->request = r;
    call->deadline_ms = c->now_ms + call_ms;
    call->tried = r->excluded;
    call->avoid = r->avoid;
    call->retry_at_ms = call->op = 0;
    call->pause_ms = MIN_PAUSE_MS;
    call->failed = call->redials = 0;
    call->inactive_login = 0;
    call->combining = (struct client_combining){ .wanted = true };
    call->login = (struct client_login_use){ 0 };
    call->reseal = (struct client_reseal_use){ 0 };
    client_authorization_begin(call);
    call->kept_cause = call->unanswered = false;
    call->packed = call->retryable = call->epoch_changed = call->lost = call->outcome_unknown =
        false;
    call->kept = ERR_UNREACHABLE;
    call->only_tls = true;
    if (r->request_ms == 0) {
        r->request_ms = call_ms;
    }
    client_current_begin(call);
    c->counters.calls++;
}

void client_call_cancel(struct client_call *call)
{
    client_combine_cancel(call);
    client_waiter_acknowledge(&call->waiter);
    if (call->second.begun) {
        client_try_end(call, &call->second);
    }
    if (call->first.begun) {
        client_try_end(call, &call->first);
    }
    if (call->authorization.field != NULL) {
        (void)client_authorization_end(call, ERR_CANCELLED);
    }
    client_reseal_cancel(call);
}

/* -- blocking calls -- */

static enum err drive(struct client_call *call, enum err (*step)(struct client_call *call))
{
    struct client_sleeper *s = call->waiter.sleeper;
    for (;;) {
        s->starved = false;
        client_waiter_acknowledge(&call->waiter);
        call->wake_ms = call->deadline_ms;
        const enum err e = step(call);
        if (e != CLIENT_WAITS) {
            return e;
        }
        client_mux_wait(call->client, s, call->wake_ms);
    }
}

static enum err run_once(struct ringkeep_client *c, struct client_request *r)
{
    struct client_sleeper sleeper = { .event = -1 };
    char text[CLIENT_KEPT_TEXT];
    struct client_call call = { .waiter.sleeper = &sleeper, .kept_text = text };
    text[0] = '\0';
    client_text_clear();
    client_lock(c);
    client_pool_save(c);
    client_update_clock(c);
    client_call_probe_members(c);
    client_call_begin(&call, c, r);
    const enum err e = drive(&call, client_call_step);
    if (c->renewal.check_due && e == ERR_OK && r->timeout_ms == 0) {
        client_renewal_check(c);
    }
    client_unlock(c);
    return e;
}

enum err client_call_run(struct ringkeep_client *c, struct client_request *r)
{
    TRY(client_call_real_only(c, r->keyring_id));
    uint64_t waited_s = 0;
    r->excluded |= client_approval_excluded(r->keyring_id, r->type);
    TRY(client_staging_divert(c, r));
    enum err e = run_once(c, r);
    while (e == ERR_APPROVAL && client_approval_wait(&waited_s)) {
        message_drop(&r->arena);
        e = run_once(c, r);
    }
    if (e != ERR_OK) {
        last_failure.client = c;
        last_failure.error = e;
    }
    if (r->write != NULL && (r->staging == NULL || r->type == FRAME_TRANSACTION)) {
        if (e == ERR_OK && (r->type != FRAME_TRANSACTION || r->reply->has_committed)) {
            written = CLIENT_WROTE;
        } else if (e == ERR_UNKNOWN_OUTCOME && written == CLIENT_WROTE_NOTHING) {
            written = CLIENT_MAY_HAVE_WRITTEN;
        }
    }
    return client_staging_note(r, e);
}

enum client_written client_call_take_written(void)
{
    const enum client_written before = written;
    written = CLIENT_WROTE_NOTHING;
    return before;
}

bool client_call_failed_last(const struct ringkeep_client *c, enum err e)
{
    return last_failure.client == c && last_failure.error == e;
}

enum err client_call_run_discard(struct ringkeep_client *c, struct client_request *r)
{
    const enum err e = client_call_run(c, r);
    message_drop(&r->arena);
    return e;
}

enum err client_call_ask(struct client_call *call, struct client_request *r)
{
    struct client_request *outer = call->request;
    if (outer->staging != NULL) {
        TRY(client_staging_divert(call->client, r));
        r->excluded = outer->excluded;
    }
    client_lock(call->client);
    client_update_clock(call->client);
    call->request = r;
    if (r->request_ms == 0) {
        r->request_ms = outer->request_ms;
    }
    const enum err e = drive(call, ask_member);
    client_hedge_clear(call);
    call->request = outer;
    client_unlock(call->client);
    TRY(e);
    return client_staging_note(r, e);
}

enum err client_call_exchange(struct client_call *call,
                              unsigned type,
                              const void *message,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out)
{
    struct client_request r = { .type = type, .message = message };
    const enum err e = client_call_ask(call, &r);
    *arena = r.arena;
    *out = r.reply;
    return e;
}

void client_call_break(struct client_call *call)
{
    client_lock(call->client);
    client_mux_break(call->client, call->first.conn, ERR_PROTOCOL);
    client_unlock(call->client);
}

static enum err connect_first(struct client_call *call)
{
    return client_try_connect(call, &call->first);
}

enum err client_call_other(struct client_call *call, uint64_t *tried, struct client_call *out)
{
    struct ringkeep_client *c = call->client;
    enum err e = ERR_UNREACHABLE;
    *tried |= 1ull << call->first.member;
    *out = (struct client_call){ .waiter.sleeper = call->waiter.sleeper,
                                 .client = c,
                                 .request = call->request,
                                 .deadline_ms = call->deadline_ms };
    client_lock(c);
    client_update_clock(c);
    while (e != ERR_OK && e != ERR_NOTFOUND) {
        const unsigned member = client_pool_choose(c, tried);
        const bool last = !client_pool_has_other(c, *tried);
        out->first = (struct client_try){ .begun = member != CLIENT_NO_MEMBER,
                                          .member = member,
                                          .deadline_ms = last ? call->deadline_ms
                                                              : c->now_ms + LIMIT_HEDGE_LAST_MS };
        if (out->first.begun) {
            e = drive(out, connect_first);
        } else {
            e = ERR_NOTFOUND;
        }
        if (e != ERR_OK && out->first.begun) {
            client_call_evaluate_member(c, member, e);
            client_try_end(out, &out->first);
        }
    }
    client_unlock(c);
    return e;
}

void client_call_leave(struct client_call *other)
{
    client_lock(other->client);
    client_try_end(other, &other->first);
    client_unlock(other->client);
}
