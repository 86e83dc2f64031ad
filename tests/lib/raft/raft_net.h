/* SPDX-License-Identifier: Apache-2.0 */
/* Runs several members' replicas in one process: real raft_uv and LMDB in a temporary directory,
 * connected by socket pairs that can be cut.
 *
 * Each member has its own event loop, and one thread steps them in turn, so a killed member is
 * simply never stepped again. libraft cannot be closed safely, and its timers would keep firing in
 * a shared loop. The applier runs its jobs when its member is stepped or, with `threads`, on an
 * executor thread. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_RAFT_NET_H
#define RINGKEEP_TESTS_LIB_RAFT_RAFT_NET_H

#include <uv.h>

#include "base/executor_thread.h"
#include "raft-glue/replica.h"

enum { RAFT_NET_NODES = 5, RAFT_NET_STREAMS = 256 };
/* The process's exit codes if a member stops itself or refuses to start. */
enum { RAFT_NET_FATAL = 70, RAFT_NET_REFUSED = 71 };

struct raft_net;
struct raft_net_job;

struct raft_net_node {
    struct raft_net *net;
    unsigned number; /* raft id is number + 1 + 100 * life of the id */
    uint64_t raft_id;
    char dir[128], address[LIMIT_ADDRESS];
    bool up;
    uv_loop_t *loop;
    struct store *store;
    struct replica *replica;
    struct executor executor;
    struct executor_thread *thread;
    struct raft_net_job *jobs, **jobs_end;
    bool hold;   /* run no jobs of the applier: it falls behind */
    bool frozen; /* not stepped, as a process that was stopped */
    replica_accepted_cb accept;
    void *accept_arg;
    struct replica_transport transport;
    /* The state transfer that its replica requested. Unless hold_fetch is set, it is served
     * directly from the source's store when this member is stepped. */
    bool wants, hold_fetch;
    uint64_t source;
    struct replica_manifest manifest;
    unsigned roles;   /* calls of on_role */
    uint64_t visible; /* last on_applied */
};

struct raft_net {
    char dir[64];
    unsigned count;
    bool threads;
    unsigned threshold, trailing; /* for snapshots; 0: the default */
    size_t log_bytes;             /* size limit of each log; 0: the default */
    size_t map_size;              /* of each store; 0: 4 GiB */
    unsigned election_ms;         /* 0: a short one */
    enum err bootstrap;           /* what the next bootstrap must answer */
    void (*use_heap)(void);       /* the test's heap for libraft; a bootstrap resets the heap */
    void (*on_fatal)(const char *reason); /* optional; called before the process exits */
    struct raft_net_node nodes[RAFT_NET_NODES];
    bool cut[RAFT_NET_NODES][RAFT_NET_NODES];
    struct raft_net_stream {
        int fd; /* our copy of one end; -1 unused */
        unsigned from, to;
    } streams[RAFT_NET_STREAMS];
    struct raft_net_dial *dials;
    struct raft_net_term *terms; /* term queries, answered one step later */
    bool hold_terms;             /* their answers are kept back */
    unsigned terms_asked;
    struct clock clock; /* of all members and all waits; only the stepping thread reads it */
    uint64_t now_ns, looked_ns; /* its last reading, and the real time of that reading */
    uint64_t wall_s;            /* wall-clock time of all members */
};

/* The result of a call. */
struct raft_net_answer {
    unsigned calls;
    enum err error;
    uint64_t index;
    struct outcome outcome;
};

typedef bool (*raft_net_check_cb)(struct raft_net *n, void *arg);

/* `count` members; the first is bootstrapped, the others join as voters; a cluster
 * and a keyring exist. */
void raft_net_open(struct raft_net *n, unsigned count, bool threads);
/* The same without threads, with snapshots after `threshold` entries. */
void raft_net_open_small(struct raft_net *n, unsigned count, unsigned threshold, unsigned trailing);
/* After raft_net_prepare and what the caller set. */
void raft_net_open_prepared(struct raft_net *n, unsigned count);
/* Creates a cluster and a keyring while one member is running. */
void raft_net_make_world(struct raft_net *n);
/* Starts the next member and makes it a voter. */
void raft_net_join(struct raft_net *n, unsigned i);
/* Members without a cluster yet. */
void raft_net_prepare(struct raft_net *n, unsigned count, bool threads);
void raft_net_start(struct raft_net *n, unsigned i, bool bootstrap);
/* Simulates a power failure: nothing is committed or sent. */
void raft_net_kill(struct raft_net *n, unsigned i);
/* Stops cleanly, committing what has been applied. */
void raft_net_stop(struct raft_net *n, unsigned i);
void raft_net_cut(struct raft_net *n, unsigned a, unsigned b, bool cut);
void raft_net_isolate(struct raft_net *n, unsigned i, bool cut);
/* Kills all members and removes the directory. */
void raft_net_close(struct raft_net *n);

/* Steps all until check holds; false after ms. */
bool raft_net_until(struct raft_net *n, unsigned ms, raft_net_check_cb check, void *arg);
void raft_net_run(struct raft_net *n, unsigned ms);
/* The ready leader of the highest term; waits for one. Asserts. */
unsigned raft_net_leader(struct raft_net *n);
/* Waits until all that are up have the same visible index and role, then compares
 * digests. Asserts. */
void raft_net_settle(struct raft_net *n);
struct replica_status raft_net_status(struct raft_net *n, unsigned i);

/* Starts a proposal of `object` with filler, and asserts that it is accepted. */
void raft_net_propose(
    struct raft_net *n, unsigned i, uint32_t object, size_t filler, struct raft_net_answer *a);
/* Proposes wherever the leader is, with the same request, until it has an outcome. */
void raft_net_create(struct raft_net *n, uint32_t object, size_t filler, struct raft_net_answer *a);
void raft_net_wait(struct raft_net *n, struct raft_net_answer *a);
/* Performs member i's state transfer now. Returns false if its source is down or partitioned. */
bool raft_net_fetch(struct raft_net *n, unsigned i);
/* Callbacks that fill a raft_net_answer. */
void raft_net_outcome(void *arg, enum err error, const struct outcome *outcome);
void raft_net_index(void *arg, enum err error, uint64_t index);

#endif
