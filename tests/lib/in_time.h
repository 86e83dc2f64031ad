/* SPDX-License-Identifier: Apache-2.0 */
/* For a Criterion test which shows that the code does not wait. A wait of the code is in every
 * try; a moment in which the machine stood still is not. So a late try is made anew, and the
 * test fails when all IN_TIME_ATTEMPTS were late:
 *
 *     struct in_time t = { .limit_ms = 500 };
 *     do {
 *         set up; in_time_start(&t); what must not wait; in_time_stop(&t); clear away
 *     } while (in_time_again(&t));
 */
#ifndef RINGKEEP_TESTS_LIB_IN_TIME_H
#define RINGKEEP_TESTS_LIB_IN_TIME_H

#include <stdbool.h>
#include <stdint.h>

#define IN_TIME_ATTEMPTS 4u

struct in_time {
    uint64_t limit_ms; /* for each span from a start to its stop */
    uint64_t started_ms, longest_ms;
    unsigned attempts;
};

void in_time_start(struct in_time *t);
/* Returns the milliseconds since the start. */
uint64_t in_time_stop(struct in_time *t);
bool in_time_again(struct in_time *t);

#endif
