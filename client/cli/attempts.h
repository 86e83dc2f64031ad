/* SPDX-License-Identifier: Apache-2.0 */
/* What stands behind a wrong password of a keyring's role, said before it is too late. */
#ifndef RINGKEEP_CLIENT_CLI_ATTEMPTS_H
#define RINGKEEP_CLIENT_CLI_ATTEMPTS_H

#include "client/ringkeep.h"
#include "client/cli/internal.h"

/* Of a login or change that failed with e: says why, and where the password was wrong how many
 * tries are left. Gives e. */
enum err attempts_fail(struct cli *s,
                       struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       unsigned role,
                       enum err e,
                       const char *what);

#endif
