/* SPDX-License-Identifier: Apache-2.0 */
/* The types in the API of cluster/cluster.h. They are separate because the modules of cluster/ need
 * them but must not call the functions of that header. */
#ifndef RINGKEEP_CLUSTER_LINK_TYPES_H
#define RINGKEEP_CLUSTER_LINK_TYPES_H

#include "base/clock.h"
#include "base/limits.h"
#include "base/random.h"
#include "proto/core.h"
#include "raft-glue/replica.h"

struct cluster;

/* The interface through which cluster/ calls the core. appliance/task/core_port.c implements it,
 * since cluster/ may not include hsm-sim. Operation, number and sections are as in proto/core.h,
 * and an answer has CORE_SECTIONS sections. cb runs once, on the loop, never from inside `ask`. All
 * of these are called on the callers' loop. */
typedef void (*cluster_core_cb)(void *arg,
                                enum err e,
                                uint64_t number,
                                const struct bytes *sections);
struct cluster_core {
    enum err (*ask)(void *impl,
                    unsigned command,
                    uint64_t handle,
                    uint64_t number,
                    const struct bytes *sections,
                    unsigned count,
                    cluster_core_cb cb,
                    void *arg);
    bool (*authorized)(void *impl);
    void *impl;
    uint64_t (*policies)(
        void *impl);             /* summary of the core's policies, for comparison; may be NULL */
    bool (*healthy)(void *impl); /* authorized and responsive; if NULL, `authorized` is used */
    uint32_t (*abilities)(void *impl);     /* proto/key/pqc.h; UINT32_MAX if unknown; may be NULL */
    uint32_t (*audit_classes)(void *impl); /* audited event classes; 0 if unknown; may be NULL */
    uint32_t (*restarting)(void *impl);    /* base/launcher_report.h; may be NULL */
    uint32_t (*audit_blocks)(void *impl);  /* enum audit_blocks; may be NULL */
    uint32_t (*service)(void *impl);       /* enum service_fault; may be NULL */
};

struct cluster_options {
    struct uv_loop_s *loop;
    struct uv_loop_s *callers; /* the loop that calls the API and gets callbacks; default `loop` */
    const struct clock *clock;
    const struct random_source *random;
    const struct cluster_core *core;
    struct store *store;
    const struct executor *applier; /* its completion callbacks run on `loop` */
    const char *raft_dir, *tls_dir; /* tls_dir holds member.key and member.crt */
    const char *name;
    const char *client_address, *peer_address, *join_address; /* advertised host:port */
    const char *peer_bind, *join_bind; /* host:port to listen at; default: the addresses above */
    unsigned election_ms, heartbeat_ms;
    unsigned snapshot_threshold, snapshot_trailing; /* entries; 0: LIMIT_SNAPSHOT_* */
    uint64_t disk_floor;                            /* minimum free bytes; 0: LIMIT_DISK_FLOOR */
    uint64_t transfer_rate; /* bytes per second per transfer; 0: LIMIT_TRANSFER_RATE */
    uint64_t lease_entries; /* log entries kept per transfer; 0: LIMIT_LEASE_ENTRIES */
    size_t log_bytes;       /* size limit of the Raft log; 0: LIMIT_LOG_BYTES */
    unsigned lease_s;       /* duration of a transfer lease; 0: LIMIT_LEASE_S */
    void (*fatal)(void *arg, const char *reason); /* may be called on any thread */
    /* Like `fatal`, for failures that a restart would not fix. */
    void (*stay_down)(void *arg, const char *reason);
    void (*on_change)(void *arg);     /* role, members, map or authorization changed */
    void (*on_authorized)(void *arg); /* our core got the SMK by joining or from a peer */
    void (*on_applied)(void *arg, uint64_t index); /* `index` became visible in our store */
    /* Answers another member's cluster_query at once, on the callers' loop. May be NULL. */
    enum err (*on_query)(void *arg, struct bytes query, struct buf *answer);
    void *arg;
};

/* The answer is borrowed, and empty unless e is ERR_OK. */
typedef void (*cluster_answer_cb)(void *arg, enum err e, struct bytes answer);

/* Reports the end of a long operation. `text` is a message, or NULL. */
typedef void (*cluster_done_cb)(void *arg, enum err e, const char *text);

struct cluster_joining {
    struct bytes request;
    const uint8_t *member_id;
    const char (*addresses)[LIMIT_ADDRESS];
    unsigned count;
    bool non_voting; /* never votes */
    /* How long to wait for the state after becoming a member. After that the result is ERR_LAGGING,
     * but the transfer continues. */
    unsigned timeout_ms;
};

