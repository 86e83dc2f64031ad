/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the account that a credential belongs to. Any thread, each with its own view. */
#ifndef RINGKEEP_APPLIANCE_STATE_ACCOUNTS_H
#define RINGKEEP_APPLIANCE_STATE_ACCOUNTS_H

#include "keyring/store/store.h"
#include "proto/account.h"

/* Finds the account with a credential id: that of an SSH key, or the SHA-256 of a certificate's
 * SPKI, a token or an OpenID identity. ERR_NOTFOUND if it is unknown or expired at now_s (Unix). */
enum err accounts_by_key(const struct store_view *view,
                         enum account_proof kind,
                         const uint8_t id[ACCOUNT_KEY_ID],
                         uint64_t now_s,
                         char account[LIMIT_ACCOUNT + 1]) MUST_USE;
/* Finds the account of a local uid (ACCOUNT_UID_FIRST + its number), or returns ERR_NOTFOUND. */
enum err accounts_by_uid(const struct store_view *view,
                         unsigned uid,
                         char account[LIMIT_ACCOUNT + 1]) MUST_USE;

/* The holder that a delegation token is sealed for: a hash of the account's name and instance id,
 * so that a later account of the same name cannot use the token. Root and accounts without an
 * instance id are identified by their zero-padded name. ERR_NOTFOUND: no such account. */
enum err accounts_holder(const struct store_view *view,
                         const char *account,
                         uint8_t holder[LIMIT_ACCOUNT]) MUST_USE;

struct Ringkeep__AccountRow;
/* Whether the account has the SSH key with this id; with NULL, any SSH key. */
bool accounts_has_ssh_key(const struct Ringkeep__AccountRow *row, const uint8_t *id);

#endif
