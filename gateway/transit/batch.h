/* SPDX-License-Identifier: Apache-2.0 */
/* A request that uses a key, as a batch of one or more items. format.c reads and writes it, and
 * item.c turns an item into calls of the library. Usually scheduler.c makes these calls from the
 * loop. A batch that needs more than the library's queue offers goes to blocking.c. */
#ifndef RINGKEEP_GATEWAY_TRANSIT_BATCH_H
#define RINGKEEP_GATEWAY_TRANSIT_BATCH_H

#include "base/fair_queue.h"
#include "gateway/transit/transit.h"
#include "proto/key/mechanism.h"

#define NONCE_SIZE 12u
#define TAG_SIZE 16u
#define SALT_AUTO UINT32_MAX
#define SALT_HASH (UINT32_MAX - 1)

struct item {
    struct batch *batch;
    struct bytes reference; /* JSON text */
    struct buf data;        /* the input, and then the result */
    struct buf context, associated, signature;
    uint32_t wanted_version, given_version; /* to encrypt or sign with; from the input's prefix */
    bool is_hmac, decrypted, valid;
    bool returned;             /* it is prepared, but the queue could not run it without blocking */
    bool pkcs1;                /* the request names PKCS#1 v1.5 padding */
    bool not_oaep;             /* the ciphertext has failed to decrypt as OAEP */
    uint8_t nonce[NONCE_SIZE]; /* of a convergent encryption */
    uint8_t public_key[32];    /* of a derived Ed25519 key */
    enum err error;
    const char *subject, *problem; /* static error text, or NULL to describe `error` */
    /* The item's current libringkeep call. */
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
    bool listed;      /* the request has batch_input */
    bool returned;    /* it has returned items, and blocking.c runs only those */
    bool has_context; /* an item gives one */
    bool prehashed, pss, jws;
    bool unhashed;               /* the hash algorithm is `none` */
    const struct hash_row *hash; /* NULL if the hash name is unknown */
    uint32_t salt, partial_status;
    uint8_t data_key[64];
    size_t data_key_size;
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

#endif
