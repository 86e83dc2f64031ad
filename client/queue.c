/* SPDX-License-Identifier: Apache-2.0 */
/* The asynchronous queue of ringkeep.h. Each entry is an ordinary call (client/link/call.h) that
 * the queue's poll advances in place of a blocked thread. The requests of one poll are sent
 * together. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/minimum.h"
#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/batch.h"
#include "client/link/pool.h"
#include "client/module.h"
#include "client/ops.h"
#include "client/reveal.h"
#include "client/route.h"

#define DEPTH_MAX 1024u
#define POLL_MS LIMIT_HEDGE_MS /* interval for checking deadlines and probing members */

/* One call, from its submission to its callback. */
struct queue_entry {
    struct client_call call; /* must be first: the call's waiter is cast to this struct */
    struct queue_entry *next;
    ringkeep_done_cb cb;
    void *arg;
    bool begun;
    enum err error; /* the result, once the call has ended */
    struct client_request request;
    struct client_ids ids;
    Ringkeep__Operate operate;
    Ringkeep__KeyRef key;
    Ringkeep__Generate generate;
    Ringkeep__Derive derive;
    union {
        Ringkeep__ModuleCall module;
        Ringkeep__Reveal reveal;
        Ringkeep__Random random;
    };
    uint8_t reveal_id[ID_SIZE];
    struct buf *value; /* receives what is revealed */
    Ringkeep__Write write;
    struct ringkeep_object made[LIMIT_OBJECTS_PER_COMMAND]; /* new objects, for the callback */
    size_t made_count;
    char text[CLIENT_KEPT_TEXT]; /* ringkeep_last_text for the callback of a failed call */
};

struct entry_list {
    struct queue_entry *first, *last;
};

struct ringkeep_queue {
    struct ringkeep_client *client;
    struct ha_queue *group; /* does all the work for a virtual slot */
    uint8_t keyring_id[ID_SIZE];
    unsigned depth, pending, finished, members;
    struct os_notifier notifier; /* its flag signals replies that other threads have read */
    struct client_sleeper sleeper;
    uint64_t check_at_ms;
    struct queue_entry *entries, *free;
    struct entry_list fresh, ended; /* calls waiting to start, and waiting for their callback */
    struct queue_entry *newest;     /* the most recently started call */
    bool polling, closing;
};

static void put(struct entry_list *l, struct queue_entry *p)
{
    p->next = NULL;
    *(l->first == NULL ? &l->first : &l->last->next) = p;
    l->last = p;
}

static struct queue_entry *take(struct entry_list *l)
{
    struct queue_entry *p = l->first;
    l->first = p->next;
    return p;
}

/* -- completion -- */

static bool keep_object(void *arg, const struct ringkeep_object *object)
{
    struct queue_entry *p = arg;
    assert(p->made_count < LIMIT_OBJECTS_PER_COMMAND);
    p->made[p->made_count++] = *object;
    return true;
}

static enum err read_reply(struct queue_entry *p, struct ringkeep_result *out)
{
    const struct Ringkeep__Reply *reply = p->request.reply;
    const bool generates = p->request.type == FRAME_GENERATE;
    if (p->request.type == FRAME_MODULE_CALL) {
        TRY(client_module_verdict(reply));
    }
    if (p->request.type == FRAME_RANDOM) {
        REQUIRE(reply->has_data && reply->data.len == p->random.size, ERR_PROTOCOL);
        /* Only a login has an STC channel, without which a daemon could read or forge the bytes. */
        REQUIRE(!p->random.has_session || p->request.serial != 0, ERR_LOGIN_REQUIRED);
    }
    if (generates || p->request.type == FRAME_DERIVE) {
        const size_t wanted = generates && p->generate.has_public_template ? 2 : 1;
        p->made_count = 0;
        TRY(client_ops_deliver_objects(reply, wanted, p->ids.object, keep_object, p));
        out->objects = p->made;
        out->object_count = p->made_count;
    } else if (p->request.combinable != NULL) {
        out->data = p->request.result.data;
        out->size = p->request.result.size;
    } else if (reply->has_data) {
        out->data = reply->data.data;
        out->size = reply->data.len;
    }
    return ERR_OK;
}

static enum err read_value(const struct ringkeep_queue *q, const struct queue_entry *p)
{
    size_t size = p->request.reply->data.len;
    uint8_t *at = NULL;
    TRY(buf_reserve(p->value, size, size, &at));
    TRY(client_reveal_open(q->client, &p->request, p->reveal_id, at, &size));
    p->value->size = size;
    return ERR_OK;
}

