/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the table of waiting requests, and wipes each entry when it ends. */
#include "hsm-sim/core/worker/pending.h"

struct pending *pending_add(struct pending_table *t, const struct core_request *request)
{
    if (t->count == PENDING) {
        return NULL;
    }
    struct pending *p = t->entry;
    while (p->used) {
        p++;
    }
    if (request->exchange != NULL) {
        p->exchange = *request->exchange;
    }
    p->used = true;
    t->count++;
    return p;
}

struct pending *pending_find(struct pending_table *t, uint64_t sequence)
{
    for (unsigned i = 0; i < PENDING; i++) {
        if (t->entry[i].used && t->entry[i].sequence == sequence) {
            return &t->entry[i];
        }
    }
    return NULL;
}

void pending_end(struct pending_table *t, struct pending *p)
{
    buf_drop(&p->withheld);
    bytes_wipe(p, sizeof *p);
    t->count--;
}

void pending_end_all(struct pending_table *t)
{
    for (unsigned i = 0; i < PENDING; i++) {
        if (t->entry[i].used) {
            pending_end(t, &t->entry[i]);
        }
    }
}
