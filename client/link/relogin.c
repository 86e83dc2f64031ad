/* SPDX-License-Identifier: Apache-2.0 */
/* One call logs in for all that wait, so an outdated password costs a process one attempt. */
#include "client/link/relogin.h"

#include "base/clock.h"
#include "base/os/os.h"
#include "base/random.h"
#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/agent.h"
#include "client/link/call.h"

/* The calls that a source's `permit` makes must not wait for the login that it precedes. */
static _Thread_local bool in_permit;

enum login_action client_relogin_event(struct ringkeep_client *c,
                                       struct client_login *login,
                                       enum login_event event)
{
    struct client_relogin *r = &login->relogin;
    const enum login_action action = login_next(&r->machine, event, c->now_ms);
    if (action == DO_DROP_TICKET) {
        client_agent_end(&login->agent);
        buf_drop(&login->ticket);
    } else if (action == DO_DROP_PASSWORD) {
        secret_drop(&r->password);
    } else if (action == DO_DROP_BOTH) {
        const struct login_machine machine = r->machine;
        client_login_forget(login);
        r->machine = machine;
    }
    return action;
}

static enum err store(struct secret *kept, struct bytes password)
{
    secret_drop(kept);
    TRY(secret_copy(kept, password));
    /* A forked child inherits the pool of secrets without its memory locks. */
    if (!os_pages_lock(kept->data, kept->size)) {
        client_debug("cannot lock the kept password in memory: raise RLIMIT_MEMLOCK");
    }
    return ERR_OK;
}

void client_relogin_keep(struct client_relogin *r, struct bytes password)
{
    r->rotation.known = false;
    if (r->machine.source != SOURCE_NONE && r->machine.source != SOURCE_FILE &&
        store(&r->password, password) != ERR_OK) {
        r->machine.source = SOURCE_NONE;
    }
}

enum err client_relogin_accept(struct ringkeep_client *c, struct client_keyring *k, bool may_keep)
{
    struct client_relogin *r = &k->login.relogin;
    const enum login_event event = may_keep ? ON_ACCEPTANCE : ON_SOLE_ACCEPTANCE;
    REQUIRE(client_relogin_event(c, &k->login, event) != DO_DROP_BOTH, ERR_POLICY);
    /* A group or a gateway outlasts a restore of its keyring, which brings older objects back. */
    if (r->count++ > 0 && !c->config.relogin) {
        stc_known_drop(&k->login.known);
        client_catalogue_drop(k->catalogue);
        k->catalogue = NULL;
    }
    if (r->machine.source == SOURCE_FILE) {
        secret_drop(&r->password);
    }
    k->login.serial = r->id;
    r->wrong_at = 0;
    r->refused = false;
    return ERR_OK;
}

/* -- presenting the password -- */

static void presentation_drop(struct client_presentation *p)
{
    secret_drop(&p->password);
    secret_drop(&p->ts);
}

/* Without the lock. p->password begins as a copy of the login's, and *wrong_at belongs to it. */
static enum err send_password(struct ringkeep_client *c,
                              const struct client_relogin *r,
                              struct client_presentation *p,
                              uint64_t *wrong_at)
{
    uint64_t version = 0;
    if (r->machine.source == SOURCE_FILE) {
        SECRET_SCOPED current = { 0 };
        TRY(r->source.file->read(r->source.file->arg, &current));
        if (!secret_equal(secret_bytes(&current), secret_bytes(&p->password))) {
            secret_drop(&p->password);
            p->password = secret_take(&current);
            *wrong_at = 0;
        }
    }
    if (r->source.permit != NULL) {
        in_permit = true;
        const enum err permitted = r->source.permit(r->source.arg, p->role, &version);
        in_permit = false;
        TRY(permitted);
    }
    REQUIRE(*wrong_at != version + 1, ERR_PIN_INCORRECT);
    const enum err e = r->run(c, p);
    client_debug("logging in again: %s", e == ERR_OK ? "done" : err_text(e));
    if (e == ERR_PIN_INCORRECT) {
        *wrong_at = version + 1;
    }
    return e;
}

