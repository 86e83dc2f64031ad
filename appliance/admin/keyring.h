/* SPDX-License-Identifier: Apache-2.0 */
/* What the makers of one keyring and of many share. */
#ifndef RINGKEEP_APPLIANCE_ADMIN_KEYRING_H
#define RINGKEEP_APPLIANCE_ADMIN_KEYRING_H

#include "appliance/admin/request.h"

/* Of the argument `identity` (enum keymgr_identity); fixed for a keyring's life. */
bool admin_keyring_identity(const struct admin_request *r, unsigned *identity);
/* The Ringkeep__KeyringPut of a new record, with what the core's number says; the record
 * itself is new_record_put's. label is borrowed. */
void admin_keyring_fill(const struct admin_request *r,
                        uint64_t number,
                        bool single,
                        const char *label,
                        void *keyring_put);

/* 1 to LIMIT_LABEL bytes, none of them a control character. */
bool admin_keyring_is_label(const char *label);

#endif
