/* SPDX-License-Identifier: Apache-2.0 */
/* The replicated log, as the rest of the daemon sees it. No libraft type here.
 *
 * One replica is one member's raft: everything runs on the loop thread, except
 * the applier (its own executor), which owns the store's writing transaction.
 * Acknowledged = on the raft log of a majority and applied in this leader's open
 * transaction. A local failure (disk, map full, libraft I/O) ends the process
 * through replica_options.fatal.
 *
 * Payload of a log entry: u64 index, u32 size, u32 zero, packed Command, zero to a multiple of
 * 8 (libraft loses logs with other lengths; the index catches re-numbered tails: B6 in
 * docs/internals/libraft-workarounds.md). */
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
    uint64_t match_index; /* on the leader */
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

/* What a snapshot says: this history, everything up to index, all of which a store
 * holds that has come to state_index (the last command among it). */
struct replica_manifest {
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE];
    uint64_t index, state_index;
};

struct uv_loop_s;
struct replica_io; /* internal.h */
struct replica_options {
    struct uv_loop_s *loop;
    const char *raft_dir;           /* exists */
    struct store *store;            /* borrowed */
    const struct executor *applier; /* the applier's thread */
    const struct clock *clock;
    const struct replica_transport *transport;
    const struct replica_io *io; /* a simulator's, instead of loop's, raft_dir and transport's;
                                    NULL in the daemon */
    uint64_t raft_id;
    const char *address; /* own, as others connect */
    unsigned election_ms, heartbeat_ms;
    unsigned snapshot_threshold, snapshot_trailing; /* entries; 0: LIMIT_SNAPSHOT_* */
    size_t log_bytes;                               /* that the log may hold; 0: LIMIT_LOG_BYTES */
    /* Never returns. On the loop thread or the applier's. */
    void (*fatal)(void *arg, const char *reason);
    /* The same where to start again would not help: the log holds a command of a newer
     * release. NULL: fatal. */
    void (*stay_down)(void *arg, const char *reason);
    void *fatal_arg;
    /* May this time of day stamp a command now? No: ERR_NOT_LEADER. NULL: always. */
    bool (*clock_fits)(void *arg, uint64_t wall_s);
    /* Events, on the loop thread; may be NULL. on_role comes again with REPLICA_LEADER
     * once the leader may propose (leader_ready). */
    void (*on_role)(void *arg, enum replica_role role);
    void (*on_applied)(void *arg, uint64_t index); /* visible index moved */
    /* The log that this member lacks is gone: fetch a state of at least
     * manifest->state_index from `source` (or another member), then replica_fetched,
     * once and not from inside. One at a time. */
    void (*on_fetch)(void *arg, uint64_t source_raft_id, const struct replica_manifest *m);
    /* Sends this voter a question for its term that leaves now. What it says comes to
     * replica_reported_term with the same round; an answer may be lost, not come from an
     * earlier question. NULL: a read index is a barrier. */
    void (*ask_term)(void *arg, uint64_t raft_id, uint64_t round);
    /* Keeps what is known of all members, for `past` of the next process: soon, at most
     * once in LIMIT_ROLLBACK_MS; with `now` it is durable on return. NULL: not kept. */
    void (*keep_rollback)(void *arg, struct bytes rollback, bool now);
    uint64_t run;          /* another in each process; 0: the clock's */
    struct bytes rollback; /* as it was kept, borrowed; empty: nothing is known */
    void *event_arg;
};

enum err replica_open(const struct replica_options *options, struct replica **out) MUST_USE;
/* First member of a new cluster: log begins with itself as the only voter. Only on
 * an empty raft directory: ERR_EXISTS. */
enum err replica_bootstrap(struct replica *r) MUST_USE;
/* ERR_CORRUPT, ERR_IO with a sentence in text. */
enum err replica_start(struct replica *r, char *text, size_t text_size) MUST_USE;
/* Commits the open transaction. The log is crash-safe; libraft is not closed
 * (B16 in docs/internals/libraft-workarounds.md): the process exits next. */
void replica_stop(struct replica *r);

/* The end of on_fetch: a checked state, which is taken (NULL where e is an error).
 * With an error the leader's next offer leads to a new on_fetch, after a pause. */
void replica_fetched(struct replica *r, enum err e, struct store_staged *staged);

/* Leader only (ERR_NOT_LEADER). Copies the command and stamps it. Proposals of one
 * loop turn form one raft entry batch. cb once: ERR_OK with the outcome (whose own
 * error may be a refusal), or ERR_UNKNOWN_OUTCOME / ERR_NOT_LEADER. */
typedef void (*replica_outcome_cb)(void *arg, enum err error, const struct outcome *outcome);
enum err replica_propose(struct replica *r,
                         struct bytes command,
                         replica_outcome_cb cb,
                         void *arg) MUST_USE;

/* Leader only: index that was committed after this call began, shared by all that
 * ask in one turn. */
typedef void (*replica_index_cb)(void *arg, enum err error, uint64_t index);
enum err replica_barrier(struct replica *r, replica_index_cb cb, void *arg) MUST_USE;
/* The same without a write to the log: an index that a majority of voters has confirmed
 * in a round begun after this call, shared by all that asked before it began; a barrier
 * while the membership changes. Also ERR_NO_QUORUM to cb, after an election's time. */
