/* SPDX-License-Identifier: Apache-2.0 */
/* Counts durations, and prints them. */
#include "base/histogram.h"

#include <stdatomic.h>
#include <stdio.h>

#define BOUNDS (HISTOGRAM_BUCKETS - 1)
#define SAMPLE_SIZE 512u

static const uint64_t bounds_us[BOUNDS] = { 100,     250,     500,     1000,    2500,   5000,
                                            10000,   25000,   50000,   100000,  250000, 500000,
                                            1000000, 2500000, 5000000, 10000000 };

/* There is only one writer, so an atomic read-modify-write is unnecessary. */
static void add(_Atomic uint64_t *n, uint64_t more)
{
    atomic_store_explicit(n, *n + more, memory_order_relaxed);
}

void histogram_add(struct histogram *h, uint64_t ns, unsigned times)
{
    unsigned i = 0;
    while (i < BOUNDS && ns > bounds_us[i] * 1000) {
        i++;
    }
    add(&h->bucket[i], times);
    add(&h->sum_ns, ns * times);
}

uint64_t histogram_count(const struct histogram *h)
{
    uint64_t all = 0;
    for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++) {
        all += h->bucket[i];
    }
    return all;
}

static enum err put(struct buf *out, const char *text, int size, size_t limit)
{
    REQUIRE(size >= 0 && (size_t)size < SAMPLE_SIZE, ERR_TOO_LARGE);
    return buf_append(out, bytes_of(text, (size_t)size), limit);
}

/* _count is taken from the last bucket, so the two agree even if the writer is at work. */
enum err histogram_print(
    const struct histogram *h, const char *name, const char *labels, struct buf *out, size_t limit)
{
    char text[SAMPLE_SIZE];
    unsigned long long all = 0;
    for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++) {
        char bound[32] = "+Inf";
        if (i < BOUNDS) {
            (void)snprintf(bound, sizeof bound, "%g", (double)bounds_us[i] / 1e6);
        }
        all += h->bucket[i];
        const int size =
            snprintf(text, sizeof text, "%s_bucket{%s,le=\"%s\"} %llu\n", name, labels, bound, all);
        TRY(put(out, text, size, limit));
    }
    const int size = snprintf(text, sizeof text, "%s_sum{%s} %.15g\n%s_count{%s} %llu\n", name,
                              labels, (double)h->sum_ns / 1e9, name, labels, all);
    return put(out, text, size, limit);
}
