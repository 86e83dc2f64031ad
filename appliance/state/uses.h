/* SPDX-License-Identifier: Apache-2.0 */
/* Holds the last use of each key at this member, and its count if the keyring has policy 63. A
 * client's first use of a key in each hour queues the key for a report to the cluster. Beyond
 * LIMIT_USES keys, the least recently used of the reported ones are evicted. The loop thread calls
 * these functions; any thread may call uses_copy. Release the table with free. */
#ifndef RINGKEEP_APPLIANCE_STATE_USES_H
#define RINGKEEP_APPLIANCE_STATE_USES_H

#include "base/bytes.h"
#include "base/crypt/digest.h"
#include "base/limits.h"
#include "base/random.h"
#include "proto/audit/statement.h"
#include "proto/use_clients.h"

/* A key has a row for each enum last_use_kind, which is in the top bits of the row's handle. */
#define USE_KIND_SHIFT 62u
static inline uint64_t use_handle(uint64_t handle, unsigned kind)
{
    return handle | (uint64_t)kind << USE_KIND_SHIFT;
}
static inline unsigned use_kind_of(uint64_t handle)
{
    return (unsigned)(handle >> USE_KIND_SHIFT);
}
static inline uint64_t use_object_of(uint64_t handle)
{
    return handle & ((UINT64_C(1) << USE_KIND_SHIFT) - 1);
}

struct uses;
/* With the handle LAST_USE_OF_KEYRING, it says that a use in this keyring was lost at last_s. */
struct use {
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE], client[DIGEST_SIZE];
    uint64_t handle, count, last_s;
};

enum err uses_open(const struct random_source *random, struct uses **out) MUST_USE;
/* Adds use->count, which may be 0, and replaces the key's time and client. */
void uses_add(struct uses *u, const struct use *use);
/* Returns NULL if there is no row. The result is valid until the next uses_add. */
const struct use *uses_find(struct uses *u, const uint8_t keyring_id[ID_SIZE], uint64_t handle);
/* The last clients of that row, or NULL unless it has had several. It is valid as long. */
const struct use_clients *uses_clients(struct uses *u, const struct use *use);
struct uses_filter {
    const uint8_t *keyring_id; /* NULL for all keyrings */
    bool counted;              /* only rows with a count */
};
/* Copies up to `capacity` rows, starting at slot *from. Returns their number, and sets *from to the
 * next slot, or to 0 at the end. */
unsigned uses_copy(
    struct uses *u, struct uses_filter filter, struct use *out, unsigned capacity, unsigned *from);

/* Notes that uses of any keyring up to this time may be missing. */
void uses_lose(struct uses *u, uint64_t at_s);
/* The time from which on this member has lost no use of the keyring, as far as the store does not
 * say so yet, or 0. With NULL, only losses that concern all keyrings count. */
uint64_t uses_since(struct uses *u, const uint8_t *keyring_id);
/* Forgets the loss that uses_since(u, NULL) has returned, once the store has it. */
void uses_loss_stored(struct uses *u, uint64_t since_s);

/* Starts the queue with all rows. Before that, the cluster cannot store uses, and every eviction
 * is a loss. */
void uses_start_queue(struct uses *u);
/* Also queues the rows of the other kinds. Until then, evicting one is no loss, because the cluster
 * does not claim to know them. */
void uses_queue_all_kinds(struct uses *u);
/* Says whether the cluster keeps several clients of a key. If not, they queue no row. */
void uses_queue_clients(struct uses *u, bool kept);
unsigned uses_queued(const struct uses *u);
/* Visits up to `limit` rows at the queue's head, and returns their number. They stay queued.
 * `clients` is NULL unless the row has several and the cluster keeps them. */
typedef void uses_visit_cb(void *arg, const struct use *use, const struct use_clients *clients);
unsigned uses_peek(struct uses *u, unsigned limit, uses_visit_cb *visit, void *arg);
/* Removes the rows of the last uses_peek, except for those that need another report by now. */
void uses_dequeue(struct uses *u, unsigned count);

/* The callers that gateways have named wait in a queue of their own, which a stop discards. */
#define USE_CALLERS 2048u
struct use_caller {
    struct use use;
    char name[STATEMENT_CALLER];
};
unsigned uses_callers_queued(const struct uses *u);
/* Returns the entry at this position of the queue. */
struct use_caller *uses_caller(struct uses *u, unsigned at);
/* Appends an entry for the caller to fill. The queue must have space. */
struct use_caller *uses_callers_append(struct uses *u);
void uses_callers_dequeue(struct uses *u, unsigned count);

#endif
