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

/* The values of that column, as sets of built-in roles. */
#define ACCESS_OF(role) (1u << ACCOUNT_##role)
enum access_set {
    ACCESS_GOVERN = ACCESS_OF(ADMIN),
    ACCESS_OPERATE = ACCESS_GOVERN | ACCESS_OF(OPERATOR),
    ACCESS_AUDIT = ACCESS_OPERATE | ACCESS_OF(AUDIT),
    ACCESS_LOOK = ACCESS_AUDIT | ACCESS_OF(MONITOR)
};

/* role is the name of a built-in or custom role. */
bool access_role_may(const struct store_view *view, const char *role, const struct admin_row *row);

/* Checks against this member's current state. ERR_IDENTITY: the account does not exist. ERR_ROLE:
 * the command requires another role. Both write a message to text. */
enum err access_check(struct store *s,
                      const struct admin_who *who,
                      const struct admin_row *row,
                      char *text,
                      size_t text_size) MUST_USE;

/* The account, or the SSH key that opened this connection, no longer exists. */
bool access_revoked(struct store *s, const struct admin_who *who);

/* The holder that this caller's delegation tokens must be sealed for (accounts_holder). */
enum err access_holder(struct store *s,
                       const struct admin_who *who,
                       uint8_t holder[LIMIT_ACCOUNT]) MUST_USE;

/* For a caller whose role permits `backup read`. False: a custom role has that command only to
 * download the keyrings that it exports, and may not read backups of the whole cluster. */
bool access_reads_backups(struct store *s, const struct admin_who *who);

#endif
