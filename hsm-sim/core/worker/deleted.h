/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the log what it must know to drop a destroyed object early. Worker thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_DELETED_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_DELETED_H

#include "hsm-sim/core/worker/internal.h"

/* Adds the section `ties` of DESTROY_CHECK (proto/stored/destroys.h). */
enum err worker_deleted_ties(const struct key_use *use, struct answer *a) MUST_USE;

#endif
