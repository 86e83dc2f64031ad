/* SPDX-License-Identifier: Apache-2.0 */
/* Reads of the replicated state as typed rows (rows.h). Each row that is given out belongs
 * to the caller: ROW_SCOPED, or rows_drop where a struct holds it. */
#ifndef RINGKEEP_KEYRING_STORE_QUERY_H
#define RINGKEEP_KEYRING_STORE_QUERY_H

#include "keyring/store/rows.h"

/* Each sets *out to a heap message or fails with ERR_NOTFOUND. */
enum err query_cluster(const struct store_view *v, struct Ringkeep__ClusterRow **out) MUST_USE;
/* Commands above it are not proposed. 1 before there is a cluster. */
enum err query_version(const struct store_view *v, uint32_t *out) MUST_USE;
enum err query_member(const struct store_view *v,
                      const uint8_t member_id[ID_SIZE],
                      struct Ringkeep__MemberRow **out) MUST_USE;
/* What the cores of all members can do (proto/key/pqc.h). */
enum err query_abilities(const struct store_view *v, unsigned *out) MUST_USE;
enum err query_keyring(const struct store_view *v,
                       const uint8_t keyring_id[ID_SIZE],
                       struct Ringkeep__KeyringRow **out) MUST_USE;
/* What bounds the uses of a keyring's keys by a member that may be late, read without
 * unpacking its row: asked for at every use. */
struct query_uses {
    uint32_t strict;      /* policy 52 */
    uint32_t max_stale_h; /* policy 53; LIMIT_STALE_FOR_EVER: no bound */
    bool counts;          /* policy 63 */
};
enum err query_uses(const struct store_view *v,
                    const uint8_t keyring_id[ID_SIZE],
                    struct query_uses *out) MUST_USE;
enum err query_keyring_by_label(const struct store_view *v,
                                const char *label,
                                uint8_t keyring_id[ID_SIZE]) MUST_USE;
enum err query_object(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      const uint8_t object_id[ID_SIZE],
                      struct Ringkeep__ObjectRow **out) MUST_USE;
enum err query_client(const struct store_view *v,
                      const uint8_t spki_hash[32],
                      struct Ringkeep__ClientRow **out) MUST_USE;
enum err query_client_by_name(const struct store_view *v,
                              const char *name,
                              uint8_t spki_hash[32]) MUST_USE;
/* ERR_OK or ERR_NOTFOUND. */
enum err query_assigned(const struct store_view *v,
                        const uint8_t spki_hash[32],
                        const uint8_t keyring_id[ID_SIZE]) MUST_USE;
enum err query_invite(const struct store_view *v,
                      const uint8_t invite_id[ID_SIZE],
                      struct Ringkeep__InviteRow **out) MUST_USE;
enum err query_login(const struct store_view *v,
                     const uint8_t keyring_id[ID_SIZE],
                     unsigned role,
                     struct Ringkeep__LoginRow **out) MUST_USE;
/* Is there a transfer for which the log must be kept, at this wall clock and with
 * `next_index` as the next entry? */
enum err query_leased(const struct store_view *v,
                      uint64_t now_s,
                      uint64_t next_index,
                      bool *out) MUST_USE;
/* ERR_NOTFOUND. */
enum err query_lease(const struct store_view *v,
                     const uint8_t member_id[ID_SIZE],
                     struct Ringkeep__LeaseRow **out) MUST_USE;
/* Affinity groups. ERR_NOTFOUND. by_name: *out is its number. */
enum err query_affinity(const struct store_view *v,
                        uint64_t affinity,
                        struct Ringkeep__AffinityRow **out) MUST_USE;
enum err query_affinity_by_name(const struct store_view *v,
                                const char *name,
                                uint64_t *out) MUST_USE;

/* Accounts and the roles that were made for them, by name. ERR_NOTFOUND. */
enum err query_account(const struct store_view *v,
                       const char *name,
                       struct Ringkeep__AccountRow **out) MUST_USE;
enum err query_account_role(const struct store_view *v,
                            const char *name,
                            struct Ringkeep__AccountRoleRow **out) MUST_USE;

/* query_each_keyring and so on: calls cb for each row of the table whose key begins with
 * prefix. With a keyring's prefix the objects of a deleted keyring are left out; without one
 * they may appear for a while. cb returns ERR_OK to go on, ERR_NOTFOUND to stop early without
 * error. */
#define RECORDS(id, name, backup, word, type)                                                      \
    typedef enum err (*query_each_##word##_cb)(void *arg, struct bytes key,                        \
                                               const struct Ringkeep__##type *row);                \
    enum err query_each_##word(const struct store_view *v, struct bytes prefix,                    \
                               query_each_##word##_cb cb, void *arg) MUST_USE;
#define RAW(...)
#include "keyring/store/tables.def"
/* Objects of a keyring by ascending handle above after_handle, at most `limit`. */
typedef enum err (*query_object_cb)(void *arg,
                                    const uint8_t object_id[ID_SIZE],
                                    uint64_t handle,
                                    struct bytes blob);
enum err query_objects_by_handle(const struct store_view *v,
                                 const uint8_t keyring_id[ID_SIZE],
                                 uint64_t after_handle,
                                 unsigned limit,
                                 query_object_cb cb,
                                 void *arg) MUST_USE;

#endif
