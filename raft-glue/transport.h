/* SPDX-License-Identifier: Apache-2.0 */
/* Adapts replica_transport to raft_uv's transport interface. Descriptors become uv_pipe handles,
 * which raft_uv closes and frees with libraft's allocator. Loop thread. */
#ifndef RINGKEEP_RAFT_GLUE_TRANSPORT_H
#define RINGKEEP_RAFT_GLUE_TRANSPORT_H

#include <raft.h>
#include <raft/uv.h>

#include "raft-glue/replica.h"

struct transport {
    struct raft_uv_transport raft; /* for raft_uv_init */
    struct uv_loop_s *loop;
    const struct replica_transport *streams;
    raft_uv_accept_cb accept;
};

/* Initializes raft_uv's I/O over t in raft_dir, without compression and without auto-recovery,
 * which drops acknowledged entries (B5). An ERR_IO is logged. */
enum err transport_open_io(struct transport *t,
                           const char *raft_dir,
                           unsigned retry_ms,
                           struct raft_io *io) MUST_USE;
void transport_init(struct transport *t,
                    struct uv_loop_s *loop,
                    const struct replica_transport *streams);

#endif
