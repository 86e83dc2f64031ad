/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's two listeners: one for members and one for joiners. Loop thread. */
#ifndef RINGKEEP_CLUSTER_LISTENER_H
#define RINGKEEP_CLUSTER_LISTENER_H

#include "base/reject.h"
#include "cluster/join/internal.h"

struct listener {
    struct cluster *c;
    uv_tcp_t tcp;
    struct turn_away *away;
    bool open, join;
    LIST_HEAD(guest_list, guest) guests;
    unsigned count;
};
struct listeners {
    struct listener peer, join;
};
enum err listener_open(struct listener *d,
                       struct cluster *c,
                       bool join,
                       const char *address) MUST_USE;
void listener_close(struct listener *d);
/* Ends the connections of members that are no longer in the directory. */
void listener_sync(struct listener *d);
/* Ends a member's connections whose hello was accepted. */
void listener_drop(struct listener *d, uint64_t raft_id);

#endif
