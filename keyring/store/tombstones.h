/* SPDX-License-Identifier: Apache-2.0 */
/* The rows that keep a restore or an HA group from reviving what was destroyed
 * (docs/internals/replication.md 19). Credentials have a table of their own, so that they never
 * displace the tombstones of keys.
 *
 * STORE_DESTROYED      position u64 || keyring id || object id: u8 enum destroys and u64 order
 *                      (deleted_order_of), or empty if unknown. The zero id stands for every
 *                      object at that time. From cluster version 11 on, the number, at_us (u64
 *                      each) and flags (u8) of struct destruction follow.
 * STORE_DESTROYED_IDS  keyring id || object id: the position of its newest tombstone, then u8 1 if
 *                      the object has returned since, which cancels that tombstone.
 * STORE_REVOKED        position u64 || keyring id || object id: u64 handle, u32 size of section A.
 *                      Position 0 summarizes dropped rows. Its object id is their size of section
 *                      A, padded with zeros, and its value has their last position as the handle.
 *
 * Positions in keys are big-endian, and all other numbers little-endian. */
#ifndef RINGKEEP_KEYRING_STORE_TOMBSTONES_H
#define RINGKEEP_KEYRING_STORE_TOMBSTONES_H

#include "keyring/store/store.h"
#include "proto/stored/destroys.h"

#define TOMBSTONE_KEY (8u + 2u * ID_SIZE)
#define TOMBSTONE_VALUE 9u
#define TOMBSTONE_LONG_VALUE 26u
#define TOMBSTONE_INDEX_VALUE 9u
#define TOMBSTONE_REVOKED_VALUE 12u

struct tombstone_index {
    uint64_t position; /* 0 if the object has no indexed tombstone */
    bool returned;
};
/* Looks up the newest tombstone of `object`, which is keyring id || object id. */
enum err tombstones_find(const struct store_view *v,
                         struct bytes object,
                         struct tombstone_index *out) MUST_USE;
/* The destruction in a value of STORE_DESTROYED; zeros unless it is a long one. */
struct destruction tombstones_decode(struct bytes value);
void tombstones_encode(const struct destruction *d, uint8_t value[TOMBSTONE_LONG_VALUE]);
/* Describes the last destruction of `object`, or its return. Zeros if there was none. */
enum err tombstones_describe(const struct store_view *v,
                             struct bytes object,
                             struct destruction *out) MUST_USE;
/* Returns the keyring id || object id part of a tombstone's key (TOMBSTONE_KEY bytes). */
static inline struct bytes tombstones_object(struct bytes key)
{
    return bytes_of(key.data + 8, TOMBSTONE_KEY - 8);
}

#endif
