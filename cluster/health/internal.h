/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps each member healthy: its Raft role, address, state, release and eligibility to lead. Also
 * defines the status that members exchange once a second. Loop thread.
 *
 * status.c exchanges each member's status, from which the other files decide without an operator.
 * The leader brings the voters and the cluster version in line with the store (membership.c,
 * raise.c), and gives way if it is not healthy (leadership.c). scrubbing.c, log_scrub.c and
 * compare.c find a damaged or diverged member. A repair takes that member out of service, so
 * repair_permit.c and turns.c delay it until the others can do without it. */
#ifndef RINGKEEP_CLUSTER_HEALTH_INTERNAL_H
#define RINGKEEP_CLUSTER_HEALTH_INTERNAL_H

#include <stdatomic.h>

#include "cluster/health/log_scrub.h"
#include "cluster/log/internal.h"
#include "keyring/store/scrub.h"

/* -- divergence detection: compare.c -- */

#define COMPARE_RECENT 32u
struct compare {
    struct store_mark own[LIMIT_MARKS], recent[COMPARE_RECENT];
    unsigned own_count, recent_at;
    unsigned generation;                   /* of the store that these digests describe */
    unsigned recorded;                     /* the last damaged one that a transfer replaced */
    uint64_t divergence_since_ms, next_ms; /* divergence_since_ms is 0 while states agree */
    bool divergence;                       /* no majority agrees, so writes are refused */
    _Atomic uint64_t outvoted;             /* where we differ from the majority, or 0; any thread */
    unsigned next_peer;                    /* next peer to try as the source of a repair */
};
void compare_own(struct cluster *c, const struct store_view *v); /* before our status is sent */
void compare_heard(struct cluster *c);                           /* after a peer's status arrives */
void compare_tick(struct cluster *c, uint64_t now_ms);
/* Marks this generation of the store as damaged and exits, whether or not the others can continue.
 * If a state transfer has replaced it meanwhile, this records the repair once, and returns. */
void compare_give_up_state(struct cluster *c, unsigned generation, const char *why);

/* -- the quorum for a repair: repair_permit.c -- */

enum others_task { OTHERS_REPLACE_STORE, OTHERS_REPLACE_LOG };
bool others_is_sound(const struct peer *p); /* alive, with no known damage; false for NULL */
/* Only members that have applied the command at `applied` count; 0 counts all. */
bool others_suffice(struct cluster *c, enum others_task task, uint64_t applied);

/* -- the source and the order of repairs: turns.c -- */

struct turns {
    uint64_t request, index; /* our request or 0, and the store's index when it was made */
    uint64_t asked_ms, queued_ms;
    bool wanted; /* the request was upheld in this tick */
    enum cluster_store announced;
};
enum cluster_store turns_own_store(const struct cluster *c);
/* Whether it is this member's turn, and a sound peer has applied the command at `applied`. Call it
 * before each turns_tick, which otherwise withdraws the request. */
bool turns_may_replace(struct cluster *c, uint64_t applied);
void turns_tick(struct cluster *c);
/* Returns whether a peer waits for a new scrub. Call turns_end_check if that finds no damage. */
bool turns_begin_check(struct cluster *c);
void turns_end_check(struct cluster *c);
void turns_fill_status(struct cluster *c, void *status); /* from static storage */
void turns_heard(struct peer *p, const void *status);

/* -- background store verification: scrubbing.c -- */

struct scrubbing {
    bool busy; /* the applier thread owns `now`, `now_generation`, `ended` and `restart` */
    bool ended, restart;
    bool urgent;           /* the current pass runs without pauses */
    bool requested;        /* it does so for a peer, and not after a suspicion */
    uint64_t requested_ms; /* earliest time of the next such pass */
    atomic_bool withheld;  /* reads may be wrong, and there are other members; any thread */
    unsigned suspicions;   /* scrub_suspicions when the last urgent pass began */
    uint64_t reported;     /* the last pass whose damage was logged */
    uint64_t started_ms;
    uint64_t next_ms, urgent_ms; /* earliest times of the next chunk, and the next urgent pass */
    struct scrub now, last;      /* the current pass, and the last completed one */
    unsigned now_generation, last_generation; /* of the stores that they read */
};
/* Scrubs the whole store, before Raft starts. Damage is not an error: the ticks act on it. */
enum err scrubbing_start(struct cluster *c) MUST_USE;
void scrubbing_tick(struct cluster *c, uint64_t now_ms);
void scrubbing_status(const struct cluster *c, struct scrub *now, struct scrub *last);

/* -- leader eligibility: leadership.c -- */

struct leadership {
    bool busy;                    /* a leadership transfer is in progress */
    bool leaving;                 /* an orderly stop is waiting for the transfer */
    bool stopping;                /* an orderly stop has begun, even on a follower */
    uint64_t next_ms, healthy_ms; /* time of the next check; when the core was last healthy */
    enum cluster_space space;
};
bool leadership_core_is_healthy(const struct cluster *c);
bool leadership_clock_fits(void *cluster, uint64_t wall_s); /* replica_options.clock_fits */
/* Transfers leadership. Fails with ERR_NOT_LEADER, ERR_BUSY, or ERR_NOTFOUND without a target. */
enum err leadership_hand_over(struct cluster *c, const char *why);
/* False while the disk is full or stalled, or the store is unusable. */
bool leadership_stores_writes(const struct cluster *c);
void leadership_tick(struct cluster *c, uint64_t now_ms);
void leadership_leave(void *cluster);
bool leadership_has_left(const struct cluster *c);

