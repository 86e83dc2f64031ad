/* SPDX-License-Identifier: Apache-2.0 */
/* The requests for the deleted objects of a real keyring. They require the KRCO and a majority. */
#ifndef RINGKEEP_CLIENT_NAMED_DELETED_H
#define RINGKEEP_CLIENT_NAMED_DELETED_H

#include "client/named/record.h"
#include "proto/stored/deleted.h"

/* Reads all deleted objects into an empty set, and groups them. */
enum err named_deleted_read(const struct record_store *s, struct deleted_set *d) MUST_USE;
/* Lets a member omit what the caller does not need. It may still list everything. */
struct deleted_filter {
    struct bytes if_ids; /* nothing, unless a deleted object has one of these ids */
    uint64_t recent;     /* only those among this many of the last creations and destructions */
};
enum err named_deleted_read_some(const struct record_store *s,
                                 struct deleted_filter filter,
                                 struct deleted_set *d) MUST_USE;
/* Undeletes one object, and changes the attributes in `template`. */
enum err named_deleted_return(const struct record_store *s,
                              const struct deleted_set *d,
                              const struct inventory_item *item,
                              struct bytes template) MUST_USE;
enum err named_deleted_purge(const struct record_store *s,
                             const struct deleted_set *d,
                             const struct inventory_item *item) MUST_USE;
/* The same for a purge by command, where a named key's record also stands for its trimmed versions.
 */
enum err named_deleted_erase(const struct record_store *s,
                             const struct deleted_set *d,
                             const struct inventory_item *item) MUST_USE;

#endif
