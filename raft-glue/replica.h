/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's interface to the replicated log. It exposes no libraft type.
 *
 * A proposal waits in proposals.c while libraft replicates it, through the checks of
 * raft-glue/workarounds/ and the streams of transport.c. fsm.c passes each committed entry to
 * applier.c, whose outcome completes the proposal. libraft's callbacks only record events, and
 * replica.c delivers them afterward, so that no caller reenters libraft. The log_*.c files check
 * and repair the log's files, and snapshots.c fetches the store that a snapshot stands for.
 *
 * A replica is one member's Raft instance. Everything runs on the loop thread except the applier,
 * which has its own executor and owns the store's write transaction. A command is acknowledged once
 * it is in the Raft log of a majority and applied in the leader's open transaction. A local failure
 * (disk, full map, libraft I/O) ends the process through replica_options.fatal.
 *
 * A log entry's payload is: u64 index, u32 size, u32 zero, the packed Command, and zero padding to
 * a multiple of 8. libraft loses logs with other lengths, and the index detects a renumbered tail
 * (B6 in raft-glue/workarounds/workarounds.def). */
#ifndef RINGKEEP_RAFT_GLUE_REPLICA_H
#define RINGKEEP_RAFT_GLUE_REPLICA_H

#include "base/clock.h"
#include "base/executor.h"
#include "base/limits.h"
#include "base/random.h"
#include "keyring/apply/apply.h"
#include "raft-glue/workarounds/rollback.h"

struct replica;

enum replica_role { REPLICA_UNAVAILABLE, REPLICA_FOLLOWER, REPLICA_CANDIDATE, REPLICA_LEADER };
enum replica_vote { REPLICA_VOTER, REPLICA_STANDBY, REPLICA_SPARE };

struct replica_server {
    uint64_t raft_id;
    char address[LIMIT_ADDRESS];
    enum replica_vote vote;
    uint64_t match_index; /* valid only on the leader */
};

/* Streams between members. A stream carries bytes one way, connector to acceptor;
 * cluster/link/peer.c provides it over mutual TLS. `fd` is one end of a socketpair. The
 * callback comes later, not from inside connect. The process ignores SIGPIPE. */
typedef void (*replica_connected_cb)(void *arg, enum err e, int fd);
typedef void (*replica_accepted_cb)(void *arg, uint64_t raft_id, const char *address, int fd);
struct replica_transport {
    enum err (*listen)(void *impl, replica_accepted_cb cb, void *arg);
    enum err (*connect)(
        void *impl, uint64_t raft_id, const char *address, replica_connected_cb cb, void *arg);
    void *impl;
};

/* The content of a snapshot: it identifies the cluster's history and covers the log up to `index`.
 * A store contains all of that once it has reached state_index, the last command in that range. */
struct replica_manifest {
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE];
    uint64_t index, state_index;
};

struct uv_loop_s;
struct replica_io; /* defined in internal.h */
struct replica_options {
    struct uv_loop_s *loop;
    const char *raft_dir;           /* must exist */
    struct store *store;            /* borrowed */
    const struct executor *applier; /* the applier's thread */
    const struct clock *clock;
    const struct replica_transport *transport;
    const struct replica_io
        *io; /* a simulator's I/O instead of loop, raft_dir and transport; else NULL */
    uint64_t raft_id;
    const char *address; /* the address at which others reach this member */
    unsigned election_ms, heartbeat_ms;
    unsigned snapshot_threshold, snapshot_trailing; /* entries; 0: LIMIT_SNAPSHOT_* */
    size_t log_bytes;                               /* log size limit; 0: LIMIT_LOG_BYTES */
    /* Ends the process and never returns. Called on the loop thread or the applier's. */
    void (*fatal)(void *arg, const char *reason);
    /* Called instead of `fatal` when a restart would not help, because the log holds a command of a
     * newer release. If NULL, `fatal` is called. */
    void (*stay_down)(void *arg, const char *reason);
    void *fatal_arg;
    /* Whether this wall time may be used to timestamp a command now. If not, the proposal fails
     * with ERR_NOT_LEADER. NULL accepts any time. */
    bool (*clock_fits)(void *arg, uint64_t wall_s);
    /* Optional event callbacks, on the loop thread. on_role is called a second time with
     * REPLICA_LEADER once the leader may propose (leader_ready). */
    void (*on_role)(void *arg, enum replica_role role);
    void (*on_applied)(void *arg, uint64_t index); /* the visible index advanced */
    /* The log entries that this member lacks have been discarded. The owner must fetch a state of
     * at least m->state_index from the source (or another member), and then call replica_fetched
     * once, but not from inside this callback. One fetch at a time. */
    void (*on_fetch)(void *arg, uint64_t source_raft_id, const struct replica_manifest *m);
    /* Sends this voter a query for its term, immediately. Pass the answer to replica_reported_term
     * with the same round. An answer may be lost, but must not belong to an earlier query. If NULL,
     * read indexes use barriers. */
    void (*ask_term)(void *arg, uint64_t raft_id, uint64_t round);
    /* Saves the rollback detection state, for `rollback` in the next process. It is normally called
     * at most once per LIMIT_ROLLBACK_MS and may write in the background; with `now`, the state
     * must be durable on return. If NULL, nothing is saved. */
    void (*keep_rollback)(void *arg, struct bytes rollback, bool now);
    uint64_t run;          /* unique to each process; 0: taken from the clock */
    struct bytes rollback; /* the saved state, borrowed; empty if there is none */
    bool rejoins;          /* the member has lost its log or its vote (log_verdict.h) */
    void *event_arg;
};

