/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a batch on the loop: read it, find its key, and run it. */
#include "gateway/transit/batch.h"

#include "client/base/text.h"
#include "gateway/auth/acl.h"
#include "gateway/limits.h"
#include "proto/key/pkcs11_numbers.h"

#define ITEM_MEMORY 1024u /* bytes charged per item, on top of the request's size */
#define ML_DSA_MEMORY 8192u

/* Returns whether an item's key was gone. */
static bool drop_items(struct batch *b)
{
    bool gone = false;
    for (size_t i = 0; b->items != NULL && i < b->count; i++) {
        struct item *item = &b->items[i];
        gone = gone || item->error == ERR_NOTFOUND;
        buf_drop(&item->data);
        buf_drop(&item->context);
        buf_drop(&item->associated);
        buf_drop(&item->signature);
        ringkeep_data_free(&item->parameter);
        derived_keys_release(&item->derived);
    }
    derived_keys_release(&b->derived);
    free(b->items);
    return gone;
}

/* The status does not tell what a batch has done, because its caller can choose it. */
static void note_outcome(const struct batch *b)
{
    struct call *c = b->call;
    c->key_used = c->key_refused = false;
    for (size_t i = 0; c->enveloped && i < b->count; i++) {
        if (b->items[i].error != ERR_OK) {
            c->key_refused = true;
        } else if (!c->key_used) {
            c->key_used = true;
            memcpy(c->key_id, b->items[i].version.key_id, ID_SIZE);
        }
    }
    c->key_missing = b->key == NULL;
}

void batch_finish(struct batch *b)
{
    struct call *c = b->call;
    note_outcome(b);
    const bool gone = drop_items(b);
    if (gone || b->fresh.named != NULL) {
        cache_invalidate(&c->served->keys, c->argument[0]);
    }
    bytes_wipe(b->data_key, sizeof(b->data_key));
    ringkeep_named_free(b->fresh.named);
    cached_release(b->cached);
    free(b->unconfirmed_text);
    free(b);
    if (gone && !c->repeated) { /* another gateway has trimmed or replaced the key */
        c->repeated = true;
        c->status = 0;
        const enum err e = transit_use(c);
        if (e == ERR_OK) {
            return;
        }
        call_conclude(c, e, "");
    }
    call_finish(c);
}

static void finish_if_failed(struct batch *b, enum err e)
{
    if (e != ERR_OK) {
        call_conclude(b->call, e, "");
        batch_finish(b);
    }
}

static enum err post(struct batch *b, executor_work_cb work, executor_done_cb done)
{
    return call_post(b->call, b->call->api->gateway->bulk, work, done, b);
}

static void on_done(void *arg)
{
    batch_finish(arg);
}

void batch_conclude(struct batch *b)
{
    if (b->returned && b->unavailable == ERR_OK) {
        finish_if_failed(b, post(b, batch_run_blocking, on_done));
        return;
    }
    batch_write(b);
    batch_finish(b);
}

static void read_request(void *arg)
{
    struct batch *b = arg;
    if (batch_read_options(b) == ERR_OK) {
        call_conclude(b->call, batch_read_items(b), "");
    }
}

static enum err check_confirmed(const struct batch *b)
{
    for (size_t i = 0; b->unconfirmed != ERR_OK && i < b->count; i++) {
        if (b->items[i].wanted_version == 0) {
            call_conclude(b->call, b->unconfirmed,
                          b->unconfirmed_text == NULL ? "" : b->unconfirmed_text);
            return b->unconfirmed;
        }
    }
    return ERR_OK;
}

static enum err start(struct batch *b)
{
    const bool large =
        b->use == USE_SIGN && b->key != NULL && b->key->named->key_type == CKK_ML_DSA;
    REQUIRE(b->call->status == 0, ERR_REFUSED);
    TRY(check_confirmed(b));
    const size_t memory = b->count * (large ? ML_DSA_MEMORY : ITEM_MEMORY);
    TRY(call_charge(b->call, memory));
    if (b->key != NULL) {
        TRY(batch_check_key(b));
    }
    if (batch_must_block(b)) {
        return post(b, batch_run_blocking, on_done);
    }
    return scheduler_add(b->call->served->scheduler, b);
}

static void on_read(void *arg)
{
    finish_if_failed(arg, start(arg));
}

static enum err accept_key(struct batch *b, enum err found)
{
    struct call *c = b->call;
    if (found == ERR_NOTFOUND && b->use != USE_ENCRYPT) {
        return transit_key_missing(c);
    }
    if (found == ERR_NOTFOUND && (c->capabilities & ACL_CREATE) == 0) {
        return call_fail(
            c, 403, "permission denied: key %s does not exist, and the token may not create it",
            c->argument[0]);
    }
    if (found == ERR_OK && (c->capabilities & ACL_UPDATE) == 0) {
        return call_fail(
            c, 403, "permission denied: using an existing key requires the capability 'update'");
    }
    if (found != ERR_NOTFOUND) {
        TRY(found);
    }
    if (c->request->body_size > LIMIT_GATEWAY_INLINE_BODY) {
        return post(b, read_request, on_read);
    }
    read_request(b);
    return start(b);
}

static void on_key(struct cache_waiter *waiter, enum err e, struct cached *value)
{
    struct batch *b = ((struct call *)waiter)->batch;
    b->cached = value;
    b->key = (const struct transit_key *)value;
    finish_if_failed(b, accept_key(b, e));
}

/* After a rewrap, the caller retires the older versions, so a cached key would lose data. It serves
 * only a request that names its versions. */
static void on_latest_key(struct cache_waiter *waiter, enum err e, struct cached *value)
{
    struct call *c = (struct call *)waiter;
    if (e == ERR_OK || e == ERR_NOTFOUND) {
        on_key(waiter, e, value);
        return;
    }
    c->batch->unconfirmed = e;
    c->batch->unconfirmed_text = strdup(client_text_get());
    waiter->done = on_key;
    cache_get(&c->served->keys, c->argument[0], waiter);
}

enum err transit_use(struct call *c)
{
    c->batch = calloc(1, sizeof(*c->batch));
    if (c->batch == NULL) {
        return ERR_NOMEM;
    }
    c->batch->call = c;
    c->batch->use = (enum transit_use)c->route->variant;
    if (c->batch->use == USE_REWRAP) {
        client_text_clear();
        c->waiter.done = on_latest_key;
        cache_get(&c->served->latest_keys, c->argument[0], &c->waiter);
    } else {
        c->waiter.done = on_key;
        cache_get(&c->served->keys, c->argument[0], &c->waiter);
    }
    return ERR_OK;
}

enum err transit_use_now(struct call *c, const struct transit_key *key)
{
    struct batch b = { .call = c, .use = (enum transit_use)c->route->variant, .key = key };
    read_request(&b);
    if (c->status == 0 && batch_check_key(&b) == ERR_OK) {
        batch_run_blocking(&b);
    }
    (void)drop_items(&b);
    bytes_wipe(b.data_key, sizeof(b.data_key));
    ringkeep_named_free(b.fresh.named);
    REQUIRE(c->status == 200, ERR_REFUSED);
    return ERR_OK;
}
