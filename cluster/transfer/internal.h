/* SPDX-License-Identifier: Apache-2.0 */
/* The state's way from one member to another (docs/internals/replication.md 21). Everything slow is
 * done on threads: the loop checks, grants leases and hears of the end. A member's transfer port
 * is the one after its peer port. */
#ifndef RINGKEEP_CLUSTER_TRANSFER_INTERNAL_H
#define RINGKEEP_CLUSTER_TRANSFER_INTERNAL_H

#include "cluster/health/internal.h"

/* What both ends agree on, after TransferOpen and its offer (proto/table/peer.proto). */
#define TRANSFER_HEAD 8u /* of a piece: u32 size, u32 kind */
enum transfer_kind { TRANSFER_DATA = 0, TRANSFER_END = 1, TRANSFER_GIVEN_UP = 2 };
#define TRANSFER_TAKEN 1u /* the target's answer to the end */

/* -- the log is kept for a target: lease.c --------------------------------------------------- */

/* A source's lease for its target: renewed until the target's log is near ours. */
struct lease_callbacks {
    void (*granted)(void *arg, enum err e, uint64_t index); /* once */
    void (*spent)(void *arg); /* later, until lease_served: the log has grown as far as it may */
    void *arg;
};
struct lease {
    struct cluster *c;
    struct lease_callbacks on;
    uint8_t member_id[ID_SIZE];
    uint64_t raft_id; /* 0: free */
    uint64_t since_ms, renew_ms, asked_ms;
    uint64_t from_index, until_index; /* the log is kept for it from the one to the other */
    uint64_t served_ms;               /* the target has everything since then; 0: not yet */
    uint64_t until_ms;                /* given back then at the latest; 0: not served yet */
    bool asking, first;
};
/* After ERR_OK granted comes: from the loop, or at once where too many proposals wait. */
enum err lease_take(struct cluster *c,
                    const struct directory_row *target,
                    const struct lease_callbacks *callbacks,
                    struct lease **out) MUST_USE;
/* The transfer has ended; whole: the target has it all. */
void lease_served(struct lease *l, bool whole);
void lease_tick(struct cluster *c, uint64_t now_ms);

/* -- the target: fetch.c ------------------------------------------------------------------- */

struct fetch;
enum err fetch_open(struct cluster *c) MUST_USE;
/* replica_options.on_fetch. */
void fetch_begin(struct cluster *c, uint64_t source_raft_id, const struct replica_manifest *m);
void fetch_sync(struct cluster *c);
void fetch_stop(struct cluster *c);
void fetch_status(const struct cluster *c, struct cluster_transfer *out);

/* -- the source's door, and both together: transfer.c -------------------------------------- */

struct serve; /* serve.h */
struct transfer_state {
    uv_poll_t poll; /* the listener */
    int listener;   /* -1: none */
    int waiting;    /* connected, for the next serve that ends; -1: none */
    struct serve *serve[LIMIT_TRANSFERS];
    struct lease lease[LIMIT_TRANSFER_LEASES];
    struct fetch *fetch;
};
enum err transfer_open(struct cluster *c) MUST_USE; /* listens */
void transfer_tick(struct cluster *c, uint64_t now_ms);
void transfer_sync(struct cluster *c); /* the directory changed */
void transfer_stop(struct cluster *c); /* waits for the threads */
void transfer_status(const struct cluster *c, struct cluster_transfer *out);

#endif
