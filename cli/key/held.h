/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a KMIP client may hold a key in memory. A database does that with its master key
 * for as long as it runs, so such a key is needed although the cluster sees no use of it. Only the
 * stored KMIP state counts: disabling a key takes it from nobody. */
#ifndef RINGKEEP_CLI_KEY_HELD_H
#define RINGKEEP_CLI_KEY_HELD_H

#include "client/named/record.h"
#include "client/uses.h"

struct key_custody {
    bool imported, readable; /* its value came from outside the core; it can be read */
    unsigned stage;          /* the enum kmip_stage of its KMIP record, or 0 if it has none */
    bool is_value;           /* KMIP stores it as a data object */
    bool fresh;              /* by that record, no Get has returned it */
};
/* For a private or secret key, or one of KMIP's values. It is all zero for any other object. */
struct key_custody key_custody_of(struct bytes attributes);
/* Adds what the object's KMIP record says. One that cannot be read counts as Pre-Active. */
void key_custody_read(const struct record_store *store,
                      const uint8_t object_id[ID_SIZE],
                      struct key_custody *k);
bool key_is_held(const struct key_custody *k,
                 const struct client_uses *uses,
                 const uint8_t object_id[ID_SIZE]);

struct key_holders {
    bool held;   /* one of the objects is */
    bool active; /* one is Active in KMIP, whether or not a client has fetched it */
};
/* Looks up a key's objects. Of many, it takes the oldest, the newest and those known as fetched. */
struct key_holders key_holders_find(const struct record_store *store,
                                    const struct client_uses *uses,
                                    struct bytes ids);

#endif
