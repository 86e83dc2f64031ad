/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a handler refine the audit record of the current request. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_EVENTS_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_EVENTS_H

#include "hsm-sim/core/worker/internal.h"

/* These do nothing unless the object is one of Ringkeep's own records. A key_use must have both
 * sections open. */
void worker_event_read(const struct key_use *u);
void worker_event_destroyed(const struct key_use *u);
/* Names the key, unless the request only removes the old record of an undeleted one. */
void worker_event_purged(const struct key_use *u);
void worker_event_imported(struct worker *w, const struct object *o, struct bytes value);

/* Sets the object, given by id or blob, that the audit record names if the request is refused. */
void worker_event_object(struct worker *w, struct bytes object);

#endif
