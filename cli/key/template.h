/* SPDX-License-Identifier: Apache-2.0 */
/* Templates for `key create` from --type, --label and --id. */
#ifndef RINGKEEP_CLI_KEY_TEMPLATE_H
#define RINGKEEP_CLI_KEY_TEMPLATE_H

#include "cli/cli.h"
#include "cli/key/type.h"

/* Parses --type, or reports ERR_USAGE. */
enum err key_template_shape(struct cli *s, struct key_shape *out) MUST_USE;
/* Builds the generation templates; public_part stays empty for a secret key. Reports ERR_USAGE. */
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
/* Refuses --extractable if a key of this class could never be wrapped. Reports its error. */
struct ringkeep_client;
enum err key_template_check_extractable(struct cli *s,
                                        struct ringkeep_client *c,
                                        const uint8_t id[ID_SIZE],
                                        uint64_t class) MUST_USE;
/* -- Adds CKA_LABEL from --label and CKA_ID from --id, if they are given. -- */
enum err key_template_names(struct cli *s, struct buf *list) MUST_USE;
/* -- Parses --type as a secret key's type and size in bytes. Reports ERR_USAGE. -- */
enum err key_template_secret(struct cli *s, uint64_t *type, size_t *size) MUST_USE;

#endif
