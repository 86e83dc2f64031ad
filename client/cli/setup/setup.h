/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `ringkeep setup`: its questions (setup_ask.c), installing and starting the member
 * (setup_install.c), and the passwords that its steps share (setup_passwords.c). */
#ifndef RINGKEEP_CLIENT_CLI_SETUP_SETUP_H
#define RINGKEEP_CLIENT_CLI_SETUP_SETUP_H

#include <limits.h>

#include "client/cli/internal.h"

#define SETUP_PASSWORDS 3u /* the HSM SO's, and the PO's and CO's or the cluster secret */

struct setup {
    struct cli *s;
    char name[LIMIT_LABEL + 1], host[LIMIT_ADDRESS], cluster[LIMIT_LABEL + 1];
    char mtk[PATH_MAX]; /* the MTK's file, or "" for the default location */
    bool tpm;           /* keep the MTK in the TPM */
    unsigned port, invites;
    const char *token; /* the invite, or NULL to create or restore a cluster */
    struct cli_password password[SETUP_PASSWORDS];
    size_t password_count;
};

/* Fills in *x from the options, and asks at the terminal for the rest. */
enum err setup_ask(struct setup *x) MUST_USE;
/* For a join: sets the policy options from the token, or asks if it carries none. */
enum err setup_join_policies(struct setup *x) MUST_USE;

/* Writes any missing configuration, then starts the service or prints the command that starts the
 * member, and waits for it. */
enum err setup_install(struct setup *x) MUST_USE;
/* Reports ERR_EXISTS if the existing configuration has a different member name or address. Values
 * that setup itself would refuse, a malformed address or an overlong name, are not compared. */
enum err setup_check_config(struct setup *x) MUST_USE;

/* Generates the secrets of --secrets-out, then reads each password once for all steps. */
enum err setup_passwords_take(struct setup *x, bool new_core) MUST_USE;
/* Lists which secrets the user must keep, without their values. */
void setup_passwords_list(const struct setup *x);
void setup_passwords_wipe(struct setup *x);

#endif
