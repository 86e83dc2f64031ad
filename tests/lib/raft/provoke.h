/* SPDX-License-Identifier: Apache-2.0 */
/* Reproduces the faults of libraft 0.15 with real members on raft_uv and its files. Each scenario
 * forces the order of messages, disk writes and crashes that triggers the fault, once without the
 * workaround and once with it. Each run is a separate process, because some end in a libraft
 * assertion, a double free or Ringkeep's own fatal error. A run that misses the required order, or
 * whose disk stalls, is reported and repeated. Any other unexpected end fails the test. Requires a
 * program that can disable workarounds (tests/lib/raft/workaround_switch.h). */
#ifndef RINGKEEP_TESTS_LIB_RAFT_PROVOKE_H
#define RINGKEEP_TESTS_LIB_RAFT_PROVOKE_H

#include "tests/lib/raft/workaround_switch.h"
#include "tests/lib/raft/raft_net.h"

/* How a run ended. KEPT means that no harm was done, MISSED that the required order of events did
 * not occur, and BROKEN that the run ended unexpectedly. */
enum end {
    KEPT = 20,
    LOST,         /* acknowledged or visible data was lost */
    LEAKED,       /* heap memory leaked */
    FREED_IN_USE, /* memory was freed while in use */
    SWOLLEN,      /* unbounded memory growth */
    STUCK,        /* hangs without reporting it */
    CRASHED,      /* segmentation fault */
    MISSED,
    BROKEN,
    FATAL = RAFT_NET_FATAL,    /* the member stopped itself */
    REFUSED = RAFT_NET_REFUSED /* the member did not start */
};

struct fault {
    const char *name, *without; /* test names with the workaround, and without it */
    enum workaround workaround;
    enum end harm, saved; /* expected result without the workaround, and with it */
    enum end (*run)(void);
};

extern struct raft_net net; /* the current run's members */

/* Prints a line for each test; returns 0 if all ended as expected. */
int provoke_all(const struct fault *faults, size_t count);

/* These set up a run. `use_heap` installs a heap for libraft and may be NULL. Between the two
 * calls, the caller may set what raft_net_prepare leaves unset. The directory is removed however
 * the run ends. */
void provoke_prepare(unsigned members, void (*use_heap)(void));
void provoke_open(void);

/* These end the run as MISSED unless the condition holds now, or within PROVOKE_WAIT_MS. */
#define PROVOKE_WAIT_MS 10000u
#define need(reached) provoke_need(reached, "did not reach " #reached)
#define need_later(check)                                                                          \
    provoke_need(raft_net_until(&net, PROVOKE_WAIT_MS, check, NULL),                               \
                 "timed out waiting for " #check)
void provoke_need(bool reached, const char *reason);

#endif
