/* SPDX-License-Identifier: Apache-2.0 */
/* One call logs in for all that wait, so an outdated password costs a process one attempt. */
#include "client/link/relogin.h"

#include "base/os/os.h"
#include "base/random.h"
#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/call.h"

void client_relogin_keep(struct secret *kept, struct bytes password)
{
    secret_drop(kept);
    /* A forked child inherits the pool of secrets without its memory locks. */
    if (secret_copy(kept, password) == ERR_OK && !os_pages_lock(kept->data, kept->size)) {
        client_debug("cannot lock the kept password in memory: raise RLIMIT_MEMLOCK");
    }
}

static bool can_repeat(const struct client_login_use *u)
{
    return u->keyring != NULL && u->keyring->login.serial == u->serial &&
           u->keyring->login.relogin.password.size > 0;
}

bool client_relogin_begin(struct client_call *call)
{
    struct client_login_use *u = &call->login;
    if (!can_repeat(u)) {
        return false;
    }
    if (u->rounds++ == LIMIT_RELOGINS) {
        client_login_forget(&u->keyring->login);
        return false;
    }
    u->ended_ms = call->client->now_ms;
    return true;
}

bool client_relogin_is_refusal(enum err e)
{
    return !client_call_is_retryable(e) && err_class_of(e) != ERR_CLASS_RETRY && e != ERR_PIN_WAIT;
}

static enum err log_in(struct client_call *call)
{
    struct ringkeep_client *c = call->client;
    struct client_login *login = &call->login.keyring->login;
    login->relogin.running = true;
    const enum err e = login->relogin.run(c, call->login.keyring, call->request->timeout_ms);
    client_debug("logging in again: %s", e == ERR_OK ? "done" : err_text(e));
    client_update_clock(c);
    client_mux_notify_changed(c);
    REQUIRE(login->serial == call->login.serial, ERR_LOGIN_REQUIRED);
    login->relogin.running = false;
    if (e == ERR_OK) {
        login->relogin.count++;
    } else if (client_relogin_is_refusal(e)) {
        client_login_forget(login);
        client_text_set("the login has ended, and repeating it was refused: %s", err_text(e));
        return ERR_LOGIN_REQUIRED;
    }
    return e;
}

static enum err restore(struct client_call *call)
{
    const struct client_login_use *u = &call->login;
    const uint64_t now_ms = call->client->now_ms;
    REQUIRE(can_repeat(u), ERR_LOGIN_REQUIRED);
    const struct client_relogin *r = &u->keyring->login.relogin;
    if (r->count != u->count) {
        return ERR_OK;
    }
    if (r->running) { /* that call's timeout limits this wait */
        client_waiter_set_starved(&call->waiter);
        call->wake_ms = now_ms + LIMIT_PING_MS;
        return CLIENT_WAITS;
    }
    REQUIRE(now_ms < call->deadline_ms, ERR_TIMEOUT);
    return log_in(call);
}

enum err client_relogin_step(struct client_call *call)
{
    struct client_request *r = call->request;
    const enum err e = restore(call);
    REQUIRE(e == ERR_OK || e == CLIENT_WAITS || !call->outcome_unknown, ERR_UNKNOWN_OUTCOME);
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
