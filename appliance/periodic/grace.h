/* SPDX-License-Identifier: Apache-2.0 */
/* Measures how long this member has seen each deleted keyring, by the boot clock. A keyring is
 * purged only when that is its whole grace period, so no jump of the wall clock destroys one. The
 * times are saved in a local file; losing it only delays the purge. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_GRACE_H
#define RINGKEEP_APPLIANCE_PERIODIC_GRACE_H

#include "appliance/task/settings.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "keyring/store/store.h"

struct grace_entry {
    uint8_t keyring_id[ID_SIZE];
    uint64_t until_s; /* of its row; a later one means that it was deleted again */
    uint64_t seen_ms;
};

struct grace {
    char path[SETTINGS_PATH + 64];
    uint64_t counted_ms, saved_ms; /* boot clock */
    size_t count;
    struct grace_entry entry[LIMIT_KEYRINGS]; /* sorted by id */
};

/* Loads what an earlier process saved in `directory`. */
void grace_open(struct grace *g, const char *directory, const struct clock *clock);
/* Adds the time since the last call. Calls `due` for each keyring whose grace period is over by
 * both clocks. */
typedef void (*grace_due)(void *arg, const uint8_t keyring_id[ID_SIZE]);
void grace_count(struct grace *g,
                 const struct store_view *view,
                 const struct clock *clock,
                 grace_due due,
                 void *arg);
void grace_save(struct grace *g);

#endif
