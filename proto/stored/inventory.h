/* SPDX-License-Identifier: Apache-2.0 */
/* Answers what belongs to a key, for the objects of a keyring, a backup or a blob. Start with {0},
 * add the objects, supply the values that inventory_needs_value asks for, and call inventory_group.
 * That takes O(n log n) time. Adding an object invalidates pointers to items. No I/O. */
#ifndef RINGKEEP_PROTO_STORED_INVENTORY_H
#define RINGKEEP_PROTO_STORED_INVENTORY_H

#include "proto/stored/key_state.h"

struct inventory_item {
    uint8_t id[ID_SIZE];
    uint8_t fingerprint[STORED_FINGERPRINT];
    uint8_t link[ID_SIZE]; /* equal for a key, its public key and its certificates; or zero */
    enum stored_kind kind;
    char *name;       /* a record's name, or else the label */
    char *space;      /* NULL unless it is a record */
    struct buf value; /* of a record, without the leading id; the caller fills it */
    uint64_t tag;     /* for the caller */
    /* Set by inventory_group. The head of a named key is its KEY_STATE, and that of an ordinary key
     * is the secret or private key. An object that belongs to no key is its own head. */
    struct inventory_item *head;
    struct inventory_item *next; /* lists a key's items, starting at its head */
    uint32_t version;            /* 0 for a head, and outside named keys */
    enum key_part part;          /* KEY_PARTS unless key_part_id yields this object */
};
struct inventory {
    struct inventory_item *item; /* in the order of their addition */
    size_t count;
    struct buf storage, by_id;
};
void inventory_drop(struct inventory *v);
#define INVENTORY_SCOPED __attribute__((cleanup(inventory_drop))) struct inventory

/* Appends v->item[v->count - 1]. ERR_TOO_LARGE beyond the capacity of a keyring. */
enum err inventory_add(struct inventory *v,
                       const uint8_t id[ID_SIZE],
                       struct bytes attributes) MUST_USE;
bool inventory_needs_value(enum stored_kind kind);
/* A record with a missing or invalid value stays alone. A named key includes the version after its
 * latest, which an interrupted rotation may have left. The call may be repeated. */
enum err inventory_group(struct inventory *v) MUST_USE;
/* Searches the items that the last inventory_group saw. NULL: not found. */
struct inventory_item *inventory_find(const struct inventory *v, const uint8_t id[ID_SIZE]);
/* The head of the named key that NAME or NAME@2 refers to, or NULL. *version is 0 for NAME. */
struct inventory_item *inventory_find_named(const struct inventory *v,
                                            struct bytes name,
                                            uint32_t *version);
/* The object that a KMIP record describes or names. False for any other item. */
bool inventory_subject(const struct inventory_item *item, uint8_t out[ID_SIZE]);

#endif
