/* SPDX-License-Identifier: Apache-2.0 */
/* Identifies the commands that revoke something in a keyring: a key, an attribute or a right. If
 * the keyring's keys are used under leases (policy strict=lease), such a command is acknowledged
 * only when no member can still use what it revoked (cluster_settle). */
#ifndef RINGKEEP_KEYRING_APPLY_REVOCATION_H
#define RINGKEEP_KEYRING_APPLY_REVOCATION_H

#include "keyring/store/store.h"

enum takes { TAKES_NOTHING, TAKES_FROM_ONE, TAKES_FROM_ANY };
struct taking {
    enum takes takes;
    uint8_t keyring_id[ID_SIZE]; /* only for TAKES_FROM_ONE */
};

/* `field` is a field number in Command's oneof. */
bool revocation_is_any(unsigned field);
/* Whether the command replaces an object, which revokes the old one. */
struct Ringkeep__ObjectsCreate;
bool revocation_replaces(const struct Ringkeep__ObjectsCreate *create);
struct taking revocation_note(unsigned field, const void *op_message);
/* Whether the revocation affects a keyring with leases in this view. Also true if the keyrings
 * cannot be read. `absent` is the result for a keyring that does not exist. */
bool revocation_concerns_leases(const struct store_view *v, const struct taking *t, bool absent);

#endif