enum err replica_open(const struct replica_options *options, struct replica **out) MUST_USE;
/* Starts the log of a new cluster, with this member as the only voter. ERR_EXISTS unless the Raft
 * directory is empty. */
enum err replica_bootstrap(struct replica *r) MUST_USE;
/* Loads the log and starts Raft. On ERR_CORRUPT or ERR_IO, `text` has the reason. */
enum err replica_start(struct replica *r, char *text, size_t text_size) MUST_USE;
/* Commits the open transaction. The log is crash-safe; libraft is not closed
 * (B16 in raft-glue/workarounds/workarounds.def): the process exits next. */
void replica_stop(struct replica *r);

/* Completes on_fetch and takes ownership of the verified state, which is NULL if e is an error.
 * After an error and a pause, the leader's next snapshot offer causes a new on_fetch. */
void replica_fetched(struct replica *r, enum err e, struct store_staged *staged);

/* Proposes a command, which is copied and timestamped. Leader only (ERR_NOT_LEADER). The proposals
 * of one loop iteration form one batch. cb is called once: with ERR_OK and the outcome, which may
 * itself be a refusal, or with ERR_UNKNOWN_OUTCOME or ERR_NOT_LEADER. */
typedef void (*replica_outcome_cb)(void *arg, enum err error, const struct outcome *outcome);
enum err replica_propose(struct replica *r,
                         struct bytes command,
                         replica_outcome_cb cb,
                         void *arg) MUST_USE;

/* Passes cb an index that was committed after this call began. Callers in one loop iteration share
 * a barrier. Leader only. */
typedef void (*replica_index_cb)(void *arg, enum err error, uint64_t index);
enum err replica_barrier(struct replica *r, replica_index_cb cb, void *arg) MUST_USE;
/* Like replica_barrier, but without writing to the log: a majority of voters confirms the index in
 * a round that starts after this call, shared by all earlier callers. It falls back to a barrier
 * during a membership change. cb may also get ERR_NO_QUORUM, after an election timeout. */
enum err replica_read_index(struct replica *r, replica_index_cb cb, void *arg) MUST_USE;
void replica_reported_term(struct replica *r, uint64_t raft_id, uint64_t round, uint64_t term);
/* Calls cb when everything up to `index` is in the committed store, immediately if it already is,
 * and asks the applier to commit now. ERR_TIMEOUT after timeout_ms; ERR_BUSY at once if
 * LIMIT_INDEX_WAITERS are waiting. */
enum err replica_wait_visible(struct replica *r,
                              uint64_t index,
                              unsigned timeout_ms,
                              replica_index_cb cb,
                              void *arg) MUST_USE;

/* Membership changes. Leader only, and one at a time (ERR_BUSY). A new server is added as a spare
 * and then made a standby. It becomes a voter only on request. */
enum err replica_add(struct replica *r,
                     uint64_t raft_id,
                     const char *address,
                     replica_index_cb cb,
                     void *arg) MUST_USE;
enum err replica_assign(struct replica *r,
                        uint64_t raft_id,
                        enum replica_vote vote,
                        replica_index_cb cb,
                        void *arg) MUST_USE;
enum err replica_remove(struct replica *r,
                        uint64_t raft_id,
                        replica_index_cb cb,
                        void *arg) MUST_USE;

/* Transfers leadership. Leader only, and one at a time (ERR_BUSY). Stops accepting proposals and,
 * once none is in flight, hands over to the first of `ids` whose log has caught up. The loop calls
 * cb once: with ERR_OK when this member no longer leads, or with ERR_TIMEOUT after timeout_ms, when
 * proposals are accepted again. ERR_NOTFOUND: `ids` contains no other voter. */
enum err replica_hand_over(struct replica *r,
                           const uint64_t *ids,
                           unsigned count,
                           unsigned timeout_ms,
                           replica_index_cb cb,
                           void *arg) MUST_USE;

