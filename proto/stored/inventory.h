/* SPDX-License-Identifier: Apache-2.0 */
/* Groups the objects of a keyring, backup or blob by the key that they belong to. Start with {0},
 * add the objects, supply the values that inventory_needs_value asks for, and call inventory_group,
 * which takes O(n log n). Adding an object invalidates item pointers. No I/O. */
#ifndef RINGKEEP_PROTO_STORED_INVENTORY_H
#define RINGKEEP_PROTO_STORED_INVENTORY_H

#include "proto/key/restriction.h"
#include "proto/stored/key_state.h"

/* What a copy knows about an item (proto/stored/plan.h). */
enum inventory_mark {
    INVENTORY_UNSELECTED = 1 << 0,
    INVENTORY_GUARDED = 1 << 1, /* an approval rule or a module keeps it in its keyring */
    INVENTORY_DAMAGED = 1 << 2, /* no core opens it, so it has no attributes */
    INVENTORY_MISSING = 1 << 3, /* the id was looked up, and no object has it */
    INVENTORY_HAS_VALUE = 1 << 4,
    INVENTORY_HAS_PROOF = 1 << 5,
    INVENTORY_UNPROVABLE = 1 << 6,
    INVENTORY_LABEL_SEARCHED = 1 << 7,
    INVENTORY_OMITTED = 1 << 8,    /* by the planner */
    INVENTORY_COMPROMISED = 1 << 9 /* the planner found that the target has revoked it so */
};
struct inventory_item {
    uint8_t id[ID_SIZE];
    uint8_t fingerprint[STORED_FINGERPRINT];
    uint8_t link[ID_SIZE]; /* equal for a key, its public key and its certificates; or zero */
    enum stored_kind kind;
    char *name;       /* a record's name, or else the label */
    char *space;      /* a record's namespace; NULL for other objects */
    struct buf value; /* a record's value without its id; filled in by the caller */
    uint64_t tag;     /* free for the caller's use */
    uint64_t rules;   /* a hash of the attributes that restrict a key's use */
    struct restriction restriction;
    /* Filled in for a copy. Two proofs are equal only if the objects' values are. */
    unsigned marks;
    uint64_t revision;
    uint8_t proof[ID_SIZE];
    size_t step; /* the planner's: 1 + the index of the step that stores or restricts it, or 0 */
    /* Set by inventory_group. The head of a named key is its KEY_STATE, and that of an ordinary key
     * is the secret or private key. An object that belongs to no key is its own head. */
    struct inventory_item *head;
    struct inventory_item *next; /* lists a key's items, starting at its head */
    uint32_t version;            /* 0 for a head, and outside named keys */
    enum key_part part;          /* its part in a named key's version, or KEY_PARTS */
};
static inline bool inventory_is_key(const struct inventory_item *item)
{
    return item->kind == STORED_KEY || item->kind == STORED_BOUND_KEY;
}
struct inventory {
    struct inventory_item *item; /* in the order of their addition */
    size_t count;
    struct buf storage, by_id;
};
void inventory_drop(struct inventory *v);
#define INVENTORY_SCOPED __attribute__((cleanup(inventory_drop))) struct inventory

/* A keyring's deleted objects: its space, the last key, and those of cluster version 10. */
#define INVENTORY_MAX (2 * (size_t)LIMIT_OBJECTS_PER_KEYRING + LIMIT_DELETED_GROUP)
/* Appends an item for an object. Returns ERR_TOO_LARGE beyond INVENTORY_MAX. */
enum err inventory_add(struct inventory *v,
                       const uint8_t id[ID_SIZE],
                       struct bytes attributes) MUST_USE;
/* Appends a copy of another inventory's item. */
enum err inventory_add_copy(struct inventory *v, const struct inventory_item *other) MUST_USE;
bool inventory_needs_value(enum stored_kind kind);
/* Links each item to its key; may be repeated. A record without a valid value stays ungrouped. A
 * named key also includes version latest + 1, which an interrupted rotation may have left. */
enum err inventory_group(struct inventory *v) MUST_USE;
/* Finds an item by id, or returns NULL. Items added since inventory_group are not found. */
struct inventory_item *inventory_find(const struct inventory *v, const uint8_t id[ID_SIZE]);
/* The head of the named key that NAME or NAME@2 refers to, or NULL. *version is 0 for NAME. */
struct inventory_item *inventory_find_named(const struct inventory *v,
                                            struct bytes name,
                                            uint32_t *version);
/* Gets the id of the object that a KMIP record refers to. Returns false for any other item. */
bool inventory_subject(const struct inventory_item *item, uint8_t out[ID_SIZE]);
/* Whether it is the claim of a KMIP name that several owners use. It has no subject. */
bool inventory_is_shared_claim(const struct inventory_item *item);
/* If the item is an owner's own claim, the common claim of that name, or else NULL. */
struct inventory_item *inventory_common_claim(const struct inventory *v,
                                              const struct inventory_item *item);

#endif
