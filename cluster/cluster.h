/* SPDX-License-Identifier: Apache-2.0 */
/* Represents this member among its peers: links, forwarding to the leader, joining, unsealing from
 * a peer, and status gossip.
 *
 * Everything runs on the cluster's event loop. Callers are either on that loop or, as in the
 * daemon, all on one other loop (cluster_options.callers). In the second case the cluster has its
 * own thread, callbacks run on the callers' loop, and getters return a recent snapshot
 * (consensus_thread.h).
 *
 * The modules, lowest first; none calls a higher one:
 *
 *   link/      connections, links to all members, Raft streams; state shared by all modules
 *   log/       writes and read indexes at any member, leases for strict keyrings
 *   health/    voters, leader eligibility, divergence detection, member status
 *   transfer/  state transfer to a member that lacks the state
 *   join/      create, join, unseal from a peer, recovery from a lost majority
 *
 * This directory holds startup, shutdown, the listeners and support for callers on another loop. */
#ifndef RINGKEEP_CLUSTER_CLUSTER_H
#define RINGKEEP_CLUSTER_CLUSTER_H

#include "cluster/link/types.h"
#include "keyring/store/scrub.h"

enum err cluster_open(const struct cluster_options *options, struct cluster **out) MUST_USE;
/* Opens the peer and join listeners. Starts Raft if the store says that this member belongs to a
 * cluster; otherwise waits for create or join. On failure, `text` holds the reason. */
enum err cluster_start(struct cluster *c, char *text, size_t text_size) MUST_USE;
/* Prepares an orderly stop: a leader transfers leadership, for at most LIMIT_HAND_OVER_MS, while
 * service continues. cluster_left is true once another member leads or no successor exists. */
void cluster_leave(struct cluster *c);
bool cluster_left(const struct cluster *c);
void cluster_stop(struct cluster *c);
bool cluster_is_member(const struct cluster *c);

/* -- creating and joining a cluster -- */
/* Call after the core has created the cluster. Bootstraps Raft and commits ClusterInit (a
 * Ringkeep__ClusterInit message whose `member` was filled by cluster_self_row). */
enum err cluster_create(struct cluster *c,
                        const uint8_t member_id[ID_SIZE],
                        const void *cluster_init,
                        cluster_done_cb cb,
                        void *arg) MUST_USE;
/* Until this monotonic time, tells joiners to try again. Any thread. */
void cluster_pause_joins(struct cluster *c, uint64_t until_ms);
/* Whether this member is the donor of a join in progress. Any thread. */
bool cluster_admits_member(const struct cluster *c);
/* Fills the caller's unpacked MemberRow for this member. The strings are borrowed. */
void cluster_self_row(struct cluster *c, const uint8_t member_id[ID_SIZE], void *member_row);
/* Joins with a join token that the caller has decoded. `request` is the joiner's cleartext request
 * from the core (JOIN_BEGIN). The addresses are tried in order. cb's text describes the result. */
enum err cluster_join(struct cluster *c,
                      const struct cluster_joining *joining,
                      cluster_done_cb cb,
                      void *arg) MUST_USE;
/* True once this member has its own row and everything the cluster knew when it joined. */
bool cluster_has_state(const struct cluster *c);
/* Asks a member that is being removed to retire: it gives up leadership, and its core erases its
 * secrets on seeing the membership list that removes it. Returns ERR_UNREACHABLE at once if the
 * member is not responding. */
enum err cluster_retire(struct cluster *c,
                        uint64_t raft_id,
                        struct bytes membership,
                        cluster_done_cb cb,
                        void *arg) MUST_USE;
/* While an erasure of this member's core is `pending`, its peers are told that it lacks the SMK.
 * Each call with true needs one with false. Any thread. */
void cluster_note_erasure(struct cluster *c, bool pending);
/* Overrides a member's peer address, for when so many members have moved that the change cannot be
 * committed. The override lasts until the member's row changes or this member restarts. The
 * member's key stays pinned. ERR_CONFIG: the address is not host:port. */
enum err cluster_override_address(struct cluster *c,
                                  uint64_t raft_id,
                                  const char *peer_address) MUST_USE;
/* True if no join or removal is in progress, so that Raft's servers match the members. */
bool cluster_members_settled(const struct cluster *c);
/* Rereads the members from the store. Otherwise cluster_members follows it within a tick. */
void cluster_reload_members(struct cluster *c);
/* Asks peers for the SMK now. A sealed member also does so every few seconds. */
void cluster_peer_unseal(struct cluster *c);
/* Makes the unsealed core fetch member raft_id's SMKs once, by the peer unseal handshake. */
void cluster_fetch_keys(struct cluster *c, uint64_t raft_id);

/* -- recovery from a permanently lost majority: lost_majority.c -- */
/* A stopped member's data. The process must exit after cluster_inspect or cluster_recover. */
struct cluster_survivor {
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE];
    struct rollback_point last; /* last entry of the Raft log */
    uint64_t applied_index;     /* last index applied to the store */
    bool pending;               /* an earlier recovery awaits the member's start */
    char log_damage[160];       /* why a new log is built from the store, or empty */
    unsigned others;
    struct cluster_other {
        char name[LIMIT_NAME + 1], peer_address[LIMIT_ADDRESS];
        bool known;
        struct rollback_point stored; /* last known position on that member's disk */
    } other[LIMIT_MEMBERS];
    char name[LIMIT_NAME + 1], peer_address[LIMIT_ADDRESS];
    char rollback_path[560]; /* rollback detection file; its mtime shows the last peer contact */
};
enum err cluster_inspect(struct store *store,
                         const char *raft_dir,
                         struct cluster_survivor *out,
                         char *text,
                         size_t text_size) MUST_USE;
