/* SPDX-License-Identifier: Apache-2.0 */
/* Role-based access control for the admin listeners. A built-in role may run what the column `may`
 * of admin.def allows; a custom role (`account define-role`) may run the commands that it lists.
 * This check only permits the attempt: commands that grant privileges also require a password,
 * which the core verifies. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_ACCESS_H
#define RINGKEEP_APPLIANCE_COMMAND_ACCESS_H

#include "appliance/command/table.h"
#include "keyring/store/store.h"
#include "proto/account.h"

/* The values of the `may` column of admin.def, as sets of built-in roles. */
#define ACCESS_OF(role) (1u << ACCOUNT_##role)
enum access_set {
    ACCESS_GOVERN = ACCESS_OF(ADMIN),
    ACCESS_OPERATE = ACCESS_GOVERN | ACCESS_OF(OPERATOR),
    ACCESS_AUDIT = ACCESS_OPERATE | ACCESS_OF(AUDIT),
    ACCESS_LOOK = ACCESS_AUDIT | ACCESS_OF(MONITOR)
};

/* Whether the named role, built-in or custom, may run the command. */
bool access_role_may(const struct store_view *view, const char *role, const struct admin_row *row);

/* Checks that the caller may run the command, by this member's current state. Returns ERR_IDENTITY
 * for an unknown account or key, or ERR_ROLE, with a message in `text`. */
enum err access_check(struct store *s,
                      const struct admin_who *who,
                      const struct admin_row *row,
                      char *text,
                      size_t text_size) MUST_USE;

/* Whether the account, or the SSH key that opened this connection, no longer exists. */
bool access_revoked(struct store *s, const struct admin_who *who);

/* The holder that this caller's delegation tokens must be sealed for (accounts_holder). */
enum err access_holder(struct store *s,
                       const struct admin_who *who,
                       uint8_t holder[LIMIT_ACCOUNT]) MUST_USE;

/* Whether a caller who may send `backup read` may read backups of the whole cluster. False for a
 * custom role that has the command only to download the keyrings that it exports. */
bool access_reads_backups(struct store *s, const struct admin_who *who);

#endif
