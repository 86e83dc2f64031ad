/* SPDX-License-Identifier: Apache-2.0 */
/* Tests for timing side channels (attacks 33, 35, 43, 49), measured in nanoseconds of thread CPU
 * time. Each measurement has a positive control with a planted leak that must be detected. Each
 * gets three attempts, doubling the samples every time: a shared machine can be sixty times noisier
 * than a quiet one, but a real leak stands out with more samples. Every retry is reported. Results
 * are printed as "ok NAME" or "not ok NAME", and 0 means success. Single-threaded.
 *
 * The oracle tests in tests/standalone measure CPU time for two input classes in random order,
 * drop the slowest 5%, and fail if Welch's |t| reaches 4.5. Prepare both classes with the same
 * instructions and addresses, since a branch can shift timing by 30 ns. Nonces are recovered
 * from signatures with the known key. */
#ifndef RINGKEEP_TESTS_LIB_TIMING_H
#define RINGKEEP_TESTS_LIB_TIMING_H

#include <stdbool.h>
#include <stddef.h>

#define TIMING_BOUND 4.5 /* a larger Welch's |t| indicates a leak */
#define TIMING_ATTEMPTS 3u
/* Total samples per class over all attempts, given the number in the first. */
#define TIMING_ALL_SAMPLES(first) ((first) * ((1u << TIMING_ATTEMPTS) - 1))

double timing_now_ns(void);
/* Burns a measurable amount of time, to plant a leak. */
void timing_spin(unsigned steps);

/* Times two input classes in random order, with `samples` of each in the first attempt. Computes
 * Welch's t after discarding the slowest 5% of each class. */
struct timing_case {
    const char *name;
    void (*prepare)(unsigned class); /* untimed: prepares the next input, of class 0 or 1 */
    void (*run)(void);               /* timed */
    void (*evaluate)(void);          /* untimed, may be NULL: exits on a wrong result */
    bool leaks;                      /* a positive control: must be detected */
};
int timing_check(const struct timing_case *c, size_t samples);

/* Returns Pearson's r of x and t, ignoring the slowest 5%. Does not reorder its input. */
double timing_correlation(const double *x, const double *t, size_t n);

#endif
