/* SPDX-License-Identifier: Apache-2.0 */
/* Writes an audit record for each repair in this member's history (base/repair.h), and for a
 * recovery, as soon as the core accepts one. A crash right after a record may repeat it. Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_REPAIRS_H
#define RINGKEEP_APPLIANCE_PERIODIC_REPAIRS_H

#include "appliance/state/recovered.h"
#include "appliance/task/task.h"

struct repair_audit {
    struct task task;
    uv_work_t save;
    bool busy;       /* a record or the save of the history is under way */
    uint64_t number; /* of the last repair that the record covers */
    struct recovered recovery;
    bool recovery_read, recovery_due;
    bool of_recovery; /* the record under way */
    uint8_t id[ID_SIZE];
    char note[LIMIT_AUDIT_TEXT + 1];
    void (*done)(void *owner);
};

/* Starts the record of the recovery or oldest repair that has none. If it returns true, it calls
 * done(owner) later, and `r` must live until then. */
bool repair_audit_round(struct repair_audit *r,
                        struct appliance *a,
                        void (*done)(void *owner),
                        void *owner);

#endif
