/* SPDX-License-Identifier: Apache-2.0 */
/* Templates for `key generate` from --type, --label and --id. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_TEMPLATE_H
#define RINGKEEP_CLIENT_CLI_KEY_TEMPLATE_H

#include "client/cli/cli.h"

/* public stays {0} for a secret key. Reports ERR_USAGE. */
enum err key_template_make(struct cli *s,
                           uint64_t *mechanism,
                           struct buf *own,
                           struct buf *public_part) MUST_USE;
/* Starts the template for a key of this class and type: stored, sensitive unless public, with the
 * usual usages, and named by --label and --id. */
enum err key_template_begin(struct cli *s,
                            struct buf *list,
                            uint64_t class,
                            uint64_t type) MUST_USE;
/* --label and --id, where given. */
enum err key_template_names(struct cli *s, struct buf *list) MUST_USE;
/* --type of a secret key that comes from a file. */
enum err key_template_secret(struct cli *s, uint64_t *type, size_t *size) MUST_USE;

#endif
