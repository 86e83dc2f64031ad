/* SPDX-License-Identifier: Apache-2.0 */
/* Orders an item's calls: a data key, derived keys, a convergent nonce, and its key operations.
 * scheduler.c and blocking.c make the calls. No I/O; one thread at a time for each batch.
 *
 * Each request derives its keys itself, because a derived key keeps the guards that its base key
 * had at that moment, and only the derivation counts as a use of the base key. Consecutive items of
 * a batch share a key. A batch thus has the keys of its running items, and one more pair. */
#include <assert.h>

#include "client/base/public_key.h"
#include "gateway/transit/batch.h"
#include "proto/key/pkcs11_numbers.h"

struct derived_key {
    unsigned references;
    uint32_t version;
    struct bytes context;                /* belongs to an item */
    struct item *last;                   /* of the items that wait for the key; NULL afterwards */
    struct named_derive_request request; /* while they wait */
    struct buf blob;                     /* empty unless the derivation has succeeded */
    uint8_t public_key[sizeof(((struct item *)NULL)->public_key)];
};

/* -- derived keys -- */

static void release(struct derived_key **reference)
{
    struct derived_key *k = *reference;
    *reference = NULL;
    if (k != NULL && --k->references == 0) {
        named_derive_request_drop(&k->request);
        buf_drop(&k->blob);
        free(k);
    }
}

static void refer(struct derived_key **reference, struct derived_key *k)
{
    k->references++;
    release(reference);
    *reference = k;
}

void derived_keys_release(struct derived_keys *keys)
{
    release(&keys->key);
    release(&keys->nonce_key);
}

/* Ends the batch's reference to a key that an item still has. */
static void stop_sharing(struct derived_key **shared, const struct derived_key *own)
{
    if (own != NULL && *shared == own) {
        assert(own->references > 1);
        (*shared)->references--;
        *shared = NULL;
    }
}

/* Releases the item's keys, and keeps later items from getting them. */
static void discard_keys(struct item *item)
{
    struct derived_keys *shared = &item->batch->derived;
    stop_sharing(&shared->key, item->derived.key);
    stop_sharing(&shared->nonce_key, item->derived.nonce_key);
    derived_keys_release(&item->derived);
}

static struct derived_key **key_of_stage(struct derived_keys *keys, const struct item *item)
{
    return item->stage == STAGE_NONCE_KEY ? &keys->nonce_key : &keys->key;
}

static bool suits(const struct derived_key *k, const struct item *item)
{
    return k != NULL && k->version == item->version.version &&
           bytes_equal(k->context, buf_bytes(&item->context));
}

static enum err begin_derivation(struct item *item, struct step *out)
{
    const struct named_derivation d = { .version = item->version.version,
                                        .context = buf_bytes(&item->context),
                                        .nonce_key = item->stage == STAGE_NONCE_KEY };
    struct derived_key *k = malloc(sizeof(*k));
    REQUIRE(k != NULL, ERR_NOMEM);
    *k = (struct derived_key){ .version = d.version, .context = d.context, .last = item };
    refer(key_of_stage(&item->derived, item), k);
    refer(key_of_stage(&item->batch->derived, item), k);
    *out = (struct step){ .kind = STEP_DERIVE, .derivation = &k->request.with };
    return named_derive_request(item->batch->key->named, d, &k->request);
}

bool step_keep_key(void *arg, const struct ringkeep_object *key)
{
    PUBLIC_PARTS_SCOPED parts = { 0 };
    struct item *item = arg;
    struct derived_key *k = *key_of_stage(&item->derived, item);
    if (item->batch->key->named->signs &&
        client_public_key(bytes_of(key->attributes, key->attributes_size), &parts) != ERR_OK) {
        return false;
    }
    if (parts.point.size == sizeof(k->public_key)) {
        bytes_copy(k->public_key, buf_bytes(&parts.point));
    }
    return buf_append(&k->blob, bytes_of(key->blob, key->blob_size), LIMIT_BLOB) == ERR_OK;
}

static struct ringkeep_key sealed(const struct derived_key *k)
{
    return (struct ringkeep_key){ .blob = k->blob.data, .blob_size = k->blob.size };
}

/* Moves on from a stage whose key has been derived. */
static enum err take_key(struct item *item)
{
    struct derived_key *k = *key_of_stage(&item->derived, item);
    k->last = NULL;
    named_derive_request_drop(&k->request);
    REQUIRE(k->blob.size > 0, ERR_NOMEM);
    if (item->stage == STAGE_NONCE_KEY) {
        item->stage = STAGE_NONCE;
        return ERR_OK;
    }
    item->use.key = sealed(k);
    memcpy(item->public_key, k->public_key, sizeof(item->public_key));
    const bool converges = item->use.operation == RINGKEEP_ENCRYPT &&
                           named_has(item->batch->key->named, KEY_CONVERGENT);
    item->stage = converges ? STAGE_NONCE_KEY : STAGE_USE;
    return ERR_OK;
}

