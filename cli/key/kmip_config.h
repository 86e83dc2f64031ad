/* SPDX-License-Identifier: Apache-2.0 */
/* The part of `key config` for the objects that have the given name in KMIP (kmip_name.h). */
#ifndef RINGKEEP_CLI_KEY_KMIP_CONFIG_H
#define RINGKEEP_CLI_KEY_KMIP_CONFIG_H

#include "cli/key/state.h"
#include "client/named/record.h"

/* Does what key_restriction_prepare does. If KMIP has passed the key's name on, it also takes what
 * would loosen the key out of `x` and the settings' `fields`, and says how to do that by id. */
enum err key_kmip_prepare(struct cli *s,
                          const struct record_store *store,
                          struct key_match *m,
                          struct key_restriction *x,
                          unsigned *fields) MUST_USE;
/* Once the key `m` has been changed, gives them the same guards, or says that it does not. */
enum err key_kmip_configure(struct cli *s,
                            const struct record_store *store,
                            const struct key_match *m,
                            const struct key_restriction *made) MUST_USE;

#endif
