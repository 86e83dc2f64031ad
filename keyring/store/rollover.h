/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the replicated state of SMK rollovers (docs/internals/rollover.md). A soft-deleted keyring
 * counts like any other here, since it may return. */
#ifndef RINGKEEP_KEYRING_STORE_ROLLOVER_H
#define RINGKEEP_KEYRING_STORE_ROLLOVER_H

#include "keyring/store/query.h"
#include "base/limits.h"
#include "proto/rollover.h"

struct Ringkeep__RolloverRow;
struct Ringkeep__KeyringCensus;

/* Never NULL: a cluster without a rollover has an idle one of generation 0. */
const struct Ringkeep__RolloverRow *rollover_of(const struct Ringkeep__ClusterRow *c);
/* The id of the SMK that seals: that of the membership list. Borrowed. */
const uint8_t *rollover_smk(const struct Ringkeep__ClusterRow *c);
/* Whether that SMK seals this blob, record or list. */
bool rollover_is_current(const struct Ringkeep__ClusterRow *c, struct bytes sealed);
bool rollover_has_confirmed(const struct Ringkeep__RolloverRow *r, const uint8_t *member_id);
/* Whether the switch has to wait for this member. */
bool rollover_awaits(const struct Ringkeep__RolloverRow *r, const uint8_t *member_id);
/* ERR_NOT_EVERYWHERE: it has to wait for some member. */
enum err rollover_may_switch(const struct store_view *v,
                             const struct Ringkeep__RolloverRow *r) MUST_USE;

/* Whether a packed command carries resealed objects. It is not unpacked (query.c). */
bool rollover_is_batch(struct bytes command);

/* NULL: none was begun under the current SMK. */
struct Ringkeep__KeyringCensus *rollover_census(const struct Ringkeep__ClusterRow *c,
                                                const struct Ringkeep__KeyringRow *k);
/* The objects under other SMKs that it has found and that remain. */
uint64_t rollover_left(const struct Ringkeep__KeyringCensus *census);
/* The SMKs that seal those; returns how many. */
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

/* Visits objects in the order of their ids, from `cursor` on. If cb returns ERR_FULL, so does this,
 * and leaves the cursor at that object. ERR_OK: there are no more. */
typedef enum err (*rollover_object_cb)(void *arg, struct bytes blob);
enum err rollover_each_object(const struct store_view *v,
                              const uint8_t keyring_id[ID_SIZE],
                              uint8_t cursor[ID_SIZE],
                              rollover_object_cb cb,
                              void *arg) MUST_USE;

#endif
