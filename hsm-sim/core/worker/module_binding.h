/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps clients away from bound keys, and from the code and state of modules. Worker thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_BINDING_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_BINDING_H

#include "hsm-sim/core/worker/internal.h"

/* Whether the current request may go on with this opened blob. ERR_KEY_BOUND, ERR_PROHIBITED. */
enum err module_binding_gate(const struct key_use *u) MUST_USE;
/* For an object that was just sealed: a binding needs a stored key and a loaded module. */
enum err module_binding_check(struct worker *w,
                              struct bytes blob,
                              struct bytes attributes) MUST_USE;

#endif
