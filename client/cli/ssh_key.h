/* SPDX-License-Identifier: Apache-2.0 */
/* The SSH key of an account's login: sshd's question whether a key is valid, and the key that it
 * accepted for this session (deploy/package/ringkeep-people.sshd.conf). */
#ifndef RINGKEEP_CLIENT_CLI_SSH_KEY_H
#define RINGKEEP_CLIENT_CLI_SSH_KEY_H

#include "client/cli/internal.h"

/* sshd's AuthorizedKeysCommand, run as the account's user. Prints an authorized_keys line if the
 * member confirms that the account has this key now, and nothing otherwise. */
enum err ssh_key_authorize(struct cli *s, const char *type, const char *base64) MUST_USE;

/* "TYPE BASE64" from sshd's ExposeAuthInfo; empty if that names no key. False: sshd is not
 * configured to provide it. */
bool ssh_key_of_session(char out[LIMIT_ACCOUNT_KEY + 1]);

#endif