/* Fails the pending proposals of a member that does not lead, or is handing over. Those that wait
 * for a stalled applier would otherwise hold up their clients and the handover. */
void replica_abandon_proposals(struct replica *r);

/* While off, a follower drops entries but keeps its leader, and a leader returns ERR_FULL. */
void replica_take_entries(struct replica *r, bool on);

/* Makes a leader reject proposals with this error. ERR_OK accepts them again. */
void replica_refuse(struct replica *r, enum err e);
/* Replaces a damaged store (store_is_damaged) with another member's state, fetched through
 * on_fetch. Until then the replica applies nothing and does not campaign, but its log and vote
 * remain valid. The caller supplies the cluster id, since the row that holds it may be damaged.
 * ERR_BUSY: a fetch is in progress, or pausing after a failure. ERR_REFUSED: the store is not
 * damaged. */
enum err replica_repair(struct replica *r,
                        uint64_t source_raft_id,
                        const uint8_t cluster_id[ID_SIZE]) MUST_USE;

/* Runs `work` on the applier's thread with its open transaction, if any; see applier_visit. */
enum err replica_visit(struct replica *r,
                       void (*work)(void *arg, struct store_txn *open),
                       void (*done)(void *arg),
                       void *arg) MUST_USE;

/* Reports that a member's connection closed as it does when a process dies. If that member was the
 * leader, the election starts without waiting for the timeout. A false report is harmless. */
void replica_lost(struct replica *r, uint64_t raft_id);

struct replica_status {
    enum replica_role role;
    bool leader_ready; /* the leader's own barrier is committed, so it may propose */
    uint64_t term, last_index, commit_index, applied_index, visible_index;
    uint64_t leader_id;  /* Raft id, or 0 if unknown */
    uint64_t contact_ms; /* time since the leader's last message; 0 on the leader */
    unsigned proposals, servers;
    uint64_t last_term;      /* term of last_index */
    uint64_t snapshot_index; /* index of the last snapshot, or 0 */
    uint64_t log_entries;    /* kept in the log, in memory and on disk */
    uint64_t log_bytes;      /* total payload size of the log's entries */
    uint64_t fetches;        /* state fetches started by this process */
    bool fetching;
    bool writes_snapshot, truncates; /* libraft may be removing files */
    bool held; /* applying is suspended because the store is damaged (replica_repair) */
    /* The index of a command that hit a damaged row, or 0. Nothing more is applied, and a leader
     * accepts no proposals and should transfer leadership. A restart retries the command. */
    uint64_t stuck_index;
};
void replica_status(const struct replica *r, struct replica_status *out);

/* Rollback detection (docs/internals/replication.md 12). Do not call these from inside a callback.
 * replica_claim returns what this member reports about itself to all others. replica_known returns
 * what it knows about another member, or false if it knows nothing. */
void replica_claim(struct replica *r, struct rollback_claim *out);
bool replica_known(const struct replica *r, uint64_t raft_id, struct rollback_claim *out);
/* Processes another member's claim about itself. Returns ROLLBACK_DETECTED if that member was
 * rolled back, in which case its votes do not count for now. */
enum rollback_event replica_heard(struct replica *r,
                                  uint64_t raft_id,
                                  const struct rollback_claim *claim);
/* Processes what `from` knows about a member. If that is this member, ROLLBACK_DETECTED means that
 * it has lost some of that state and does not vote for now. */
enum rollback_event replica_reported(struct replica *r,
                                     uint64_t from,
                                     uint64_t raft_id,
                                     const struct rollback_claim *highest);
/* A member's quarantine status. NONE: not quarantined. BEHIND: quarantined until it has stored
 * entry `until`. CAUGHT_UP: it votes again from the next term. */
enum replica_rollback {
    REPLICA_ROLLBACK_NONE,
    REPLICA_ROLLBACK_BEHIND,
    REPLICA_ROLLBACK_CAUGHT_UP
};
enum replica_rollback replica_rollback(const struct replica *r,
                                       uint64_t raft_id,
                                       struct rollback_point *until);
/* Saves the rollback detection state now. */
void replica_keep_rollback(struct replica *r);
/* Writes the term and the vote to both of libraft's files again. */
void replica_rewrite_vote(struct replica *r);

/* A member that has lost its log or its vote takes no part in Raft, and reports term 0, until a
 * leader has confirmed its term (docs/internals/replication.md 27). Returns whether it waits for
 * that. *leader is then the last member that claimed to lead, or 0. */
bool replica_is_asking(const struct replica *r, uint64_t *leader);
/* Passes a read index that was requested while asking, and the term that its leader reported
 * afterward. Returns false if they cannot be used now. */
bool replica_confirm(struct replica *r, uint64_t term, uint64_t read_index);

unsigned replica_servers(const struct replica *r, struct replica_server *out, unsigned capacity);

#endif
