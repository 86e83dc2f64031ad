/* SPDX-License-Identifier: Apache-2.0 */
/* Forms combined requests from waiting calls, and gives each call its own result.
 *
 * The core declines an input of a mixed request in these cases, and the client sends that call
 * singly. The caller then gets the answer of a single call, and the audit log has only that
 * call's record.
 *
 * - The key is missing, cannot be unsealed, needs an approval, belongs to a module, or does not
 *   allow the operation.
 * - The key's signatures are recorded.
 * - The key is not a secret key, and its type or size differs from that of the request's first
 *   key.
 *
 * If a member declines more than one input in eight, or does not know mixed requests, the client
 * combines only calls for the same key during the next 5 s. It always does so for session keys
 * and blobs, and under STC, which authenticates one key for each request. */
#include "client/link/combine.h"

#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/minimum.h"
#include "client.pb-c.h"
#include "client/base/denial.h"
#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/link/hedge.h"
#include "proto/inputs.h"
#include "proto/key/mechanism.h"
#include "proto/policy.h"
#include "proto/wire.h"

/* Keys are mixed while a member declines at most one input in so many. */
#define DECLINED_SHARE 8u

struct client_combined {
    struct client_call *call[LIMIT_INPUTS]; /* the leader, and then its followers */
    unsigned count;
    size_t size;           /* of the calls' encoded inputs */
    struct secret inputs;  /* those inputs, once the leader takes no more followers */
    Ringkeep__Operate own; /* the leader's message before that */
    bool mixed;            /* the inputs have different keys */
    uint8_t key_ids[LIMIT_INPUTS][ID_SIZE];
};

/* -- which calls belong together -- */

static struct input input_of(const struct client_call *call)
{
    const Ringkeep__Operate *m = call->request->combinable;
    return (struct input){ wire_bytes(m->parameter), wire_bytes(m->data),
                           wire_bytes(m->signature) };
}

static size_t size_of(const struct client_call *call)
{
    const struct input in = input_of(call);
    return input_size(&in);
}

static struct bytes key_of(const struct client_request *r)
{
    const Ringkeep__KeyRef *key = r->combinable->key;
    return wire_bytes(key->has_blob ? key->blob : key->object_id);
}

static bool same_key(const struct client_request *a, const struct client_request *b)
{
    return a->combinable->key->has_blob == b->combinable->key->has_blob &&
           bytes_equal(key_of(a), key_of(b));
}

/* An id ends with random bytes, and a sealed key with its tag. */
static uint64_t hash_of(const struct client_request *r, struct bytes key)
{
    uint64_t hash = (r->combinable->mechanism * HASH_FACTOR + r->type) * HASH_FACTOR;
    if (key.size >= ID_SIZE) {
        hash = (hash + get_u64(key.data + key.size - ID_SIZE)) * HASH_FACTOR;
        hash = (hash + get_u64(key.data + key.size - sizeof hash)) * HASH_FACTOR;
    }
    return hash;
}

static struct client_combine_row *row_of(const struct client_call *call)
{
    return &call->client->mux.combine[(call->combining.hash >> 32) % CLIENT_COMBINE_ROWS];
}

/* A worker computes public-key operations in multi-buffer batches, which a combined request must
 * fill by itself. Returns the number of which its inputs should be a multiple. */
static unsigned multiple_of(const struct client_call *call)
{
    const struct mechanism_row *row = mechanism_find(call->request->combinable->mechanism);
    if (row != NULL && row->result == RESULT_KEY) {
        return LIMIT_MULTIBUF;
    }
    return 1;
}

static unsigned limit_of(const struct client_call *call)
{
    const struct client_combine_row *row = row_of(call);
    if (row->hash == call->combining.hash && call->client->now_ms < row->until_ms) {
        return row->limit;
    }
    return LIMIT_MULTIBUF;
}

static void set_limit(const struct client_call *call, unsigned limit)
{
    struct client_combine_row *row = row_of(call);
    row->hash = call->combining.hash;
    row->until_ms = call->client->now_ms + LIMIT_INPUTS_ADVICE_MS;
    row->limit = (unsigned)minimum(limit, LIMIT_INPUTS);
    if (row->limit > LIMIT_MULTIBUF) {
        row->limit -= row->limit % LIMIT_MULTIBUF;
    }
}

/* A stored key's calls use the row of their keyring, unless its limit is 1. Other calls use that of
 * their key. A Secure Trusted Channel can authenticate only one key for each request. */
static void choose_row(struct client_call *call)
{
    const struct client_request *r = call->request;
    struct client_combining *own = &call->combining;
    own->hash = hash_of(r, bytes_of(r->keyring_id, ID_SIZE));
    own->mixes = !r->combinable->key->has_blob && !call->client->config.stc && limit_of(call) > 1;
    if (!own->mixes) {
        own->hash = hash_of(r, key_of(r));
    }
}

