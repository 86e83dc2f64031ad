/* SPDX-License-Identifier: Apache-2.0 */
/* A login's held authorizations, and the steps of a call that uses one. A renewal releases the
 * lock, so calls look their entry up each time and keep no pointer to it. */
#include "client/link/authorization.h"

#include <stdlib.h>
#include <string.h>

#include "base/os/os.h"
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "client/link/pool.h"

/* -- the entries -- */

static uint64_t boot_ms(const struct ringkeep_client *c)
{
    return c->now_ms + c->boot_ahead_ms;
}

static void remove_at(struct client_login *login, struct client_held **at)
{
    struct client_held *h = *at;
    *at = h->next;
    login->held_count--;
    secret_drop(&h->secret);
    bytes_wipe(h, sizeof *h);
    free(h);
}

void client_authorizations_drop(struct client_login *login)
{
    while (login->held != NULL) {
        remove_at(login, &login->held);
    }
}

void client_authorizations_expire(struct ringkeep_client *c)
{
    bool any = false;
    for (struct client_keyring *k = c->keyrings; k != NULL && c->has_held; k = k->next) {
        for (struct client_held **at = &k->login.held; *at != NULL;) {
            if (boot_ms(c) >= (*at)->until_ms && !(*at)->claimed) {
                remove_at(&k->login, at);
            } else {
                at = &(*at)->next;
            }
        }
        any = any || k->login.held != NULL;
    }
    c->has_held = any;
}

static struct client_login *login_of(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    if (k == NULL) {
        return NULL;
    }
    return &k->login;
}

/* Makes the entry the login's first, and returns it or NULL. `login` may be NULL. */
static struct client_held *find(struct client_login *login, const uint8_t handle[ID_SIZE])
{
    if (login == NULL) {
        return NULL;
    }
    struct client_held **at = &login->held;
    while (*at != NULL && !id_equal((*at)->handle, handle)) {
        at = &(*at)->next;
    }
    struct client_held *h = *at;
    if (h != NULL) {
        *at = h->next;
        h->next = login->held;
        login->held = h;
    }
    return h;
}

static void add(struct ringkeep_client *c,
                struct client_login *login,
                const struct client_held *like,
                struct bytes secret)
{
    struct client_held *h = malloc(sizeof *h);
    if (h == NULL) {
        return;
    }
    *h = *like;
    h->secret = (struct secret){ 0 };
    h->next = login->held;
    login->held = h;
    login->held_count++;
    c->has_held = true;
    if (secret_copy(&h->secret, secret) == ERR_OK && !os_pages_lock(h->secret.data, secret.size)) {
        client_debug("cannot lock a key's secret in memory: raise RLIMIT_MEMLOCK");
    }
    if (login->held_count > LIMIT_HELD_AUTHORIZATIONS) {
        struct client_held **last = &h->next;
        while ((*last)->next != NULL) {
            last = &(*last)->next;
        }
        client_debug("too many authorizations: the least recently used no longer fails over");
        remove_at(login, last);
    }
}

/* An entry that was renewed or moved stays, because a member that was only paused would still
 * accept the handle itself. */
static void forget(struct client_login *login, const uint8_t handle[ID_SIZE])
{
    struct client_held *h = find(login, handle);
    if (h != NULL && h->generation == 0 && !h->renewing) {
        remove_at(login, &login->held);
    } else if (h != NULL) {
        secret_drop(&h->secret);
    }
}

static void forget_key(struct client_login *login, const uint8_t object_id[ID_SIZE])
{
    for (struct client_held *h = login != NULL ? login->held : NULL; h != NULL; h = h->next) {
        if (id_equal(h->object_id, object_id)) {
            secret_drop(&h->secret);
        }
    }
}

void client_authorization_hold(struct ringkeep_client *c,
                               const struct client_authorizing *g,
                               bool once)
{
    struct client_held h = { .present = g->present, .member = g->member, .once = once };
    memcpy(h.handle, g->id, ID_SIZE);
    memcpy(h.id, g->id, ID_SIZE);
    memcpy(h.object_id, g->object_id, ID_SIZE);
    client_lock(c);
    client_update_clock(c);
    h.until_ms = boot_ms(c) + UINT64_C(1000) * (once ? LIMIT_GRANT_ONCE_S : LIMIT_GRANT_S);
    struct client_login *login = login_of(c, g->keyring_id);
    if (login != NULL && login->serial != 0 && login->serial == g->serial) {
        add(c, login, &h, g->secret);
    }
    client_unlock(c);
}

void client_authorization_forget(struct ringkeep_client *c,
                                 const uint8_t keyring_id[ID_SIZE],
                                 const uint8_t handle[ID_SIZE])
{
    client_lock(c);
    forget(login_of(c, keyring_id), handle);
    client_unlock(c);
}

void client_authorization_forget_key(struct ringkeep_client *c,
                                     const uint8_t keyring_id[ID_SIZE],
                                     const uint8_t object_id[ID_SIZE])
{
    client_lock(c);
    forget_key(login_of(c, keyring_id), object_id);
    client_unlock(c);
}

