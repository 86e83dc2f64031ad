/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a batch on a pool's thread: one that creates or rereads its key, has more data than one
 * frame, or verifies locally, and the items that an HA group's queue has returned. */
#include <assert.h>

#include "base/crypt/public_key.h"
#include "client/link/internal.h"
#include "client/use_notes.h"
#include "gateway/transit/batch.h"
#include "proto/key/key_type.h"
#include "proto/key/pkcs11_numbers.h"

#define RESULT_MORE 8192u /* upper bound on how much a result exceeds its input */

/* A public key, kept for consecutive items with the same version. */
struct reused {
    uint32_t version;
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
    if (b->key == NULL || lacks_hmac(b)) {
        return true;
    }
    for (size_t i = 0; i < b->count; i++) {
        if (b->items[i].data.size > LIMIT_DATA || item_verifies_locally(&b->items[i])) {
            return true;
        }
    }
    return names_newer_version(b);
}

/* An encryption that creates its key may ask only for one of Vault's symmetric ciphers. */
static void check_cipher(struct call *c)
{
    char word[FIELD_WORD];
    const char *type = fields_word(&c->fields, FIELD_TYPE, word);
    size_t count = 0;
    const struct key_type_row *types = key_type_rows(&count);
    for (const struct key_type_row *t = types; t < types + count; t++) {
        if (t->vault_number != KEY_TYPE_NOT_IN_VAULT && key_type_encrypts(t) &&
            !key_type_is_pair(t) && strcmp(t->name, type) == 0) {
            return;
        }
    }
    fields_refuse(&c->fields, FIELD_TYPE, "has an unsupported value");
}

static enum err update_key(struct batch *b)
{
    static const struct ringkeep_named_settings unchanged;
    struct call *c = b->call;
    if (b->key == NULL) {
        check_cipher(c);
        if (fields_duration(&c->fields, FIELD_ROTATE_PERIOD) != 0) {
            (void)transit_honors(c, NULL, fields_name(FIELD_ROTATE_PERIOD));
        }
        TRY(transit_key_ensure(c, b->items[0].context.size > 0));
    } else if (lacks_hmac(b) && b->use == USE_HMAC) {
        TRY((enum err)ringkeep_named_configure(c->mount->client, c->mount->keyring_id,
                                               c->argument[0], 0, &unchanged, NULL));
    } else if (!lacks_hmac(b) && !names_newer_version(b)) {
        return ERR_OK;
    } else {
        const struct record_store store = { c->mount->client, c->mount->keyring_id };
        TRY(record_check_majority(&store, RECORD_SPACE_KEYS));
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
        struct gateway_mount *m = item->batch->call->mount;
        const enum err e = transit_verifying_key(m, &item->version, &parts);
        if (e == ERR_KEY_DISABLED) {
            use_notes_send(m->client, m->keyring_id, item->version.key_id, USE_NOTE_REFUSED);
        }
        TRY(e);
        TRY(public_key_from_parts(&parts, &key));
        public_key_close(r->public_key);
        r->public_key = key;
        use_notes_send(m->client, m->keyring_id, item->version.key_id, USE_NOTE_USED);
        r->version = item->version.version;
    }
    REQUIRE(public_key_verify(r->public_key, PUBLIC_PSS, item->batch->hash->name,
                              buf_bytes(&item->data), buf_bytes(&item->signature)),
            ERR_SIGNATURE_INVALID);
    return ERR_OK;
}

static enum err call_core(
    struct gateway_mount *m, struct ringkeep_use use, bool is_hmac, uint8_t *out, size_t *size)
{
    struct ringkeep_parts parts = { .size = 0 };
    if (!is_hmac || use.data_size <= LIMIT_DATA) {
        return (enum err)ringkeep_operate_with(m->client, m->keyring_id, &use, out, size);
    }
    TRY((enum err)ringkeep_part(m->client, m->keyring_id, use.operation, &use.key, use.mechanism,
                                use.data, use.data_size, &parts));
    use.data_size = 0;
    return (enum err)ringkeep_finish(m->client, m->keyring_id, &use, &parts, out, size);
}

static enum err run_step(struct item *item,
                         const struct step *step,
                         struct reused *r,
                         struct buf *result)
{
    struct gateway_mount *m = item->batch->call->mount;
    uint8_t *out = NULL;
    buf_clear(result);
    assert(step->kind != STEP_FOLLOW); /* items run one at a time */
    if (step->kind == STEP_DERIVE) {
        return (enum err)ringkeep_derive_with(m->client, m->keyring_id, step->derivation,
                                              step_keep_key, item);
    }
    if (item_verifies_locally(item)) {
        return verify_locally(item, r);
    }
    size_t size = step->kind == STEP_RANDOM ? step->random_size : step->use.data_size + RESULT_MORE;
    allocate_exactly(result, size);
    TRY(buf_reserve(result, size, size, &out));
    if (step->kind == STEP_RANDOM) {
        TRY((enum err)ringkeep_random(m->client, out, size));
    } else {
        TRY(call_core(m, step->use, step->is_hmac, out, &size));
    }
    result->size = size;
    return ERR_OK;
}

static enum err run(struct batch *b)
{
    BUF_SCOPED result = { 0 };
    struct reused reused = { 0 };
    struct step step;
    TRY(update_key(b));
    derived_keys_release(&b->derived); /* the queue's may be at a keyring that has failed */
    for (struct item *item = b->items; item < b->items + b->count; item++) {
        while (b->unavailable == ERR_OK && step_next(item, &step)) {
            const enum err e = run_step(item, &step, &reused, &result);
            step_complete(item, e, buf_bytes(&result));
            if (e != ERR_OK && e == b->unavailable) { /* only this thread has the details */
                call_conclude(b->call, e, ringkeep_last_text());
            }
        }
    }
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
