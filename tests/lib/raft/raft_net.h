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
    unsigned number; /* index in the network's nodes */
    uint64_t raft_id;
    char dir[128], address[LIMIT_ADDRESS];
    bool up;
    uv_loop_t *loop;
    struct store *store;
    struct replica *replica;
    struct executor executor;
    struct executor_thread *thread;
    struct raft_net_job *jobs, **jobs_end;
    bool hold;   /* suspends the applier's jobs, so that it falls behind */
    bool frozen; /* not stepped, like a process after SIGSTOP */
    replica_accepted_cb accept;
    void *accept_arg;
    struct replica_transport transport;
    /* The state transfer that its replica requested. Unless hold_fetch is set, it is served
     * directly from the source's store when this member is stepped. */
    bool fetch_pending, hold_fetch;
    uint64_t source;
    struct replica_manifest manifest;
    unsigned roles;   /* calls of on_role */
    uint64_t visible; /* index of the last on_applied call */
};

struct raft_net {
    char dir[64];
    unsigned count;
    bool threads;
    unsigned threshold, trailing; /* snapshot settings; 0 for the defaults */
    size_t log_bytes;             /* size limit of each log; 0: the default */
    size_t map_size;              /* LMDB map size of each store; 0 for 4 GiB */
    unsigned election_ms;         /* election timeout; 0 for 200 ms */
    enum err bootstrap;           /* expected result of the next bootstrap */
    void (*use_heap)(void);       /* the test's heap for libraft; a bootstrap resets the heap */
    void (*on_fatal)(const char *reason); /* optional; called before the process exits */
    struct raft_net_node nodes[RAFT_NET_NODES];
    bool cut[RAFT_NET_NODES][RAFT_NET_NODES];
    struct raft_net_stream {
        int fd; /* a duplicate of one end, or -1 if unused */
        unsigned from, to;
    } streams[RAFT_NET_STREAMS];
    struct raft_net_dial *dials;
    struct raft_net_term *terms; /* term queries, answered one step later */
    bool hold_terms;             /* withholds the replies to term queries */
    unsigned terms_asked;
    struct clock clock; /* shared by members and waits; only the stepping thread reads it */
    uint64_t now_ns, last_real_ns; /* the clock's last reading, and the real time then */
    uint64_t wall_s;               /* wall-clock time of all members */
};

/* The result of an asynchronous replica call. */
struct raft_net_answer {
    unsigned calls;
    enum err error;
    uint64_t index;
    struct outcome outcome;
};

typedef bool (*raft_net_check_cb)(struct raft_net *n, void *arg);

/* Starts `count` members: bootstraps the first, creates a cluster and a keyring, and adds the
 * others as voters. */
void raft_net_open(struct raft_net *n, unsigned count, bool threads);
/* Like raft_net_open without threads, but takes a snapshot every `threshold` entries. */
void raft_net_open_small(struct raft_net *n, unsigned count, unsigned threshold, unsigned trailing);
/* Like raft_net_open, for a caller that has run raft_net_prepare and changed settings. */
void raft_net_open_prepared(struct raft_net *n, unsigned count);
/* Creates a cluster and a keyring while one member is running. */
void raft_net_make_world(struct raft_net *n);
/* Starts member i and makes it a voter. */
void raft_net_join(struct raft_net *n, unsigned i);
/* Initializes the network and its directory without starting any member. */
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

/* Steps all members until `check` returns true. Returns false after `ms` milliseconds. */
bool raft_net_until(struct raft_net *n, unsigned ms, raft_net_check_cb check, void *arg);
void raft_net_run(struct raft_net *n, unsigned ms);
/* Waits for a ready leader in the highest term and returns its index. Aborts on timeout. */
unsigned raft_net_leader(struct raft_net *n);
/* Waits until all running members know a leader and have applied the same complete log, then
 * asserts that their state digests are equal. */
void raft_net_settle(struct raft_net *n);
struct replica_status raft_net_status(struct raft_net *n, unsigned i);

/* Proposes a sample object at member i without waiting, and asserts that the call is accepted. */
void raft_net_propose(
    struct raft_net *n, unsigned i, uint32_t object, size_t filler, struct raft_net_answer *a);
/* Proposes a sample object at the leader, and retries the same request until it has an outcome. */
void raft_net_create(struct raft_net *n, uint32_t object, size_t filler, struct raft_net_answer *a);
void raft_net_wait(struct raft_net *n, struct raft_net_answer *a);
/* Performs member i's state transfer now. Returns false if its source is down or partitioned. */
bool raft_net_fetch(struct raft_net *n, unsigned i);
/* Callbacks that fill a raft_net_answer. */
void raft_net_outcome(void *arg, enum err error, const struct outcome *outcome);
void raft_net_index(void *arg, enum err error, uint64_t index);

#endif
