/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a named key's record that yields the object ids of its versions, including the
 * trimmed ones. The core passes it to the log, which cannot open the record. Thread-safe. */
#ifndef RINGKEEP_PROTO_STORED_KEY_LINEAGE_H
#define RINGKEEP_PROTO_STORED_KEY_LINEAGE_H

#include "proto/stored/key_state.h"

struct key_lineage {
    uint8_t instance[ID_SIZE], adopted[ID_SIZE], adopted_public[ID_SIZE];
    uint8_t oldest[4], latest[4]; /* little-endian */
    uint8_t is_pair;
};

struct key_lineage key_lineage_of(const struct key_state *k);
/* Fills in enough of *out for key_part_id. ERR_MALFORMED. */
enum err key_lineage_decode(struct bytes in, struct key_state *out) MUST_USE;

#endif
