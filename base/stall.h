/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether this member's disk has stalled (docs/internals/replication.md 23). Any thread may
 * block on a disk, even an event loop that reads a mapped page, so the timer has its own thread.
 * Work ages only while it uses almost no processor time, and only while the timer runs too: neither
 * a long computation nor a frozen process is a stall. A process has one timer. Thread-safe; no
 * function waits for the disk. */
#ifndef RINGKEEP_BASE_STALL_H
#define RINGKEEP_BASE_STALL_H

#include <stdbool.h>

#include "base/err.h"

#define LIMIT_DISK_LATE_MS 2500u   /* work that waits longer has stalled */
#define LIMIT_STALL_NOTED_MS 5000u /* a stall this long enters the history of repairs */
#define STALL_TICK_MS 250u

/* If several have stalled, the first is reported. A loop may only be waiting for another. */
enum stall_source {
    STALL_NONE,
    STALL_LOG,
    STALL_STORE,
    STALL_AUDIT,
    STALL_HISTORY,
    STALL_CONSENSUS,
    STALL_SERVING,
    STALL_SOURCES
};

/* The calling thread starts a piece of work, which ends the source's previous one. */
void stall_begin(enum stall_source source);
void stall_end(enum stall_source source);
/* For asynchronous work, whose owner knows whether it is older than LIMIT_DISK_LATE_MS. */
void stall_report(enum stall_source source, bool late);

/* Starts the timer. Until then nothing counts as stalled, and nothing is recorded. */
enum err stall_watch(void) MUST_USE;
/* Lets STALL_TICK_MS pass. Called by the timer's thread, or by a test that has none. */
void stall_tick(void);
enum stall_source stall_now(void);
/* Adds a stall that has ended to the history of repairs, in the background. The timer does this for
 * its own sources. */
void stall_record(const char *cause);

#endif