/* Releases the lock meanwhile, and remembers a wrong password. */
static enum err attempt(struct ringkeep_client *c, struct client_keyring *k, uint64_t timeout_ms)
{
    struct client_relogin *r = &k->login.relogin;
    const struct client_relogin before = *r;
    uint64_t wrong_at = r->wrong_at;
    __attribute__((cleanup(presentation_drop))) struct client_presentation p = {
        .keyring = k, .id = r->id, .timeout_ms = timeout_ms, .role = k->login.role
    };
    p.rotation = r->rotation;
    if (r->password.size > 0) {
        TRY(secret_copy(&p.password, secret_bytes(&r->password)));
    }
    if (k->login.serial != 0) {
        TRY(secret_copy(&p.ts, bytes_of(k->login.ts, ENVELOPE_TS)));
    }
    client_unlock(c);
    const enum err e = send_password(c, &before, &p, &wrong_at);
    client_lock(c);
    if (e == ERR_PIN_INCORRECT && r->id == p.id && wrong_at != 0) {
        r->wrong_at = wrong_at;
        r->rotation.known = false; /* an HA group's keyring may get this password again */
        if (r->machine.source == SOURCE_FILE) {
            secret_drop(&r->password);
            r->password = secret_take(&p.password);
        }
    }
    return e;
}

static enum err present(struct ringkeep_client *c, struct client_keyring *k, uint64_t timeout_ms)
{
    struct client_relogin *r = &k->login.relogin;
    const uint64_t id = r->id;
    const enum err e = attempt(c, k, timeout_ms);
    client_update_clock(c);
    client_mux_notify_changed(c);
    if (e == ERR_OK || r->id != id) {
        return e;
    }
    const enum login_event event = login_event_of(r->machine.source, e);
    (void)client_relogin_event(c, &k->login, event);
    r->error = e;
    r->refused = r->refused || event != ON_NO_VERDICT;
    if (event != ON_NO_VERDICT || timeout_ms == 0) { /* else a waiting call may have more time */
        r->failures++;
    }
    return e;
}

/* -- waiting for a ticket -- */

static void note_login(struct client_login_use *u, struct client_keyring *k)
{
    if (u->count != k->login.relogin.count) {
        u->refusers = 0;
    }
    u->keyring = k;
    u->id = k->login.relogin.id;
    u->count = k->login.relogin.count;
    u->failures = k->login.relogin.failures;
}

/* The result of an attempt that has ended since note_login, or else CLIENT_WAITS. */
static enum err shared_result(const struct client_login_use *u)
{
    const struct client_relogin *r = &u->keyring->login.relogin;
    REQUIRE(r->id == u->id, ERR_LOGIN_REQUIRED);
    if (r->count != u->count) {
        return ERR_OK;
    }
    REQUIRE(r->failures == u->failures, r->error);
    return CLIENT_WAITS;
}

static enum err need_ticket(struct ringkeep_client *c,
                            struct client_keyring *k,
                            uint64_t timeout_ms)
{
    const enum login_action action = client_relogin_event(c, &k->login, ON_NEED);
    if (action == DO_PRESENT) {
        return present(c, k, timeout_ms);
    }
    if (action == DO_WAIT) { /* the timeout of that thread's attempt limits this wait */
        return CLIENT_WAITS;
    }
    return k->login.relogin.refused ? k->login.relogin.error : ERR_LOGIN_REQUIRED;
}

enum err client_relogin_complete(struct ringkeep_client *c, struct client_keyring *k)
{
    struct client_sleeper sleeper = { .event = -1, .starved = true };
    struct client_login_use u = { 0 };
    enum err e = k->login.ticket.size > 0 ? ERR_OK : CLIENT_WAITS;
    note_login(&u, k);
    client_update_clock(c);
    while (e == CLIENT_WAITS) {
        e = need_ticket(c, k, 0);
        if (e == CLIENT_WAITS) {
            client_mux_wait(c, &sleeper, c->now_ms + LIMIT_PING_MS);
            e = shared_result(&u);
        }
    }
    return e;
}

/* -- within a call -- */

