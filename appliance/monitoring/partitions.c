/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the metrics for each partition's usage and limits. */
#include <stdio.h>

#include "appliance/monitoring/internal.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

enum figure { USED, SIZE, RATE, OPERATIONS };
struct writer {
    const struct appliance *a;
    const char *name;
    enum figure figure;
    struct buf *out;
};

static enum err put_one(void *arg, struct bytes key, const Ringkeep__KeyringRow *row)
{
    const struct writer *x = arg;
    char labels[MONITORING_LABEL + 16], text[MONITORING_LABEL];
    (void)key;
    if (x->figure == RATE && !row->has_rate) {
        return ERR_OK;
    }
    const uint64_t value[] = { row->used, row->quota, row->rate,
                               rates_count(&x->a->rates, row->order) };
    monitoring_label(row->label, text);
    (void)snprintf(labels, sizeof labels, "partition=\"%s\"", text);
    return monitoring_sample(x->out, x->name, labels, (double)value[x->figure]);
}

/* A damaged store must not suppress the metrics that report it. */
static enum err put_all(struct writer *x)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (store_view_open(x->a->store, &view) != ERR_OK) {
        return ERR_OK;
    }
    const enum err e = query_each_partition(view, bytes_of(NULL, 0), put_one, x);
    if (e == ERR_CORRUPT) {
        return ERR_OK;
    }
    return e;
}

#define WRITER(word, figure)                                                                       \
    enum err monitoring_series_partition_##word(const struct monitoring *w,                        \
                                                const struct monitoring_snapshot *f,               \
                                                const char *name, struct buf *out)                 \
    {                                                                                              \
        (void)f;                                                                                   \
        return put_all(&(struct writer){ w->a, name, figure, out });                               \
    }
WRITER(used, USED)
WRITER(size, SIZE)
WRITER(rate, RATE)
WRITER(operations, OPERATIONS)
