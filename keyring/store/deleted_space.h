/* SPDX-License-Identifier: Apache-2.0 */
/* The index of a keyring's space for deleted objects (docs/internals/replication.md 17). The parts
 * of one key form a group, which is dropped as a whole.
 *
 * Rows of STORE_DELETED_SPACE; numbers are u64 big-endian:
 *   keyring || 'g' || group                struct deleted_group
 *   keyring || 'i' || object id || number  empty
 *   keyring || 'l' || lifetime || group    empty: a group that may be dropped
 *   keyring || 'm' || group || number      the object's size
 *   keyring || 's'                         struct deleted_space
 *   keyring || 't' || tie                  the latest group with this tie (struct destroy_ties)
 *
 * An object that was destroyed below cluster version 11 has no group. It takes no space and is
 * never dropped, because it may have an approval rule. Backups omit the index, and count such
 * objects in `used`, so that a restored backup of any release is exported unchanged. */
#ifndef RINGKEEP_KEYRING_STORE_DELETED_SPACE_H
#define RINGKEEP_KEYRING_STORE_DELETED_SPACE_H

#include "keyring/store/deleted.h"

/* The key of the row of STORE_DROPS that counts all drops. It precedes every keyring's. */
#define DROPS_OF_CLUSTER bytes_of("", 1)

/* These two are stored field by field. */
struct deleted_group {
    uint64_t objects, bytes;
    uint64_t lifetime_s; /* of its longest-lived object */
    uint64_t spared;     /* 1 if one of its objects has an approval rule */
};
struct deleted_space {
    uint64_t objects, bytes;               /* of all groups */
    uint64_t spared_objects, spared_bytes; /* of the spared groups */
    uint64_t indexed;                      /* objects, also those without a group */
    uint64_t period_s;                     /* no object has a shorter grace period */
    uint64_t limit;                        /* the bytes that a partition was last allowed */
    uint64_t released; /* bytes of the objects without a group, which left the partition's `used` */
    uint64_t dropped;  /* objects, since the space was created */
};

/* Whether the cluster has these spaces. Otherwise deleted objects count toward the quotas. */
bool deleted_space_exists(const struct Ringkeep__ClusterRow *cluster);

/* These two return zeros if there is no row. */
enum err deleted_space_get(const struct store_view *v,
                           struct bytes keyring_id,
                           struct deleted_space *out) MUST_USE;
enum err deleted_group_get(const struct store_view *v,
                           struct bytes keyring_id,
                           uint64_t group,
                           struct deleted_group *out) MUST_USE;
/* The next three may return ERR_NOTFOUND. */
enum err deleted_group_of_tie(const struct store_view *v,
                              struct bytes keyring_id,
                              struct bytes tie,
                              uint64_t *group) MUST_USE;
/* Finds the shortest-lived group that is not spared, other than `except`. The oldest goes first. */
enum err deleted_group_to_drop(const struct store_view *v,
                               struct bytes keyring_id,
                               uint64_t except,
                               uint64_t *group) MUST_USE;
enum err deleted_group_first(const struct store_view *v,
                             struct bytes keyring_id,
                             uint64_t group,
                             uint64_t *number) MUST_USE;
/* Visits the deleted objects with this id. ERR_RELEASE if the cluster has no index. */
enum err deleted_each_with_id(const struct store_view *v,
                              const uint8_t keyring_id[ID_SIZE],
                              const uint8_t object_id[ID_SIZE],
                              deleted_cb cb,
                              void *arg) MUST_USE;
/* Returns ERR_CORRUPT unless the index agrees with the keyring's deleted objects. O(n log n). */
enum err deleted_space_check(const struct store_view *v, struct bytes keyring_id) MUST_USE;

/* -- writer -- */
enum err deleted_space_put(struct store_txn *t,
                           struct bytes keyring_id,
                           const struct deleted_space *space) MUST_USE;
enum err deleted_space_add(struct store_txn *t,
                           struct bytes keyring_id,
                           uint64_t number,
                           const struct Ringkeep__DeletedObjectRow *row) MUST_USE;
enum err deleted_space_remove(struct store_txn *t,
                              struct bytes keyring_id,
                              uint64_t number,
                              const struct Ringkeep__DeletedObjectRow *row) MUST_USE;

#endif
