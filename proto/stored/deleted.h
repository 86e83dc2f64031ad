/* SPDX-License-Identifier: Apache-2.0 */
/* Groups a keyring's deleted objects by the key that they were destroyed with, and selects a key.
 * The objects that one command destroyed have a common number. PKCS#11 and older releases destroy
 * objects one at a time, and labels and ids recur, so among those the order of creations and
 * destructions decides what belongs together. O(n log n), and no I/O. */
#ifndef RINGKEEP_PROTO_STORED_DELETED_H
#define RINGKEEP_PROTO_STORED_DELETED_H

#include "proto/stored/inventory.h"

/* Without common numbers, a certificate or public key belongs to a key that was destroyed at most
 * this much later. */
#define DELETED_TOGETHER_S 60u

struct deleted_object {
    uint64_t handle, number; /* when it was created and destroyed, by the keyring's counter */
    uint64_t together;       /* the common number, or 0 if it was destroyed alone */
    uint64_t deleted_s, until_s;
    struct buf attributes; /* all of a key's, and a certificate's CKA_ID */
    bool fixed;            /* its label and id cannot be changed */
    bool earlier;          /* of a version that was destroyed before its key */
    unsigned companions;   /* a bit for each kind that was destroyed after this key */
    bool selected;
    struct restriction
        min_state; /* the state with which it returns, if that is stricter than its own */
    bool is_back, has_newer_state; /* the keyring has it again; with an older sealed state */
};
struct deleted_set {
    struct inventory v; /* in the order of destruction; inventory_find does not work */
    struct buf objects;
};
void deleted_set_drop(struct deleted_set *d);
#define DELETED_SET_SCOPED __attribute__((cleanup(deleted_set_drop))) struct deleted_set
#define DELETED_EACH(d, i)                                                                         \
    for (struct inventory_item *i = (d)->v.item; i != NULL && i < (d)->v.item + (d)->v.count; i++)
static inline struct deleted_object *deleted_of(const struct deleted_set *d,
                                                const struct inventory_item *item)
{
    return (struct deleted_object *)(void *)d->objects.data + (item - d->v.item);
}

/* Adds the next object of a DELETED_LIST reply, with the numbers and times of `o`. ERR_PROTOCOL. */
enum err deleted_set_add(struct deleted_set *d,
                         struct deleted_object o,
                         struct bytes *list) MUST_USE;
/* Sets each item's head, next, version and part. Call it once. */
enum err deleted_set_group(struct deleted_set *d) MUST_USE;
/* Whether users see this item: a head, unless it is a leftover of Ringkeep's own bookkeeping. */
bool deleted_is_listed(const struct inventory_item *item);
/* The id that users see. A named key has its latest version's, as its record's follows the name. */
void deleted_shown_id(const struct inventory_item *item, uint8_t out[ID_SIZE]);
/* Whether both are copies of one object, which was destroyed twice. */
bool deleted_is_same(const struct inventory_item *a, const struct inventory_item *b);
/* Finds the newest item with this label, object id or CKA_ID, and prefers heads. If the name could
 * also mean another, *rival is that one. Each is NULL if there is none. */
enum err deleted_set_find(const struct deleted_set *d,
                          const char *name,
                          struct inventory_item **out,
                          struct inventory_item **rival) MUST_USE;
/* The version of this live key that the item is a part of, or 0. */
uint32_t deleted_version_in(const struct key_state *k, const struct inventory_item *item);

#endif
