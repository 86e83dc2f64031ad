/* SPDX-License-Identifier: Apache-2.0 */
/* The fences around libraft 0.15: a wrapped raft_io table and the checks that the packaged
 * engine lacks (docs/internals/libraft-workarounds.md lists them by fault).
 *
 * The owner puts a raft_io into `io` (raft_uv_init, or a simulator's), sets the
 * fields below it, calls workarounds_wrap, then raft_init with &io. Loop thread only.
 * Whatever cannot be survived ends in `fatal`, which does not return. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_WORKAROUNDS_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_WORKAROUNDS_H

#include <raft.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/limits.h"
#include "raft-glue/workarounds/rollback.h"

enum workaround {
#define X(name, fault, text, tests) WORKAROUND_##name,
#include "raft-glue/workarounds/workarounds.def"
#undef X
    WORKAROUND_COUNT
};

struct workarounds_append;  /* an append in flight */
struct workarounds_settled; /* a send that was accepted and dropped */

/* What is on its way to one server: bounded by LIMIT_PEER_SEND_QUEUE. */
struct workarounds_peer {
    raft_id id;
    size_t bytes;
    unsigned flights; /* 0: the slot is free */
};

/* A snapshot: not now; once the applier is done with what it has; now. */
enum workarounds_due { WORKAROUNDS_NOT_DUE, WORKAROUNDS_GATHER, WORKAROUNDS_READY };

struct workarounds {
    struct raft_io io; /* first: the wrappers get it back from raft_io */

    /* Set by the owner. */
    struct raft *raft;
    const struct clock *clock;
    uint64_t store_index;          /* the log may not end below it (store_view_logged) */
    bool abstains;                 /* no candidate: its store is damaged, its log is not */
    void (*step)(void *arg);       /* after each event, outside libraft */
    bool (*overloaded)(void *arg); /* take no entries now */
    enum workarounds_due (*due)(void *arg);
    /* The store is at or past this snapshot; else it is fetched, and the leader offers
     * it again. */
    bool (*admits)(void *arg, const struct raft_install_snapshot *s, raft_id from);
    /* The snapshot found at start and the store fit together. */
    bool (*fits)(void *arg, const struct raft_buffer *data, char *text, size_t text_size);
    /* The log on disk ends below index, but for what is being written; NULL: it is
     * always as it was told to be. */
    bool (*is_cut)(void *arg, uint64_t index);
    /* Writes `past` before anything else happens; may be NULL. */
    void (*keep_rollback)(void *arg);
    void (*fatal)(void *arg, const char *reason);
    void *arg;
    struct rollback rollback; /* as it was kept */
    uint64_t run;             /* past_claim.run of this process */

    /* For the owner to read. */
    char text[256];                   /* why load failed */
    uint64_t contact_ms;              /* last AppendEntries of this term; 0 never */
    uint64_t truncations;             /* of the log since the start */
    bool leader_ready;                /* own barrier of this term is applied */
    uint64_t fired[WORKAROUND_COUNT]; /* how often each has acted */

    /* Own. */
    struct raft_io inner; /* the table before */
    raft_io_tick_cb tick;
    raft_io_recv_cb recv;
    raft_index next_index; /* of the next append, counted as raft_uv does */
    raft_term vote_term;
    raft_id voted_for;
    struct workarounds_append *appends, **appends_end; /* in order of submission */
    uint64_t awake_ms, tick_ms; /* the disk's time at the last tick, and the clock's */
    struct workarounds_settled *settled;
    struct workarounds_peer peers[LIMIT_MEMBERS];
    raft_term alone_term;       /* begun by workarounds_elect_alone */
    raft_term barrier_term;     /* term whose own barrier is in the log */
    raft_term barrier_reported; /* ... and is stored, and asked for at once */
    raft_index barrier_index;
    raft_index change_last, change_before; /* the two newest configurations at start */
    struct raft_configuration committed;   /* the newest that is committed */
    raft_index committed_index;
    struct raft_io_snapshot_put put; /* one at a time; libraft's own is the original */
    struct raft_io_snapshot_put *put_original;
    raft_io_snapshot_put_cb put_cb;
    uint64_t put_since_ms;
    bool truncating;              /* on disk, under way */
    raft_index cut;               /* where, until something is appended behind it; else 0 */
    raft_index primed;            /* the entry that is applied once more */
    struct rollback_point stored; /* the last entry on disk */
    raft_term rise_to;            /* told by rise_from, not done yet; 0: none */
    raft_id rise_from;
    bool in_append, in_recv; /* which bound holds for an acknowledgement */
    raft_term bound_term;
    raft_index bound;
};

/* Takes the table in f->io and puts the wrappers in its place. */
void workarounds_wrap(struct workarounds *f);
/* After raft_start, once. */
void workarounds_started(struct workarounds *f);
/* A leader's heartbeats to all, now: they carry its commit index. Outside libraft. */
void workarounds_beat(struct workarounds *f);
/* The process of this member has ended, as far as its connection shows: if it led, the next
 * election begins soon. Wrong news costs one pre-vote, which the others refuse. Outside libraft. */
void workarounds_lost(struct workarounds *f, raft_id id);
/* A fence is about to act: counts it. Always true, but for the one that a test has
 * taken out. */
bool workarounds_act(struct workarounds *f, enum workaround which);
/* The entry at index in the log in memory, or NULL. */
const struct raft_entry *workarounds_entry(const struct raft *r, raft_index index);
/* What this member can say of itself, from its disk. */
void workarounds_claim(struct workarounds *f, struct rollback_claim *out);
/* What another member knows of us. Outside libraft. */
enum rollback_news workarounds_reported(struct workarounds *f,
                                        const struct rollback_claim *most,
                                        raft_id from);
bool workarounds_takes_term(struct workarounds *f,
                            raft_term term); /* B23: what a claim says, too */

#endif
