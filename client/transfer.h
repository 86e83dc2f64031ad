/* SPDX-License-Identifier: Apache-2.0 */
/* One step of a BLOB or CLONE request (proto/transfer.h), shared by blobs.c and clone.c. */
#ifndef RINGKEEP_CLIENT_TRANSFER_H
#define RINGKEEP_CLIENT_TRANSFER_H

#include "client/ops.h"
#include "client/include/ringkeep_blobs.h"
#include "proto/stored/merge.h"
#include "proto/transfer.h"

struct client_transfer {
    struct ringkeep_client *client; /* the client for the keyring's cluster */
    struct client_request request;
    size_t objects; /* number of objects in the request */
    size_t chosen;  /* number of objects to unpack; 0 means all */
    bool planned;   /* the caller merges sealed states itself, and receives only session objects */
    struct bytes purpose, passwords; /* if set, each attempt seals them in an envelope */
    struct transfer_wire *wire;      /* owned storage of the message */
};
void client_transfer_drop(struct client_transfer *t);
#define CLIENT_TRANSFER_SCOPED __attribute__((cleanup(client_transfer_drop))) struct client_transfer

/* Prepares the request for one step. *t must be zeroed or hold an earlier step, which is freed.
 * `data` is borrowed. */
enum err client_transfer_begin(struct client_transfer *t,
                               struct ringkeep_client *c,
                               const uint8_t keyring_id[ID_SIZE],
                               enum container_step step,
                               struct bytes data) MUST_USE;
/* Lets a member answer once it has reached this index, although the client has seen a later one. */
void client_transfer_since(struct client_transfer *t, uint64_t index);
/* Makes the request a write with its own id, so that the step may change the keyring. */
void client_transfer_writes(struct client_transfer *t);
/* Adds as many of the objects as fit into one request, and stores their number in t->objects. */
enum err client_transfer_objects(struct client_transfer *t,
                                 const struct ringkeep_key *objects,
                                 size_t count) MUST_USE;
/* Unpacks only these objects (key_choices_add). `choices` is borrowed. */
void client_transfer_choose(struct client_transfer *t, struct bytes choices);
enum err client_transfer_run(struct client_transfer *t) MUST_USE;
struct bytes client_transfer_result(const struct client_transfer *t);
/* Passes the reply's objects to *cb, and clears *cb once it returns false. `count` is the number of
 * objects in the container. Returns ERR_CONFLICT if the keyring has a different key under one of
 * the ids. An object that the keyring had already adopts a newer sealed state. */
enum err client_transfer_deliver(const struct client_transfer *t,
                                 size_t count,
                                 ringkeep_object_cb *cb,
                                 void *arg) MUST_USE;

/* The checks of ringkeep_extract that need no member (blobs.c). */
enum err client_extraction_check(const struct ringkeep_extraction *with) MUST_USE;

/* Options of client_insert (blobs.c), which extends ringkeep_insert with previews and a selection
 * of objects. */
struct client_unpacking {
    bool preview, planned;
    struct bytes choices;
    ringkeep_object_cb cb;
    void *arg;
};
enum err client_insert(struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       const struct ringkeep_insertion *with,
                       const struct client_unpacking *how) MUST_USE;
/* Like ringkeep_clone for stored objects, but merges no sealed states. If there are `choices`, one
 * for each object, they give each copy its new name and its minimum state. */
enum err client_clone_planned(const struct ringkeep_keyring *from,
                              const struct ringkeep_keyring *to,
                              const struct ringkeep_key *objects,
                              const struct key_choice *choices,
                              size_t count) MUST_USE;

#endif
