/* SPDX-License-Identifier: Apache-2.0 */
/* Faults of libraft 0.15 provoked for real: members over raft_uv and its files whose
 * messages, disks and deaths come in the one order that hurts, once without a fence and
 * once with it. Each run is a process of its own, since some end by libraft's assertion, by
 * a double free, or by our own last word. A run that missed its order (a slow machine) is
 * done again. For programs that can take fences out (tests/lib/raft/workaround_switch.h). */
#ifndef RINGKEEP_TESTS_LIB_RAFT_PROVOKE_H
#define RINGKEEP_TESTS_LIB_RAFT_PROVOKE_H

#include "tests/lib/raft/workaround_switch.h"
#include "tests/lib/raft/raft_net.h"

/* How a run ended; BROKEN: otherwise than foreseen. */
enum end {
    KEPT = 20,
    LOST,         /* what was acknowledged or shown */
    LEAKED,       /* bytes of the heap */
    FREED_IN_USE, /* memory */
    SWOLLEN,      /* memory without a bound */
    STUCK,        /* for ever, and nobody is told */
    CRASHED,      /* by a memory fault */
    MISSED,
    BROKEN,
    FATAL = RAFT_NET_FATAL,    /* the member ended itself */
    REFUSED = RAFT_NET_REFUSED /* the member did not start */
};

struct fault {
    const char *name, *without; /* the tests with the fence, and without it */
    enum workaround workaround;
    enum end harm, saved; /* without it, and with it */
    enum end (*run)(void);
};

extern struct raft_net net; /* of this run */

/* Prints a line for each test; 0: all ended as they should. */
int provoke_all(const struct fault *faults, size_t count);

/* For a run. `use_heap` gives libraft a heap; may be NULL. In between the caller may set
 * what raft_net_prepare leaves open. The folder is removed when the run has ended, however
 * it does. */
void provoke_prepare(unsigned members, void (*use_heap)(void));
void provoke_open(void);
void need(bool reached); /* else the order was missed */
void need_later(raft_net_check_cb check);

#endif