/* Returns true if the item needs *out to get its stage's key. Otherwise it has left the stage. */
static bool awaits_key(struct item *item, struct step *out)
{
    struct derived_key **own = key_of_stage(&item->derived, item);
    struct derived_key *k = suits(*own, item) ? *own : *key_of_stage(&item->batch->derived, item);
    if (!suits(k, item)) {
        const enum err e = begin_derivation(item, out);
        if (e != ERR_OK) {
            step_complete(item, e, bytes_of(NULL, 0));
        }
        return e == ERR_OK;
    }
    refer(own, k);
    if (k->last == NULL) {
        step_complete(item, ERR_OK, bytes_of(NULL, 0));
        return false;
    }
    k->last->follower = item;
    k->last = item;
    *out = (struct step){ .kind = STEP_FOLLOW };
    return true;
}

bool batch_derives(const struct batch *b)
{
    const struct ringkeep_named *key = b->key->named;
    return key->derived && b->use != USE_HMAC && (b->use < USE_SIGN || key->signs);
}

/* -- the next call -- */

static void end_item(struct item *item)
{
    item->stage = STAGE_DONE;
    derived_keys_release(&item->derived);
}

static void prepare(struct item *item)
{
    if (!item_prepare(item)) {
        end_item(item);
    } else if (item->batch->key->named->derived && !item->is_hmac) {
        item->stage = STAGE_KEY;
    } else {
        item->stage = STAGE_USE;
    }
}

/* A convergent nonce is the start of the plaintext's HMAC under a second derived key. */
static struct step nonce_step(const struct item *item)
{
    return (struct step){ .kind = STEP_OPERATE,
                          .use = { .operation = RINGKEEP_SIGN,
                                   .key = sealed(item->derived.nonce_key),
                                   .mechanism = CKM_SHA256_HMAC,
                                   .data = item->data.data,
                                   .data_size = item->data.size },
                          .is_hmac = true };
}

bool step_next(struct item *item, struct step *out)
{
    const size_t data_key_size = item->batch->data_key_size;
    for (;;) {
        switch (item->stage) {
            case STAGE_DATA_KEY:
                if (data_key_size > 0) {
                    *out = (struct step){ .kind = STEP_RANDOM, .random_size = data_key_size };
                    return true;
                }
                item->stage = STAGE_PREPARE;
                break;
            case STAGE_PREPARE: prepare(item); break;
            case STAGE_KEY:
            case STAGE_NONCE_KEY:
                if (awaits_key(item, out)) {
                    return true;
                }
                break;
            case STAGE_NONCE: *out = nonce_step(item); return true;
            case STAGE_USE:
                *out = (struct step){ .kind = STEP_OPERATE,
                                      .use = item->use,
                                      .is_hmac = item->is_hmac };
                return true;
            case STAGE_DONE: return false;
        }
    }
}

/* -- its result -- */

static enum err take_data_key(struct item *item, struct bytes random)
{
    struct batch *b = item->batch;
    REQUIRE(random.size == b->data_key_size && random.size <= sizeof(b->data_key), ERR_PROTOCOL);
    bytes_copy(b->data_key, random);
    item->stage = STAGE_PREPARE;
    return buf_append(&item->data, random, sizeof(b->data_key));
}

static enum err take_nonce(struct item *item, struct bytes mac)
{
    REQUIRE(mac.size == DIGEST_SIZE, ERR_PROTOCOL);
    memcpy(item->nonce, mac.data, NONCE_SIZE);
    item->stage = STAGE_USE;
    return item_use_nonce(item);
}

void step_cancel(struct item *item)
{
    if (item->derived.key != NULL) {
        discard_keys(item);
        item->stage = STAGE_KEY;
    }
}

/* A derived key belongs to a login, which may have been replaced since the derivation. */
static bool may_have_lost_key(const struct item *item, enum err e)
{
    return e == ERR_REFUSED && item->stage >= STAGE_NONCE && item->derived.key != NULL;
}

void step_complete(struct item *item, enum err e, struct bytes result)
{
    if (item->stage == STAGE_DATA_KEY) {
        item->batch->unavailable = e == ERR_OK ? take_data_key(item, result) : e;
        if (item->batch->unavailable != ERR_OK) {
            end_item(item);
        }
        return;
    }
    if (may_have_lost_key(item, e) && !item->derived_again) {
        item->derived_again = true;
        derived_keys_release(&item->batch->derived); /* they may be as old as the item's */
        step_cancel(item);
        return;
    }
    if (item->stage != STAGE_USE) {
        if (e == ERR_OK) {
            e = item->stage == STAGE_NONCE ? take_nonce(item, result) : take_key(item);
        }
        if (e == ERR_OK) {
            return;
        }
        discard_keys(item);
    }
    if (item_complete(item, e, result)) {
        item->stage = STAGE_PREPARE;
    } else {
        end_item(item);
    }
}