/* -- moving to another keyring. No thread may hold the locks of two clients. -- */

static void mark_moved(struct client_held *h)
{
    secret_drop(&h->secret);
    h->moved = true;
    h->generation++;
}

/* An authorization for many uses stays until its copy is in place, so that other threads find one.
 */
static bool copy_out(struct client_held *h, struct client_held *copy, struct secret *secret)
{
    if (h == NULL || h->secret.size == 0 || h->claimed ||
        secret_copy(secret, secret_bytes(&h->secret)) != ERR_OK) {
        return false;
    }
    *copy = *h;
    copy->member = CLIENT_NO_MEMBER;
    copy->renewing = false;
    copy->generation++;
    if (h->once) {
        mark_moved(h);
    }
    return true;
}

void client_authorization_move(struct ringkeep_client *from,
                               const uint8_t from_id[ID_SIZE],
                               struct ringkeep_client *to,
                               const uint8_t to_id[ID_SIZE],
                               const uint8_t handle[ID_SIZE])
{
    SECRET_SCOPED secret = { 0 };
    struct client_held copy;
    client_lock(from);
    const bool copied = copy_out(find(login_of(from, from_id), handle), &copy, &secret);
    client_unlock(from);
    if (!copied) {
        return;
    }
    client_lock(to);
    struct client_login *login = login_of(to, to_id);
    const struct client_held *there = find(login, handle);
    if (there != NULL && there->moved) {
        remove_at(login, &login->held);
        there = NULL;
    }
    if (there == NULL && login != NULL && login->serial != 0) {
        add(to, login, &copy, secret_bytes(&secret));
    }
    client_unlock(to);
    client_lock(from);
    struct client_held *h = find(login_of(from, from_id), handle);
    if (h != NULL) {
        mark_moved(h);
    }
    client_unlock(from);
}

/* -- a call -- */

static struct client_held *held_of(const struct client_call *call)
{
    return find(login_of(call->client, call->request->keyring_id), call->authorization.handle);
}

/* Every message that can carry an authorization has it in a field of this name. */
static ProtobufCBinaryData *field_of(const void *message)
{
    ProtobufCMessage *m = (void *)(uintptr_t)message;
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, "authorization");
    if (f == NULL) {
        return NULL;
    }
    return (void *)((uint8_t *)m + f->offset);
}

void client_authorization_begin(struct client_call *call)
{
    const struct client_request *r = call->request;
    call->authorization.field = NULL;
    if (!call->client->has_held || r->keyring_id == NULL || r->message == NULL) {
        return;
    }
    ProtobufCBinaryData *field = field_of(r->message);
    if (field == NULL || field->len != ID_SIZE) {
        return;
    }
    const struct client_held *h = find(login_of(call->client, r->keyring_id), field->data);
    if (h != NULL) {
        call->authorization = (struct client_authorization_use){ .field = field,
                                                                 .handle = field->data,
                                                                 .generation = h->generation };
        memcpy(call->authorization.sent, h->id, ID_SIZE);
        field->data = call->authorization.sent;
    }
}

/* Whether the result says nothing about the secret or the key. */
static bool is_outage(enum err e)
{
    return e == ERR_NOMEM || client_call_is_retryable(e);
}

/* Presents the secret of the call's entry. Half of the time is left to the granting member, which
 * needs no majority and may return. */
static enum err present(struct client_call *call,
                        struct client_held *h,
                        struct client_authorizing *g)
{
    SECRET_SCOPED secret = { 0 };
    struct ringkeep_client *c = call->client;
    TRY(secret_copy(&secret, secret_bytes(&h->secret)));
    g->present = h->present;
    g->keyring_id = call->request->keyring_id;
    g->secret = secret_bytes(&secret);
    g->timeout_ms = (call->deadline_ms - c->now_ms) / 2 + 1;
    g->excluded = call->request->excluded;
    g->avoid = call->tried;
    h->renewing = true;
    client_unlock(c);
    const enum err e = g->present(c, g);
    client_debug("authorizing the key again: %s", e == ERR_OK ? "done" : err_text(e));
    client_lock(c);
    client_update_clock(c);
    client_mux_notify_changed(c);
    g->secret = bytes_of(NULL, 0);
    return e;
}

static enum err renew(struct client_call *call, struct client_held *h)
{
    struct client_authorization_use *u = &call->authorization;
    uint8_t object_id[ID_SIZE];
    struct client_authorizing g = { .object_id = object_id };
    memcpy(object_id, h->object_id, ID_SIZE);
    u->renewals++;
    const enum err e = present(call, h, &g);
    h = held_of(call);
    REQUIRE(h != NULL, ERR_KEY_AUTH); /* a logout or its lifetime has ended it */
    h->renewing = false;
    u->outage = is_outage(e) ? e : ERR_OK;
    if (e == ERR_OK) {
        memcpy(h->id, g.id, ID_SIZE);
        h->member = g.member;
        h->generation++;
    } else if (e == ERR_PIN_INCORRECT || e == ERR_PIN_LOCKED) {
        forget_key(login_of(call->client, call->request->keyring_id), object_id);
        h->member = CLIENT_NO_MEMBER;
        h->generation++;
        client_text_set("the key's authorization was lost in a failover, and repeating it was "
                        "refused: %s; authorize the key again",
                        err_text(e));
        return ERR_KEY_AUTH;
    }
    const bool has_member = h->member != CLIENT_NO_MEMBER && call->request->staging == NULL;
    if (is_outage(e) && has_member) {
        return ERR_OK;
    }
    return e;
}

