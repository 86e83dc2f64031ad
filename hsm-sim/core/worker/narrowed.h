/* SPDX-License-Identifier: Apache-2.0 */
/* Explains a refusal that a key's narrowed template has caused. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_NARROWED_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_NARROWED_H

#include "hsm-sim/core/worker/internal.h"

/* Sets w->denial, unless a policy has. Call it after the handler has returned `e`. */
void worker_narrowed_explain(struct worker *w, const struct core_request *r, enum err e);

#endif
