/* SPDX-License-Identifier: Apache-2.0 */
/* Tells from a stopped member's snapshots how far its store must reach. Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_SNAPSHOT_FLOOR_H
#define RINGKEEP_RAFT_GLUE_SNAPSHOT_FLOOR_H

#include <stdbool.h>
#include <stdint.h>

/* Returns the highest store index that an intact snapshot in `dir` requires, or 0. */
uint64_t snapshot_floor(const char *dir);

/* Whether a store lacks commands that the log has dropped, so that it must be replaced. */
static inline bool store_is_behind_snapshot(uint64_t store_index, uint64_t floor)
{
    return store_index < floor;
}

#endif
