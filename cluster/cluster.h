/* SPDX-License-Identifier: Apache-2.0 */
/* The member among its peers: links, forwarding to the leader, joining, inheritance of the SMK,
 * status gossip.
 *
 * Everything runs on the cluster's loop. Its callers are on that loop, too, or, as in the
 * daemon, all on one other (cluster_options.callers): then the cluster's has a thread of its
 * own, callbacks come from theirs, and what they look at is as of a moment ago (outside.h).
 *
 * Rooms, from below; none calls one above it:
 *
 *   link/      a connection, the links to all members, raft's streams; what all rooms share
 *   log/       writes and read indexes at any member, leases for strict keyrings
 *   health/    who votes, who is fit to lead, whose state is right, what members say of themselves
 *   transfer/  the state's way to a member that lacks it
 *   join/      create, join, inherit the SMK, go on after a lost majority
 *
 * Beside this header: opening and stopping, the doors, callers on a loop of their own. */
#ifndef RINGKEEP_CLUSTER_CLUSTER_H
#define RINGKEEP_CLUSTER_CLUSTER_H

#include "cluster/link/types.h"
#include "keyring/store/scrub.h"

enum err cluster_open(const struct cluster_options *options, struct cluster **out) MUST_USE;
/* Starts where the store says that this member belongs to a cluster; else waits
 * for create or join. Opens the peer and join doors. text: a sentence on failure. */
enum err cluster_start(struct cluster *c, char *text, size_t text_size) MUST_USE;
/* Before an orderly stop: a leader hands over, for at most LIMIT_HAND_OVER_MS, while
 * everything goes on. left: another member leads, or none was there to lead. */
void cluster_leave(struct cluster *c);
bool cluster_left(const struct cluster *c);
void cluster_stop(struct cluster *c);
bool cluster_is_member(const struct cluster *c);

/* -- making a cluster ------------------------------------------------------------ */
/* After the core made one: bootstraps raft and commits ClusterInit (packed verb
 * message Ringkeep__ClusterInit, its `member` filled by cluster_self_row). */
enum err cluster_create(struct cluster *c,
                        const uint8_t member_id[ID_SIZE],
                        const void *cluster_init,
                        cluster_done_cb cb,
                        void *arg) MUST_USE;
/* Fills a MemberRow (unpacked, caller's) of this member; strings are borrowed. */
void cluster_self_row(struct cluster *c, const uint8_t member_id[ID_SIZE], void *member_row);
/* Joins by token (decoded by the caller): `request` is J's clear request from the
 * core (JOIN_BEGIN), addresses are tried in turn. text names what happened. */
enum err cluster_join(struct cluster *c,
                      const struct cluster_joining *joining,
                      cluster_done_cb cb,
                      void *arg) MUST_USE;
/* This member's own row has arrived, and all that the cluster knew when it joined. */
bool cluster_has_state(const struct cluster *c);
/* Asks a member that is to be removed to leave: it hands over, its core erases what it
 * has by the roster that says so. ERR_UNREACHABLE at once: it does not answer. */
enum err cluster_retire(struct cluster *c,
                        uint64_t raft_id,
                        struct bytes membership,
                        cluster_done_cb cb,
                        void *arg) MUST_USE;
/* Where a member is, that has moved together with so many others that nobody can say it in
 * the log: it is looked for there until its row changes or this member starts anew. Its key is
 * pinned, whoever answers. ERR_CONFIG: no host:port. */
enum err cluster_find_at(struct cluster *c, uint64_t raft_id, const char *peer_address) MUST_USE;
/* No joining, no removal is under way: raft's servers are the members. */
bool cluster_members_settled(const struct cluster *c);
/* Asks peers for the SMK now (also tried by itself every few seconds while sealed). */
void cluster_peer_unseal(struct cluster *c);

/* -- a majority that is lost for good: remains.c ------------------------------------- */
/* On the data of a member that does not run, by a process that ends next. */
struct cluster_remains {
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE];
    struct rollback_point last; /* of its log */
    uint64_t applied_index;     /* of its store */
    bool pending;               /* an earlier recovery waits for its member to start */
    unsigned others;
    struct cluster_other {
        char name[LIMIT_NAME + 1], peer_address[LIMIT_ADDRESS];
        bool known;
        struct rollback_point stored; /* what it was known to have on its disk */
    } other[LIMIT_MEMBERS];
    char name[LIMIT_NAME + 1], peer_address[LIMIT_ADDRESS];
    char past_path[560]; /* written when something was last heard */
};
enum err cluster_check(struct store *store,
                       const char *raft_dir,
                       struct cluster_remains *out,
                       char *text,
                       size_t text_size) MUST_USE;
