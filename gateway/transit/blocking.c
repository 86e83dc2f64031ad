/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a batch on a pool's thread: one that creates or rereads its key, derives keys, needs random
 * bytes, has more data than one frame, or verifies locally. */
#include "base/crypt/public_key.h"
#include "client/link/internal.h"
#include "gateway/transit/batch.h"

#define RESULT_MORE 8192u /* upper bound on how much a result exceeds its input */

/* A derived or public key, cached for consecutive items with the same version and context. */
struct reused {
    uint32_t version;
    struct bytes context;
    struct ringkeep_data derived;
    struct public_key *public_key;
};

static bool lacks_hmac(const struct batch *b)
{
    return b->items[0].is_hmac && b->key->named->revision == 0 &&
           strcmp(b->key->named->type, "hmac") != 0;
}

/* Whether an item names a version that the cache lacks, as after rotation at another gateway. */
static bool names_newer_version(const struct batch *b)
{
    const uint32_t latest = b->key->named->latest_version;
    for (size_t i = 0; i < b->count; i++) {
        if (b->items[i].wanted_version > latest || b->items[i].given_version > latest) {
            return true;
        }
    }
    return false;
}

bool batch_must_block(const struct batch *b)
{
    if (b->key == NULL || (b->key->named->derived && b->use < USE_SIGN) || b->data_key_size > 0 ||
        lacks_hmac(b)) {
        return true;
    }
    for (size_t i = 0; i < b->count; i++) {
        if (b->items[i].data.size > LIMIT_DATA || item_verifies_locally(&b->items[i])) {
            return true;
        }
    }
    return names_newer_version(b);
}

static enum err update_key(struct batch *b)
{
    static const char *const ciphers[] = { "aes256-gcm96", "aes128-gcm96", "chacha20-poly1305",
                                           NULL };
    static const struct ringkeep_named_settings unchanged;
    struct call *c = b->call;
    if (b->key == NULL) {
        (void)fields_choice(&c->fields, FIELD_TYPE, ciphers);
        TRY(transit_key_ensure(c, b->items[0].context.size > 0));
    } else if (lacks_hmac(b) && b->use == USE_HMAC) {
        TRY((enum err)ringkeep_named_configure(c->mount->client, c->mount->keyring_id,
                                               c->argument[0], 0, &unchanged, NULL));
    } else if (!lacks_hmac(b) && !names_newer_version(b)) {
        return ERR_OK;
    }
    TRY(transit_key_get(c->mount, c->argument[0], RINGKEEP_LINEARIZABLE, &b->fresh));
    b->key = &b->fresh;
    return batch_check_key(b);
}

static enum err verify_locally(struct item *item, struct reused *r)
{
    if (r->version != item->version.version) {
        PUBLIC_PARTS_SCOPED parts = { 0 };
        struct public_key *key = NULL;
        TRY(transit_public_key(item->batch->call->mount, &item->version, &parts));
        TRY(public_key_from_parts(&parts, &key));
        public_key_close(r->public_key);
        r->public_key = key;
        r->version = item->version.version;
    }
    return public_key_verify(r->public_key, PUBLIC_PSS, item->batch->hash->name,
                             buf_bytes(&item->data), buf_bytes(&item->signature))
               ? ERR_OK
               : ERR_SIGNATURE_INVALID;
}

static enum err derive(struct item *item, struct reused *r)
{
    const struct batch *b = item->batch;
    if (r->version != item->version.version ||
        !bytes_equal(r->context, buf_bytes(&item->context))) {
        r->version = 0;
        TRY((enum err)ringkeep_named_derive(b->call->mount->client, b->key->named,
                                            item->version.version, item->context.data,
                                            item->context.size, &r->derived));
        r->version = item->version.version;
        r->context = buf_bytes(&item->context);
    }
    item->use.key = (struct ringkeep_key){ .blob = r->derived.data, .blob_size = r->derived.size };
    return ERR_OK;
}

static enum err operate(struct item *item, struct reused *r, struct buf *result)
{
    struct gateway_mount *m = item->batch->call->mount;
    struct ringkeep_use *use = &item->use;
    size_t size = use->data_size + RESULT_MORE;
    uint8_t *out = NULL;
    buf_clear(result);
    if (item_verifies_locally(item)) {
        return verify_locally(item, r);
    }
    if (item->batch->key->named->derived && !item->is_hmac) {
        TRY(derive(item, r));
    }
    allocate_exactly(result, size);
    TRY(buf_reserve(result, size, size, &out));
    if (item->is_hmac && use->data_size > LIMIT_DATA) {
        struct ringkeep_parts parts = { .size = 0 };
        TRY((enum err)ringkeep_part(m->client, m->keyring_id, use->operation, &use->key,
                                    use->mechanism, use->data, use->data_size, &parts));
        use->data_size = 0;
        TRY((enum err)ringkeep_finish(m->client, m->keyring_id, use, &parts, out, &size));
    } else {
        TRY((enum err)ringkeep_operate_with(m->client, m->keyring_id, use, out, &size));
    }
    result->size = size;
    return ERR_OK;
}

static enum err run(struct batch *b)
{
    BUF_SCOPED result = { 0 };
    struct reused reused = { 0 };
    TRY(update_key(b));
    if (b->data_key_size > 0) {
        TRY((enum err)ringkeep_random(b->call->mount->client, b->data_key, b->data_key_size));
        TRY(buf_append(&b->items[0].data, bytes_of(b->data_key, b->data_key_size),
                       sizeof(b->data_key)));
    }
    for (struct item *item = b->items; item < b->items + b->count; item++) {
        for (bool more = true; more && item_prepare(item);) {
            const enum err e = operate(item, &reused, &result);
            more = item_complete(item, e, buf_bytes(&result));
        }
    }
    ringkeep_data_free(&reused.derived);
    public_key_close(reused.public_key);
    buf_drop(&result);
    batch_write(b);
    return ERR_OK;
}

void batch_run_blocking(void *batch)
{
    struct batch *b = batch;
    const enum err e = run(b);
    call_conclude(b->call, e, ringkeep_last_text());
}
