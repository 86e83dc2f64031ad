/* SPDX-License-Identifier: Apache-2.0 */
/* The stall timer. Watched threads only write atomics, and the timer's thread owns the rest. */
#include "base/stall.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/executor_thread.h"
#include "base/log.h"
#include "base/repair.h"
#include "base/string_copy.h"

#define NS_PER_MS 1000000u
#define COMPUTING_NS (STALL_TICK_MS * NS_PER_MS / 100u) /* per tick; a thread with less waits */

struct source {
    _Atomic uint64_t begun; /* counts the pieces of work */
    _Atomic clockid_t processor;
    atomic_bool busy, reported;
    uint64_t seen, processor_ns, age_ms; /* as of the last tick */
};

static struct {
    struct source source[STALL_SOURCES];
    _Atomic enum stall_source now;
    atomic_bool watching;
    enum stall_source first; /* of the current stall */
    uint64_t lasted_ms;
} state;

static const char *const names[STALL_SOURCES] = {
    [STALL_LOG] = "a write of the Raft log or a snapshot",
    [STALL_STORE] = "an update of the store or of raft/past",
    [STALL_AUDIT] = "a write of the audit files",
    [STALL_HISTORY] = "a write of the history of repairs",
    [STALL_CONSENSUS] = "a file of the consensus loop (term, vote or store)",
    [STALL_SERVING] = "a file of the client loop (store or certificates)",
};

void stall_begin(enum stall_source source)
{
    struct source *s = &state.source[source];
    clockid_t processor = CLOCK_THREAD_CPUTIME_ID;
    (void)pthread_getcpuclockid(pthread_self(), &processor);
    atomic_store(&s->processor, processor);
    atomic_fetch_add(&s->begun, 1u);
    atomic_store(&s->busy, true);
}

void stall_end(enum stall_source source)
{
    atomic_store(&state.source[source].busy, false);
}

void stall_report(enum stall_source source, bool late)
{
    atomic_store(&state.source[source].reported, late);
}

enum stall_source stall_now(void)
{
    return atomic_load(&state.now);
}

/* -- recording -- */

static void *note(void *cause)
{
    repair_note(REPAIR_STALL, "%s", (const char *)cause);
    free(cause);
    return NULL;
}

void stall_record(const char *cause)
{
    pthread_t thread;
    if (!atomic_load(&state.watching)) {
        return;
    }
    char *copy = string_copy(cause, strlen(cause));
    if (copy == NULL || thread_start(&thread, note, copy) != 0) {
        log_warn("cannot record a stalled disk: %s", cause);
        free(copy);
        return;
    }
    (void)pthread_detach(thread);
}

/* -- the timer -- */

static bool is_late(struct source *s)
{
    struct timespec used = { 0 };
    if (!atomic_load(&s->busy)) {
        return atomic_load(&s->reported);
    }
    const uint64_t begun = atomic_load(&s->begun);
    (void)clock_gettime(atomic_load(&s->processor), &used);
    const uint64_t used_ns = (uint64_t)used.tv_sec * 1000u * NS_PER_MS + (uint64_t)used.tv_nsec;
    if (begun != s->seen) {
        s->age_ms = 0;
    } else if (used_ns - s->processor_ns < COMPUTING_NS) {
        s->age_ms += STALL_TICK_MS;
    }
    s->seen = begun;
    s->processor_ns = used_ns;
    return s->age_ms >= LIMIT_DISK_LATE_MS;
}

/* Recording a stall of the history itself would cause the next one. */
static void end_stall(void)
{
    char cause[REPAIR_CAUSE];
    (void)snprintf(cause, sizeof cause, "%s waited %llu s for the disk", names[state.first],
                   (unsigned long long)(state.lasted_ms / 1000));
    log_info("the disk responds again: %s", cause);
    if (state.lasted_ms >= LIMIT_STALL_NOTED_MS && state.first != STALL_HISTORY) {
        stall_record(cause);
    }
}

void stall_tick(void)
{
    enum stall_source now = STALL_NONE;
    for (unsigned i = STALL_SOURCES - 1; i > STALL_NONE; i--) {
        if (is_late(&state.source[i])) {
            now = (enum stall_source)i;
        }
    }
    const enum stall_source before = atomic_exchange(&state.now, now);
    if (before == STALL_NONE && now != STALL_NONE) {
        state.first = now;
        state.lasted_ms = LIMIT_DISK_LATE_MS;
        log_warn("the disk is not responding: %s has stalled", names[now]);
    } else if (now != STALL_NONE) {
        state.lasted_ms += STALL_TICK_MS;
    } else if (before != STALL_NONE) {
        end_stall();
    }
}

static void *run(void *arg)
{
    const struct timespec tick = { .tv_nsec = (long)STALL_TICK_MS * NS_PER_MS };
    (void)pthread_setname_np(pthread_self(), "stall timer");
    while (atomic_load(&state.watching)) {
        (void)nanosleep(&tick, NULL);
        stall_tick();
    }
    return arg;
}

enum err stall_watch(void)
{
    pthread_t thread;
    atomic_store(&state.watching, true);
    REQUIRE(thread_start(&thread, run, NULL) == 0, ERR_NOMEM);
    (void)pthread_detach(thread);
    return ERR_OK;
}
