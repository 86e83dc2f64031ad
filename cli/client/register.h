/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a registration's configuration into the client directory. */
#ifndef RINGKEEP_CLI_CLIENT_REGISTER_H
#define RINGKEEP_CLI_CLIENT_REGISTER_H

#include "cli/internal.h"

enum err client_setup_path(struct cli *s,
                           const char *directory,
                           const char *name,
                           char out[CLI_PATH]) MUST_USE;
enum err client_setup_check_name(struct cli *s, const char *name) MUST_USE;
/* Generates the directory's key unless it has one, and returns its SubjectPublicKeyInfo. */
enum err client_setup_key(struct cli *s,
                          const char *directory,
                          const char *name,
                          struct buf *spki) MUST_USE;
/* Writes all other files of a directory from the reply to a registration. */
enum err client_setup_directory(struct cli *s,
                                const char *directory,
                                const struct cli_reply *r) MUST_USE;
/* Saves the client's slots in its directory, for a start during an outage. It needs neither the
 * private key nor the client port. The directory works without them, so a failure is a warning. */
void client_setup_slots(struct cli *s, const char *directory);

/* The current client addresses of the members. */
struct client_setup_members {
    char address[LIMIT_MEMBERS][LIMIT_ADDRESS];
    size_t count;
};

/* Writes ringkeep.conf. An existing file that already names this cluster and this directory's files
 * is kept with its edits, and only the saved member addresses are updated. Any other existing file
 * is renamed. Both cases are reported. */
enum err client_setup_config(struct cli *s,
                             const char *path,
                             const uint8_t cluster_id[ID_SIZE],
                             struct bytes content,
                             struct client_setup_members *members) MUST_USE;
/* Replaces a file of a client's directory (client/base/owned_file.h), and reports a failure. */
enum err client_setup_write(struct cli *s,
                            const char *path,
                            struct bytes content,
                            unsigned mode) MUST_USE;

#endif