static bool may_renew(const struct client_call *call, const struct client_held *h)
{
    const struct ringkeep_client *c = call->client;
    return h->secret.size > 0 && boot_ms(c) < h->until_ms + (h->claimed ? c->call_ms : 0) &&
           call->authorization.renewals < LIMIT_REAUTHORIZATIONS && c->now_ms < call->deadline_ms;
}

static enum err claim(struct client_authorization_use *u, struct client_held *h, uint64_t now_ms)
{
    if (!h->once || u->claims) {
        return ERR_OK;
    }
    if (h->claimed) {
        client_text_set("the authorization covers one use, and another call has that");
        return ERR_KEY_AUTH;
    }
    REQUIRE(now_ms < h->until_ms, ERR_KEY_AUTH);
    h->claimed = u->claims = true;
    return ERR_OK;
}

static enum err renew_if_lost(struct client_call *call, struct client_held *h)
{
    struct client_authorization_use *u = &call->authorization;
    const bool absent = h->member == CLIENT_NO_MEMBER;
    const bool lost = absent || (u->lost && u->generation == h->generation);
    if (lost && h->renewing && call->client->now_ms < call->deadline_ms) {
        client_waiter_set_starved(&call->waiter);
        call->wake_ms = call->client->now_ms + LIMIT_PING_MS;
        return CLIENT_WAITS;
    }
    u->lost = false;
    if (lost && may_renew(call, h)) {
        return renew(call, h);
    }
    if (absent) {
        client_text_set("the key's authorization was lost in a failover; authorize the key again");
        return ERR_KEY_AUTH;
    }
    return ERR_OK;
}

enum err client_authorization_step(struct client_call *call)
{
    struct client_authorization_use *u = &call->authorization;
    struct client_held *h = held_of(call);
    u->aimed = false;
    if (h == NULL) {
        return ERR_OK;
    }
    REQUIRE(!h->moved, ERR_KEY_AUTH_ELSEWHERE);
    TRY(claim(u, h, boot_ms(call->client)));
    TRY(renew_if_lost(call, h));
    h = held_of(call);
    const uint64_t member = UINT64_C(1) << h->member, excluded = call->request->excluded;
    if (u->generation != h->generation) {
        u->generation = h->generation;
        memcpy(u->sent, h->id, ID_SIZE);
        call->tried = (call->tried & ~member) | excluded;
    }
    call->avoid = ~member;
    u->aimed = (call->tried & ~excluded & member) == 0;
    return ERR_OK;
}

bool client_authorization_is_lost(struct client_call *call, enum err e)
{
    struct client_authorization_use *u = &call->authorization;
    const struct client_held *h = held_of(call);
    if (!u->aimed || h == NULL || (u->generation == h->generation && !may_renew(call, h))) {
        return false;
    }
    if (e == ERR_KEY_AUTH) { /* a core that has restarted knows none of its authorizations */
        u->lost = !u->denied;
        u->denied = true;
    } else if (call->request->staging != NULL) { /* another member needs another transaction */
        u->lost = e == ERR_KEY_AUTH_ELSEWHERE;
    } else {
        u->lost = client_call_is_retryable(e) && e != ERR_BUSY &&
                  err_failover_of(e) != FAILOVER_OTHER_AGAIN;
    }
    return u->lost;
}

/* Whether the caller has had its one use. An approval or a throttle comes before the check of the
 * authorization, and the caller repeats the call. */
static bool spends(enum err e)
{
    return e == ERR_UNKNOWN_OUTCOME || (!is_outage(e) && e != ERR_APPROVAL && e != ERR_THROTTLED);
}

enum err client_authorization_end(struct client_call *call, enum err e)
{
    struct client_authorization_use *u = &call->authorization;
    struct client_held *h = held_of(call);
    if (e == ERR_KEY_AUTH_ELSEWHERE && u->outage != ERR_OK) {
        client_text_clear();
        e = u->outage;
    }
    /* A renewal can fail after a write was sent. */
    if (e != ERR_OK && u->renewals > 0 && call->outcome_unknown &&
        (e == ERR_KEY_AUTH || is_outage(e))) {
        e = ERR_UNKNOWN_OUTCOME;
    }
    if (h != NULL && u->claims) {
        h->claimed = false;
        if (spends(e)) {
            forget(login_of(call->client, call->request->keyring_id), u->handle);
        }
    }
    u->field->data = u->handle;
    u->field = NULL;
    return e;
}
