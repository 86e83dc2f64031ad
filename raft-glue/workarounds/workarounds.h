/* SPDX-License-Identifier: Apache-2.0 */
/* The workarounds for libraft 0.15: a wrapped raft_io that adds the checks that the packaged
 * library lacks. raft-glue/workarounds/workarounds.def lists them by fault.
 *
 * The owner initializes `io` (with raft_uv_init or a simulator), sets the fields that follow it,
 * calls workarounds_wrap, and then calls raft_init with &io. Loop thread only. An unrecoverable
 * error calls `fatal`, which does not return.
 *
 * libraft does all its I/O through raft_io, so wrapping it corrects the library without a fork.
 * workarounds.c installs the wrappers: recv.c filters messages before libraft sees them, send.c
 * limits what a leader sends, and disk.c and snapshot.c check what is stored and loaded. rollback.c
 * decides who may vote, and quarantine.c applies that decision to libraft. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_WORKAROUNDS_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_WORKAROUNDS_H

#include <raft.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "raft-glue/limits.h"
#include "raft-glue/workarounds/libraft.h"
#include "raft-glue/workarounds/manifest.h"
#include "raft-glue/workarounds/rollback.h"

enum workaround {
#define X(name, fault, text, tests) WORKAROUND_##name,
#include "raft-glue/workarounds/workarounds.def"
#undef X
    WORKAROUND_COUNT
};

struct workarounds_append;       /* an append in flight */
struct workarounds_dropped_send; /* a send that was accepted and dropped */

/* The data in flight to one server, limited by LIMIT_PEER_SEND_QUEUE. */
struct workarounds_peer {
    raft_id id;
    size_t bytes;
    unsigned flights; /* 0: the slot is free */
};

/* Whether a snapshot is not due, due once the applier has drained its queue, or due now. */
enum workarounds_due { WORKAROUNDS_NOT_DUE, WORKAROUNDS_DRAINING, WORKAROUNDS_READY };

struct workarounds {
    struct raft_io io; /* must be first: the wrappers cast from raft_io */

    /* Set by the owner. */
    struct raft *raft;
    const struct clock *clock;
    uint64_t store_index;          /* the log may not end below it (store_view_logged) */
    bool abstains;                 /* do not campaign: the store is damaged, but not the log */
    void (*step)(void *arg);       /* after each event, outside libraft */
    bool (*overloaded)(void *arg); /* whether entries must be refused now */
    enum workarounds_due (*due)(void *arg);
    /* Whether the store has reached this snapshot. If not, the state is fetched, and the leader
     * offers the snapshot again. */
    bool (*admits)(void *arg, const struct raft_install_snapshot *s, raft_id from);
    /* Whether the snapshot found at startup is consistent with the store. */
    bool (*matches_store)(void *arg, const struct raft_buffer *data, char *text, size_t text_size);
    /* Whether the log on disk ends below `index`, not counting writes in progress. If NULL, the
     * disk is assumed to do as it was told. */
    bool (*is_truncated)(void *arg, uint64_t index);
    /* Saves `rollback` durably before it returns. May be NULL. */
    void (*keep_rollback)(void *arg);
    void (*fatal)(void *arg, const char *reason);
    void *arg;
    struct rollback rollback; /* as loaded from disk */
    uint64_t run;             /* rollback_claim.run of this process */

    /* For the owner to read. */
    char text[256];                   /* why load failed */
    uint64_t contact_ms;              /* time of the leader's last AppendEntries, or 0 */
    uint64_t truncations;             /* log truncations since startup */
    bool leader_ready;                /* the leader's barrier of this term is applied */
    raft_id leader_heard;             /* the last leader that was ignored while asking, or 0 */
    uint64_t fired[WORKAROUND_COUNT]; /* how often each workaround has acted */

    /* Private. */
    struct raft_io inner; /* the original raft_io */
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    raft_index next_index; /* index of the next append, counted as raft_uv does */
    raft_term vote_term;
    raft_id voted_for;
    struct workarounds_append *appends, **appends_end; /* in order of submission */
    uint64_t awake_ms, tick_ms; /* disk-timing clock and real clock at the last tick */
    struct workarounds_dropped_send *dropped_sends;
    struct workarounds_peer peers[LIMIT_MEMBERS];
    raft_term alone_term;       /* term started by workarounds_elect_alone */
    raft_term barrier_term;     /* term whose own barrier is in the log */
    raft_term barrier_reported; /* term whose stored barrier has triggered heartbeats */
    raft_index barrier_index;
    raft_index change_last, change_before; /* newest two configurations at startup */
    struct raft_configuration committed;   /* the newest committed configuration */
    raft_index committed_index;
    struct raft_io_snapshot_put put; /* submitted instead of put_original; one at a time */
    struct raft_io_snapshot_put *put_original;
    raft_io_snapshot_put_cb put_cb;
    uint64_t put_since_ms;
    uint8_t manifest[MANIFEST_SIZE]; /* of the newest snapshot, which ends at manifest_index */
    raft_index manifest_index;
    bool truncating;              /* a truncation on disk is in progress */
    raft_index truncated_at;      /* truncation point until the next append; else 0 */
    raft_index reapplied;         /* entry reapplied to trigger a snapshot, or 0 */
    struct rollback_point stored; /* the last entry on disk */
    raft_term raise_to;           /* term to adopt, as reported by raise_from, or 0 */
    raft_id raise_from;
    bool in_append, in_recv; /* in these callbacks, acknowledgments are capped at `bound` */
    raft_term bound_term;
    raft_index bound;
    struct raft_append_entries heartbeat; /* to repeat after the writes in progress */
    raft_id heartbeat_from;               /* its sender, or 0 if there is none */
};

/* Saves the raft_io in f->io and replaces its methods with the wrappers. */
void workarounds_wrap(struct workarounds *f);
/* Calls raft_start, and returns its result. */
int workarounds_start(struct workarounds *f);
/* Call once after raft_start, to check for a rollback and an uncommitted configuration. */
void workarounds_started(struct workarounds *f);
/* Sends a leader's heartbeats immediately, to spread its commit index. Call it outside libraft. */
void workarounds_send_heartbeats(struct workarounds *f);
/* Reports that a member's connection suggests that its process died. If it was the leader, an
 * election starts soon. A false report costs one pre-vote, which the others reject. Call it outside
 * libraft. */
void workarounds_lost(struct workarounds *f, raft_id id);
/* Call inside fsm.snapshot to end the snapshot at `index`, an applied entry past the last one. */
void workarounds_move_snapshot(struct workarounds *f, raft_index index);
/* Counts a workaround that is about to act. Returns true unless a test has disabled it. */
bool workarounds_act(struct workarounds *f, enum workaround which);
/* Returns this member's claim about what is on its disk. */
void workarounds_claim(struct workarounds *f, struct rollback_claim *out);
/* Processes what another member knows about this one. Call it outside libraft. */
enum rollback_event workarounds_reported(struct workarounds *f,
                                         const struct rollback_claim *highest,
                                         raft_id from);
/* For a member that has lost its log or its vote (rejoin.c). Call these outside libraft.
 * workarounds_rejoin makes it ignore all messages until workarounds_confirm returns true. */
void workarounds_rejoin(struct workarounds *f);
bool workarounds_is_asking(const struct workarounds *f);
bool workarounds_confirm(struct workarounds *f, raft_term term, raft_index committed);
bool workarounds_accepts_term(struct workarounds *f,
                              raft_term term); /* B23: rejects implausible jumps */

#endif