/* -- retiring a removed member: retire.c -- */

struct retire {          /* our retirement, requested by another member */
    struct guest *guest; /* the requester; NULL: none in progress */
    uint64_t request, deadline_ms;
    bool asking; /* a core request is pending */
    size_t size;
    uint8_t membership[LIMIT_MEMBERSHIP];
};
enum err retire_request(struct cluster *c,
                        uint64_t raft_id,
                        struct bytes membership,
                        cluster_done_cb cb,
                        void *arg) MUST_USE;
void retire_frame(struct guest *g, const struct frame *f);
void retire_tick(struct cluster *c, uint64_t now_ms);
void retire_stop(struct cluster *c);
bool retire_in_progress(const struct cluster *c);

/* -- member status gossip: status.c -- */

struct status {
    uint64_t next_ms;
    uint32_t service; /* the service state in the last status sent */
    bool was_ok;
    uint64_t map_epoch;
    uint8_t map_digest[DIGEST_SIZE];
};
void status_tick(struct cluster *c, uint64_t now_ms);
void status_heard(struct cluster *c, struct peer *p, const struct frame *f);
/* Handles a status at our listener, and replies with ours if we cannot reach the sender. */
void status_frame(struct guest *g, const struct frame *f);
/* Calls on_change if the member map that clients receive has changed. Loop thread only. */
void status_check_map(struct cluster *c);
unsigned status_members(struct cluster *c, struct cluster_member *out, unsigned capacity);
/* Fills the fields of this member's entry that come from its store. Any thread. */
void status_read_store(const struct cluster *c, struct cluster_member *m);

/* -- the key exchange of links: links.c ------------------------------------------------------ */

void links_fill_status(struct cluster *c,
                       void *status); /* fills a PeerStatus from static storage */
void links_heard(struct peer *p, const void *status);
void links_fill_member(struct cluster *c, struct cluster_member *m);

/* -- who reaches whom: paths.c -- */

struct paths {
    uint64_t tick_ms;
    struct peer_paths own; /* only the progress of the log is used */
};
void paths_tick(struct cluster *c, uint64_t now_ms);
void paths_fill_status(struct cluster *c, void *status); /* from static storage */
void paths_heard(struct peer *p, const void *status);
/* What a live peer last reported about a member; zero if nothing. */
struct peer_path paths_reported(const struct peer *by, uint64_t raft_id);
bool paths_is_cut(const struct peer *p); /* either direction between us carries nothing */
void paths_fill_member(struct cluster *c, struct cluster_member *m);

/* -- two processes with one identity: duplicates.c, original.c -- */

/* Implements cluster_events.on_hello. ERR_EXISTS: the sender is a duplicate. ERR_BUSY: it may be
 * one. ERR_WRONG_STATE: this process has dialed itself. */
enum err duplicates_admit(struct cluster *c,
                          const void *hello,
                          const struct link *accepted,
                          char *why) MUST_USE;
/* The address of a duplicate of that member which this one is refusing, or NULL. */
const char *duplicates_refused(struct cluster *c, uint64_t raft_id);
void duplicates_heard(struct cluster *c, uint64_t raft_id, const char *address);
void duplicates_fill_member(struct cluster *c, struct cluster_member *m);

struct original {
    bool settled, has_our_key;
    uint64_t next_ms, seen_ms; /* seen_ms is 0 unless the original has answered */
    struct greeting greeting;
    struct link *link;
};
void original_sync(struct cluster *c); /* call after the directory has changed */
void original_tick(struct cluster *c, uint64_t now_ms);
void original_stop(struct cluster *c);

/* -- voter selection: membership.c -- */

struct membership {
    bool busy;
    uint64_t term, ready_index, next_ms;
    bool warned;
};
void membership_tick(struct cluster *c, uint64_t now_ms);
bool membership_is_settled(const struct cluster *c); /* Raft's servers match the members */

/* -- the cluster version: raise.c ---------------------------------------------------------- */

struct raising {
    bool busy;
    uint64_t next_ms;
};
void raise_tick(struct cluster *c, uint64_t now_ms);

/* -- this member's core capabilities: abilities.c -- */

struct abilities_state {
    bool busy;
    uint64_t next_ms;
};
void abilities_tick(struct cluster *c, uint64_t now_ms);

/* -- address changes: address.c -- */

struct moving {
    bool busy, warned;
    unsigned next_peer; /* next peer to receive the announcement */
    uint64_t next_ms;
    struct {
        uint64_t raft_id; /* 0 marks a free slot */
        char stored[LIMIT_ADDRESS], actual[LIMIT_ADDRESS];
    } overrides[LIMIT_MEMBERS];
};
void moving_tick(struct cluster *c, uint64_t now_ms); /* announces our own addresses */
/* Implements cluster_override_address on the loop. The address is already validated. */
enum err moving_set_override(struct cluster *c,
                             uint64_t raft_id,
                             const char *peer_address) MUST_USE;
/* Follows the address in a peer's latest hello, from the next tick on. */
void moving_heard(struct cluster *c, const struct peer *p);
void moving_apply_overrides(struct cluster *c, struct directory *rows); /* applies the overrides */

struct health_state {
    struct log_scrub log_scrub;
    struct compare compare;
    struct scrubbing scrubbing;
    struct turns turns;
    struct leadership leadership;
    struct retire retire;
    struct status status;
    struct paths paths;
    struct duplicates duplicates; /* of this member */
    struct original original;
    struct membership membership;
    struct raising raising;
    struct moving moving;
    struct abilities_state abilities;
};

#endif
