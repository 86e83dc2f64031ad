/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a restore or an insertion see that a key was disabled, even if the key or its keyring is
 * gone. While a key is disabled, decrypt-only or recorded, the log keeps a tombstone
 * (keyring/store/tombstones.h) under an id that is derived from the key's id and that state. One
 * more, for the zero id and state, shows that the keyring has any. Thread-safe. */
#ifndef RINGKEEP_PROTO_STORED_USE_TOMBSTONE_H
#define RINGKEEP_PROTO_STORED_USE_TOMBSTONE_H

#include "proto/key/restriction.h"

/* Marks the tombstone of a version that was absent when its named key got the state. It ends with
 * that state, whereas the version's own tombstone stays. */
#define USE_TOMBSTONE_INHERITED 0x80u
#define USE_TOMBSTONE_TRIMMED 1024u /* trimmed versions that get one; part of the log format */

/* `use` is one flag of RESTRICTION_LASTING, perhaps with USE_TOMBSTONE_INHERITED. */
void use_tombstone_id(const uint8_t object_id[ID_SIZE], uint32_t use, uint8_t out[ID_SIZE]);
void use_tombstone_any_id(uint8_t out[ID_SIZE]);

typedef bool use_tombstone_exists(const void *arg, const uint8_t id[ID_SIZE]);
/* The flags that the object's tombstones show, or 0. */
uint32_t use_tombstone_find(const uint8_t object_id[ID_SIZE],
                            use_tombstone_exists *exists,
                            const void *arg);
/* The flags of an entire named key, whose tombstones are those of its key_state_id. */
struct key_state;
uint32_t use_tombstone_of_key(const struct key_state *k,
                              use_tombstone_exists *exists,
                              const void *arg);
/* The state with which such a key returns. A tombstone has no counter, so it counts as set now. */
struct restriction use_tombstone_state(uint32_t use, uint64_t now_s);

#endif
