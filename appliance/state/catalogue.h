/* SPDX-License-Identifier: Apache-2.0 */
/* Caches the attributes that the core returned for stored objects, so that FIND need not open each
 * blob again. A row is valid for one blob, which `stamp` identifies. The set of objects always
 * comes from a view of the store, so a search never shows a state older than its view
 * (docs/internals/replication.md 18).
 *
 * An attacker who compromises the daemon can read the cache, so it never holds the CKA_VALUE of a
 * key or private data object (the core does not return it). Rows are wiped when the keyring's last
 * login ends, after 15 idle minutes, or at the size limit (least recently used first). Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_CATALOGUE_H
#define RINGKEEP_APPLIANCE_STATE_CATALOGUE_H

#include "base/bytes.h"
#include "base/limits.h"

struct catalogue;
enum err catalogue_open(size_t limit, struct catalogue **out) MUST_USE;

/* Caches an object's attributes, replacing any old row. ERR_TOO_LARGE if they exceed the limit. */
enum err catalogue_put(struct catalogue *c,
                       const uint8_t keyring_id[ID_SIZE],
                       const uint8_t object_id[ID_SIZE],
                       uint64_t stamp,
                       struct bytes attributes,
                       uint64_t now_ms) MUST_USE;
/* ERR_NOTFOUND: the row is missing or has another stamp. *out is valid until the next call. */
enum err catalogue_get(struct catalogue *c,
                       const uint8_t keyring_id[ID_SIZE],
                       const uint8_t object_id[ID_SIZE],
                       uint64_t stamp,
                       uint64_t now_ms,
                       struct bytes *out) MUST_USE;
void catalogue_drop_object(struct catalogue *c,
                           const uint8_t keyring_id[ID_SIZE],
                           const uint8_t object_id[ID_SIZE]);
void catalogue_drop_keyring(struct catalogue *c, const uint8_t keyring_id[ID_SIZE]);
/* Drops keyrings that nobody read for LIMIT_CATALOGUE_IDLE_S. */
void catalogue_sweep(struct catalogue *c, uint64_t now_ms);
size_t catalogue_size(const struct catalogue *c);

#endif
