/* SPDX-License-Identifier: Apache-2.0 */
/* What a registration writes into a client's folder. */
#ifndef RINGKEEP_CLIENT_CLI_COMMAND_CLIENT_SETUP_H
#define RINGKEEP_CLIENT_CLI_COMMAND_CLIENT_SETUP_H

#include "client/cli/internal.h"

/* Where clients reach the members today. */
struct client_setup_members {
    char address[LIMIT_MEMBERS][LIMIT_ADDRESS];
    size_t count;
};

/* Writes ringkeep.conf. One that names the cluster and the files beside it already stays as it is,
 * with what people added to it, and the library finds the members' addresses beside the login
 * state; any other one gets another name. Both are said. */
enum err client_setup_config(struct cli *s,
                             const char *path,
                             const uint8_t cluster_id[ID_SIZE],
                             struct bytes content,
                             struct client_setup_members *members) MUST_USE;

#endif
