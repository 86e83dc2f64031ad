/* SPDX-License-Identifier: Apache-2.0 */
/* A request that uses a key, as a batch of one or more items. format.c reads and writes it, item.c
 * turns an item into a key operation, and step.c adds the calls that must precede it. Usually
 * scheduler.c makes these calls from the loop. A batch that needs more than the library's queue
 * offers goes to blocking.c. */
#ifndef RINGKEEP_GATEWAY_TRANSIT_BATCH_H
#define RINGKEEP_GATEWAY_TRANSIT_BATCH_H

#include "base/fair_queue.h"
#include "gateway/transit/transit.h"
#include "proto/key/mechanism.h"

#define NONCE_SIZE 12u
#define TAG_SIZE 16u
#define SALT_AUTO UINT32_MAX
#define SALT_HASH (UINT32_MAX - 1)

/* What an item needs next. It skips the stages that its key and its route do not have. */
enum item_stage {
    STAGE_DATA_KEY,
    STAGE_PREPARE,
    STAGE_KEY,       /* the key for its context */
    STAGE_NONCE_KEY, /* a second derived key, for convergent encryption */
    STAGE_NONCE,     /* the plaintext's HMAC under that key */
    STAGE_USE,
    STAGE_DONE
};

/* Counted references to derived keys, or NULL. No derived key outlives its batch. */
struct derived_keys {
    struct derived_key *key, *nonce_key;
};

struct item {
    struct batch *batch;
    struct bytes reference; /* JSON text */
    struct buf data;        /* the input, and then the result */
    struct buf context, associated, signature;
    uint32_t wanted_version, given_version; /* to encrypt or sign with; from the input's prefix */
    bool is_hmac, has_context, decrypted, valid;
    bool derived_again;        /* a core has refused its first derived key */
    bool pkcs1;                /* the request names PKCS#1 v1.5 padding */
    bool not_oaep;             /* the ciphertext has failed to decrypt as OAEP */
    uint8_t nonce[NONCE_SIZE]; /* of a convergent encryption */
    uint8_t public_key[32];    /* of a derived Ed25519 key */
    enum err error;
    const char *subject, *problem; /* static error text, or NULL to describe `error` */
    enum item_stage stage;
    struct derived_keys derived;
    struct item *follower; /* the next item that waits for the same derivation */
    /* The item's current key operation. */
    struct ringkeep_named_version version;
    struct ringkeep_use use;
    struct ringkeep_data parameter;
};

struct batch {
    struct fair_queue_call turn; /* must be the first member */
    struct call *call;
    enum transit_use use;
    const struct transit_key *key; /* cached or fresh; NULL if it does not exist */
    struct cached *cached;
    struct transit_key fresh;
    enum err unconfirmed; /* why a rewrap has only the cached key, which may lack a version */
    char *unconfirmed_text;
    bool listed;          /* the request has batch_input */
    bool returned;        /* the queue could not run some items, which blocking.c continues */
    bool ignores_context; /* an item has given one to a version that does not bind it */
    bool prehashed, pss, jws;
    bool unhashed;               /* the hash algorithm is `none` */
    const struct hash_row *hash; /* NULL if the hash name is unknown */
    uint32_t salt, partial_status;
    uint8_t data_key[64];
    size_t data_key_size;
    struct derived_keys derived; /* the latest, for items with the same version and context */
    struct item *items;
    size_t count, started, finished;
    uint32_t cost_ns;     /* estimated core time per item */
    enum err unavailable; /* a cluster error, after which no item is tried */
};

/* Reads the options and counts the items. */
enum err batch_read_options(struct batch *b) MUST_USE;
enum err batch_read_items(struct batch *b) MUST_USE;
void batch_write(struct batch *b);
/* Ends a batch that the scheduler has run, after a thread has run its returned items. Loop only. */
void batch_conclude(struct batch *b);
/* Frees the batch and replies, or retries once if the cached key no longer exists. Loop only. */
void batch_finish(struct batch *b);

/* Fails the call if the key or the options do not suit the operation. */
enum err batch_check_key(struct batch *b) MUST_USE;
bool batch_must_block(const struct batch *b);
void batch_run_blocking(void *batch);
/* Queues the batch for fair scheduling. The scheduler runs it, writes its result and finishes
 * it. */
enum err scheduler_add(struct scheduler *s, struct batch *b) MUST_USE;

/* Fills item->use for the next call. Returns false if the item has failed or needs no call. */
bool item_prepare(struct item *item);
/* Makes a prepared encryption use item->nonce. */
enum err item_use_nonce(struct item *item) MUST_USE;
/* Stores a call's result. Returns true if another call is needed, as for a rewrap's encryption. */
bool item_complete(struct item *item, enum err e, struct bytes result);
/* A core needs the exact salt length, so the gateway verifies PSS if any length is accepted. */
bool item_verifies_locally(const struct item *item);

/* Returns why the item's version refuses its context, or NULL. */
const char *context_check(struct item *item);
/* Gets what the item's cipher authenticates. *out points into the item or into *scratch. */
enum err context_associated_data(const struct item *item,
                                 struct buf *scratch,
                                 struct bytes *out) MUST_USE;
/* Warns the client, and at times the log, that the batch has ignored a context. */
void context_warn(const struct batch *b);

/* An item's next call. It stays valid until step_complete, but may be copied. */
struct step {
    enum step_kind { STEP_RANDOM, STEP_DERIVE, STEP_OPERATE, STEP_FOLLOW } kind;
    size_t random_size;
    const struct ringkeep_derivation *derivation;
    struct ringkeep_use use;
    bool is_hmac;
};
/* Returns false if the item is done. STEP_FOLLOW needs no call: the item has joined the followers
 * of one whose derivation is under way, and must be completed with the same result, after it. */
bool step_next(struct item *item, struct step *out);
/* A ringkeep_object_cb that gives an item the key of its STEP_DERIVE, before step_complete. */
bool step_keep_key(void *item, const struct ringkeep_object *key);
void step_complete(struct item *item, enum err e, struct bytes result);
/* Takes the place of step_complete if the call was not made. Only an HA group's current keyring has
 * the item's derived keys, so it derives them again. */
void step_cancel(struct item *item);
/* Whether the items use derived keys. HMACs do not. */
bool batch_derives(const struct batch *b);
void derived_keys_release(struct derived_keys *keys);

#endif
