/* SPDX-License-Identifier: Apache-2.0 */
/* What this member observes of a peer's connections and processes. health/paths.c and
 * health/duplicates.c draw the conclusions. */
#ifndef RINGKEEP_CLUSTER_LINK_OBSERVED_H
#define RINGKEEP_CLUSTER_LINK_OBSERVED_H

#include "cluster/limits.h"
#include "cluster/link/types.h"

/* PeerPath.flags. The bits below these are 1 << enum cluster_block, from sender to member. */
enum path_flag {
    PATH_CONTACT = 0x100, /* the sender has just received something from the member */
    PATH_INBOUND = 0x200, /* the member cannot reach the sender's peer port */
};

struct peer_paths {
    uint64_t ping_ms; /* time of the next ping */
    /* For how many milliseconds each condition has held. */
    unsigned inbound, stuck, outbound[CLUSTER_BLOCKS];
    uint64_t last_index;
    struct peer_path {
        uint64_t raft_id, run;
        uint32_t flags;
    } reported[LIMIT_MEMBERS]; /* from its last status */
    unsigned count;
};

struct duplicate {
    uint64_t run, first_ms, last_ms;
    bool confirmed; /* the original has answered since this process appeared */
    char address[LIMIT_ADDRESS];
};
struct duplicates {
    struct duplicate refused[LIMIT_DUPLICATES];
    struct duplicate reported; /* by another member */
};

#endif
