/* SPDX-License-Identifier: Apache-2.0 */
/* Who may do what at the admin doors: one cell for each role and verb. A built-in role may what the
 * column `may` of admin.def says, a role made by `account define-role` the verbs that it names. It
 * only says who may try: what gives power asks for a password in the core besides. */
#ifndef RINGKEEP_APPLIANCE_ACCOUNT_ACCESS_H
#define RINGKEEP_APPLIANCE_ACCOUNT_ACCESS_H

#include "appliance/admin/listener.h"
#include "keyring/store/store.h"
#include "proto/account.h"

/* The words of that column, as sets of built-in roles. */
#define ACCESS_OF(role) (1u << ACCOUNT_##role)
enum access_set {
    ACCESS_GOVERN = ACCESS_OF(ADMIN),
    ACCESS_OPERATE = ACCESS_GOVERN | ACCESS_OF(OPERATOR),
    ACCESS_AUDIT = ACCESS_OPERATE | ACCESS_OF(AUDIT),
    ACCESS_LOOK = ACCESS_AUDIT | ACCESS_OF(MONITOR)
};

/* By its name, built-in or made. */
bool access_role_may(const struct store_view *view, const char *role, const struct admin_row *row);

/* Of this moment, as this member has it. ERR_IDENTITY: there is no such account, or no longer;
 * ERR_ROLE: another role may. Both with a sentence in text. */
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

/* For who may `backup read` by the table. False: it is there for the keyrings that a made role
 * exports, and backups of the whole cluster are not. */
bool access_reads_backups(struct store *s, const struct admin_who *who);

#endif