enum err client_relogin_use(struct client_call *call, struct client_keyring *k)
{
    if (k != NULL && k->login.serial != 0) {
        note_login(&call->login, k);
        REQUIRE(k->login.ticket.size > 0 || in_permit, ERR_LOGIN_REQUIRED);
    }
    return ERR_OK;
}

bool client_relogin_doubts_refusal(struct client_call *call, unsigned member)
{
    struct client_login_use *u = &call->login;
    if (u->keyring == NULL || u->count < 2 || (u->refusers & 1ull << member) != 0) {
        return false;
    }
    const struct client_login *login = &u->keyring->login;
    u->refusers |= 1ull << member;
    return login->relogin.count == u->count && login->ticket.size > 0 &&
           clock_boot_ms(clock_system()) - login->got_ms < LIMIT_NEW_TICKET_MS;
}

bool client_relogin_begin(struct client_call *call)
{
    struct client_login_use *u = &call->login;
    if (u->keyring == NULL) {
        return false;
    }
    struct client_login *login = &u->keyring->login;
    const enum login_source source = login->relogin.machine.source;
    if (login->relogin.id != u->id || source == SOURCE_NONE) {
        return false;
    }
    if (u->rounds++ == LIMIT_RELOGINS) {
        if (!login_traits_of(source).outlasts_refusal) {
            (void)client_relogin_event(call->client, login, ON_LOGOUT);
        }
        return false;
    }
    u->ended_ms = call->client->now_ms;
    return true;
}

/* Whether a queue's call leaves the attempt to the thread of the file's owner. */
static bool delegates(const struct client_call *call)
{
    const struct client_login *login = &call->login.keyring->login;
    const struct client_password_file *file = login->relogin.source.file;
    struct login_machine trial = login->relogin.machine;
    return call->packed && trial.source == SOURCE_FILE && login->ticket.size == 0 &&
           login_next(&trial, ON_NEED, call->client->now_ms) == DO_PRESENT &&
           file->delegate(file->arg);
}

static enum err restore(struct client_call *call)
{
    struct client_keyring *k = call->login.keyring;
    const uint64_t timeout_ms = call->request->timeout_ms;
    if (in_permit) {
        return ERR_OK; /* the call is repeated in a public session */
    }
    const enum err e = shared_result(&call->login);
    if (e != CLIENT_WAITS) {
        return e;
    }
    /* A password check takes longer than an HA group allows for a signature. */
    const bool outwaits = call->client->in_group && timeout_ms == 0 &&
                          k->login.relogin.machine.state == LOGIN_REPEATING;
    REQUIRE(outwaits || call->client->now_ms < call->deadline_ms, ERR_TIMEOUT);
    if (delegates(call)) {
        return CLIENT_WAITS;
    }
    return need_ticket(call->client, k, timeout_ms);
}

enum err client_relogin_step(struct client_call *call)
{
    struct client_request *r = call->request;
    const struct client_relogin *login = &call->login.keyring->login.relogin;
    const enum login_source source = login->machine.source;
    const enum err e = restore(call);
    if (e == CLIENT_WAITS) {
        client_waiter_set_starved(&call->waiter);
        call->wake_ms = call->client->now_ms + LIMIT_PING_MS;
        return e;
    }
    const bool same = login->id == call->login.id;
    REQUIRE((e == ERR_OK && same) || !call->outcome_unknown, ERR_UNKNOWN_OUTCOME);
    if (e != ERR_OK && e != ERR_LOGIN_REQUIRED && login_event_of(source, e) != ON_NO_VERDICT) {
        client_text_set("the login has ended, and repeating it was refused: %s", err_text(e));
        return ERR_LOGIN_REQUIRED;
    }
    REQUIRE(same, ERR_LOGIN_REQUIRED);
    TRY(e);
    call->deadline_ms += call->client->now_ms - call->login.ended_ms;
    call->wake_ms = call->deadline_ms;
    call->login.ended_ms = 0;
    call->tried = r->excluded;
    if (r->write != NULL && !call->outcome_unknown) { /* members remember a refusal by its id */
        random_fill(random_system(), r->write->request_id.data, ID_SIZE);
    }
    return ERR_OK;
}