/* Runs the callback of an ended call. The entry is released first, so that the callback can submit
 * another call. */
static void finish(struct ringkeep_queue *q, struct queue_entry *p)
{
    struct ringkeep_result result = { 0 };
    struct message_arena *arena = p->request.arena;
    const ringkeep_done_cb cb = p->cb;
    void *arg = p->arg;
    if (p->error == ERR_OK && p->request.type == FRAME_REVEAL) {
        result.error = (int)read_value(q, p);
    } else if (p->error == ERR_OK) {
        result.error = (int)read_reply(p, &result);
    } else {
        result.error = (int)p->error;
        client_text_clear();
        client_call_restore_text(&p->call);
    }
    p->text[0] = '\0';
    p->next = q->free;
    q->free = p;
    q->pending--;
    q->finished++;
    cb(arg, &result);
    message_drop(&arena);
}

/* -- submitting ------------------------------------------------------------------------- */

/* Prepares the next free entry, which submit then claims. Returns ERR_BUSY if the queue is full. */
static enum err prepare_entry(struct ringkeep_queue *q, struct queue_entry **out)
{
    if (q->closing) {
        return ERR_CANCELLED;
    }
    if (q->free == NULL) {
        return ERR_BUSY;
    }
    *out = q->free;
    (*out)->request = (struct client_request){ .keyring_id = q->keyring_id };
    return ERR_OK;
}

static int submit(
    struct ringkeep_queue *q, struct queue_entry *p, ringkeep_done_cb cb, void *arg, enum err built)
{
    if (built == ERR_OK) {
        q->free = p->next;
        q->pending++;
        p->cb = cb;
        p->arg = arg;
        put(&q->fresh, p);
    }
    return (int)built;
}

int ringkeep_queue_operate(struct ringkeep_queue *q,
                           const struct ringkeep_use *use,
                           ringkeep_done_cb cb,
                           void *arg)
{
    if (q->group != NULL) {
        const struct virtual_call call = { .op = VIRTUAL_OPERATE, .use.with = use };
        return (int)q->client->groups->queue_submit(q->group, &call, cb, arg);
    }
    struct queue_entry *p = NULL;
    TRY(prepare_entry(q, &p));
    p->request.combinable = &p->operate;
    return submit(q, p, cb, arg, client_ops_operate(use, &p->key, &p->operate, &p->request));
}

int ringkeep_queue_module_call(struct ringkeep_queue *q,
                               const struct ringkeep_module_request *request,
                               ringkeep_done_cb cb,
                               void *arg)
{
    TRY(client_call_real_only(q->client, q->keyring_id));
    struct queue_entry *p = NULL;
    TRY(prepare_entry(q, &p));
    return submit(q, p, cb, arg, client_module_request(request, &p->module, &p->request));
}

enum err client_queue_reveal(struct ringkeep_queue *q,
                             struct client_value *item,
                             ringkeep_done_cb cb,
                             void *arg)
{
    const struct ringkeep_key key = { .object_id = item->id };
    struct queue_entry *p = NULL;
    TRY(client_call_real_only(q->client, q->keyring_id));
    TRY(prepare_entry(q, &p));
    p->value = &item->value;
    return (enum err)submit(
        q, p, cb, arg, client_reveal_request(&key, p->reveal_id, &p->key, &p->reveal, &p->request));
}

enum err client_queue_random(struct ringkeep_queue *q, size_t size, ringkeep_done_cb cb, void *arg)
{
    REQUIRE(size > 0 && size <= LIMIT_DATA, ERR_DATA_LENGTH);
    if (q->group != NULL) {
        const struct virtual_call call = { .op = VIRTUAL_RANDOM, .random.size = size };
        return q->client->groups->queue_submit(q->group, &call, cb, arg);
    }
    struct queue_entry *p = NULL;
    TRY(prepare_entry(q, &p));
    client_ops_random(q->client->config.stc ? q->keyring_id : NULL, size, &p->random, &p->request);
    return (enum err)submit(q, p, cb, arg, ERR_OK);
}

