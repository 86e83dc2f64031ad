/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves what an administrator types: a keyring's label or id, a client's name or hash, a
 * member's name or id. Also pages long lists. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_FIND_H
#define RINGKEEP_APPLIANCE_COMMAND_FIND_H

#include "appliance/command/request.h"
#include "keyring/store/query.h"

/* Expands a shortened id of `size` bytes, which follows `scope` in the table's keys. Returns the
 * number of matches, counted up to 2. `id` is valid if there is exactly one. */
unsigned admin_find_short(const struct store_view *view,
                          enum store_table table,
                          struct bytes scope,
                          const char *text,
                          uint8_t *id,
                          size_t size);
/* The same among all keyrings, including the soft-deleted ones. */
unsigned admin_find_short_keyring(const struct store_view *view,
                                  const char *text,
                                  uint8_t id[ID_SIZE]);
/* Resolves a client's name or its complete or shortened key hash. Sends no error reply. */
bool admin_find_is_client(const struct store_view *view, const char *text, uint8_t spki_hash[32]);

/* Resolve the arguments `keyring` and `client`. On failure they send the error reply and return
 * false. */
bool admin_find_is_keyring(const struct store_view *view,
                           const char *text,
                           uint8_t id[ID_SIZE]); /* sends no error reply */
bool admin_find_keyring(struct admin_request *r,
                        const struct store_view *view,
                        uint8_t id[ID_SIZE]);
bool admin_find_client(struct admin_request *r,
                       const struct store_view *view,
                       uint8_t spki_hash[32]);
/* Resolves the `member` argument, a name or id. On error, fails the request and returns false. */
bool admin_find_member(struct admin_request *r, struct cluster_member *out);
/* Whether every member other than m is non-voting. */
bool admin_find_last_voter(const struct admin_request *r, const struct cluster_member *m);
/* Resolves an affinity group's name. A NULL name yields 0, meaning no group. */
bool admin_find_affinity(struct admin_request *r,
                         const struct store_view *view,
                         const char *name,
                         uint64_t *out);
/* Parses "30m", "8h" or "2d" into seconds. Returns 0 if the text is invalid or exceeds max_s. */
uint64_t admin_find_duration_s(const char *text, uint64_t max_s);
/* SPKI hash of this member's own TLS key. */
enum err admin_find_own_spki(const struct admin_request *r, uint8_t hash[32]) MUST_USE;
/* Decodes the argument `after` into `key`, where a page's scan can begin. All zero without it. */
struct bytes admin_find_after(const struct admin_request *r, uint8_t *key, size_t size);
/* True if the row belongs on this page: it follows the argument `after` (a key in hex) and fits. If
 * the reply is full, returns false, sets *stop and adds `more`. */
bool admin_find_page(struct admin_request *r, struct bytes key, bool *stop);
/* Lets walk add rows from a view of the store, then sends the reply. */
typedef enum err (*admin_walk)(struct admin_request *r, const struct store_view *view);
void admin_find_rows(struct admin_request *r, admin_walk walk);

/* Reads from a CORE_POLICIES reply whether a superior role can reset passwords (HSM policy 15). The
 * choice is permanent for a cluster or keyring once it is created, so both commands report it. */
bool admin_find_resets(const struct core_reply *policies);
/* Reads the optional argument `role`, and gives 0 without it. False ends the request. */
bool admin_find_app_role(struct admin_request *r, unsigned *role);

#endif
