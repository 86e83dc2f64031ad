/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of making an object, for the operations and for the import. They block. */
#ifndef RINGKEEP_GATEWAY_KMIP_CREATE_H
#define RINGKEEP_GATEWAY_KMIP_CREATE_H

#include "gateway/kmip/object.h"

/* An object that is checked, but not yet stored. */
struct kmip_draft {
    struct kmip_object object;
    struct buf list, material; /* the arguments of ringkeep_import */
};
void kmip_draft_drop(struct kmip_draft *d);
#define KMIP_DRAFT_SCOPED __attribute__((cleanup(kmip_draft_drop))) struct kmip_draft

/* Completes a draft that has its attributes, from a structure such as Symmetric Key. */
enum err kmip_draft_prepare(struct kmip_call *c, struct ttlv object, struct kmip_draft *d) MUST_USE;
/* Stores the value, which KMIP does not see before kmip_publish. */
enum err kmip_draft_store(struct kmip_call *c, struct kmip_draft *d) MUST_USE;
/* Saves, names and labels one new object, or a private and a public key. A refusal erases them. */
enum err kmip_publish(struct kmip_call *c, struct kmip_object **objects, size_t count) MUST_USE;
/* Shows an object that has claimed its names to every search. */
enum err kmip_settle(struct kmip_call *c, struct kmip_object *o) MUST_USE;
/* Gives a key or a pair its first Name as the label, unless another key has that label. */
void kmip_label(struct kmip_call *c, struct kmip_object **objects, size_t count);

#endif
