/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the replicated state of SMK rollovers (docs/internals/rollover.md). A soft-deleted keyring
 * counts like any other here, since it may be recovered. */
#ifndef RINGKEEP_KEYRING_STORE_ROLLOVER_H
#define RINGKEEP_KEYRING_STORE_ROLLOVER_H

#include "keyring/store/query.h"
#include "base/limits.h"
#include "proto/rollover.h"

struct Ringkeep__RolloverRow;
struct Ringkeep__KeyringCensus;

/* Returns the rollover state, never NULL. Before any rollover it is idle, at generation 0. */
const struct Ringkeep__RolloverRow *rollover_of(const struct Ringkeep__ClusterRow *c);
/* Returns the current SMK's id, borrowed from the header of the membership list. */
const uint8_t *rollover_smk(const struct Ringkeep__ClusterRow *c);
/* Whether the current SMK seals this blob, record or membership list. */
bool rollover_is_current(const struct Ringkeep__ClusterRow *c, struct bytes sealed);
bool rollover_has_confirmed(const struct Ringkeep__RolloverRow *r, const uint8_t *member_id);
/* Whether the switch to the new SMK still needs this member's confirmation. */
bool rollover_awaits(const struct Ringkeep__RolloverRow *r, const uint8_t *member_id);
/* Returns ERR_NOT_EVERYWHERE while the switch still needs some member's confirmation. */
enum err rollover_may_switch(const struct store_view *v,
                             const struct Ringkeep__RolloverRow *r) MUST_USE;

/* Whether a packed command carries resealed objects. Does not unpack the command (query.c). */
bool rollover_is_batch(struct bytes command);

/* Returns the keyring's census, or NULL if none was started under the current SMK. */
struct Ringkeep__KeyringCensus *rollover_census(const struct Ringkeep__ClusterRow *c,
                                                const struct Ringkeep__KeyringRow *k);
/* Returns how many of the counted objects are still sealed under older SMKs. */
uint64_t rollover_left(const struct Ringkeep__KeyringCensus *census);
/* Lists the older SMKs that still seal counted objects, and returns their number. */
uint32_t rollover_needed(const struct Ringkeep__KeyringCensus *census,
                         uint8_t out[LIMIT_ROLLOVER_SMKS][ID_SIZE]);
enum err rollover_each_keyring(const struct store_view *v,
                               query_each_keyring_cb cb,
                               void *arg) MUST_USE;

struct rollover_keyring {
    struct Ringkeep__KeyringRow *row;
    struct Ringkeep__SoftDeletedRow *deleted; /* owns the row; NULL for a live keyring */
};
void rollover_keyring_drop(struct rollover_keyring *k);
#define ROLLOVER_KEYRING_SCOPED                                                                    \
    __attribute__((cleanup(rollover_keyring_drop))) struct rollover_keyring
enum err rollover_keyring_get(const struct store_view *v,
                              struct bytes id,
                              struct rollover_keyring *out) MUST_USE;

/* Visits a keyring's objects in id order, starting at `cursor`. If cb returns ERR_FULL, the walk
 * returns that error and leaves the cursor at that object. Returns ERR_OK at the end. */
typedef enum err (*rollover_object_cb)(void *arg, struct bytes blob);
enum err rollover_each_object(const struct store_view *v,
                              const uint8_t keyring_id[ID_SIZE],
                              uint8_t cursor[ID_SIZE],
                              rollover_object_cb cb,
                              void *arg) MUST_USE;

#endif
