/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the parts of the rollover task. */
#ifndef RINGKEEP_APPLIANCE_ROLLOVER_INTERNAL_H
#define RINGKEEP_APPLIANCE_ROLLOVER_INTERNAL_H

#include <sys/queue.h>

#include "appliance/rollover/rollover.h"
#include "appliance/task/task.h"

/* The time within which every worker has fetched the key manager's current keys. */
#define ROLLOVER_WORKERS_MS (LIMIT_KEY_CHECK_MS + 100u)
#define ROLLOVER_PAUSE_MS 2000u                    /* delay after a failure */
#define ROLLOVER_ROWS ((size_t)2 * LIMIT_KEYRINGS) /* live and soft-deleted keyrings */
#define ROLLOVER_BUCKETS (ROLLOVER_ROWS / 8)

struct rollover_phases {
    bool asking, proposing, lacks_key, has_next;
    uint32_t generation, phase; /* the values last sent to the core */
    uint64_t ask_ms, propose_ms, fetch_ms, start_ms, held_ms;
    unsigned donor;
    uint8_t next[ID_SIZE], confirmation[ROLLOVER_CONFIRMATION];
};

struct rollover_queue {
    size_t count, next;
    unsigned running;
    uint8_t id[ROLLOVER_ROWS][ID_SIZE];
};

/* One pass over a keyring's objects. */
struct rollover_pass {
    struct rollover *s;
    TAILQ_ENTRY(rollover_pass) in_order;
    LIST_ENTRY(rollover_pass) in_bucket;
    uint8_t keyring_id[ID_SIZE], cursor[ID_SIZE], first[ID_SIZE];
    uint64_t handle;     /* core session handle; 0 until it is open */
    uint64_t deleted;    /* number of the next deleted object; they precede the others */
    uint64_t expires_ms; /* paused until then; a finished pass blocks a new one */
    unsigned running;
    bool used, owns_handle, public_only, wrapped, done;
    bool failed;  /* a batch failed, so the pass must be repeated */
    bool damaged; /* the core could not open an object */
};

struct rollover {
    struct appliance *a;
    struct task task;
    uv_timer_t timer;
    unsigned held; /* references: the timer and each pending call */
    bool closing, leads;
    /* Valid only during a round. */
    const struct store_view *view;
    const struct Ringkeep__ClusterRow *cluster;
    /* `current` is the store's SMK id at `index`; `usable` is the next, once workers have it. */
    uint64_t index, serves_ms, changed_ms;
    uint8_t current[ID_SIZE], usable[ID_SIZE];
    bool rolled; /* the cluster has replaced an SMK */
    struct rollover_phases phases;
    uint64_t pause_until_ms; /* 0 unless the switch is near */
    unsigned commands;       /* administrative commands in progress that the switch would disturb */
    struct rollover_queue census, records;
    TAILQ_HEAD(, rollover_pass) order;                   /* owns the passes; the first runs next */
    LIST_HEAD(, rollover_pass) bucket[ROLLOVER_BUCKETS]; /* the same passes by keyring id */
    size_t passes;                                       /* at most ROLLOVER_ROWS */
    unsigned window; /* batches that may be under way, beyond the first */
    unsigned batches, since_mark, calls, opening;
    unsigned burst;               /* batches begun since none was under way */
    uint64_t burst_ms, rested_ms; /* the start of that burst, and the end of the last pause */
    uint64_t busy_until_ms;
    bool clients_busy;
    uint64_t batch_ms, mark_index, next_mark_index, mark_ms;
    struct rollover_progress progress;
    double rate; /* objects per second */
    uint64_t survey_ms, surveyed_ms, error_ms;
    enum err error;
};

static inline uint64_t rollover_now(const struct rollover *s)
{
    return clock_mono_ms(s->a->clock);
}

/* calls.c. On ERR_OK, cb runs once and must call rollover_resumes first. If that returns false,
 * the daemon is stopping and s may be gone. */
enum err rollover_ask(struct rollover *s,
                      const struct core_request *q,
                      core_reply_cb cb,
                      void *arg) MUST_USE;
enum err rollover_send(
    struct rollover *s, unsigned field, const void *m, replica_outcome_cb cb, void *arg) MUST_USE;
bool rollover_resumes(struct rollover *s) MUST_USE;
void rollover_soon(struct rollover *s, uint64_t delay_ms);
/* Records an unexpected failure for `status`. Returns the call's error, or else the outcome's. */
enum err rollover_note(struct rollover *s, enum err e, const struct outcome *outcome);

/* passes.c. Adding returns NULL if another pass covers the keyring or the table is full. */
struct rollover_pass *rollover_pass_add(struct rollover *s,
                                        const uint8_t keyring_id[ID_SIZE],
                                        bool public_only);
/* Returns a pass that can continue, or NULL. Frees passes that have ended. */
struct rollover_pass *rollover_pass_next(struct rollover *s);
void rollover_pass_prefer(struct rollover_pass *p);
/* Once a pass is done and has no call pending, ends it, or restarts it if a batch failed. */
void rollover_pass_update(struct rollover_pass *p);
void rollover_passes_free(struct rollover *s);

/* pause.c */
void rollover_pause_round(struct rollover *s);
/* Whether this member may confirm the next SMK without disturbing a command or a join. */
bool rollover_pause_is_quiet(const struct rollover *s);

void rollover_phases_round(struct rollover *s);
void rollover_records_consider(struct rollover *s, const struct Ringkeep__KeyringRow *k);
void rollover_records_round(struct rollover *s);
void rollover_objects_consider(struct rollover *s, const struct Ringkeep__KeyringRow *k);
void rollover_objects_round(struct rollover *s);
void rollover_progress_add(struct rollover_progress *p,
                           const struct Ringkeep__ClusterRow *c,
                           const struct Ringkeep__KeyringRow *k);

#endif
