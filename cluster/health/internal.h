/* SPDX-License-Identifier: Apache-2.0 */
/* Is each member what it should be: its place in raft, its address, its state, its release, its
 * fitness to lead; and what members tell each other of it once a second. Loop thread. */
#ifndef RINGKEEP_CLUSTER_HEALTH_INTERNAL_H
#define RINGKEEP_CLUSTER_HEALTH_INTERNAL_H

#include "cluster/log/internal.h"
#include "keyring/store/scrub.h"

/* -- whose state is right: compare.c -------------------------------------------------------- */

#define COMPARE_RECENT 32u
struct compare {
    struct store_mark own[LIMIT_MARKS], recent[COMPARE_RECENT];
    unsigned own_count, recent_at;
    uint64_t divergence_since_ms, next_ms; /* 0: none */
    bool divergence;                       /* writes are not taken */
    unsigned turn;                         /* whose state next, for a damaged one of ours */
};
void compare_own(struct cluster *c, const struct store_view *v); /* before it is told */
void compare_heard(struct cluster *c);                           /* a peer's changed */
void compare_tick(struct cluster *c, uint64_t now_ms);
/* This member's state is damaged: the process ends, unless the others do not suffice
 * without it (false). Only those count that have applied the command at `applied`; 0: all. */
bool compare_give_up(struct cluster *c, uint64_t applied, const char *why);

/* -- the state read again: scrubbing.c ----------------------------------------------------- */

struct scrubbing {
    bool busy; /* the applier's thread has `now` and `ended` */
    bool ended;
    uint64_t next_ms, evaluate_ms; /* evaluate_ms: what is damaged is judged again */
    struct scrub now, last;        /* last: the walk that ended */
};
void scrubbing_tick(struct cluster *c, uint64_t now_ms);
void scrubbing_status(const struct cluster *c, struct scrub *now, struct scrub *last);

/* -- who is fit to lead: leadership.c -----------------------------------------------------------
 */

struct leadership {
    bool busy;                /* leadership is being handed over */
    bool leaving;             /* for an orderly stop */
    bool stopping;            /* one has begun, also at a follower */
    uint64_t next_ms, fit_ms; /* fit_ms: when our core was last well */
    enum cluster_space space;
};
bool leadership_core_is_healthy(const struct cluster *c);
bool leadership_clock_fits(void *cluster, uint64_t wall_s); /* replica_options.clock_fits */
/* ERR_NOT_LEADER, ERR_BUSY; ERR_NOTFOUND: no other voter answers. */
enum err leadership_hand_over(struct cluster *c, const char *why);
void leadership_tick(struct cluster *c, uint64_t now_ms);
void leadership_leave(void *cluster);
bool leadership_has_left(const struct cluster *c);

/* -- the end of a membership: retire.c ------------------------------------------------------ */

struct retire {          /* ours, asked for by another member */
    struct guest *guest; /* who waits for the answer; NULL: none under way */
    uint64_t request, deadline_ms;
    bool asking; /* the core */
    size_t size;
    uint8_t membership[LIMIT_MEMBERSHIP];
};
enum err retire_ask(struct cluster *c,
                    uint64_t raft_id,
                    struct bytes membership,
                    cluster_done_cb cb,
                    void *arg) MUST_USE;
void retire_frame(struct guest *g, const struct frame *f);
void retire_tick(struct cluster *c, uint64_t now_ms);
void retire_stop(struct cluster *c);
bool retire_under_way(const struct cluster *c);

/* -- members and what they say of themselves: status.c --------------------------------------- */

struct status {
    uint64_t next_ms;
    bool was_ok;
    uint64_t map_epoch;
    uint8_t map_digest[DIGEST_SIZE];
};
void status_tick(struct cluster *c, uint64_t now_ms);
void status_heard(struct cluster *c, struct peer *p, const struct frame *f);
/* Compares what clients are told; on_change when it differs. From the loop only. */
void status_check_map(struct cluster *c);
unsigned status_members(struct cluster *c, struct cluster_member *out, unsigned capacity);
/* What of this member's row stands in its store, which any thread can read. */
void status_read_store(const struct cluster *c, struct cluster_member *m);

/* -- the key exchange of links: links.c ------------------------------------------------------ */

void links_fill_status(struct cluster *c,
                       void *status); /* Ringkeep__PeerStatus; until the next call */
void links_heard(struct peer *p, const void *status);
void links_fill_member(struct cluster *c, struct cluster_member *m);

/* -- who votes: membership.c ----------------------------------------------------------------- */

struct membership {
    bool busy;
    uint64_t term, ready_index, next_ms;
    bool warned;
};
void membership_tick(struct cluster *c, uint64_t now_ms);
bool membership_is_settled(const struct cluster *c); /* raft's servers are the members */

/* -- the cluster version: raise.c ---------------------------------------------------------- */

struct raising {
    bool busy;
    uint64_t next_ms;
};
void raise_tick(struct cluster *c, uint64_t now_ms);

/* -- what this member's core can do: abilities.c -------------------------------------------------
 */

struct able {
    bool busy;
    uint64_t next_ms;
};
void abilities_tick(struct cluster *c, uint64_t now_ms);

/* -- new addresses: address.c -------------------------------------------------------------- */

struct moving {
    bool busy, warned;
    unsigned turn; /* whom to ask next */
    uint64_t next_ms;
    struct {
        uint64_t raft_id; /* 0: free */
        char was[LIMIT_ADDRESS], is[LIMIT_ADDRESS];
    } found[LIMIT_MEMBERS]; /* moving_find */
};
void moving_tick(struct cluster *c, uint64_t now_ms); /* of this member */
/* cluster_find_at on the loop: the address is good. */
enum err moving_find(struct cluster *c, uint64_t raft_id, const char *peer_address) MUST_USE;
void moving_correct(struct cluster *c, struct directory *rows); /* by what was found */

struct health_state {
    struct compare compare;
    struct scrubbing scrubbing;
    struct leadership leadership;
    struct retire retire;
    struct status status;
    struct membership membership;
    struct raising raising;
    struct moving moving;
    struct able able;
};

#endif