int ringkeep_queue_generate(struct ringkeep_queue *q,
                            const struct ringkeep_keygen_params *params,
                            ringkeep_done_cb cb,
                            void *arg)
{
    if (q->group != NULL) {
        const struct virtual_call call = { .op = VIRTUAL_GENERATE, .generate = params };
        return (int)q->client->groups->queue_submit(q->group, &call, cb, arg);
    }
    struct queue_entry *p = NULL;
    TRY(prepare_entry(q, &p));
    client_ops_begin_write(q->client, &p->ids, &p->write);
    return submit(q, p, cb, arg,
                  client_ops_generate(params, &p->ids, &p->write, &p->generate, &p->request));
}

int ringkeep_queue_derive(struct ringkeep_queue *q,
                          const struct ringkeep_derivation *with,
                          ringkeep_done_cb cb,
                          void *arg)
{
    if (q->group != NULL) {
        const struct virtual_call call = { .op = VIRTUAL_DERIVE, .derive = with };
        return (int)q->client->groups->queue_submit(q->group, &call, cb, arg);
    }
    struct queue_entry *p = NULL;
    TRY(prepare_entry(q, &p));
    client_ops_begin_write(q->client, &p->ids, &p->write);
    if (q->client->supervised && !with->token && with->base.authorization == NULL) {
        p->request.repeatable = true;
        p->request.request_ms = LIMIT_REQUEST_MS;
    }
    return submit(q, p, cb, arg,
                  client_ops_derive(with, &p->ids, &p->key, &p->write, &p->derive, &p->request));
}

/* -- polling, under the client's lock -- */

static void step(struct ringkeep_queue *q, struct queue_entry *p)
{
    p->error = client_call_poll(&p->call);
    if (p->error == CLIENT_WAITS) {
        return;
    }
    if (p->error != ERR_OK) {
        client_call_keep_text(&p->call, p->error);
    }
    p->begun = false;
    put(&q->ended, p);
}

/* Starts as many calls as the connections can take. The others stay queued. */
static void begin_fresh(struct ringkeep_queue *q)
{
    uint64_t avoid = 0;
    if (q->members < CLIENT_MEMBERS) {
        avoid = client_pool_beyond(q->client, q->members);
    }
    q->sleeper.calls = q->pending;
    while (q->fresh.first != NULL) {
        if (q->newest != NULL && q->newest->begun && q->newest->call.waiter.starved &&
            q->newest->call.first.conn == NULL) {
            return;
        }
        struct queue_entry *p = take(&q->fresh);
        p->begun = true;
        q->newest = p;
        client_call_begin(&p->call, q->client, &p->request);
        p->call.packed = true;
        p->call.avoid = avoid;
        step(q, p);
    }
}

/* Advances the calls whose timer has expired or that wait for a connection. Also probes the members
 * every POLL_MS. */
static void advance_due(struct ringkeep_queue *q)
{
    struct ringkeep_client *c = q->client;
    if (c->now_ms < q->check_at_ms && !q->sleeper.starved) {
        return;
    }
    if (c->now_ms >= q->check_at_ms) {
        q->check_at_ms = c->now_ms + POLL_MS;
        client_pool_save(c);
        client_call_probe_members(c);
    }
    q->sleeper.starved = false;
    for (unsigned i = 0; i < q->depth; i++) {
        struct queue_entry *p = &q->entries[i];
        if (p->begun && (p->call.waiter.starved || p->call.wake_ms <= c->now_ms)) {
            step(q, p);
        }
    }
}

static void enter(struct ringkeep_queue *q)
{
    client_lock(q->client);
    client_update_clock(q->client);
    q->sleeper.event = -1;
    if (q->sleeper.woken) {
        os_notifier_lower(q->notifier.flag);
    }
}

/* Flushes the requests and releases the lock. From now on, another thread that reads one of the
 * queue's replies raises the notifier's flag. */
static void leave(struct ringkeep_queue *q)
{
    client_mux_flush(q->client);
    client_sleeper_leave(&q->sleeper, q->notifier.flag);
    client_unlock(q->client);
}

static void call_back(struct ringkeep_queue *q)
{
    if (q->ended.first == NULL) {
        return;
    }
    client_unlock(q->client);
    while (q->ended.first != NULL) {
        finish(q, take(&q->ended));
    }
    client_lock(q->client);
}

static void advance_notified(struct ringkeep_queue *q)
{
    while (q->sleeper.notified != NULL) {
        step(q, (struct queue_entry *)q->sleeper.notified);
    }
}

