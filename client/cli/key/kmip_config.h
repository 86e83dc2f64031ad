/* SPDX-License-Identifier: Apache-2.0 */
/* The part of `key config` for the objects that have the given name in KMIP (kmip_name.h). */
#ifndef RINGKEEP_CLIENT_CLI_KEY_KMIP_CONFIG_H
#define RINGKEEP_CLIENT_CLI_KEY_KMIP_CONFIG_H

#include "client/cli/key/match.h"
#include "client/named/record.h"

/* Once the key `m` has been changed, gives them the same guards, or says that it does not. */
enum err key_kmip_configure(struct cli *s,
                            const struct record_store *store,
                            const struct key_match *m) MUST_USE;

#endif
