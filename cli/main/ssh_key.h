/* SPDX-License-Identifier: Apache-2.0 */
/* Validates an account's SSH key for sshd (deploy/package/ringkeep-people.sshd.conf). */
#ifndef RINGKEEP_CLI_MAIN_SSH_KEY_H
#define RINGKEEP_CLI_MAIN_SSH_KEY_H

#include "cli/internal.h"

/* sshd's AuthorizedKeysCommand, run as the account's user. Prints an authorized_keys line if the
 * member confirms that the account has this key now, and nothing otherwise. */
enum err ssh_key_authorize(struct cli *s, const char *type, const char *base64) MUST_USE;

#endif
