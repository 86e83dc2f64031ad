/* SPDX-License-Identifier: Apache-2.0 */
/* Transfers the replicated state from one member to another (docs/internals/replication.md 21).
 * Threads do the slow work; the loop checks requests, grants leases and handles completion. A
 * member's transfer port is its peer port plus one. */
#ifndef RINGKEEP_CLUSTER_TRANSFER_INTERNAL_H
#define RINGKEEP_CLUSTER_TRANSFER_INTERNAL_H

#include "cluster/health/internal.h"
#include "cluster/limits.h"

/* The wire format after TransferOpen and its offer (proto/table/peer.proto). */
#define TRANSFER_HEAD 8u /* chunk header: u32 size, u32 kind */
enum transfer_kind { TRANSFER_DATA = 0, TRANSFER_END = 1, TRANSFER_GIVEN_UP = 2 };
#define TRANSFER_TAKEN 1u /* the target's reply to TRANSFER_END */

/* -- retaining the log for a target: lease.c -- */

/* Callbacks of a transfer lease, which the source renews until the target has nearly caught up. */
struct lease_callbacks {
    void (*granted)(void *arg, enum err e, uint64_t index); /* called once */
    void (*spent)(void *arg); /* the log reached its limit; never called after lease_served */
    void *arg;
};
struct lease {
    struct cluster *c;
    struct lease_callbacks on;
    uint8_t member_id[ID_SIZE];
    uint64_t raft_id; /* the target; 0 if this slot is free */
    uint64_t since_ms, renew_ms, asked_ms;
    uint64_t from_index, until_index; /* the range of the log that is retained */
    uint64_t served_ms;               /* when the transfer completed, or 0 */
    uint64_t until_ms;                /* latest release time; 0 before lease_served */
    bool asking, first;
};
/* Requests a lease for the target. After ERR_OK, `granted` is called from the loop, or at once if
 * too many proposals are waiting. */
enum err lease_take(struct cluster *c,
                    const struct directory_row *target,
                    const struct lease_callbacks *callbacks,
                    struct lease **out) MUST_USE;
/* Reports the end of the transfer. `complete` means that the target received everything. */
void lease_served(struct lease *l, bool complete);
void lease_tick(struct cluster *c, uint64_t now_ms);

/* -- the target: fetch.c ------------------------------------------------------------------- */

struct fetch;
enum err fetch_open(struct cluster *c) MUST_USE;
/* Implements replica_options.on_fetch: starts fetching the state. */
void fetch_begin(struct cluster *c, uint64_t source_raft_id, const struct replica_manifest *m);
void fetch_sync(struct cluster *c);
void fetch_stop(struct cluster *c);
void fetch_status(const struct cluster *c, struct cluster_transfer *out);

/* -- the source's listener and the module's state: transfer.c -- */

struct serve; /* defined in serve.h */
struct transfer_state {
    uv_poll_t poll; /* watches the listening socket */
    int listener;   /* listening socket, or -1 */
    int waiting;    /* accepted socket waiting for a free `serve` slot, or -1 */
    struct serve *serve[LIMIT_TRANSFERS];
    struct lease lease[LIMIT_TRANSFER_LEASES];
    struct fetch *fetch;
};
enum err transfer_open(struct cluster *c) MUST_USE; /* starts listening */
void transfer_tick(struct cluster *c, uint64_t now_ms);
void transfer_sync(struct cluster *c); /* call after the directory has changed */
void transfer_stop(struct cluster *c); /* waits for the threads */
void transfer_status(const struct cluster *c, struct cluster_transfer *out);

#endif