/* A client has one login for each keyring, so calls in the same keyring share it. */
static bool may_follow(const struct client_call *call, const struct client_call *leader)
{
    const struct client_request *r = call->request, *l = leader->request;
    const bool in_queue = call->packed || leader->packed;
    return call->combining.hash == leader->combining.hash && r->type == l->type &&
           r->combinable->mechanism == l->combinable->mechanism &&
           ((call->combining.mixes && leader->combining.mixes) || same_key(r, l)) &&
           id_equal(r->keyring_id, l->keyring_id) &&
           (!in_queue || call->waiter.sleeper == leader->waiter.sleeper) &&
           r->excluded == l->excluded && call->deadline_ms - leader->deadline_ms <= LIMIT_HEDGE_MS;
}

/* -- forming a request -- */

static void set_leader(struct client_call *call, struct client_call *leader)
{
    call->combining.leader = leader;
    call->waiter.sleeper->follows = leader != NULL && !call->packed;
}

/* A queue's calls form at least two requests, so that one travels while the other is computed. */
static bool is_full(const struct client_combined *x, const struct client_call *call)
{
    if (x->count % LIMIT_MULTIBUF == 0 && 2 * x->count >= call->waiter.sleeper->calls) {
        return true;
    }
    return x->count >= limit_of(call) || x->size + size_of(call) > LIMIT_INPUTS_BYTES;
}

static bool follow(struct client_call *call)
{
    struct client_call *leader = row_of(call)->leader;
    if (leader == NULL || !may_follow(call, leader)) {
        return false;
    }
    struct client_combined *x = leader->combining.combined;
    if (x == NULL) {
        x = leader->combining.combined = malloc(sizeof *x);
        if (x == NULL) {
            return false;
        }
        *x = (struct client_combined){ .call = { leader }, .count = 1, .size = size_of(leader) };
    }
    if (is_full(x, call)) {
        return false;
    }
    x->call[x->count++] = call;
    x->size += size_of(call);
    set_leader(call, leader);
    client_try_set_followers(leader, x->count - 1);
    client_budget_request(&call->client->budget);
    call->client->mux.unsent++;
    return true;
}

static void lead(struct client_call *call)
{
    struct client_conn *conn = call->first.conn;
    if (!call->first.sent || call->second.begun) {
        return;
    }
    if (limit_of(call) > 1) {
        row_of(call)->leader = call;
        call->combining.leads = true;
        call->combining.next = NULL;
        *(conn->leaders == NULL ? &conn->leaders : conn->leaders_end) = call;
        conn->leaders_end = &call->combining.next;
    }
}

static void drop_combined(struct client_call *leader)
{
    struct client_combined *x = leader->combining.combined;
    if (x->inputs.data != NULL) {
        *leader->request->combinable = x->own;
        secret_drop_written(&x->inputs, x->size);
    }
    free(x);
    leader->combining.combined = NULL;
}

/* Keeps the first `count` calls, and sends the others singly. */
static void shorten(struct client_combined *x, unsigned count)
{
    for (unsigned i = count; i < x->count; i++) {
        x->size -= size_of(x->call[i]);
        set_leader(x->call[i], NULL);
        client_hedge_send_beside(x->call[i], &x->call[0]->first);
    }
    x->count = count;
    client_try_set_followers(x->call[0], count - 1);
}

static void put_key_ids(struct client_combined *x, Ringkeep__Operate *m)
{
    for (unsigned i = 0; i < x->count; i++) {
        bytes_copy(x->key_ids[i], key_of(x->call[i]->request));
    }
    m->has_key_ids = 1;
    m->key_ids = wire_array(x->key_ids[0], x->count * (size_t)ID_SIZE);
}

static void put_inputs(struct client_combined *x)
{
    Ringkeep__Operate *m = x->call[0]->request->combinable;
    uint8_t *at = x->inputs.data;
    for (unsigned i = 0; i < x->count; i++) {
        const struct input in = input_of(x->call[i]);
        input_encode(&in, at);
        at += input_size(&in);
        x->mixed = x->mixed || !same_key(x->call[i]->request, x->call[0]->request);
    }
    x->own = *m;
    if (x->mixed) {
        put_key_ids(x, m);
    }
    m->parameter = m->data = m->signature = wire_array(NULL, 0);
    m->has_inputs = m->has_input_count = 1;
    m->inputs = wire_array(x->inputs.data, x->size);
    m->input_count = x->count;
}

static void complete(struct client_call *leader)
{
    struct client_combined *x = leader->combining.combined;
    const unsigned multiple = (unsigned)minimum(multiple_of(leader), limit_of(leader));
    const unsigned count = x->count - x->count % multiple;
    if (count < 2 || secret_alloc(&x->inputs, x->size) != ERR_OK) {
        shorten(x, 1);
        drop_combined(leader);
        return;
    }
    shorten(x, count);
    put_inputs(x);
    client_hedge_replace(leader);
}

void client_combine_close(struct client_conn *conn)
{
    while (conn->leaders != NULL) {
        struct client_call *leader = conn->leaders;
        conn->leaders = leader->combining.next;
        if (row_of(leader)->leader == leader) {
            row_of(leader)->leader = NULL;
        }
        leader->combining.leads = false;
        if (leader->combining.combined != NULL) {
            complete(leader);
        }
    }
}

