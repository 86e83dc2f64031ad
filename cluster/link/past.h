/* SPDX-License-Identifier: Apache-2.0 */
/* Reads raft/past (rollback_sync_file.c) of a stopped member whose identity is not known. */
#ifndef RINGKEEP_CLUSTER_LINK_PAST_H
#define RINGKEEP_CLUSTER_LINK_PAST_H

#include "raft-glue/workarounds/rollback.h"

struct cluster_past {
    bool exists;
    const char *fault;        /* describes the file's damage, or NULL */
    struct rollback_row self; /* what the member recorded about itself; zero if nothing */
    uint8_t cluster_id[ID_SIZE];
};
void cluster_read_past(const char *raft_dir, struct cluster_past *out);

#endif
