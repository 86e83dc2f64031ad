/* SPDX-License-Identifier: Apache-2.0 */
/* What the command line and the gateway report about the backups that hold a purged key. */
#ifndef RINGKEEP_CLIENT_TRANSIT_PURGE_REPORT_H
#define RINGKEEP_CLIENT_TRANSIT_PURGE_REPORT_H

#include <jansson.h>

#include "client/named/record.h"

#define PURGE_REPORT_LIMITS                                                                        \
    "Ringkeep cannot know of copies that were taken off site, and a restore of the whole cluster " \
    "from an earlier backup brings the key back"

/* Asks the members of the keyring's cluster, or of all clusters of an HA group. `id` is a purged
 * object's, or that of a named key's record. *out is a new object (docs/reference/backups.md),
 * whose `summary` is a sentence. ERR_NOTFOUND if no keyring remembers such a purge. */
enum err purge_report_read(const struct record_store *s,
                           const uint8_t id[ID_SIZE],
                           json_t **out) MUST_USE;

#endif
