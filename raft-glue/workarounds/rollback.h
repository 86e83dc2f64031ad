/* SPDX-License-Identifier: Apache-2.0 */
/* What members are known to have had, and who of them went back in time
 * (docs/internals/replication.md 12): a disk that was restored from an old image, or that lost the
 * end of its log, has forgotten votes and acknowledged entries. Pure: no clock, no I/O; the
 * replica keeps one of these, the fences and a simulator ask it. One thread.
 *
 * A member that went back is in quarantine: it gets entries, but its votes are neither
 * asked, given nor counted until it has stored what it is known to have had, and then
 * only in terms above the one in which it came back. It judges itself by what the others
 * tell it, and they judge it by what it says of itself. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_ROLLBACK_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_ROLLBACK_H

#include "base/bytes.h"
#include "base/limits.h"

/* A stored entry; compared by term, then by index. */
struct rollback_point {
    uint64_t term, index;
};

/* What a member says of itself, from its disk. In one process all of it only grows, but
 * for a cut of `stored`, which `cut` tells of. */
struct rollback_claim {
    uint64_t run;                 /* drawn anew by each process */
    uint64_t term, vote;          /* present term; whom it voted for in it, 0: nobody */
    struct rollback_point stored; /* its last entry that is on disk */
    struct rollback_point cut;    /* the newest cut: by a leader of that term, from that index on */
};

struct rollback_row {
    uint64_t raft_id;
    struct rollback_claim
        most; /* the highest known of each; run: the process it was last heard of */
    struct rollback_claim last; /* what it said last; not kept over a restart */
    bool back;                  /* it went back in time */
    struct rollback_point until;
    uint64_t back_term; /* the term it came back in */
};

struct rollback {
    struct rollback_row row[LIMIT_MEMBERS];
    unsigned count;
    bool dirty; /* not kept yet */
};

enum rollback_news { ROLLBACK_NOTHING, ROLLBACK_WENT_BACK, ROLLBACK_OVER };

bool rollback_before(struct rollback_point a, struct rollback_point b);
/* NULL: nothing is known of it. */
struct rollback_row *rollback_find(struct rollback *p, uint64_t raft_id);
/* Makes the row where there is none; NULL: the table is full. */
struct rollback_row *rollback_row(struct rollback *p, uint64_t raft_id);

/* Who had `most` and now claims this has forgotten something. */
bool rollback_went_back(const struct rollback_claim *most, const struct rollback_claim *claim);
/* It has stored what it is known to have had. */
bool rollback_is_level(const struct rollback_row *row);
/* The decision: may it vote in this term, or be voted for? row may be NULL. */
bool rollback_may_vote(const struct rollback_row *row, uint64_t term);

/* Another member's claim, heard in our present term. */
enum rollback_news rollback_hear(struct rollback *p,
                                 struct rollback_row *row,
                                 const struct rollback_claim *claim,
                                 uint64_t now_term);
/* Something that is known of another member: it only raises. */
void rollback_note(struct rollback *p,
                   struct rollback_row *row,
                   const struct rollback_claim *known);
/* Ends a quarantine: it is level and in a later term. rollback_hear does it, too. */
bool rollback_let_go(struct rollback *p, struct rollback_row *row);
/* Own row: what we are now, after what others, or our own file, know of us. */
void rollback_see_self(struct rollback *p,
                       struct rollback_row *self,
                       const struct rollback_claim *now);
enum rollback_news rollback_reported(struct rollback *p,
                                     struct rollback_row *self,
                                     const struct rollback_claim *most);

/* The rows as bytes, without `last`. */
#define ROLLBACK_ENCODED (8u + LIMIT_MEMBERS * 12u * 8u)
size_t rollback_encode(const struct rollback *p, uint8_t out[ROLLBACK_ENCODED]);
enum err rollback_decode(struct bytes b, struct rollback *out) MUST_USE;

#endif
