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
    struct buf blob; /* made by the core for this request; empty: none */
    struct buf attributes;
    uint64_t handle, generation;
    bool is_private;
    bool has_tags;
    uint8_t tags[SEARCH_TAGS];
};
struct create_op { /* the request's state */
    unsigned count;
    struct create_object object[LIMIT_OBJECTS_PER_COMMAND];
    unsigned section; /* of the core's reply: first attributes */
    struct command_origin origin;
    bool creates;    /* not a change */
    bool revokes;    /* see ObjectsCreate */
    unsigned needs;  /* of each member's core, by what was made (proto/key/pqc.h) */
    struct buf sent; /* of an encapsulation, for the other side */
    unsigned next;   /* object whose attributes are asked for */
    struct {         /* related.c */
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
/* Returns true after replying with an outcome that this member's store remembers. */
bool op_create_remembered(struct request *r);
/* The outcome that this member's store remembers of a write, if any. */
bool op_create_find(const struct request *r,
                    const struct command_origin *origin,
                    struct outcome *out);
/* May a key of this type be made? All members must be able to use it: ERR_ABILITY. */
enum err op_create_able(struct request *r, unsigned needs) MUST_USE;
/* Takes blobs and attributes out of a core reply: count blobs, then attributes. */
enum err op_create_take(struct create_op *op, const struct core_reply *core) MUST_USE;
/* Whether the object's tags may go into a command: all members must know the field. */
bool op_create_tagged(const struct request *r, const struct create_object *o);
/* ObjectsCreate of op->object[]. */
void op_create_propose(struct request *r);
/* Outcome of a proposal of these objects. */
void op_create_outcome(struct request *r, enum err e, const struct outcome *outcome);
/* The core has made session objects: nothing is stored, the blobs go to the client. */
void op_create_carried(struct request *r, enum err e, const struct core_reply *core);

#endif