unsigned ringkeep_queue_poll(struct ringkeep_queue *q, unsigned timeout_ms)
{
    if (q->group != NULL) {
        return q->client->groups->queue_poll(q->group, timeout_ms);
    }
    struct ringkeep_client *c = q->client;
    assert(!q->polling);
    q->polling = true;
    q->finished = 0;
    enter(q);
    begin_fresh(q);
    const bool waits = q->pending > 0 && q->ended.first == NULL;
    client_mux_wait(c, &q->sleeper, c->now_ms + (waits ? minimum(timeout_ms, POLL_MS) : 0));
    advance_notified(q);
    advance_due(q);
    advance_notified(q); /* the followers of calls that have just ended */
    call_back(q);
    if (c->renewal.check_due && q->finished > 0 && !c->supervised) {
        client_renewal_check(c);
    }
    begin_fresh(q);
    leave(q);
    q->polling = false;
    return q->finished;
}

unsigned ringkeep_queue_pending(const struct ringkeep_queue *q)
{
    if (q->group != NULL) {
        return q->client->groups->queue_pending(q->group);
    }
    return q->pending;
}

/* Adds the connections to the descriptor only when it is asked for, so that applications without an
 * event loop avoid the cost. */
int ringkeep_queue_fd(const struct ringkeep_queue *q)
{
    if (q->group != NULL) {
        q->client->groups->queue_watch(q->group);
        return q->notifier.fd;
    }
    os_notifier_add(q->notifier.fd, q->notifier.flag);
    os_notifier_add(q->notifier.fd, q->client->mux.poller);
    return q->notifier.fd;
}

/* -- open and close -- */

static enum err set_up(struct ringkeep_queue *q)
{
    REQUIRE(os_notifier_open(&q->notifier), ERR_NOMEM);
    if (client_is_virtual(q->client, q->keyring_id)) {
        return q->client->groups->queue_open(q->client, q->keyring_id, q->depth, q->notifier.fd,
                                             &q->group);
    }
    struct client_request r = { .keyring_id = q->keyring_id, .timeout_ms = LIMIT_REQUEST_MS };
    q->entries = calloc(q->depth, sizeof(*q->entries));
    if (q->entries == NULL) {
        return ERR_NOMEM;
    }
    for (unsigned i = q->depth; i > 0; i--) {
        q->entries[i - 1].call.waiter.sleeper = &q->sleeper;
        q->entries[i - 1].call.kept_text = q->entries[i - 1].text;
        q->entries[i - 1].next = q->free;
        q->free = &q->entries[i - 1];
    }
    return client_call_run_discard(q->client,
                                   &r); /* checks for a reachable member and a valid login */
}

int ringkeep_queue_open(struct ringkeep_client *c,
                        const uint8_t keyring_id[16],
                        unsigned depth,
                        unsigned members,
                        struct ringkeep_queue **out)
{
    c = client_route(c, keyring_id);
    if (depth == 0 || depth > DEPTH_MAX || members > CLIENT_MEMBERS) {
        return ERR_USAGE;
    }
    struct ringkeep_queue *q = calloc(1, sizeof(*q));
    if (q == NULL) {
        return ERR_NOMEM;
    }
    q->client = c;
    q->depth = depth;
    q->members = members == 0 ? CLIENT_MEMBERS : members;
    memcpy(q->keyring_id, keyring_id, ID_SIZE);
    const enum err e = set_up(q);
    if (e != ERR_OK) {
        client_queue_forget(q);
        return (int)e;
    }
    *out = q;
    return ERR_OK;
}

void client_queue_close_descriptors(struct ringkeep_queue *q)
{
    os_notifier_close(&q->notifier);
}

/* Frees the queue without running callbacks or touching connections, so a forked child may call
 * it. */
void client_queue_forget(struct ringkeep_queue *q)
{
    client_queue_close_descriptors(q);
    free(q->entries);
    free(q);
}

void ringkeep_queue_close(struct ringkeep_queue *q)
{
    if (q == NULL) {
        return;
    }
    if (q->group != NULL) {
        q->client->groups->queue_close(q->group);
        client_queue_forget(q);
        return;
    }
    assert(!q->polling);
    q->closing = true;
    enter(q);
    for (unsigned i = 0; i < q->depth; i++) {
        if (q->entries[i].begun) {
            client_call_cancel(&q->entries[i].call);
            put(&q->fresh, &q->entries[i]);
        }
    }
    leave(q);
    while (q->ended.first != NULL) {
        finish(q, take(&q->ended));
    }
    while (q->fresh.first != NULL) {
        struct queue_entry *p = take(&q->fresh);
        p->error = ERR_CANCELLED;
        finish(q, p);
    }
    client_queue_forget(q);
}
