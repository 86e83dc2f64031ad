/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the objects that KMIP clients know by a name. A label stays with its key after a rename or
 * ReKey, and Secret Data has none, so a label alone may miss them. */
#ifndef RINGKEEP_CLI_KEY_KMIP_NAME_H
#define RINGKEEP_CLI_KEY_KMIP_NAME_H

#include "cli/internal.h"
#include "client/named/record.h"

#define KMIP_HOLDERS 2u /* a public key can share another object's name, and comes last */
struct kmip_holders {
    size_t count;
    uint8_t id[KMIP_HOLDERS][ID_SIZE];
};
/* `flags` are those of ringkeep_record_get. A login that cannot read records finds nothing. */
enum err key_kmip_holders(const struct record_store *store,
                          const char *name,
                          unsigned flags,
                          struct kmip_holders *out) MUST_USE;
/* Reports ERR_USAGE, with the ids, if several applications have the name. */
enum err key_kmip_check_unique(struct cli *s,
                               const struct record_store *store,
                               const char *name) MUST_USE;
/* Reports ERR_USAGE if this object has the name as its label, and another application in KMIP. */
enum err key_kmip_check_label(struct cli *s,
                              const struct record_store *store,
                              const char *name,
                              const uint8_t labeled[ID_SIZE]) MUST_USE;
/* Warns if the name selects the objects `found` for the command, but another one for KMIP. */
void key_kmip_warn_of_holder(struct cli *s,
                             const struct record_store *store,
                             const char *name,
                             struct bytes found);
/* Names the keys that ReKey has replaced on the way to this one, unless they are in `reached`. */
enum err key_kmip_warn_of_replaced(struct cli *s,
                                   const struct record_store *store,
                                   const uint8_t id[ID_SIZE],
                                   struct bytes reached) MUST_USE;
bool key_kmip_lists(struct bytes ids, const uint8_t id[ID_SIZE]);

#endif
