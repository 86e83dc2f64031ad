/* SPDX-License-Identifier: Apache-2.0 */
/* Builds requests from a caller's arguments and delivers the replies. Shared by the synchronous
 * calls and the queue. Messages borrow the caller's memory.
 *
 * The files in this directory implement ringkeep.h. A function finds its keyring's cluster
 * (route.c), or hands a virtual slot to its HA group. It then builds a request and runs it as a
 * call of client/link/, which owns retries and failover. queue.c advances the same calls without
 * blocking, and batch.c builds on it. Data that exceeds one request is split by stream.c, and
 * transaction.c joins several writes into one change. */
#ifndef RINGKEEP_CLIENT_OPS_H
#define RINGKEEP_CLIENT_OPS_H

#include "client/link/call.h"

struct Ringkeep__Derive;
struct Ringkeep__Destroy;
struct Ringkeep__Generate;
struct Ringkeep__KeyRef;
struct Ringkeep__Operate;
struct Ringkeep__Random;
struct Ringkeep__Write;

/* The ids of a write. They are chosen before its first attempt, so that retries are idempotent. */
struct client_ids {
    uint8_t request[ID_SIZE], object[ID_SIZE], public_object[ID_SIZE];
};

/* Until the end of the block, this thread's destructions are ones that the settings of their named
 * key allow, such as a trim. The core then does not refuse them for `--deletion deny`. */
#define DESTROYING_BY_SETTINGS()                                                                   \
    __attribute__((cleanup(client_ops_by_settings_end), unused)) const bool was_by_settings =      \
        client_ops_by_settings_begin()
bool client_ops_by_settings_begin(void);
void client_ops_by_settings_end(const bool *before);
/* Says so in a request to a real keyring, if its cluster has such rules. A member of release 1.0.0
 * refuses the field, and the request must be the same at every member. */
enum err client_ops_by_settings_put(struct ringkeep_client *c,
                                    const uint8_t keyring_id[ID_SIZE],
                                    struct Ringkeep__Destroy *m) MUST_USE;

/* Generates the ids of a write and fills in *out. Its base index is the highest log index that the
 * client has seen. */
void client_ops_begin_write(struct ringkeep_client *c,
                            struct client_ids *ids,
                            struct Ringkeep__Write *out);
/* Builds the request for a key operation. `r` points to `m`, which points to `key`. Returns
 * ERR_USAGE, ERR_DATA_LENGTH or ERR_TOO_LARGE for invalid arguments. */
enum err client_ops_operate(const struct ringkeep_use *use,
                            struct Ringkeep__KeyRef *key,
                            struct Ringkeep__Operate *m,
                            struct client_request *r) MUST_USE;
/* Builds a key generation request. `r` points to `m`, which points to `ids` and `write`. Returns
 * ERR_TOO_LARGE for an oversized template. */
enum err client_ops_generate(const struct ringkeep_keygen_params *params,
                             const struct client_ids *ids,
                             struct Ringkeep__Write *write,
                             struct Ringkeep__Generate *m,
                             struct client_request *r) MUST_USE;
/* Builds a derivation request, like client_ops_generate. `key` receives the reference to the base
 * key. Can also return the errors of client_ops_ref. */
enum err client_ops_derive(const struct ringkeep_derivation *with,
                           const struct client_ids *ids,
                           struct Ringkeep__KeyRef *key,
                           struct Ringkeep__Write *write,
                           struct Ringkeep__Derive *m,
                           struct client_request *r) MUST_USE;
/* Builds a request for random bytes, which uses the STC channel of keyring_id unless it is NULL. */
void client_ops_random(const uint8_t *keyring_id,
                       size_t size,
                       struct Ringkeep__Random *m,
                       struct client_request *r);
/* Builds a reference to a stored object or a blob. Returns ERR_USAGE if `key` has neither, and
 * ERR_TOO_LARGE for an oversized blob. */
enum err client_ops_ref(const struct ringkeep_key *key, struct Ringkeep__KeyRef *out) MUST_USE;
/* Seals `material` and the attribute list into an import envelope for one challenge of the
 * attempt's core. Each attempt needs a new one. */
enum err client_ops_envelope(struct client_call *call,
                             const uint8_t keyring_id[ID_SIZE],
                             struct bytes list,
                             struct bytes material,
                             uint8_t challenge[ID_SIZE],
                             struct buf *envelope) MUST_USE;
/* Copies the reply's data to `out`. *size is the capacity on entry and the data's length on return,
 * also with ERR_TOO_LARGE. */
enum err client_ops_copy_data(const struct Ringkeep__Reply *reply,
                              void *out,
                              size_t *size) MUST_USE;
/* Runs the request, and returns the reply's data as client_ops_copy_data does. */
enum err client_ops_fetch(struct ringkeep_client *c,
                          struct client_request *r,
                          void *out,
                          size_t *size) MUST_USE;
/* Passes the reply's new objects to `cb`, beginning with first_id, so that the public key of a pair
 * comes last. Returns ERR_PROTOCOL unless there are `wanted` well-formed objects. */
enum err client_ops_deliver_objects(const struct Ringkeep__Reply *reply,
                                    size_t wanted,
                                    const uint8_t first_id[ID_SIZE],
                                    ringkeep_object_cb cb,
                                    void *arg) MUST_USE;
/* Runs a request that creates objects, and passes them to `cb` as client_ops_deliver_objects
 * does. */
enum err client_ops_make(struct ringkeep_client *c,
                         struct client_request *r,
                         size_t wanted,
                         const uint8_t first_id[ID_SIZE],
                         ringkeep_object_cb cb,
                         void *arg) MUST_USE;

#endif
