/* SPDX-License-Identifier: Apache-2.0 */
/* What the files behind proto/stored/plan.h share. A failure is kept in p->error. */
#ifndef RINGKEEP_PROTO_STORED_PLANNER_H
#define RINGKEEP_PROTO_STORED_PLANNER_H

#include "proto/stored/plan.h"

/* -- planner.c. An answer that the inventories lack adds a need, and counts as "no" meanwhile. --
 */
void planner_reset(struct copy_plan *p);
void planner_sort_needs(struct copy_plan *p);
bool planner_ok(struct copy_plan *p, enum err e);             /* keeps the first failure */
void planner_add(struct copy_plan *p, struct copy_step step); /* takes step.value */
/* Adds a MERGE step with a copy of the value, unless step.own has that value already. */
void planner_add_record(struct copy_plan *p, struct copy_step step, struct bytes value);
void planner_note(struct copy_plan *p,
                  enum copy_report what,
                  struct inventory_item *item,
                  uint32_t number);
void planner_problem(struct copy_plan *p,
                     enum copy_report what,
                     struct inventory_item *item,
                     uint32_t number);

/* The target's object, or NULL. */
struct inventory_item *planner_own(struct copy_plan *p, const uint8_t id[ID_SIZE]);
bool planner_holds_record(const struct copy_plan *p, const struct inventory_item *own);
/* The target's record with its value, or NULL. A damaged record has an empty value. */
struct inventory_item *planner_own_record(struct copy_plan *p, const uint8_t id[ID_SIZE]);
struct bytes planner_value(struct copy_plan *p, const struct inventory_item *incoming);
void planner_record_id(enum stored_kind kind, const char *name, uint8_t out[ID_SIZE]);
/* Whether the target has `own`, and it is another object than `item`, which gets its id. */
bool planner_differs(const struct inventory_item *item, const struct inventory_item *own);
/* Whether two keys with different ids are proven to have one value and the same restrictions. */
bool planner_is_equal(struct copy_plan *p,
                      const struct inventory_item *item,
                      const struct inventory_item *own);
/* Whether the target gives the item's name as a label to a key that is neither incoming nor `but`.
 */
bool planner_label_taken(struct copy_plan *p,
                         const struct inventory_item *item,
                         const uint8_t but[ID_SIZE]);
/* Whether a key that both sides have has the item's label in the target. */
bool planner_label_copied(const struct copy_plan *p, const struct inventory_item *item);
/* The target's record of this incoming named key, if that has another name; or NULL. */
const struct inventory_item *planner_renamed(struct copy_plan *p,
                                             const struct inventory_item *head);
bool planner_was_destroyed(const struct copy_plan *p, const uint8_t id[ID_SIZE]);
/* The revocation that the target's tombstones show for this KMIP state. */
enum kmip_revocation planner_revocation(const struct copy_plan *p, const uint8_t state_id[ID_SIZE]);
/* Adds a MERGE step that writes step.item's KMIP state with step.revocation. Returns false, and
 * adds nothing, if that state or step.own has the revocation already. */
bool planner_add_revoked(struct copy_plan *p, struct copy_step step);
void planner_omit_key(struct inventory_item *head);
/* Whether the incoming KMIP state replaces the target's. */
bool planner_takes_state(const struct copy_plan *p, struct bytes incoming, struct bytes own);

/* -- plan_key.c -- */
/* Plans a named key's record, and omits the parts that must not be stored under their own ids. */
void planner_named_key(struct copy_plan *p, struct inventory_item *head);
/* Makes version 1 usable again if the target's named key has adopted this key. False if not. */
bool planner_adopted_key(struct copy_plan *p,
                         struct inventory_item *key,
                         const struct inventory_item *own);

/* -- plan_limits.c -- */
/* Corrects the merged `value` of a bound key's record by the times at which its rules were set. */
enum err planner_merge_limits(const struct inventory_item *own,
                              const struct key_state *incoming,
                              struct restriction incoming_record,
                              enum stored_operation operation,
                              struct buf *value) MUST_USE;
/* Gives a record's step the times of its rules, and remembers the value if its key is bound. */
void planner_note_limits(struct copy_plan *p, struct copy_step *s, struct bytes value);
/* Once the states are merged: gives the versions of those keys what their settings require. */
void planner_limits(struct copy_plan *p);
void planner_limits_drop(struct copy_plan *p);

/* -- plan_restriction.c -- */
/* Has step.own merge this state if that would change it. An object gets at most one such step. */
void planner_restrict(struct copy_plan *p, struct copy_step step, struct restriction state);
/* The state of an incoming named key's record, tightened if the target lost that key restricted. */
struct restriction planner_record_restriction(struct copy_plan *p, const struct copy_step *s);
/* Merges the state of an incoming named key into the target's, whose `record` has another name. */
void planner_restrict_renamed(struct copy_plan *p,
                              struct inventory_item *head,
                              const struct inventory_item *record);
/* Once all other steps are planned: merges the states of what arrives and what the target has. */
void planner_restrictions(struct copy_plan *p);

#endif
