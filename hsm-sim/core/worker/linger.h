/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether an idle worker polls briefly before it sleeps. An application that makes
 * sequential calls sends the next one sooner than a processor can sleep and wake. Polling does not
 * help concurrent calls, which share wakeups, or infrequent ones, and it does harm while other
 * processes need the processor. Times are in ns of the monotonic clock. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_LINGER_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_LINGER_H

#include <stdbool.h>
#include <stdint.h>

/* The polling state. Initialize it to zero. */
struct lingering {
    unsigned calls;         /* requests since the worker was last idle */
    bool soon;              /* the first of those arrived within the polling time */
    uint64_t idle_ns;       /* start of the current or last idle period */
    uint64_t crowded_ns;    /* no polling until then, because others need the processor */
    uint64_t polled_ns;     /* the last round of polling */
    unsigned interruptions; /* of this idle period, by other processes */
    unsigned contention;    /* a score that rises while idle periods are interrupted repeatedly */
    uint64_t pause_ns;      /* length of the last suspension if that score caused it, or else 0 */
    uint64_t handle;        /* the login of the last request */
    unsigned others;        /* nonzero if a recent request had another */
};

void linger_note_login(struct lingering *l, uint64_t handle);
void linger_count(struct lingering *l, unsigned calls, uint64_t now_ns);
/* Call when the work is done. True: poll while linger_on returns true, then sleep. */
bool linger_begin(struct lingering *l, uint64_t now_ns);
bool linger_on(struct lingering *l, uint64_t now_ns);
/* Whether polling is suspended because many processes run briefly in turn, as callers do. */
bool linger_is_contended(const struct lingering *l, uint64_t now_ns);

#endif
