/* SPDX-License-Identifier: Apache-2.0 */
/* Warns about the consequences of a wrong password for a keyring role before the role locks. */
#ifndef RINGKEEP_CLI_ATTEMPTS_H
#define RINGKEEP_CLI_ATTEMPTS_H

#include "client/include/ringkeep.h"
#include "cli/internal.h"

/* Reports a login or password change that failed with e, and after a wrong password the attempts
 * left. Returns e. */
enum err attempts_fail(struct cli *s,
                       struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       unsigned role,
                       enum err e,
                       const char *what);

#endif
