/* SPDX-License-Identifier: Apache-2.0 */
/* For the commands that destroy keys. */
#ifndef RINGKEEP_CLI_KEY_DELETED_H
#define RINGKEEP_CLI_KEY_DELETED_H

#include "cli/key/selection.h"

/* If the keyring has a grace period, these print how to undelete or purge what was just destroyed.
 * They never give a bare label, because several deleted keys may have it, now or later. */
void key_deleted_advise(struct cli *s, const struct record_store *store, const struct inventory *v);
void key_deleted_advise_id(struct cli *s,
                           const struct record_store *store,
                           const uint8_t id[ID_SIZE]);
void key_deleted_advise_versions(struct cli *s, const struct record_store *store, const char *name);

#endif
