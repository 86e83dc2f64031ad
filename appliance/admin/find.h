/* SPDX-License-Identifier: Apache-2.0 */
/* Names that an administrator types: a keyring by label or id, a client by name or
 * hash, a member by name or id; and lists that go on where the last reply ended. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_FIND_H
#define RINGKEEP_APPLIANCE_ADMIN_FIND_H

#include "appliance/admin/request.h"
#include "keyring/store/query.h"

/* From the arguments `keyring` and `client`. Each writes the refusal itself and
 * returns false. */
bool admin_find_is_keyring(const struct store_view *view,
                           const char *text,
                           uint8_t id[ID_SIZE]); /* writes none */
bool admin_find_keyring(struct admin_request *r,
                        const struct store_view *view,
                        uint8_t id[ID_SIZE]);
bool admin_find_client(struct admin_request *r,
                       const struct store_view *view,
                       uint8_t spki_hash[32]);
/* The member of the argument `member`, by its name or id. */
bool admin_find_member(struct admin_request *r, struct cluster_member *out);
/* No other member than this one votes: all others are readers. */
bool admin_find_last_voter(const struct admin_request *r, const struct cluster_member *m);
/* An affinity group by its name; NULL: 0, none. */
bool admin_find_affinity(struct admin_request *r,
                         const struct store_view *view,
                         const char *name,
                         uint64_t *out);
/* SPKI hash of this member's own TLS key. */
enum err admin_find_own_spki(const struct admin_request *r, uint8_t hash[32]) MUST_USE;
/* May this row be shown: after the argument `after` (hex of a key), and there is
 * room. False and *stop: the reply is full, and says `more`. */
bool admin_find_page(struct admin_request *r, struct bytes key, bool *stop);
/* What walk takes of this view, as the reply's rows; the reply is sent then. */
typedef enum err (*admin_walk)(struct admin_request *r, const struct store_view *view);
void admin_find_rows(struct admin_request *r, admin_walk walk);

/* HSM policy 15, of the answer to CORE_POLICIES: passwords can be reset by the role above. It
 * decides for good when a cluster and when a keyring is made, so each of them says it. */
bool admin_find_resets(const struct core_reply *policies);

#endif
