/* SPDX-License-Identifier: Apache-2.0 */
/* Changes an opened object and seals it again (use.c, restore.c, rollover.c). */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_RESEAL_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_RESEAL_H

#include "hsm-sim/core/worker/internal.h"
#include "proto/stored/kind.h"

/* Whether this SET_ATTRIBUTES only seals a session object again, which no rule forbids. */
bool worker_only_reseals(const struct core_request *r);
/* Applies a template if the object's rules allow it. The object then borrows from *changed. */
enum err key_use_change(struct key_use *use,
                        struct bytes template,
                        struct bytes authorization,
                        struct buf *changed) MUST_USE;
/* Reseals the object with a later generation. Records are the exception: theirs is always 1. */
enum err key_use_reseal(const struct key_use *use,
                        const struct session_keys *target,
                        struct answer *a) MUST_USE;
/* Gives an opened record another name in its namespace, and thereby another id. */
enum err worker_name_record(struct seal_opened *o,
                            enum stored_kind kind,
                            const char *name,
                            struct buf *attributes) MUST_USE;

#endif
