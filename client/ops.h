/* SPDX-License-Identifier: Apache-2.0 */
/* Builds requests from a caller's arguments and delivers the replies. Shared by the synchronous
 * calls and the queue. Messages borrow the caller's memory. */
#ifndef RINGKEEP_CLIENT_OPS_H
#define RINGKEEP_CLIENT_OPS_H

#include "client/link/call.h"

struct Ringkeep__Derive;
struct Ringkeep__Generate;
struct Ringkeep__KeyRef;
struct Ringkeep__Operate;
struct Ringkeep__Write;

/* Chosen once for a write, before its first attempt. */
struct client_ids {
    uint8_t request[ID_SIZE], object[ID_SIZE], public_object[ID_SIZE];
};

/* Generates the ids. The base index is the highest index seen. */
void client_ops_begin_write(struct ringkeep_client *c,
                            struct client_ids *ids,
                            struct Ringkeep__Write *out);
/* ERR_USAGE, ERR_DATA_LENGTH. Points m->key at key, and r at m. */
enum err client_ops_operate(const struct ringkeep_use *use,
                            struct Ringkeep__KeyRef *key,
                            struct Ringkeep__Operate *m,
                            struct client_request *r) MUST_USE;
/* ERR_TOO_LARGE. Points m at ids and write, and r at m. */
enum err client_ops_generate(const struct ringkeep_keygen_params *recipe,
                             const struct client_ids *ids,
                             struct Ringkeep__Write *write,
                             struct Ringkeep__Generate *m,
                             struct client_request *r) MUST_USE;
/* client/keys.c. The same; key receives the base key's reference. ERR_USAGE, ERR_TOO_LARGE. */
enum err client_ops_derive(const struct ringkeep_derivation *with,
                           const struct client_ids *ids,
                           struct Ringkeep__KeyRef *key,
                           struct Ringkeep__Write *write,
                           struct Ringkeep__Derive *m,
                           struct client_request *r) MUST_USE;
/* A KeyRef of a stored object or of a blob. ERR_USAGE, ERR_TOO_LARGE. */
enum err client_ops_ref(const struct ringkeep_key *key, struct Ringkeep__KeyRef *out) MUST_USE;
/* Seals `material` and the attribute list into an import envelope for one challenge of the
 * attempt's core. Each attempt needs a new one. */
enum err client_ops_envelope(struct client_call *call,
                             const uint8_t keyring_id[ID_SIZE],
                             struct bytes list,
                             struct bytes material,
                             uint8_t challenge[ID_SIZE],
                             struct buf *envelope) MUST_USE;
/* The reply's data to a caller's buffer; ERR_TOO_LARGE: *size says how much. */
enum err client_ops_give(const struct Ringkeep__Reply *reply, void *out, size_t *size) MUST_USE;
/* client_call_run, then client_ops_give. */
enum err client_ops_fetch(struct ringkeep_client *c,
                          struct client_request *r,
                          void *out,
                          size_t *size) MUST_USE;
/* Shows `wanted` objects of a reply: that of first_id first, the public one of a
 * pair last. ERR_PROTOCOL where the reply has others. */
enum err client_ops_show_made(const struct Ringkeep__Reply *reply,
                              size_t wanted,
                              const uint8_t first_id[ID_SIZE],
                              ringkeep_object_cb cb,
                              void *arg) MUST_USE;
/* client_call_run, and this. */
enum err client_ops_make(struct ringkeep_client *c,
                         struct client_request *r,
                         size_t wanted,
                         const uint8_t first_id[ID_SIZE],
                         ringkeep_object_cb cb,
                         void *arg) MUST_USE;

#endif
