/* SPDX-License-Identifier: Apache-2.0 */
/* The life cycle of a KMIP object: its state, and the changes that each state allows. The functions
 * work on a loaded object at c->now_s, and do no I/O. kmip_may_use (use.h) has the uses. */
#ifndef RINGKEEP_GATEWAY_KMIP_STATE_H
#define RINGKEEP_GATEWAY_KMIP_STATE_H

#include "gateway/kmip/object.h"

/* Computes the State attribute from the dates and the revocation. */
void kmip_update_state(struct kmip_object *o, uint64_t now_s);
/* Whether an Active object is reported as Deactivated, because it is disabled or decrypt-only. That
 * is never stored, and the life cycle goes on by the State attribute. */
bool kmip_is_suspended(const struct kmip_object *o);
/* The State that GetAttributes returns for such an object, and by which Locate finds it too. */
struct kmip_attribute kmip_suspended_state(void);
/* The edits of Activate and Revoke. The latter reads its reason from the request. */
kmip_edit kmip_make_active, kmip_make_revoked;
/* Finds an attribute that may be changed. A past date may not, since that could reverse a state. */
enum err kmip_find_changeable(struct kmip_call *c,
                              const struct ttlv_writer *list,
                              const struct kmip_attribute *a,
                              struct kmip_attribute *old) MUST_USE;
enum err kmip_may_destroy(struct kmip_call *c, const struct kmip_object *o) MUST_USE;

#endif
