/* SPDX-License-Identifier: Apache-2.0 */
/* Groups the writing steps of a plan by key, so that each key can arrive in one command. Within a
 * key, the order is also safe for single writes: what restricts or accompanies a key comes before
 * it, and the record of a named key follows its versions. No I/O. */
#ifndef RINGKEEP_PROTO_STORED_WRITES_H
#define RINGKEEP_PROTO_STORED_WRITES_H

#include "proto/stored/plan.h"

enum copy_stage {
    COPY_STAGE_KMIP_STATES,
    COPY_STAGE_COMPANIONS,
    COPY_STAGE_KEYS,
    COPY_STAGE_RENAMED,
    COPY_STAGE_RESTRICTIONS,
    COPY_STAGE_RECORDS
};
struct copy_write {
    struct copy_step *step;
    const struct inventory_item *head; /* of the incoming key */
    enum copy_stage stage;
};
struct copy_writes {
    struct copy_write *at; /* owned; the steps remain the plan's */
    size_t count;
};
void copy_writes_drop(struct copy_writes *w);
#define COPY_WRITES_SCOPED __attribute__((cleanup(copy_writes_drop))) struct copy_writes

enum err copy_writes_make(const struct copy_plan *p, struct copy_writes *out) MUST_USE;
/* The index after the last write of the key that the write `first` belongs to. */
size_t copy_writes_key_end(const struct copy_writes *w, size_t first);
/* Whether the step gives the target a new named key, which single writes must first mark with
 * key_state_mark_returning. */
bool copy_step_needs_marker(const struct copy_step *s);

#endif