/* A new incarnation with this member as the only voter. What the store says of the
 * incarnation changes when the member leads. Again after a crash: no harm. */
enum err cluster_recover(struct store *store,
                         const char *raft_dir,
                         const uint8_t recovery_epoch[ID_SIZE],
                         char *text,
                         size_t text_size) MUST_USE;

/* Since a recovery the core has not renewed its ticket key (a Crypto Officer's login with
 * KEYMGR_RENEW): it must serve nobody. */
bool cluster_renews(const struct cluster *c);
/* It has. ERR_IO: that could not be written; it will be asked for again. */
enum err cluster_renewed(struct cluster *c) MUST_USE;

/* -- writes and reads --------------------------------------------------------------- */
/* At any member: proposes here or forwards to the leader, finds the leader for at
 * most timeout_ms, never proposes twice by itself unless the command carries a
 * request id (then it is safe). cb once. */
enum err cluster_propose(struct cluster *c,
                         struct bytes command,
                         unsigned timeout_ms,
                         replica_outcome_cb cb,
                         void *arg) MUST_USE;
/* Index confirmed by the leader after this call began (powers behind a quorum). */
enum err cluster_barrier(struct cluster *c,
                         unsigned timeout_ms,
                         replica_index_cb cb,
                         void *arg) MUST_USE;
/* The same for readers: no write to the log, one question to the leader for all that ask in one
 * turn of the loop (docs/internals/replication.md 1). A question ends with ERR_NO_QUORUM after
 * LIMIT_REQUEST_MS, also where timeout_ms is longer. */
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
 * cb gets ERR_UNREACHABLE if the member is silent and ERR_RELEASE if its release is too old. */
enum err cluster_query(struct cluster *c,
                       uint64_t raft_id,
                       struct bytes query,
                       unsigned timeout_ms,
                       cluster_answer_cb cb,
                       void *arg) MUST_USE;

/* May this member use keys of a keyring of this strictness (enum policy_strict) now, in a view
 * that has everything up to `shown`: what cluster_replica_status called visible before the view
 * was opened? With strict=lease it asks for the next lease where half of the present one is
 * gone; never at a reader. False: a use is confirmed first, by cluster_read_index after it came
 * and a view with that index. */
bool cluster_covers(struct cluster *c, unsigned strict, uint64_t shown);
/* cb, with ERR_OK, once nobody can use any more what the command at index took away from
 * strict=lease keyrings: every member shows it, or all leases of before have ended. Called
 * when its commit is known. ERR_BUSY; to cb also ERR_CANCELLED. */
enum err cluster_settle(struct cluster *c, uint64_t index, replica_index_cb cb, void *arg) MUST_USE;
struct cluster_lease_state {
    uint64_t left_ms; /* 0: none */
    uint64_t index, renewals;
};
void cluster_lease_status(const struct cluster *c, struct cluster_lease_state *out);

/* Seconds since a majority last confirmed that this member had everything; UINT64_MAX:
 * never yet. Kept over restarts. */
uint64_t cluster_stale_s(const struct cluster *c);
/* A majority did so since this start. Before, the store may lack what it had once: a power
 * cut takes its last commits back. */
bool cluster_is_confirmed(const struct cluster *c);

/* -- what is known -------------------------------------------------------------------- */
unsigned cluster_members(const struct cluster *c, struct cluster_member *out, unsigned capacity);
/* Commands above it are not proposed, since some member does not know them
 * (docs/internals/replication.md 8); 0 before there is a cluster. */
uint32_t cluster_version(const struct cluster *c);
/* This member's state is damaged and is being replaced: it serves nobody. */
bool cluster_is_damaged(const struct cluster *c);
/* States differ, no majority says which is right, no writes are taken. */
bool cluster_in_divergence(const struct cluster *c);
/* The walk over the store that is under way, and the last one that ended. */
void cluster_scrub_status(const struct cluster *c, struct scrub *now, struct scrub *last);
uint64_t cluster_map_epoch(const struct cluster *c);
void cluster_replica_status(const struct cluster *c, struct replica_status *out);
void cluster_transfer_status(const struct cluster *c, struct cluster_transfer *out);
/* 16 bytes; all zero before there is a cluster. */
void cluster_recovery_epoch(const struct cluster *c, uint8_t out[ID_SIZE]);
void cluster_id(const struct cluster *c, uint8_t out[ID_SIZE]);
void cluster_member_id(const struct cluster *c, uint8_t out[ID_SIZE]);

#endif
