/* SPDX-License-Identifier: Apache-2.0 */
/* Enforces the state that is sealed into an object (proto/key/restriction.h). */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_RESTRICT_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_RESTRICT_H

#include "hsm-sim/core/worker/internal.h"
#include "proto/key/way.h"

/* The key's flags of enum restriction_flag. */
uint32_t restrict_guards(const struct key_info *key);
/* ERR_KEY_DISABLED if the key's state closes the way. */
enum err restrict_check_way(const struct key_info *key, enum way way) MUST_USE;
/* The way that derives a key of this enum seal_class. */
enum way restrict_way_of_derived(unsigned class);
/* For a key with a SEAL_RESTRICTED flag. ERR_KEY_DISABLED unless its state allows the act. */
enum err restrict_check_use(const struct key_info *key, const struct key_act *act) MUST_USE;
/* ERR_KEY_PROTECTED or ERR_PROHIBITED unless the request may destroy or replace the object. */
enum err restrict_check_destroy(const struct key_use *use, const struct core_request *r) MUST_USE;
/* ERR_PROHIBITED if losing these seal_usage bits amounts to a deletion that the key denies. */
enum err restrict_check_lost_usages(const struct key_use *use, uint32_t lost) MUST_USE;
/* Whether a RESTRICT request comes from a restore, and merges a state that loosens nothing. */
bool restrict_is_restoring(const struct key_use *use, const struct core_request *r);
/* Whether a RESTRICT request sets nothing but RESTRICTION_DENIED. */
bool restrict_changes_only_deletion(const struct core_request *r);
/* Gives a named key's new record the state of the record that IMPORT replaces. ERR_KEY_PROTECTED if
 * the new value would give up a version of a protected key, and ERR_PROHIBITED if it changes a
 * bound rule whose time the template does not give. */
enum err restrict_pass_to_record(struct worker *w, struct object *o, struct bytes value) MUST_USE;

/* -- an object that is unpacked or undeleted -- */
/* Tightens its state to at least `min_state`, under the rules of RESTRICT: that needs the KRCO, and
 * for a guarded key an approval. If the state changes, *o borrows from *changed, which must be
 * empty, and *flags is the new state for restrict_audit_arrival. Otherwise *flags is 0. */
enum err restrict_arrival(struct worker *w,
                          struct seal_opened *o,
                          struct restriction min_state,
                          struct buf *changed,
                          uint32_t *flags) MUST_USE;
/* Leaves the audit record of a RESTRICT, unless `flags` is 0. Call it once all objects are sealed.
 */
enum err restrict_audit_arrival(struct worker *w,
                                const uint8_t id[ID_SIZE],
                                uint32_t flags) MUST_USE;

#endif
