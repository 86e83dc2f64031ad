/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a Criterion test show that code does not block. A wait in the code delays every attempt, but
 * a stall of the machine does not. So a slow attempt is reported and repeated, and the test fails
 * only if all IN_TIME_ATTEMPTS are slow:
 *
 *     struct in_time t = { .limit_ms = 500 };
 *     do {
 *         set up; in_time_start(&t); code under test; in_time_stop(&t); clean up
 *     } while (in_time_again(&t)); */
#ifndef RINGKEEP_TESTS_LIB_IN_TIME_H
#define RINGKEEP_TESTS_LIB_IN_TIME_H

#include <stdbool.h>
#include <stdint.h>

#define IN_TIME_ATTEMPTS 4u

struct in_time {
    uint64_t limit_ms; /* applies to each span between a start and its stop */
    uint64_t started_ms, longest_ms;
    unsigned attempts;
};

void in_time_start(struct in_time *t);
/* Returns the milliseconds since the start. */
uint64_t in_time_stop(struct in_time *t);
bool in_time_again(struct in_time *t);

#endif
