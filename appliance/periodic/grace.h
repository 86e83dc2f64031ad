/* SPDX-License-Identifier: Apache-2.0 */
/* Measures, by the boot clock, how long this member has seen each keyring as soft-deleted. A purge
 * requires the full grace period by this measure too, so a wall clock jump cannot destroy a
 * keyring. The times are saved in a local file; losing it only delays the purge. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_GRACE_H
#define RINGKEEP_APPLIANCE_PERIODIC_GRACE_H

#include "appliance/task/settings.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "keyring/store/store.h"

struct grace_entry {
    uint8_t keyring_id[ID_SIZE];
    uint64_t until_s; /* end of the grace period; a later one means a new deletion */
    uint64_t seen_ms;
};

struct grace {
    char path[SETTINGS_PATH + 64];
    uint64_t counted_ms, saved_ms; /* boot clock */
    size_t count;
    struct grace_entry entry[LIMIT_KEYRINGS]; /* sorted by id */
};

/* Loads the elapsed times that an earlier process saved in `directory`. */
void grace_open(struct grace *g, const char *directory, const struct clock *clock);
/* grace_count adds the time since its last call, and calls `due` for each keyring whose grace
 * period has ended by both the boot clock and the wall clock. */
typedef void (*grace_due)(void *arg, const uint8_t keyring_id[ID_SIZE]);
void grace_count(struct grace *g,
                 const struct store_view *view,
                 const struct clock *clock,
                 grace_due due,
                 void *arg);
void grace_save(struct grace *g);

#endif
