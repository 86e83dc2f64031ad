/* SPDX-License-Identifier: Apache-2.0 */
/* The search index: which objects of a keyring carry which tags (proto/key/search.h).
 *
 * Rows of STORE_TAGS; handles are u64 big-endian:
 *   keyring || 'c'                   the cursor: every object up to this handle has an 'o' row
 *   keyring || 'o' || handle         the object's tags; empty if no core could open it
 *   keyring || 't' || tag || handle  empty
 *   keyring || 'u' || handle         empty: an object that no core could open
 *
 * Objects above the cursor and those with a 'u' row are candidates in every search, so a search
 * misses nothing while the index is incomplete. The index is replicated, but is no part of a
 * backup or an export: the resealer rebuilds it (appliance/periodic/resealer.h). */
#ifndef RINGKEEP_KEYRING_STORE_TAGS_H
#define RINGKEEP_KEYRING_STORE_TAGS_H

#include "keyring/store/store.h"
#include "proto/key/search.h"

#define TAGS_ROWS (1u + SEARCH_ATTRIBUTES) /* maximum index rows per object */

/* -- writer: in the command's own transaction ------------------------------------------- */
/* Indexes an object. `tags` has SEARCH_TAGS bytes, or is empty if no core could open it. */
enum err tags_put(struct store_txn *t,
                  const uint8_t keyring_id[ID_SIZE],
                  uint64_t handle,
                  struct bytes tags) MUST_USE;
/* Removes an object from the index. Writes nothing if it is not indexed. */
enum err tags_remove(struct store_txn *t,
                     const uint8_t keyring_id[ID_SIZE],
                     uint64_t handle) MUST_USE;
/* Removes an object's outdated tags and moves the cursor below it, so that it is reindexed. */
enum err tags_invalidate(struct store_txn *t,
                         const uint8_t keyring_id[ID_SIZE],
                         uint64_t handle) MUST_USE;
/* Advances the cursor over up to `max` consecutive indexed objects. */
enum err tags_advance(struct store_txn *t,
                      const uint8_t keyring_id[ID_SIZE],
                      unsigned max) MUST_USE;

/* -- readers ------------------------------------------------------------------------------ */
/* Returns ERR_NOTFOUND if the object is not in the index. */
enum err tags_exist(const struct store_view *v,
                    const uint8_t keyring_id[ID_SIZE],
                    uint64_t handle) MUST_USE;
/* The same, and returns its tags, which are empty if no core could open it. */
enum err tags_get(const struct store_view *v,
                  const uint8_t *keyring_id,
                  uint64_t handle,
                  struct bytes *out) MUST_USE;
enum err tags_cursor(const struct store_view *v,
                     const uint8_t keyring_id[ID_SIZE],
                     uint64_t *out) MUST_USE;
/* Visits up to `max` objects above the cursor, by handle. cb returns ERR_NOTFOUND to stop early. */
typedef enum err (*tags_pending_cb)(void *arg,
                                    const uint8_t object_id[ID_SIZE],
                                    uint64_t handle,
                                    bool tagged);
enum err tags_each_pending(const struct store_view *v,
                           const uint8_t keyring_id[ID_SIZE],
                           unsigned max,
                           tags_pending_cb cb,
                           void *arg) MUST_USE;
/* Counts the objects above the cursor, up to `max`. */
enum err tags_backlog(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      unsigned max,
                      unsigned *out) MUST_USE;

/* An object matches if, for each attribute with a count above 0, it carries one of the tags. */
struct tags_query {
    uint8_t tag[SEARCH_ATTRIBUTES][SEARCH_KEYS][SEARCH_TAG];
    unsigned count[SEARCH_ATTRIBUTES];
    /* The tags of SEARCH_ID are those of a record's owner (proto/stored/owner.h). An object without
     * that tag matches too, because it may have several owners, or be indexed by release 1.0.0. */
    bool by_owner;
};
struct tags_step {
    uint64_t handle; /* no candidate is between `after` and this handle */
    bool candidate;  /* whether `handle` may match; if not, continue after it */
};
/* Advances a search by one step of bounded cost. Returns ERR_NOTFOUND if no candidate is left. */
enum err tags_next(const struct store_view *v,
                   const uint8_t keyring_id[ID_SIZE],
                   const struct tags_query *q,
                   uint64_t after,
                   struct tags_step *out) MUST_USE;
/* Visits the objects with this tag and a handle above `after`, until cb returns an error. */
typedef enum err (*tags_holder_cb)(void *arg, const uint8_t object_id[ID_SIZE], uint64_t handle);
enum err tags_each_holder(const struct store_view *v,
                          const uint8_t keyring_id[ID_SIZE],
                          const uint8_t tag[SEARCH_TAG],
                          uint64_t after,
                          tags_holder_cb cb,
                          void *arg) MUST_USE;
/* Returns ERR_CONFLICT if an object has this tag, and its id is not among those in `known`. */
enum err tags_check_claim(const struct store_view *v,
                          const uint8_t keyring_id[ID_SIZE],
                          const uint8_t tag[SEARCH_TAG],
                          struct bytes known) MUST_USE;

/* Returns ERR_CORRUPT if an index row disagrees with the other rows or with the objects. */
enum err tags_check_row(const struct store_view *v, struct bytes key, struct bytes value) MUST_USE;
/* Returns ERR_CORRUPT if the cursor has passed this object although it is not indexed. */
enum err tags_check_object(const struct store_view *v,
                           const uint8_t keyring_id[ID_SIZE],
                           uint64_t handle) MUST_USE;

#endif
