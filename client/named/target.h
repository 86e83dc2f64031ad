/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a copy, which supply and carry out its plan (proto/stored/plan.h). */
#ifndef RINGKEEP_CLIENT_NAMED_TARGET_H
#define RINGKEEP_CLIENT_NAMED_TARGET_H

#include "client/named/copy.h"
#include "proto/stored/plan.h"

/* -- target.c -- */
/* Fills the plan's empty target inventory as far as needed, and makes the plan. */
enum err named_plan(struct named_copy *x, struct copy_plan *p) MUST_USE;

/* -- copy.c -- */
/* Stores the marker for a named key that will have this record, and arrives in single writes. */
enum err named_marker_put(const struct record_store *s,
                          struct ringkeep_record *record,
                          struct bytes value) MUST_USE;

/* -- copy_purged.c -- */
/* Reports the selected keys that the target has purged, and deselects them if x->purged says so. */
enum err named_check_purged(struct named_copy *x, struct inventory *v) MUST_USE;

/* -- copy_write.c -- */
/* With `again`, it leaves out the objects that the target has. ERR_CONFLICT: plan again. */
enum err named_write_plan(struct named_copy *x, struct copy_plan *p, bool again) MUST_USE;

/* -- proof.c -- */
/* Has the cores apply both keys to x->challenge, and sets each item's proof from the result, which
 * shows whether the keys are equal and reveals neither. If a core refuses, for example because a
 * key needs an authorization, the incoming item is marked UNPROVABLE. */
enum err named_prove(struct named_copy *x,
                     struct inventory_item *incoming,
                     struct inventory_item *own) MUST_USE;

bool named_take_blob(void *blob, const struct ringkeep_object *o); /* appends to a struct buf */

/* -- copy_report.c -- */
void named_report(struct named_copy *x, bool problem, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void named_report_step(struct named_copy *x, const struct copy_step *s);

#endif
