/* SPDX-License-Identifier: Apache-2.0 */
/* Starts Raft on this member, either on an empty directory or from existing data. Loop thread. */
#include <stdio.h>

#include "base/log.h"
#include "base/syserr.h"
#include "cluster/join/internal.h"
#include "raft-glue/log_names.h"

enum err start_is_fresh(struct cluster *c)
{
    char name[LOG_NAME_SIZE];
    const enum err e = log_find_file(c->raft_dir, name);
    if (e == ERR_OK) {
        log_error("%s already contains a Raft log (%s): empty the data directories first",
                  c->raft_dir, name);
    }
    if (e == ERR_IO) {
        return e;
    }
    REQUIRE(e == ERR_NOTFOUND && !c->has_local_state, ERR_EXISTS);
    return ERR_OK;
}

/* -- replica events -- */

static void report_role(const struct cluster *c, enum replica_role role)
{
    struct replica_status s;
    cluster_raft_status(c, &s);
    if (role != REPLICA_LEADER) {
        log_debug("raft: %s in term %llu", role == REPLICA_CANDIDATE ? "candidate" : "follower",
                  (unsigned long long)s.term);
    } else if (s.leader_ready) {
        log_info("this member is the leader, term %llu", (unsigned long long)s.term);
    }
}

static void on_role(void *arg, enum replica_role role)
{
    struct cluster *c = arg;
    if (!c->stopped) {
        report_role(c, role);
        c->health->membership.next_ms = 0;
        cluster_tick_now(c);
        forward_kick(c);
    }
}

static void on_applied(void *arg, uint64_t index)
{
    struct cluster *c = arg;
    c->stale = true;
    c->visible_index = index;
    if (c->o.on_applied != NULL) {
        c->o.on_applied(c->o.arg, index);
    }
}

static void on_fetch(void *arg, uint64_t source_raft_id, const struct replica_manifest *m)
{
    fetch_begin(arg, source_raft_id, m);
}

static enum err open_replica(struct cluster *c, bool rejoins, struct replica **out)
{
    const struct replica_options o = { .loop = c->o.loop,
                                       .raft_dir = c->raft_dir,
                                       .store = c->o.store,
                                       .applier = c->o.applier,
                                       .clock = c->o.clock,
                                       .transport = &c->streams.transport,
                                       .raft_id = c->self.raft_id,
                                       .address = c->peer_address,
                                       .election_ms = c->o.election_ms,
                                       .heartbeat_ms = c->o.heartbeat_ms,
                                       .snapshot_threshold = c->o.snapshot_threshold,
                                       .snapshot_trailing = c->o.snapshot_trailing,
                                       .log_bytes = c->o.log_bytes,
                                       .on_fetch = on_fetch,
                                       .clock_fits = leadership_clock_fits,
                                       .fatal = c->o.fatal,
                                       .stay_down = c->o.stay_down,
                                       .fatal_arg = c->o.arg,
                                       .on_role = on_role,
                                       .on_applied = on_applied,
                                       .ask_term = reads_ask_term,
                                       .keep_rollback = rollback_sync_save,
                                       .rollback = rollback_sync_load(c),
                                       .run = random_u64(c->o.random),
                                       .rejoins = rejoins,
                                       .event_arg = c };
    return replica_open(&o, out);
}

enum err start_replica(
    struct cluster *c, bool first, bool save, struct bytes seeds, char *text, size_t text_size)
{
    struct replica *r = NULL;
    bool rejoins = false;
    if (c->has_local_state) {
        TRY(start_log_repair(c, &rejoins, text, text_size));
    }
    enum err e = open_replica(c, rejoins, &r);
    (void)snprintf(text, text_size, "raft: %s: cannot be opened: %s", c->raft_dir, syserr_text(e));
    if (e == ERR_OK && first) {
        e = replica_bootstrap(r);
        (void)snprintf(text, text_size,
                       "raft: %s already contains a log: empty the data directories", c->raft_dir);
    }
    if (e == ERR_OK && save) {
        e = local_state_save(c->o.store, &c->self, seeds);
        (void)snprintf(text, text_size, "store: cannot save this member's identity: %s",
                       syserr_text(e));
    }
    if (e != ERR_OK) {
        c->replica = r; /* not closed: B16 in raft-glue/workarounds/workarounds.def */
        return e;
    }
    c->replica = r;
    c->has_local_state = true;
    c->stale = true;
    cluster_refresh(c);
    return replica_start(r, text, text_size);
}
