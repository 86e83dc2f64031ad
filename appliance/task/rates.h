/* SPDX-License-Identifier: Apache-2.0 */
/* Paces and counts the key operations of each partition on this member. A partition is identified
 * by KeyringRow.order. Starts as {0}. Loop thread, except for rates_count. */
#ifndef RINGKEEP_APPLIANCE_TASK_RATES_H
#define RINGKEEP_APPLIANCE_TASK_RATES_H

#include <stdatomic.h>

#include "base/bytes.h"
#include "base/limits.h"

struct rates {
    struct rate {
        _Atomic uint64_t order, count;
        uint64_t next_ns; /* when the next operation may start */
    } row[LIMIT_KEYRINGS];
};
/* Schedules an operation to start after *wait_ms. per_s 0 is unlimited. ERR_BUSY if backlogged. */
enum err rates_take(
    struct rates *t, uint64_t order, uint32_t per_s, uint64_t now_ms, unsigned *wait_ms) MUST_USE;
uint64_t rates_count(const struct rates *t, uint64_t order);
/* Counts operations of a partition that has no limit. */
void rates_add(struct rates *t, uint64_t order, unsigned count);

#endif