enum err replica_read_index(struct replica *r, replica_index_cb cb, void *arg) MUST_USE;
void replica_reported_term(struct replica *r, uint64_t raft_id, uint64_t round, uint64_t term);
/* Calls back when everything up to index is in the committed store (at once where
 * it is); asks the applier to commit now. ERR_TIMEOUT after timeout_ms, ERR_BUSY at
 * once when LIMIT_INDEX_WAITERS wait. */
enum err replica_wait_visible(struct replica *r,
                              uint64_t index,
                              unsigned timeout_ms,
                              replica_index_cb cb,
                              void *arg) MUST_USE;

/* Membership, leader only, one at a time: ERR_BUSY. A new server is added as spare,
 * made standby, and voter when asked. */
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

/* Leader only, one at a time (ERR_BUSY): takes no more proposals, and once nothing is
 * in flight makes the first of `ids` that is level with this log the leader. cb once,
 * from the loop: ERR_OK, this member leads no more; ERR_TIMEOUT after timeout_ms, the
 * intake is open again. ERR_NOTFOUND: no other voter among ids. */
enum err replica_hand_over(struct replica *r,
                           const uint64_t *ids,
                           unsigned count,
                           unsigned timeout_ms,
                           replica_index_cb cb,
                           void *arg) MUST_USE;

/* Off: a follower drops entries and keeps its leader, a leader answers ERR_FULL. */
void replica_take_entries(struct replica *r, bool on);

/* Leader: proposals are answered with this error; ERR_OK: they are taken. */
void replica_refuse(struct replica *r, enum err e);
/* A replica whose store is damaged (store_is_damaged) applies nothing and does not
 * campaign; its log and its vote are as good as any. Fetches another member's state by
 * on_fetch, which takes the damaged one's place. The cluster's id is the caller's, since the row
 * that has it may be what is damaged. ERR_BUSY: under way, or a pause after a failure.
 * ERR_REFUSED: the store is sound. */
enum err replica_renew(struct replica *r,
                       uint64_t source_raft_id,
                       const uint8_t cluster_id[ID_SIZE]) MUST_USE;

/* On the applier's thread, inside its open transaction or with none: applier_visit. */
enum err replica_visit(struct replica *r,
                       void (*work)(void *arg, struct store_txn *open),
                       void (*done)(void *arg),
                       void *arg) MUST_USE;

/* The connection of this member has ended as it does when a process dies. If it led, the others
 * elect at once instead of after an election's time; news that are wrong change nothing. */
void replica_lost(struct replica *r, uint64_t raft_id);

struct replica_status {
    enum replica_role role;
    bool leader_ready; /* own barrier committed: may propose */
    uint64_t term, last_index, commit_index, applied_index, visible_index;
    uint64_t leader_id;  /* raft id, 0 unknown */
    uint64_t contact_ms; /* since the last message of the present leader; leader: 0 */
    unsigned proposals, servers;
    uint64_t last_term;      /* term of last_index */
    uint64_t snapshot_index; /* of the last snapshot; 0: none */
    uint64_t log_entries;    /* kept in the log, in memory and on disk */
    uint64_t log_bytes;      /* of their payloads */
    uint64_t fetches;        /* of another member's state, begun since the start */
    bool fetching;
    bool handing_over;
    bool held; /* the store is damaged: replica_renew */
    /* The command here met a damaged row; 0: none did. Nothing more is applied, and a leader takes
     * no proposals: it should hand over. A restart tries again. */
    uint64_t stuck_index;
};
void replica_status(const struct replica *r, struct replica_status *out);

/* Members that went back in time (docs/internals/replication.md 12); not from inside a callback.
 * What this member says of itself to all, and what it knows of another (false: nothing). */
void replica_claim(struct replica *r, struct rollback_claim *out);
bool replica_known(const struct replica *r, uint64_t raft_id, struct rollback_claim *out);
/* Another member's claim, from itself. ROLLBACK_WENT_BACK: its votes do not count for now. */
enum rollback_news replica_heard(struct replica *r,
                                 uint64_t raft_id,
                                 const struct rollback_claim *claim);
/* What `from` knows of a member; of this one, then ROLLBACK_WENT_BACK: it has forgotten some
 * of that and does not vote for now. */
enum rollback_news replica_reported(struct replica *r,
                                    uint64_t from,
                                    uint64_t raft_id,
                                    const struct rollback_claim *most);
/* BEHIND: in quarantine until it has stored entry `until`. LEVEL: it votes again from the
 * next term on. */
enum replica_rollback {
    REPLICA_ROLLBACK_COMPLETE,
    REPLICA_ROLLBACK_BEHIND,
    REPLICA_ROLLBACK_LEVEL
};
enum replica_rollback replica_rollback(const struct replica *r,
                                       uint64_t raft_id,
                                       struct rollback_point *until);
unsigned replica_servers(const struct replica *r, struct replica_server *out, unsigned capacity);

#endif