/* Starts a new recovery epoch with this member as the only voter. The epoch in the store changes
 * once the member leads. Safe to repeat after a crash. */
enum err cluster_recover(struct store *store,
                         const char *raft_dir,
                         const uint8_t recovery_epoch[ID_SIZE],
                         char *text,
                         size_t text_size) MUST_USE;

/* True if the core has not renewed its ticket key since a recovery (a CO login with KEYMGR_RENEW).
 * Until then the member must not serve clients. */
bool cluster_needs_renewal(const struct cluster *c);
/* Records that the ticket key was renewed. ERR_IO: the write failed, and renewal will be required
 * again. */
enum err cluster_renewed(struct cluster *c) MUST_USE;

/* -- writes and reads --------------------------------------------------------------- */
/* Proposes a command locally or forwards it to the leader, searching for a leader for at most
 * timeout_ms. Proposes it a second time only if it carries a request id, which makes that safe.
 * Calls cb once. */
enum err cluster_propose(struct cluster *c,
                         struct bytes command,
                         unsigned timeout_ms,
                         replica_outcome_cb cb,
                         void *arg) MUST_USE;
/* Returns an index that the leader confirmed after this call began. Used for privileged operations
 * that require a quorum. */
enum err cluster_barrier(struct cluster *c,
                         unsigned timeout_ms,
                         replica_index_cb cb,
                         void *arg) MUST_USE;
/* Like cluster_barrier, but without a log write. All callers in one loop iteration share one
 * request to the leader (docs/internals/replication.md 1). A request fails with ERR_NO_QUORUM after
 * LIMIT_REQUEST_MS, even if timeout_ms is longer. */
enum err cluster_read_index(struct cluster *c,
                            unsigned timeout_ms,
                            replica_index_cb cb,
                            void *arg) MUST_USE;
enum err cluster_wait_visible(struct cluster *c,
                              uint64_t index,
                              unsigned timeout_ms,
                              replica_index_cb cb,
                              void *arg) MUST_USE;

/* Sends a query to another member's on_query. Calls cb once, unless it returns an error.
 * cb gets ERR_UNREACHABLE if the member is silent. */
enum err cluster_query(struct cluster *c,
                       uint64_t raft_id,
                       struct bytes query,
                       unsigned timeout_ms,
                       cluster_answer_cb cb,
                       void *arg) MUST_USE;

/* Decides whether this member may now use keys of a keyring with this strictness (enum
 * policy_strict). `visible_index` must come from cluster_replica_status before the view was opened.
 * With strict=lease, renews the lease once half of it has elapsed, except on a non-voting member.
 * If false, the caller must confirm the use first: call cluster_read_index after the request
 * arrived, and open a view at that index. */
bool cluster_may_use_keys(struct cluster *c, unsigned strict, uint64_t visible_index);
/* Calls cb with ERR_OK once no member can still use what the command at `index` revoked in
 * strict=lease keyrings: every member has applied it, or all earlier leases have expired. Call it
 * once the command is known to be committed. May return ERR_BUSY; cb may also get ERR_CANCELLED. */
enum err cluster_settle(struct cluster *c, uint64_t index, replica_index_cb cb, void *arg) MUST_USE;
struct cluster_lease_state {
    uint64_t left_ms; /* 0 without a valid lease */
    uint64_t index, renewals;
};
void cluster_lease_status(const struct cluster *c, struct cluster_lease_state *out);

/* Decides whether this member is current, for client routing, `status` and /ready. */
enum cluster_currency cluster_currency(const struct cluster *c);
/* The time until its last confirmation expires. */
unsigned cluster_current_for_ms(const struct cluster *c);
/* Seconds since a majority last confirmed that this member was current, or UINT64_MAX if it never
 * has. Persists across restarts. */
uint64_t cluster_stale_s(const struct cluster *c);
/* True if a majority has confirmed this member's state since this process started. Until then the
 * store may lack recent commits, which a power failure can undo. */
bool cluster_is_confirmed(const struct cluster *c);

/* -- status -- */
unsigned cluster_members(const struct cluster *c, struct cluster_member *out, unsigned capacity);
/* The highest command version that all members support; newer commands are not proposed
 * (docs/internals/replication.md 8). 0 before a cluster exists. */
uint32_t cluster_version(const struct cluster *c);
/* True while this member's state is damaged and being replaced. It serves no clients. */
bool cluster_is_damaged(const struct cluster *c);
/* True if the members' states have diverged and no majority agrees. Writes are refused. */
bool cluster_is_diverged(const struct cluster *c);
/* Reports the store scrub in progress and the last completed one. */
void cluster_scrub_status(const struct cluster *c, struct scrub *now, struct scrub *last);
uint64_t cluster_map_epoch(const struct cluster *c);
void cluster_replica_status(const struct cluster *c, struct replica_status *out);
void cluster_transfer_status(const struct cluster *c, struct cluster_transfer *out);
/* Each of these copies a 16-byte id, which is all zeros before this member has a cluster. */
void cluster_recovery_epoch(const struct cluster *c, uint8_t out[ID_SIZE]);
void cluster_id(const struct cluster *c, uint8_t out[ID_SIZE]);
void cluster_member_id(const struct cluster *c, uint8_t out[ID_SIZE]);

#endif
