/* SPDX-License-Identifier: Apache-2.0 */
/* Do times tell secrets (attacks 33, 35, 43, 49)? Nanoseconds of this thread's processor
 * time. Each measure has a twin with a planted leak that must be seen, else it is worth
 * nothing; each has three tries, each of twice the samples: a machine that others use is
 * noisy (seen: a deviation sixty times that of a quiet one), a leak grows out of the noise.
 * Results are printed as "ok NAME" or "not ok NAME"; 0 is good. One thread. */
#ifndef RINGKEEP_TESTS_LIB_TIMING_H
#define RINGKEEP_TESTS_LIB_TIMING_H

#include <stdbool.h>
#include <stddef.h>

#define TIMING_BOUND 4.5 /* of |t| */
#define TIMING_ATTEMPTS 3u

double timing_now_ns(void);
/* Some work whose time everybody can see: what is planted. */
void timing_spin(unsigned steps);

/* Two classes in random order, `samples` of each in the first try; Welch's t of their
 * times, the slowest twentieth of each cut off. */
struct timing_case {
    const char *name;
    void (*prepare)(unsigned class); /* off the clock: the next input, of class 0 or 1 */
    void (*run)(void);               /* on the clock */
    void (*evaluate)(void);          /* off the clock, may be NULL: ends the program if wrong */
    bool leaks;                      /* a twin: must be seen */
};
int timing_check(const struct timing_case *c, size_t samples);

/* Pearson's r of x and t, without the slowest twentieth. Reorders nothing. */
double timing_correlation(const double *x, const double *t, size_t n);

#endif
