/* SPDX-License-Identifier: Apache-2.0 */
/* Identifies the commands that revoke something in a keyring: a key, an attribute or a right. If
 * the keyring's keys are used under leases (policy strict=lease), such a command is acknowledged
 * only when no member can still use what it revoked (cluster_settle). */
#ifndef RINGKEEP_KEYRING_APPLY_REVOCATION_H
#define RINGKEEP_KEYRING_APPLY_REVOCATION_H

#include "keyring/store/store.h"

enum revocation_scope { REVOKES_NOTHING, REVOKES_IN_ONE_KEYRING, REVOKES_IN_ANY_KEYRING };
struct revocation_target {
    enum revocation_scope scope;
    uint8_t keyring_id[ID_SIZE]; /* only for REVOKES_IN_ONE_KEYRING */
};

/* Whether the command replaces an object, which revokes the old one. */
struct Ringkeep__ObjectsCreate;
bool revocation_replaces(const struct Ringkeep__ObjectsCreate *create);
struct revocation_target revocation_of_command(unsigned field, const void *op_message);
/* Whether the revocation affects a keyring with leases in this view. Also true if the keyrings
 * cannot be read. `absent` is the result for a keyring that does not exist. */
bool revocation_concerns_leases(const struct store_view *v,
                                const struct revocation_target *t,
                                bool absent);

#endif
