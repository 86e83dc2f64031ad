/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the replicated last uses of keys (docs/internals/key-usage.md). An object's row is stored
 * under its handle, so that it stays through a grace period and never passes to a later object with
 * the same id. The cluster and each keyring may have a row too, which says from when on no
 * use was lost. */
#ifndef RINGKEEP_KEYRING_STORE_LAST_USE_H
#define RINGKEEP_KEYRING_STORE_LAST_USE_H

#include "keyring/store/rows.h"
#include "proto/use_gaps.h"

#define LAST_USE_STEP_S 3600u  /* a member reports a key once in each hour of the clock */
#define LAST_USE_OF_KEYRING 0u /* the handle of a keyring's own row */
/* The keys in STORE_USES_SINCE, for the two times of struct last_use_period. */
#define LAST_USE_SINCE "since"
#define LAST_USE_BEGUN "begun"
/* From cluster version 10 on, it also has these two, and under each member's id the time before
 * which that member has reported everything. */
#define LAST_USE_REFUSALS "refusals"
#define LAST_USE_GAPS "gaps"

/* What a member reports about a key. The numbers are in the log. */
enum last_use_kind { LAST_USE_SERVED, LAST_USE_REFUSED, LAST_USE_FETCHED, LAST_USE_KINDS };

/* *out stays NULL if there is no row. */
enum err last_use_get(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      uint64_t handle,
                      struct Ringkeep__LastUseRow **out) MUST_USE;
struct last_use_period {
    uint64_t begun_s; /* from then on, only uses that a member had yet to report are missing */
    uint64_t since_s; /* from then on, none is */
};
/* What the keyring's rows cover. ERR_NOTFOUND: recording has not begun. */
enum err last_use_since(const struct store_view *v,
                        const uint8_t keyring_id[ID_SIZE],
                        struct last_use_period *out) MUST_USE;
/* When the cluster began to keep refused attempts. ERR_NOTFOUND: it has not. */
enum err last_use_refusals_since(const struct store_view *v, uint64_t *out) MUST_USE;
/* The time before which the store has all that this member has served, or 0 if that is unknown. */
enum err last_use_reported(const struct store_view *v,
                           struct bytes member_id,
                           uint64_t *out) MUST_USE;
/* Adds the intervals in which members can have lost uses. */
enum err last_use_gaps(const struct store_view *v, struct use_gaps *out) MUST_USE;

#endif
