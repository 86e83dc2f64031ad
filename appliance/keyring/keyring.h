/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers shared by `keyring create` and `keyring batch`. */
#ifndef RINGKEEP_APPLIANCE_KEYRING_KEYRING_H
#define RINGKEEP_APPLIANCE_KEYRING_KEYRING_H

#include "appliance/command/request.h"

/* The encoded policies with which the core creates a keyring. */
struct first_policies {
    struct bytes changes; /* points into the request or into `storage` */
    uint8_t storage[LIMIT_POLICY_CHANGES];
};
/* Adds the cluster's grace period to the given policies, unless they choose their own. On error,
 * fails the request and returns false. */
bool admin_keyring_add_grace(struct admin_request *r,
                             struct bytes given,
                             struct first_policies *out) MUST_USE;

/* Must be the first member of r->state for admin_keyring_make, which sets keyring_id. */
struct admin_creation {
    uint8_t keyring_id[ID_SIZE];
    unsigned identity; /* enum keymgr_identity */
    struct bytes policies;
    struct first_policies first;              /* set by admin_keyring_make */
    struct Ringkeep__PartitionLimits *limits; /* NULL unless the keyring is a partition */
};
/* A tail call: logs the CO in, creates the keyring and replies. */
void admin_keyring_make(struct admin_request *r);

/* Parses the argument `identity` (enum keymgr_identity), which is fixed for a keyring's life. */
bool admin_keyring_identity(const struct admin_request *r, unsigned *identity);
/* Fills the Ringkeep__KeyringPut of a new keyring from the number in the core's reply.
 * new_record_put adds the record itself. label is borrowed. */
void admin_keyring_fill(uint64_t number, bool single, const char *label, void *keyring_put);

/* Whether the label has 1 to LIMIT_LABEL bytes and no control characters. */
bool admin_keyring_is_label(const char *label);

/* Adds the fields that `keyring list` has for a keyring. `state` is NULL unless it is deleted.
 * Returns an upper bound on their size in a reply. */
struct Ringkeep__KeyringRow;
size_t admin_put_keyring(struct admin_request *r,
                         const struct store_view *view,
                         struct bytes key,
                         const struct Ringkeep__KeyringRow *row,
                         const char *state);

#endif
