/* SPDX-License-Identifier: Apache-2.0 */
/* Joins the ranges that retention has deleted from audit logs. */
#include "cli/audit/deleted.h"

#include <stdlib.h>

#define RANGES_MAX 1000000u

enum err audit_deleted_note(struct buf *ranges, struct bytes line)
{
    struct audit_deletion d;
    if (!audit_deletion_read(line, &d)) {
        return ERR_OK;
    }
    return buf_append(ranges, bytes_of(d.range, d.count * sizeof d.range[0]),
                      RANGES_MAX * sizeof d.range[0]);
}

static int by_first(const void *a, const void *b)
{
    const struct audit_range *x = a, *y = b;
    return (x->first > y->first) - (x->first < y->first);
}

struct audit_range audit_deleted_of(struct buf *ranges, const uint8_t log[ID_SIZE], uint64_t *gap)
{
    struct audit_range *all = (void *)ranges->data, joined = { .last = 0 };
    const size_t count = ranges->size / sizeof *all;
    *gap = 0;
    if (count > 1) {
        qsort(all, count, sizeof *all, by_first);
    }
    for (size_t i = 0; i < count; i++) {
        if (!id_equal(all[i].log, log) || all[i].last < all[i].first) {
            continue;
        }
        if (joined.last == 0) {
            joined = all[i];
        } else if (all[i].first > joined.last + 1) {
            *gap = all[i].first - 1;
            joined = all[i];
        } else if (all[i].last > joined.last) {
            joined.last = all[i].last;
        }
    }
    return joined;
}
