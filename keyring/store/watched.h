/* SPDX-License-Identifier: Apache-2.0 */
/* What `status` watches, and only clients can know: which of them are gateways, and when named keys
 * are to be rotated, which is in their sealed records. Clients state both, so it is advice, and no
 * security rule depends on it. Backups omit it, because every running gateway repeats it.
 *
 * A row of STORE_ROTATIONS goes with the record's handle, which each write of the record replaces.
 * It thus never outlives the schedule that it describes, whichever program ends that. The search
 * for due keys relies on the rows as far as they are complete (proto/stored/schedule.h). */
#ifndef RINGKEEP_KEYRING_STORE_WATCHED_H
#define RINGKEEP_KEYRING_STORE_WATCHED_H

#include "base/crypt/digest.h"
#include "keyring/store/query.h"

#define WATCHED_GATEWAYS 64u /* part of the log's format */

/* Returns ERR_OK if this client is a gateway that should be running: it has said so, itself or with
 * its previous key, is not revoked, and has a keyring. Otherwise ERR_NOTFOUND. */
enum err watched_is_gateway(const struct store_view *v,
                            const uint8_t id[DIGEST_SIZE],
                            const struct Ringkeep__ClientRow *client) MUST_USE;

struct watched_gateway {
    char name[LIMIT_NAME + 1];
    uint8_t id[DIGEST_SIZE], previous[DIGEST_SIZE]; /* it may still run with its previous key */
    bool retired;                                   /* only the name is set, and the row may go */
};
struct watched_gateways {
    unsigned count;
    struct watched_gateway gateway[WATCHED_GATEWAYS]; /* in the order of the names */
};
enum err watched_gateways(const struct store_view *v, struct watched_gateways *out) MUST_USE;

#endif
