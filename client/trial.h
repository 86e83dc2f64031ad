/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a check log in with a password file without spending the role's attempts on repetitions. A
 * refusal is noted beside the client's login state, and holds until the file or the keyring's
 * record changes. The note describes the file, and nothing in it depends on the password. */
#ifndef RINGKEEP_CLIENT_TRIAL_H
#define RINGKEEP_CLIENT_TRIAL_H

#include "base/bytes.h"
#include "client/config.h"
#include "client/include/ringkeep.h"

#define CLIENT_TRIAL_NOTE 160u

struct client_trial {
    char path[CLIENT_PATH + 64u];
    char note[CLIENT_TRIAL_NOTE]; /* empty if a refusal cannot be noted */
};
/* Call before the login to a keyring or an HA group. Returns ERR_PIN_INCORRECT if the file's
 * password is known to be wrong. `file` may be NULL. */
enum err client_trial_begin(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            unsigned role,
                            const char *file,
                            struct client_trial *out) MUST_USE;
/* Notes the login's result, and returns it. */
enum err client_trial_end(const struct client_trial *t, enum err login) MUST_USE;

#endif
