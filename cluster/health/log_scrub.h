/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the Raft directory of a running member, which libraft hardly ever reads. Damage that
 * stayed unnoticed until the next start could meanwhile reach a majority. Loop thread. */
#ifndef RINGKEEP_CLUSTER_HEALTH_LOG_SCRUB_H
#define RINGKEEP_CLUSTER_HEALTH_LOG_SCRUB_H

#include <uv.h>

#include "raft-glue/log_check.h"

struct cluster;

struct log_scrub {
    bool busy;
    bool settled;          /* no repair's directory is left to rename */
    unsigned findings;     /* consecutive passes that found the log damaged */
    uint64_t next_ms;      /* time of the next pass */
    uint64_t restart_ms;   /* when a leader restarts although it could not hand over, or 0 */
    char cause[LOG_CAUSE]; /* the damage for which this member restarts, or empty */
    uint64_t began_ms;     /* of the pass in progress */
    struct rollback_claim before;

    /* A worker thread owns these while `busy`. */
    uv_work_t work;
    bool finishes; /* the job also ends a repair */
    enum err error;
    const char *past_fault;
    uint8_t cluster_id[ID_SIZE];
    struct log_check check;
};

void log_scrub_tick(struct cluster *c, uint64_t now_ms);

#endif
