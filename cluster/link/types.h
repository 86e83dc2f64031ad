/* SPDX-License-Identifier: Apache-2.0 */
/* What callers of cluster/cluster.h give and get. Types alone: the rooms of cluster/ need them, and
 * none of them may call what that header declares. */
#ifndef RINGKEEP_CLUSTER_LINK_TYPES_H
#define RINGKEEP_CLUSTER_LINK_TYPES_H

#include "base/clock.h"
#include "base/limits.h"
#include "base/random.h"
#include "proto/core.h"
#include "raft-glue/replica.h"

struct cluster;

/* The few questions that cluster/ has for the core, answered by appliance/task/core_port.c
 * (cluster/ may not include hsm-sim). Verb, number and sections are those of proto/core.h, an
 * answer has CORE_SECTIONS of them. cb once, on the loop, never from inside ask.
 * All of them are called on the callers' loop. */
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
    uint64_t (*policies)(void *impl); /* a number of the core's policies, to compare; may be NULL */
    bool (*healthy)(void *impl);      /* authorized, and answers in time; NULL: as authorized */
    uint32_t (*abilities)(void *impl); /* what it can do (proto/key/pqc.h); UINT32_MAX: it does not
                                          say; may be NULL */
    uint32_t (*audit_classes)(void *impl); /* what it records; 0: unknown; may be NULL */
};

struct cluster_options {
    struct uv_loop_s *loop;
    struct uv_loop_s *callers; /* who opens, asks and is called back; NULL: loop does */
    const struct clock *clock;
    const struct random_source *random;
    const struct cluster_core *core;
    struct store *store;
    const struct executor *applier; /* its completions come to `loop` */
    const char *raft_dir, *tls_dir; /* tls/member.key, tls/member.crt */
    const char *name;
    const char *client_address, *peer_address, *join_address; /* host:port, as others connect */
    const char *peer_bind, *join_bind; /* host:port to listen at; NULL: the addresses above */
    unsigned election_ms, heartbeat_ms;
    unsigned snapshot_threshold, snapshot_trailing; /* entries; 0: LIMIT_SNAPSHOT_* */
    uint64_t disk_floor;                            /* bytes that stay free; 0: LIMIT_DISK_FLOOR */
    uint64_t transfer_rate; /* bytes a second of one transfer; 0: LIMIT_TRANSFER_RATE */
    uint64_t lease_entries; /* of the log for one transfer; 0: LIMIT_LEASE_ENTRIES */
    size_t log_bytes;       /* that raft's log may hold; 0: LIMIT_LOG_BYTES */
    unsigned lease_s;       /* a transfer's lease; 0: LIMIT_LEASE_S */
    void (*fatal)(void *arg, const char *reason); /* on any thread */
    /* As fatal: it would not help to start again. */
    void (*stay_down)(void *arg, const char *reason);
    void (*on_change)(void *arg);     /* role, members, map or authorization changed */
    void (*on_authorized)(void *arg); /* this member's core got the SMK by join or inheritance */
    void (*on_applied)(void *arg, uint64_t index); /* this member sees that index */
    /* Answers another member's cluster_query at once, on the callers' loop. May be NULL. */
    enum err (*on_query)(void *arg, struct bytes query, struct buf *answer);
    void *arg;
};

/* The answer is borrowed, and empty unless e is ERR_OK. */
typedef void (*cluster_answer_cb)(void *arg, enum err e, struct bytes answer);

/* The end of something that takes a while; text: a sentence, or NULL. */
typedef void (*cluster_done_cb)(void *arg, enum err e, const char *text);

struct cluster_joining {
    struct bytes request;
    const uint8_t *member_id;
    const char (*addresses)[LIMIT_ADDRESS];
    unsigned count;
    bool non_voting; /* never votes */
    /* For the state, once it is a member; then ERR_LAGGING, and the state goes on coming. */
    unsigned patience_ms;
};

/* Room on its disk: enough; below twice the floor, which makes no leader; below the floor,
 * which takes no entries (docs/internals/replication.md 23). */
enum cluster_space { CLUSTER_SPACE_ENOUGH, CLUSTER_SPACE_LOW, CLUSTER_SPACE_SHORT };
struct cluster_member {
    uint8_t member_id[ID_SIZE];
    uint64_t raft_id;
    char name[LIMIT_NAME + 1];
    char client_address[LIMIT_ADDRESS], peer_address[LIMIT_ADDRESS];
    bool self, alive, authorized, leader;
    enum replica_vote vote;
    bool non_voting; /* never votes */
    uint64_t applied_index, last_index, heard_ms_ago;
    uint64_t listed_index; /* whoever was a member then is in this list */
    uint8_t digest[32];
    uint64_t policies;      /* of its core; 0: not known */
    uint32_t audit_classes; /* what its core records; 0: unknown */
    uint64_t stale_s;       /* as it says; UINT64_MAX: not known */
    enum cluster_space space;
    /* It went back in time and does not vote: before it has stored this index; or, level again,
     * before the next election (docs/internals/replication.md 12). */
    enum replica_rollback rollback;
    uint64_t rollback_until;
    bool damaged, differs;          /* its state: being replaced; not the majority's */
    unsigned groups[LIMIT_MEMBERS]; /* TLS, of its links to the members in this order; 0: none */
    uint32_t knows;                 /* the highest command version of its binary; 0: it is away */
    uint32_t abilities;             /* of its core, as the log has them (proto/key/pqc.h) */
};

/* Moving of state, as far as this member is concerned. */
struct cluster_transfer {
    bool fetching;
    uint64_t received, size; /* bytes; size 0: not known yet */
    unsigned serving;        /* members that this one is the source of */
    char text[328];          /* how the last fetch failed; empty: it did not */
};

#endif
