/* SPDX-License-Identifier: Apache-2.0 */
/* Rollback detection (docs/internals/replication.md 12). A disk that was restored from an old
 * image, or that lost the end of its log, has forgotten votes and acknowledged entries. This table
 * records what each member is known to have had. The replica owns it, and the libraft workarounds
 * and the simulator query it. No clock or I/O; single-threaded.
 *
 * A rolled-back member is quarantined. It receives entries, but its vote is not requested, granted
 * or counted until it has stored what it is known to have had, and then only in terms after the one
 * in which it returned. A member checks itself against what the others report, and they check it
 * against its own claims. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_ROLLBACK_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_ROLLBACK_H

#include "base/bytes.h"
#include "base/limits.h"

/* A stored entry; compared by term, then by index. */
struct rollback_point {
    uint64_t term, index;
};

/* What a member reports about its own disk. Within one process every field only grows, except when
 * a truncation lowers `stored`, which `truncation` records. */
struct rollback_claim {
    uint64_t run;                     /* identifies the process; changes at each start */
    uint64_t term, vote;              /* current term, and its vote in that term (0: none) */
    struct rollback_point stored;     /* its last entry that is on disk */
    struct rollback_point truncation; /* the latest one: leader's term, first index */
};

struct rollback_row {
    uint64_t raft_id;
    struct rollback_claim highest; /* highest known values; run is the last process seen */
    struct rollback_claim last;    /* its latest claim; not saved across restarts */
    bool quarantined;              /* the member was rolled back */
    struct rollback_point until;
    uint64_t return_term; /* the term in which it rejoined after the rollback */
};

struct rollback {
    struct rollback_row row[LIMIT_MEMBERS];
    unsigned count;
    bool dirty; /* has unsaved changes */
};

enum rollback_event { ROLLBACK_NOTHING, ROLLBACK_DETECTED, ROLLBACK_OVER };

bool rollback_before(struct rollback_point a, struct rollback_point b);
/* Returns NULL if nothing is known about the member. */
struct rollback_row *rollback_find(struct rollback *p, uint64_t raft_id);
/* Finds or creates the member's row. Returns NULL if the table is full. */
struct rollback_row *rollback_row(struct rollback *p, uint64_t raft_id);

/* Whether a member that once had `highest` and now makes this claim has lost state. */
bool rollback_lost_state(const struct rollback_claim *highest, const struct rollback_claim *claim);
/* Whether the member has stored what it is known to have had. */
bool rollback_has_caught_up(const struct rollback_row *row);
/* Whether the member may vote or be elected in this term. row may be NULL. */
bool rollback_may_vote(const struct rollback_row *row, uint64_t term);

/* Processes another member's claim. now_term is our current term. */
enum rollback_event rollback_process_claim(struct rollback *p,
                                           struct rollback_row *row,
                                           const struct rollback_claim *claim,
                                           uint64_t now_term);
/* Merges knowledge about another member into its row. Values only increase. */
void rollback_note(struct rollback *p,
                   struct rollback_row *row,
                   const struct rollback_claim *known);
/* Ends the quarantine of a member that has caught up and is in a later term; true if it did. */
bool rollback_end_quarantine(struct rollback *p, struct rollback_row *row);
/* Update this member's own row: rollback_update_self with its current state, and rollback_reported
 * with what other members or its saved file know about it. */
void rollback_update_self(struct rollback *p,
                          struct rollback_row *self,
                          const struct rollback_claim *now);
enum rollback_event rollback_reported(struct rollback *p,
                                      struct rollback_row *self,
                                      const struct rollback_claim *highest);

/* A member that has lost its log or its vote first asks the others what it must reach (rejoin.c).
 * Until then its row names a term that nobody reaches. `self` may be NULL in rollback_is_asking. */
void rollback_begin_asking(struct rollback *p, struct rollback_row *self);
bool rollback_is_asking(const struct rollback_row *self);
void rollback_end_asking(struct rollback *p,
                         struct rollback_row *self,
                         struct rollback_point until);

/* The maximum size of the encoded table. The encoding omits each row's `last`. */
#define ROLLBACK_ENCODED (8u + LIMIT_MEMBERS * 12u * 8u)
size_t rollback_encode(const struct rollback *p, uint8_t out[ROLLBACK_ENCODED]);
enum err rollback_decode(struct bytes b, struct rollback *out) MUST_USE;

#endif
