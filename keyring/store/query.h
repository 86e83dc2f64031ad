/* SPDX-License-Identifier: Apache-2.0 */
/* Queries that return typed rows (rows.h) of the replicated state. The caller owns each returned
 * row: declare it ROW_SCOPED, or call rows_drop if a struct holds it. */
#ifndef RINGKEEP_KEYRING_STORE_QUERY_H
#define RINGKEEP_KEYRING_STORE_QUERY_H

#include "keyring/store/rows.h"

/* Each row query sets *out to a heap-allocated message, or returns ERR_NOTFOUND. */
enum err query_cluster(const struct store_view *v, struct Ringkeep__ClusterRow **out) MUST_USE;
/* These two read the current state, for a caller that needs nothing else from the same view. */
enum err query_cluster_now(struct store *s, struct Ringkeep__ClusterRow **out) MUST_USE;
enum err query_keyring_now(struct store *s,
                           const uint8_t keyring_id[ID_SIZE],
                           struct Ringkeep__KeyringRow **out) MUST_USE;
/* Returns the cluster version, or 1 before a cluster exists. Commands of a higher version are not
 * proposed. */
enum err query_version(const struct store_view *v, uint32_t *out) MUST_USE;
enum err query_member(const struct store_view *v,
                      const uint8_t member_id[ID_SIZE],
                      struct Ringkeep__MemberRow **out) MUST_USE;
/* Returns the algorithms that the cores of all members support (proto/key/pqc.h). */
enum err query_abilities(const struct store_view *v, unsigned *out) MUST_USE;
enum err query_keyring(const struct store_view *v,
                       const uint8_t keyring_id[ID_SIZE],
                       struct Ringkeep__KeyringRow **out) MUST_USE;
/* Borrows the keyring's sealed record from the view, without unpacking the row. */
enum err query_keyring_record(const struct store_view *v,
                              const uint8_t keyring_id[ID_SIZE],
                              struct bytes *out) MUST_USE;
/* The keyring policies that apply to each use of a key, such as those that restrict a lagging
 * member. They are read on every use, so query_uses does not unpack the row. */
struct query_uses {
    uint32_t strict;      /* strict mode (policy 52) */
    uint32_t max_stale_h; /* maximum staleness (policy 53); LIMIT_STALE_FOR_EVER: none */
    bool counts;          /* count key uses (policy 63) */
    bool partition;
    uint32_t rate; /* a partition's rate limit; 0 means unlimited */
    uint64_t order;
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
/* ERR_KEY_PROTECTED if the keyring has a protected object, and ERR_TOO_LARGE if its first `limit`
 * objects leave that open. The keyring may be soft-deleted. */
enum err query_check_unprotected(const struct store_view *v,
                                 struct bytes keyring_id,
                                 uint64_t limit) MUST_USE;
enum err query_client(const struct store_view *v,
                      const uint8_t spki_hash[32],
                      struct Ringkeep__ClientRow **out) MUST_USE;
enum err query_client_by_name(const struct store_view *v,
                              const char *name,
                              uint8_t spki_hash[32]) MUST_USE;
/* The client that this one has succeeded has its name with this suffix. */
#define QUERY_PREVIOUS_SUFFIX ".old"
/* Whether there is such a client, and it is not revoked. */
bool query_previous_works(const struct store_view *v, const struct Ringkeep__ClientRow *client);
/* Returns ERR_OK if the client is assigned to the keyring, and otherwise ERR_NOTFOUND. */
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
/* Returns the role whose counter applies. If KRSO and KRCO share a password, it is the KRCO. */
unsigned query_counter_role(const struct Ringkeep__KeyringRow *keyring, unsigned role);
/* Reads the counter that applies to the role. */
enum err query_login_of(const struct store_view *v,
                        const struct Ringkeep__KeyringRow *keyring,
                        unsigned role,
                        struct Ringkeep__LoginRow **out) MUST_USE;
/* Whether a state transfer's lease requires the log to be kept, at this wall time and with
 * `next_index` as the next entry. */
enum err query_leased(const struct store_view *v,
                      uint64_t now_s,
                      uint64_t next_index,
                      bool *out) MUST_USE;
/* Look up an affinity group by its number, or the number by its name. May return ERR_NOTFOUND. */
enum err query_affinity(const struct store_view *v,
                        uint64_t affinity,
                        struct Ringkeep__AffinityRow **out) MUST_USE;
enum err query_affinity_by_name(const struct store_view *v,
                                const char *name,
                                uint64_t *out) MUST_USE;

/* Look up accounts and custom account roles by name. ERR_NOTFOUND. */
enum err query_account(const struct store_view *v,
                       const char *name,
                       struct Ringkeep__AccountRow **out) MUST_USE;
enum err query_account_role(const struct store_view *v,
                            const char *name,
                            struct Ringkeep__AccountRoleRow **out) MUST_USE;

/* query_each_keyring and its siblings call cb for each row whose key begins with `prefix`. With a
 * keyring id as the prefix, a deleted keyring's objects are skipped; without one, they may appear
 * until they are purged. cb returns ERR_OK to continue, or ERR_NOTFOUND to stop without an
 * error. The _from forms skip the keys below `from`. */
#define RECORDS(id, name, backup, owner, sealed, word, type)                                       \
    typedef enum err (*query_each_##word##_cb)(void *arg, struct bytes key,                        \
                                               const struct Ringkeep__##type *row);                \
    enum err query_each_##word(const struct store_view *v, struct bytes prefix,                    \
                               query_each_##word##_cb cb, void *arg) MUST_USE;                     \
    enum err query_each_##word##_from(const struct store_view *v, struct bytes prefix,             \
                                      struct bytes from, query_each_##word##_cb cb, void *arg)     \
        MUST_USE;
#define RAW(...)
#include "keyring/store/tables.def"
/* Visits the keyrings with a quota from the id `from` on, without unpacking the others. */
enum err query_each_partition(const struct store_view *v,
                              struct bytes from,
                              query_each_keyring_cb cb,
                              void *arg) MUST_USE;
/* Visits up to `limit` objects of a keyring in handle order, starting after `after_handle`. */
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