/* Whether a member has what the cluster has committed (docs/internals/replication.md 29). */
enum cluster_currency {
    CLUSTER_UNCONFIRMED, /* no majority confirms its state, and it knows of no better member */
    CLUSTER_BEHIND,      /* it is not current, and knows of a better member */
    CLUSTER_CURRENT
};
#define CLUSTER_CURRENT_MS 3000u /* how long one confirmation keeps a member current */

/* Free disk space: enough; below twice the floor, so the member does not lead; below the floor, so
 * it accepts no entries (docs/internals/replication.md 23). */
enum cluster_space { CLUSTER_SPACE_ENOUGH, CLUSTER_SPACE_LOW, CLUSTER_SPACE_SHORT };
/* The ways in which one running member fails to reach another (docs/internals/replication.md 32).
 * Members exchange these numbers. */
enum cluster_block {
    CLUSTER_BLOCK_PEER,     /* nothing gets through to the peer port */
    CLUSTER_BLOCK_CONNECT,  /* no new connection to the peer port does */
    CLUSTER_BLOCK_TRANSFER, /* no connection to the transfer port does */
    CLUSTER_BLOCKS
};
struct cluster_network {
    uint32_t blocked[CLUSTER_BLOCKS]; /* bit i: the ith listed member cannot reach this one */
    bool stuck;                       /* it lacks committed entries, and its log does not grow */
    bool is_copy;                     /* this process has found that it is the duplicate */
    bool may_be_copy;                 /* it is still looking for an original */
    char duplicate[LIMIT_ADDRESS];    /* where a second process with its identity runs, or empty */
};
_Static_assert(LIMIT_MEMBERS <= 32, "a set of members fits into uint32_t");

/* The condition of a member's store (docs/internals/replication.md 34). Members exchange these
 * numbers. */
enum cluster_store {
    CLUSTER_STORE_SOUND,    /* as far as the member knows */
    CLUSTER_STORE_FLAWED,   /* it has damaged rows, and serves the others */
    CLUSTER_STORE_UNUSABLE, /* it is kept, but its member cannot apply commands or check reads */
    CLUSTER_STORE_REPLACING /* it has been given up */
};

struct cluster_member {
    uint8_t member_id[ID_SIZE];
    uint64_t raft_id;
    char name[LIMIT_NAME + 1];
    char client_address[LIMIT_ADDRESS], peer_address[LIMIT_ADDRESS];
    bool self, alive, authorized, leader;
    enum replica_vote vote;
    bool non_voting; /* never votes */
    uint64_t applied_index, last_index, heard_ms_ago;
    bool from_welcome; /* the row dates from this member's join: it is joining, or was removed */
    uint64_t listed_index; /* the list includes all members as of this index */
    uint8_t digest[32];
    uint64_t policies;      /* summary of its core's policies; 0 if unknown */
    uint32_t audit_classes; /* event classes that its core audits; 0 if unknown */
    uint32_t audit_blocks;  /* enum audit_blocks */
    uint32_t service;       /* enum service_fault */
    uint32_t restarting;    /* as last reported: base/launcher_report.h */
    uint64_t repaired_s;    /* when a peer last repaired itself (base/repair.h), or 0 */
    uint64_t stale_s;       /* age of its last quorum contact; UINT64_MAX if unknown */
    enum cluster_space space;
    /* The member's disk was rolled back, so it does not vote until it has stored this index or,
     * once caught up, until the next election (docs/internals/replication.md 12). */
    enum replica_rollback rollback;
    uint64_t rollback_until;
    enum cluster_store store;
    bool damaged, differs;          /* its state cannot be used; differs from the majority's */
    unsigned groups[LIMIT_MEMBERS]; /* TLS group of its link to each listed member, or 0 */
    uint32_t max_version;           /* its highest command version; 0 if unreachable */
    bool too_old;                   /* it runs, but is refused for its release */
    uint32_t abilities;             /* its core's algorithms, from its row (proto/key/pqc.h) */
    struct cluster_network network;
};

/* The state transfers in which this member takes part. */
struct cluster_transfer {
    bool fetching;
    uint64_t received, size; /* bytes; size is 0 until the offer arrives */
    unsigned serving;        /* members fetching from this one */
    char text[328];          /* why the last fetch failed; empty if it did not */
};

#endif
