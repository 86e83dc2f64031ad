/* SPDX-License-Identifier: Apache-2.0 */
/* Stores new objects with their attributes, names and label, in one transaction. It blocks. */
#ifndef RINGKEEP_GATEWAY_KMIP_PUBLISH_H
#define RINGKEEP_GATEWAY_KMIP_PUBLISH_H

#include "gateway/kmip/object.h"

/* An object that is checked, but not yet stored. */
struct kmip_draft {
    struct kmip_object object;
    struct buf list, material; /* its template, and its value if it is imported */
    bool generated;            /* a core generates it, with `mechanism` */
    uint64_t mechanism;
    struct kmip_object made; /* the result; its revision is not valid */
};
void kmip_draft_drop(struct kmip_draft *d);
#define KMIP_DRAFT_SCOPED __attribute__((cleanup(kmip_draft_drop))) struct kmip_draft

/* Stores one object, or a private key with its public key. `public_key` may be NULL. */
enum err kmip_publish(struct kmip_call *c,
                      struct kmip_draft *d,
                      struct kmip_draft *public_key) MUST_USE;
/* Stores a key that takes over the names of `old`. If d->made is loaded, it is the key of an
 * interrupted call, which is completed instead. */
enum err kmip_publish_replacement(struct kmip_call *c,
                                  struct kmip_draft *d,
                                  const struct kmip_object *old) MUST_USE;
/* Shows an object that has claimed its names to every search. */
enum err kmip_settle(struct kmip_call *c, struct kmip_object *o) MUST_USE;
/* Gives a key or a pair its first Name as the label, unless another key has that label. */
void kmip_label(struct kmip_call *c, struct kmip_object **objects, size_t count);

#endif
