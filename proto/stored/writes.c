/* SPDX-License-Identifier: Apache-2.0 */
/* Sorts the steps of a plan into the order of their writes. */
#include "proto/stored/writes.h"

#include <stdlib.h>

void copy_writes_drop(struct copy_writes *w)
{
    free(w->at);
    *w = (struct copy_writes){ 0 };
}

static enum copy_stage stage_of(const struct copy_step *s)
{
    switch ((unsigned)s->action) {
        case COPY_STORE: return inventory_is_key(s->item) ? COPY_STAGE_KEYS : COPY_STAGE_COMPANIONS;
        case COPY_RENAME: return COPY_STAGE_RENAMED;
        case COPY_RESTRICT: return COPY_STAGE_RESTRICTIONS;
        default:
            if (s->item->kind == STORED_KMIP_STATE && s->own == NULL) {
                return COPY_STAGE_KMIP_STATES;
            }
            return COPY_STAGE_RECORDS;
    }
}

static const struct inventory_item *head_of(const struct copy_plan *p, const struct copy_step *s)
{
    if (s->subject != NULL) {
        return s->subject->head;
    }
    if (s->from_target) {
        return inventory_find(p->source, s->item->id)->head;
    }
    return s->item->head;
}

/* A certificate without a key may be in the chain of one, so it comes first. */
static int write_order(const void *a, const void *b)
{
    const struct copy_write *x = a, *y = b;
    const bool x_first = x->head->kind == STORED_CERTIFICATE;
    const bool y_first = y->head->kind == STORED_CERTIFICATE;
    if (x_first != y_first) {
        return x_first ? -1 : 1;
    }
    if (x->head != y->head) {
        return x->head < y->head ? -1 : 1;
    }
    if (x->stage != y->stage) {
        return x->stage < y->stage ? -1 : 1;
    }
    return (x->step > y->step) - (x->step < y->step);
}

enum err copy_writes_make(const struct copy_plan *p, struct copy_writes *out)
{
    out->count = 0;
    out->at = calloc(p->steps.size / sizeof(struct copy_step) + 1, sizeof *out->at);
    REQUIRE(out->at != NULL, ERR_NOMEM);
    COPY_EACH_STEP (p, s) {
        if (s->action != COPY_REPORT) {
            out->at[out->count++] = (struct copy_write){ s, head_of(p, s), stage_of(s) };
        }
    }
    qsort(out->at, out->count, sizeof *out->at, write_order);
    return ERR_OK;
}

size_t copy_writes_key_end(const struct copy_writes *w, size_t first)
{
    size_t end = first;
    while (end < w->count && w->at[end].head == w->at[first].head) {
        end++;
    }
    return end;
}

bool copy_step_needs_marker(const struct copy_step *s)
{
    return s->action == COPY_MERGE && s->item->kind == STORED_KEY_STATE && s->own == NULL &&
           s->marker == 0 && !copy_step_is_refused(s) &&
           (s->alias == NULL || s->alias->kind != COPY_AS_FORMER);
}