unsigned client_combine_count(const struct client_call *call)
{
    if (call->combining.combined == NULL) {
        return 1;
    }
    return call->combining.combined->count;
}

/* -- handing out the results -- */

/* Ends a call with the current thread's error text. */
static void answer(struct client_call *call, enum err e)
{
    call->combining.answered = true;
    call->combining.error = e;
    if (e != ERR_OK) {
        client_call_keep_text(call, e);
    }
}

/* The reply's text is the member's advice for the first failed input. */
static void explain(const struct input_result *result, enum err first, const char *advice)
{
    if (client_text_set_denial(result->error, result->denial)) {
        return;
    }
    if (result->error == first && advice != NULL) {
        client_text_set_foreign(advice);
    } else {
        client_text_clear();
    }
}

/* Calls that remain unanswered are sent again. */
static enum err take_results(const struct client_combined *x)
{
    const struct client_request *r = x->call[0]->request;
    struct input_results results;
    enum err first = ERR_OK;
    unsigned declined = 0;
    if (input_results_decode(wire_bytes(r->reply->data), x->count, &results) != ERR_OK) {
        return ERR_TOO_LARGE;
    }
    for (unsigned i = 0; i < results.count; i++) {
        const struct input_result *result = &results.of[i];
        if (input_is_declined(x->mixed, result->error)) {
            declined++;
            continue;
        }
        if (first == ERR_OK) {
            first = result->error;
        }
        if (result->error != ERR_OK) {
            explain(result, first, r->reply->text);
        } else if (i > 0) {
            message_drop(&x->call[i]->request->arena);
            x->call[i]->request->arena = message_share(r->arena);
        }
        x->call[i]->request->result = result->data;
        if (!client_call_is_retryable(result->error)) {
            answer(x->call[i], result->error);
        }
    }
    for (unsigned i = results.count; i < x->count; i++) {
        x->call[i]->combining.wanted = true;
    }
    set_limit(x->call[0], declined * DECLINED_SHARE > results.count ? 1 : results.limit);
    return ERR_OK;
}

static void hand_out(struct client_call *leader, enum err e)
{
    const struct client_combined *x = leader->combining.combined;
    if (e == ERR_OK) {
        e = take_results(x);
    }
    if (e == ERR_TOO_LARGE) {
        set_limit(leader, 1);
    } else if (inputs_return_singly(e)) {
        /* A member recognizes a quarantined input only in a single request. */
        leader->client->mux.singly_until_ms = leader->client->now_ms + LIMIT_QUARANTINE_MS;
    }
    for (unsigned i = 0; i < x->count; i++) {
        if (e != ERR_OK && !inputs_return_singly(e)) {
            answer(x->call[i], e);
        }
        if (i > 0) {
            set_leader(x->call[i], NULL);
            client_waiter_notify(leader->client, &x->call[i]->waiter, leader->waiter.sleeper);
        }
    }
    leader->tried = leader->request->excluded;
    drop_combined(leader);
}

/* -- a call's steps -- */

static enum err take_answer(const struct client_call *call)
{
    client_text_clear();
    if (call->combining.error != ERR_OK) {
        client_call_restore_text(call);
    }
    return call->combining.error;
}

static bool takes_part(struct client_call *call)
{
    if (!call->combining.wanted) {
        return false;
    }
    call->combining.wanted = false;
    choose_row(call);
    return call->request->repeatable && size_of(call) <= LIMIT_INPUT_BYTES && limit_of(call) > 1 &&
           call->client->now_ms >= call->client->mux.singly_until_ms;
}

enum err client_combine_step(struct client_call *call, enum err (*step)(struct client_call *call))
{
    const struct client_combining *own = &call->combining;
    const bool combines = takes_part(call);
    if (own->leader != NULL || (combines && follow(call))) {
        call->wake_ms = call->client->now_ms + LIMIT_HEDGE_MS; /* it may be sent singly after all */
        return CLIENT_WAITS;
    }
    if (own->leads) {
        client_combine_close(call->first.conn);
    }
    while (!own->answered) {
        const enum err e = step(call);
        if (e == CLIENT_WAITS && combines) {
            lead(call);
        }
        if (e == ERR_OK) {
            call->request->result = wire_bytes(call->request->reply->data);
        }
        if (e == CLIENT_WAITS || own->combined == NULL) {
            return e;
        }
        hand_out(call, e);
    }
    return take_answer(call);
}

void client_combine_cancel(struct client_call *call)
{
    struct client_call *leader = call->combining.leader != NULL ? call->combining.leader : call;
    const struct client_combined *x = leader->combining.combined;
    if (x != NULL) {
        for (unsigned i = 1; i < x->count; i++) {
            set_leader(x->call[i], NULL);
        }
        drop_combined(leader);
    }
    if (leader->combining.leads) {
        client_combine_close(leader->first.conn);
    }
}
