/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps clients away from bound keys, and from the code and state of modules. Worker thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_BINDING_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_MODULE_BINDING_H

#include "hsm-sim/core/worker/internal.h"

/* Checks access to an opened blob. Returns ERR_KEY_BOUND for a bound key used outside its module,
 * and ERR_PROHIBITED for a module's code or state. */
enum err module_binding_gate(const struct key_use *u) MUST_USE;
/* Checks a newly sealed object: only a token object can be bound, and only to a loaded module. */
enum err module_binding_check(struct worker *w,
                              struct bytes blob,
                              struct bytes attributes) MUST_USE;

#endif
