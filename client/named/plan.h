/* SPDX-License-Identifier: Apache-2.0 */
/* One run of named_copy, shared by copy.c, copy_key.c and plan.c. Objects are stored before the
 * records that refer to them, so an interrupted run leaves every key usable. */
#ifndef RINGKEEP_CLIENT_NAMED_PLAN_H
#define RINGKEEP_CLIENT_NAMED_PLAN_H

#include "client/named/copy.h"

/* Further bits of an item's tag, which last for one run. */
enum plan_mark {
    PLAN_OMITTED = 1 << 8,
    PLAN_SEND = 1 << 9,
    PLAN_MERGE = 1 << 10, /* a record that is written once the objects are stored */
    PLAN_NEW = 1 << 11,
    PLAN_MARKS = PLAN_NEW | PLAN_OMITTED | PLAN_SEND | PLAN_MERGE
};
struct plan {
    struct named_copy *x;
    struct inventory *v;
    struct inventory target; /* the target's objects, if lists_target is set */
    bool target_is_empty;
};
static inline bool plan_includes(const struct inventory_item *item)
{
    return (item->tag & (NAMED_IGNORED | PLAN_OMITTED)) == 0;
}

/* -- plan.c -- */
void plan_report(struct named_copy *x, bool problem, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
enum err plan_begin(struct plan *p) MUST_USE;
enum plan_presence { PLAN_ABSENT, PLAN_SAME, PLAN_DIFFERENT };
/* Compares an item with the target's object of this id. */
enum err plan_compare(const struct plan *p,
                      const uint8_t id[ID_SIZE],
                      const struct inventory_item *item,
                      enum plan_presence *out) MUST_USE;
/* Whether the target gives this label to a key that is neither incoming nor `own`. */
enum err plan_label_taken(const struct plan *p,
                          const char *label,
                          const uint8_t own[ID_SIZE],
                          bool *out) MUST_USE;
/* Reads a record from the target. A missing record gets revision 0 and is not an error. */
enum err plan_read(const struct plan *p,
                   struct ringkeep_record *record,
                   struct buf *value) MUST_USE;
enum err plan_write(const struct plan *p,
                    struct ringkeep_record *record,
                    struct bytes value) MUST_USE;
/* Ensures that an incoming record's value has been read. */
enum err plan_value(const struct plan *p, struct inventory_item *item) MUST_USE;
/* Stores `items`, an array of pointers, in the target. With `conflict`, they are renamed for it. */
enum err plan_carry(const struct plan *p,
                    struct buf *items,
                    const struct key_conflict *conflict) MUST_USE;
enum err plan_list_add(struct buf *items, struct inventory_item *item) MUST_USE;
void plan_rename(const struct key_conflict *conflict,
                 const struct inventory_item *item,
                 struct key_rename *out);

/* -- copy_key.c -- */
/* Omits the versions that the target must not get. On a conflict, stores a renamed copy. */
enum err plan_key(const struct plan *p, struct inventory_item *head) MUST_USE;
/* Merges a named key's record into the target's. ERR_CONFLICT if that changed meanwhile. */
enum err plan_merge_key(const struct plan *p, const struct inventory_item *head) MUST_USE;

#endif
