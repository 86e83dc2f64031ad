/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `ringkeep setup`: its questions (setup_ask.c), installing and starting the member
 * (setup_install.c), and the passwords that its steps share (setup_passwords.c). */
#ifndef RINGKEEP_CLIENT_CLI_COMMAND_SETUP_H
#define RINGKEEP_CLIENT_CLI_COMMAND_SETUP_H

#include <limits.h>

#include "client/cli/internal.h"

struct setup {
    struct cli *s;
    char name[LIMIT_LABEL + 1], host[LIMIT_ADDRESS], cluster[LIMIT_LABEL + 1];
    char mtk[PATH_MAX]; /* "": beside the state */
    bool tpm;           /* the MTK goes there instead */
    unsigned port, invites;
    const char *token; /* NULL: a new cluster */
};

/* From options or the terminal. */
enum err setup_ask(struct setup *x) MUST_USE;
/* For a join: sets the policy options from the token, or asks if it carries none. */
enum err setup_join_policies(struct setup *x) MUST_USE;

/* Writes what is not there and starts the service, or says how to start the member; then waits
 * until it answers. */
enum err setup_install(struct setup *x) MUST_USE;
/* ERR_EXISTS: the configuration that is there names another member, or another address. What setup
 * itself would not take, a malformed address or a long name of the member, is not compared. */
enum err setup_fits(struct setup *x) MUST_USE;

/* Generates the secrets of --secrets-out, then reads each password once for all steps. */
enum err setup_passwords_take(struct setup *x, bool new_core) MUST_USE;
/* Prints the secrets that the user must keep. */
void setup_passwords_list(const struct setup *x);
void setup_passwords_rewind(const struct cli *s);
void setup_passwords_wipe(struct cli *s);

#endif
