/* SPDX-License-Identifier: Apache-2.0 */
/* Reads keys from a keyring into an empty inventory, and groups it. Requires a majority. */
#ifndef RINGKEEP_CLIENT_NAMED_GATHER_H
#define RINGKEEP_CLIENT_NAMED_GATHER_H

#include "client/named/record.h"
#include "proto/stored/inventory.h"

/* The bits of an item's tag. */
enum named_mark {
    NAMED_IGNORED = 1 << 0, /* not selected, or left out */
    NAMED_CONTEXT =
        1 << 1, /* copied but not destroyed, like the record when one version is selected */
    NAMED_GUARDED = 1 << 2, /* an approval rule or module binding prevents copying */
    NAMED_UNDESTROYABLE = 1 << 3,
    NAMED_PROTECTED = 1 << 8,
    NAMED_PURGED = 1 << 9,  /* in the target of a copy */
    NAMED_ASSIGNED = 1 << 4 /* it has authorization data */
};
static inline bool named_is_selected(const struct inventory_item *item)
{
    return (item->tag & NAMED_IGNORED) == 0;
}

enum err named_gather_all(const struct record_store *s, struct inventory *v) MUST_USE;
/* Like named_gather_all, but reads no record values, so it serves only inventory_find. */
enum err named_gather_index(const struct record_store *s, struct inventory *v) MUST_USE;
/* Gathers one version of a named key, or all if version is 0, with its record as the first item. It
 * does not list the keyring. ERR_NOTFOUND or ERR_KEY_VERSION if the key or version is missing. */
enum err named_gather_key(const struct record_store *s,
                          const char *name,
                          uint32_t version,
                          struct inventory *v) MUST_USE;
/* Gathers the existing objects of these versions, even while the key is created or deleted. */
enum err named_gather_versions(const struct record_store *s,
                               const char *name,
                               uint32_t first,
                               uint32_t last,
                               struct inventory *v) MUST_USE;
/* Gathers these objects and their KMIP records. An id that is not found is added as data. */
enum err named_gather_objects(const struct record_store *s,
                              struct bytes ids,
                              struct inventory *v) MUST_USE;
/* Appends the ids of the selected items. */
enum err named_selected_ids(const struct inventory *v, struct buf *ids) MUST_USE;

/* Passes the record of each named key to `cb`, until that fails. Skips damaged records. */
typedef enum err (*named_record_cb)(const void *arg, const char *name, struct bytes value);
enum err named_each_record(const struct record_store *s,
                           named_record_cb cb,
                           const void *arg) MUST_USE;

#endif
