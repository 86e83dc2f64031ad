/* SPDX-License-Identifier: Apache-2.0 */
/* A histogram of durations. Members and gateways have the same buckets, so that they can be
 * compared. One thread writes, and any thread may read. Start with { 0 }. */
#ifndef RINGKEEP_BASE_HISTOGRAM_H
#define RINGKEEP_BASE_HISTOGRAM_H

#include "base/bytes.h"

#define HISTOGRAM_BUCKETS 17u /* the last is unbounded */

struct histogram {
    _Atomic uint64_t bucket[HISTOGRAM_BUCKETS], sum_ns;
};

void histogram_add(struct histogram *h, uint64_t ns, unsigned times);
uint64_t histogram_count(const struct histogram *h);
/* Appends the samples in Prometheus's text format. `labels` has no braces, and is not empty. */
enum err histogram_print(const struct histogram *h,
                         const char *name,
                         const char *labels,
                         struct buf *out,
                         size_t limit) MUST_USE;

#endif
