/* SPDX-License-Identifier: Apache-2.0 */
/* Enforces the state that is sealed into an object (proto/key/restriction.h). */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_RESTRICT_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_RESTRICT_H

#include "hsm-sim/core/worker/internal.h"

/* For a key with a SEAL_RESTRICTED flag. ERR_KEY_DISABLED unless its state allows the act. */
enum err restrict_check_use(const struct key_info *key, const struct key_act *act) MUST_USE;
/* ERR_KEY_PROTECTED unless the request may destroy or replace the opened object. */
enum err restrict_check_destroy(const struct key_use *use, const struct core_request *r) MUST_USE;
/* Whether a RESTRICT request comes from a restore, and merges a state that loosens nothing. */
bool restrict_is_restoring(const struct key_use *use, const struct core_request *r);
/* Gives a named key's new record the state of the record that IMPORT replaces. ERR_KEY_PROTECTED if
 * the new value would give up a version of a protected key. */
enum err restrict_pass_to_record(struct worker *w, struct object *o, struct bytes value) MUST_USE;

#endif
