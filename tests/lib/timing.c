/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/timing.h"

#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/crypt/crypt.h"
#include "tests/lib/retried.h"

struct moments {
    double mean, variance;
    size_t n;
};

double timing_now_ns(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

void timing_spin(unsigned steps)
{
    volatile unsigned work = 0;
    for (unsigned i = 0; i < steps; i++) {
        work = work + i;
    }
}

static double *alloc_samples(size_t n)
{
    double *t = calloc(n, sizeof *t);
    if (t == NULL) {
        abort();
    }
    return t;
}

static int ascending(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static struct moments moments_of(double *t, size_t samples)
{
    struct moments m = { .n = samples - samples / 20 };
    qsort(t, samples, sizeof *t, ascending);
    for (size_t i = 0; i < m.n; i++) {
        m.mean += t[i] / (double)m.n;
    }
    for (size_t i = 0; i < m.n; i++) {
        m.variance += (t[i] - m.mean) * (t[i] - m.mean) / (double)(m.n - 1);
    }
    return m;
}

static double welch(const struct timing_case *c, double *times[2], size_t samples)
{
    size_t n[2] = { 0, 0 };
    while (n[0] < samples || n[1] < samples) {
        uint8_t coin;
        (void)!crypt_random(&coin, 1);
        const unsigned class = n[coin & 1] < samples ? coin & 1 : !(coin & 1);
        c->prepare(class);
        const double start = timing_now_ns();
        c->run();
        times[class][n[class]++] = timing_now_ns() - start;
        if (c->evaluate != NULL) {
            c->evaluate();
        }
    }
    const struct moments a = moments_of(times[0], samples), b = moments_of(times[1], samples);
    printf("# %s: %.0f and %.0f ns, deviation %.0f;", c->name, a.mean, b.mean, sqrt(b.variance));
    return (a.mean - b.mean) / sqrt(a.variance / (double)a.n + b.variance / (double)b.n);
}

static bool measure(const struct timing_case *c, size_t samples)
{
    double *times[2] = { alloc_samples(samples), alloc_samples(samples) };
    const double t = fabs(welch(c, times, samples));
    printf(" |t| = %.2f over 2 x %zu\n", t, samples);
    free(times[0]);
    free(times[1]);
    return c->leaks ? t > TIMING_BOUND : t < TIMING_BOUND;
}

int timing_check(const struct timing_case *c, size_t samples)
{
    bool good = false;
    for (unsigned i = 0; i < TIMING_ATTEMPTS && !good; i++) {
        retried_if(i > 0, "%s: |t| was %s the limit", c->name, c->leaks ? "below" : "above");
        good = measure(c, samples << i);
    }
    printf("%s %s\n", good ? "ok" : "not ok", c->name);
    (void)fflush(stdout);
    return good ? 0 : 1;
}

double timing_correlation(const double *x, const double *t, size_t n)
{
    double *sorted = alloc_samples(n), mx = 0, mt = 0, xx = 0, tt = 0, xt = 0;
    size_t kept = 0;
    memcpy(sorted, t, n * sizeof *t);
    qsort(sorted, n, sizeof *sorted, ascending);
    const double cutoff = sorted[n - 1 - n / 20];
    free(sorted);
    for (size_t i = 0; i < n; i++) {
        const bool keep = t[i] <= cutoff;
        kept += keep;
        mx += keep ? x[i] : 0;
        mt += keep ? t[i] : 0;
    }
    mx /= (double)kept;
    mt /= (double)kept;
    for (size_t i = 0; i < n; i++) {
        if (t[i] <= cutoff) {
            xx += (x[i] - mx) * (x[i] - mx);
            tt += (t[i] - mt) * (t[i] - mt);
            xt += (x[i] - mx) * (t[i] - mt);
        }
    }
    return xt / sqrt(xx * tt);
}
