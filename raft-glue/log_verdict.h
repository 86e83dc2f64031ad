/* SPDX-License-Identifier: Apache-2.0 */
/* Decides, before libraft starts, how far a member may trust its log, term and vote
 * (docs/internals/replication.md 27). The daemon, `ringkeep check`, `ringkeep cluster recover` and
 * the simulator all decide here. Pure functions; any thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_VERDICT_H
#define RINGKEEP_RAFT_GLUE_LOG_VERDICT_H

#include "raft-glue/workarounds/rollback.h"

#define LOG_CAUSE 160u

struct log_vote {
    uint64_t term, vote;
};

/* libraft writes metadata1 and metadata2 in turn, with rising versions and without a checksum. */
struct log_vote_file {
    enum { LOG_VOTE_ABSENT, LOG_VOTE_MALFORMED, LOG_VOTE_READ } state;
    uint64_t version;
    struct log_vote value;
};

/* What the log's directory holds. */
struct log_facts {
    char damage[LOG_CAUSE];    /* the first fault that a crash cannot explain, or empty */
    struct rollback_point end; /* the last entry before any fault, or the snapshot's */
    struct log_vote_file vote[2];
    bool repairing; /* an earlier process began a repair that has not finished */
};

/* What the member's other files say that it had. */
struct log_witnesses {
    const struct rollback_row *self; /* from raft/past, or NULL */
    uint64_t store_index;
    uint64_t store_logged; /* store_view_logged */
    bool store_damaged;
    unsigned members; /* that may vote, including this one */
};

struct log_verdict {
    bool log_lost; /* set the log aside, and start with an empty one */
    enum {
        LOG_VOTE_SOUND,
        LOG_VOTE_RESTORED, /* write `value`, which the checksummed copy vouches for */
        LOG_VOTE_LOST      /* write `value`, which is only a lower bound */
    } vote;
    struct log_vote value;
    bool rejoins; /* the member may have forgotten a promise: replica_options.rejoins */
    char log_cause[LOG_CAUSE], vote_cause[LOG_CAUSE];
};

void log_verdict(const struct log_facts *facts,
                 const struct log_witnesses *witnesses,
                 struct log_verdict *out);

#endif
