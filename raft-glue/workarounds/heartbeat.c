/* SPDX-License-Identifier: Apache-2.0 */
/* B24: a follower ignores a commit index beyond the entries that it has on disk. The slowest
 * follower would learn of each commit only at the next regular heartbeat, while its clients wait.
 * A heartbeat that arrives during a write is therefore delivered again afterwards, which is safe
 * because Raft tolerates duplicated messages. Loop thread. */
#include <stdio.h>

#include "raft-glue/workarounds/internal.h"

void workarounds_keep_heartbeat(struct workarounds *f, const struct raft_message *m)
{
    const struct raft_append_entries *a = &m->append_entries;
    const bool early =
        a->n_entries == 0 && f->appends != NULL && a->leader_commit > libraft_last_stored(f->raft);
    f->heartbeat_from = early ? m->server_id : 0;
    f->heartbeat = *a;
    f->heartbeat.entries = NULL;
}

void workarounds_repeat_heartbeat(struct workarounds *f)
{
    char address[LIMIT_ADDRESS];
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES, .append_entries = f->heartbeat };
    const raft_id from = f->heartbeat_from;
    if (from == 0 || f->appends != NULL) {
        return;
    }
    f->heartbeat_from = 0;
    raft_leader(f->raft, &m.server_id, &m.server_address);
    /* A leader that has been reported as dead must not seem alive again. */
    if (m.server_id == from && m.append_entries.term == libraft_term(f->raft) &&
        workarounds_act(f, WORKAROUND_EARLY_COMMIT)) {
        (void)snprintf(address, sizeof address, "%s", m.server_address);
        m.server_address = address; /* libraft may free its own copy */
        workarounds_receive(&f->io, &m);
    }
}
