/* SPDX-License-Identifier: Apache-2.0 */
/* Completes a request that creates or changes stored objects: proposes the command and replies with
 * the objects as stored. If they may differ from what this request produced (a retry or a change),
 * it first waits until they are visible on this member. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_CREATE_H
#define RINGKEEP_APPLIANCE_REQUEST_CREATE_H

#include "appliance/request/ops.h"
#include "keyring/store/tags.h"

struct create_object {
    uint8_t object_id[ID_SIZE];
    struct buf blob; /* the sealed object from the core; may be empty */
    struct buf attributes;
    uint64_t handle, generation;
    bool is_private;
    bool has_tags;
    uint8_t tags[SEARCH_TAGS];
};
struct create_op { /* the request's state */
    unsigned count;
    struct create_object object[LIMIT_OBJECTS_PER_COMMAND];
    struct command_origin origin;
    bool creates;          /* creates objects, as opposed to changing one */
    bool revokes;          /* replaces a credential, which no restore may bring back */
    unsigned needs;        /* algorithms that every member's core must support (proto/key/pqc.h) */
    struct buf ciphertext; /* an encapsulation's ciphertext, returned to the client */
    struct buf lineage;    /* of a named key whose record gets a new state */
    unsigned next;         /* index of the object whose attributes are being fetched */
    unsigned heir;         /* index of the object that is inheriting guards (related.c) */
    struct {               /* state of the search for a conflicting key (related.c) */
        struct tags_query tags;
        unsigned attribute, steps;
        uint64_t after;
    } search;
};
void op_create_drop(void *state);

/* Builds a write's origin: the client, its request id and a hash of the request. chunks are the
 * parts that are identical in every retry at every member. write is a Ringkeep__Write *. */
enum err op_create_origin(struct request *r,
                          const void *write,
                          const struct bytes *chunks,
                          unsigned count,
                          struct command_origin *out) MUST_USE;
/* If the store has an outcome for this request id, replies from that outcome and returns true.
 * So it does after failing the request, if the store cannot tell. */
bool op_create_remembered(struct request *r);
/* Looks up the stored outcome of an earlier attempt at the same write. Sets *found only if there is
 * one. An error means that the store cannot tell. */
enum err op_create_find(const struct request *r,
                        const struct command_origin *origin,
                        struct outcome *out,
                        bool *found) MUST_USE;
/* Returns ERR_ABILITY unless every member supports the algorithms in `needs`. */
enum err op_create_check_abilities(struct request *r, unsigned needs) MUST_USE;
/* ERR_WRONG_STATE, with advice, while a member of release 1.0.0 could not enforce a key's rules. */
enum err op_require_key_rules(struct request *r) MUST_USE;
/* Copies the objects from a core reply, which has op->count blobs followed by their attributes. */
enum err op_create_take(struct create_op *op, const struct core_reply *core) MUST_USE;
/* Proposes an ObjectsCreate command for the request's objects. */
void op_create_propose(struct request *r);
/* Handles the outcome of a command that created or changed the request's objects, and replies. */
void op_create_outcome(struct request *r, enum err e, const struct outcome *outcome);
/* Handles a core reply with session objects, whose blobs go to the client and are not stored. */
void op_create_session_reply(struct request *r, enum err e, const struct core_reply *core);

#endif
