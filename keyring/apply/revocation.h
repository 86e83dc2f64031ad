/* SPDX-License-Identifier: Apache-2.0 */
/* Which commands take something away from a keyring: a key, an attribute, a right. Where
 * its keys are used under leases (policy strict=lease), such a command is acknowledged only
 * when no member uses any more what it took (cluster_settle). */
#ifndef RINGKEEP_KEYRING_APPLY_REVOCATION_H
#define RINGKEEP_KEYRING_APPLY_REVOCATION_H

#include "keyring/store/store.h"

enum takes { TAKES_NOTHING, TAKES_FROM_ONE, TAKES_FROM_ANY };
struct taking {
    enum takes takes;
    uint8_t keyring_id[ID_SIZE]; /* from one: it */
};

/* field: of Command.verb. */
bool revocation_is_any(unsigned field);
struct taking revocation_note(unsigned field, const void *op_message);
/* As this view has the keyrings: is one with leases concerned? True also where they cannot
 * be read. absent: what a keyring that is not there counts as. */
bool revocation_concerns_leases(const struct store_view *v, const struct taking *t, bool absent);
/* Both, before the command is proposed. */
bool revocation_is_leased(const struct store_view *v, unsigned field, const void *op_message);

#endif
