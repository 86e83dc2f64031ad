/* SPDX-License-Identifier: Apache-2.0 */
/* The applier's private state. */
#ifndef RINGKEEP_RAFT_GLUE_APPLIER_STATE_H
#define RINGKEEP_RAFT_GLUE_APPLIER_STATE_H

#include <uv.h>

#include "raft-glue/applier.h"

struct applier_job {
    struct applier *applier;
    struct applier_item *items; /* NULL once the loop has reported their outcomes */
    size_t bytes;
    uint64_t marker; /* the applied index after this job */
    bool commit;
    bool backlog;   /* more commands wait, so fewer commits help to catch up */
    unsigned dirty; /* commands in the open transaction afterwards */
    uint64_t stuck; /* index of a command that hit a damaged row, now or earlier; else 0 */
};

struct applier {
    struct applier_options options;

    /* Loop thread. */
    uv_timer_t timer;
    struct applier_item *first, **end;
    unsigned count; /* queued items */
    size_t bytes;   /* size of the queued items and of those in a job */
    uint64_t added, marker, posted, applied, visible;
    uint64_t wanted;
    uint64_t awaited; /* the last command whose outcome a proposer needs */
    unsigned dirty;   /* uncommitted commands after the last job */
    bool due;         /* the group commit timer has expired */
    bool extended;    /* the deadline was extended because of heavy load */
    bool flush;       /* the next job commits */
    bool running, kicking, stopped;
    bool held;                    /* until an adoption, or permanently if a row is damaged */
    struct applier_job job, last; /* the running job, and the final one of applier_stop */
    struct applier_adoption {
        struct store_staged *staged; /* the state that awaits adoption, or NULL */
        uint64_t index;
        enum err error;
        void (*cb)(void *arg, enum err e);
        void *arg;
    } adoption;

    struct applier_visit {
        struct applier *applier;
        applier_visit_cb work; /* NULL if no visit is in progress */
        void (*done)(void *arg);
        void *arg;
    } visit;

    /* Executor's thread. */
    struct store_txn *txn;
    unsigned txn_count;
    size_t txn_size;
    uint64_t stuck; /* index of the command that hit a damaged row, or 0 */
};

#endif
