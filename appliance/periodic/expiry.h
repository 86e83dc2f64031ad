/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the deleted objects whose grace period has ended. A wall clock that jumps must not purge a
 * key, so each member also keeps a measured time. It starts at the oldest deletion, and advances
 * only with the boot clock. A local file holds it; losing that delays the purge. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_EXPIRY_H
#define RINGKEEP_APPLIANCE_PERIODIC_EXPIRY_H

#include "appliance/task/settings.h"
#include "appliance/task/task.h"
#include "base/clock.h"
#include "keyring/store/deleted.h"

struct object_expiry {
    char path[SETTINGS_PATH + 64];
    uint64_t measured_ms;                  /* Unix time; 0 while no object is deleted */
    uint64_t counted_ms, save_ms, pass_ms; /* boot clock */
    struct rows_key cursor;
    uint64_t oldest_s;     /* the oldest deletion of this pass */
    struct rows_key drops; /* where the search for unaudited drops resumes */
    uint64_t drops_ms;     /* and when, by the boot clock */
};
struct expired_objects {
    uint8_t keyring_id[ID_SIZE];
    size_t count;
    uint64_t number[LIMIT_PURGE_BATCH];
};

void object_expiry_open(struct object_expiry *x, const char *directory, const struct clock *clock);
/* Examines up to LIMIT_PURGE_BATCH objects, and lists the expired ones of one keyring. It skips the
 * objects that are too young to have expired. */
void object_expiry_step(struct object_expiry *x,
                        const struct store_view *view,
                        const struct clock *clock,
                        struct expired_objects *out);
/* Takes one step. The leader then proposes the purge, and audits one keyring's early drops. */
void object_expiry_round(struct object_expiry *x,
                         const struct task *t,
                         const struct store_view *view,
                         bool leads);
void object_expiry_save(struct object_expiry *x);

#endif
