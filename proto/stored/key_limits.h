/* SPDX-License-Identifier: Apache-2.0 */
/* Derives what a named key's deletion setting and minimum versions seal into its versions, so that
 * the core enforces them for every protocol (RESTRICTION_RULES). Pure.
 *
 * A key is *bound* by one of these two rules once its record has that part's counter, which is the
 * time at which the rule was last set. The record has no flag of these parts, because its value
 * holds the settings. Release 1.0.0 made no bound keys, and cannot change the rule of one. */
#ifndef RINGKEEP_PROTO_STORED_KEY_LIMITS_H
#define RINGKEEP_PROTO_STORED_KEY_LIMITS_H

#include "proto/key/restriction.h"
#include "proto/stored/key_state.h"

/* The parts of RESTRICTION_RULES that bind the key with this record. */
uint32_t key_limits_bound(struct restriction record);
/* The time of a rule that becomes bound without being set: the stored one, or else that of the
 * key's last configuration. With the present time, an outdated copy would win against a newer one.
 */
uint64_t key_limits_time(uint64_t stored_us, const struct key_state *k);
/* The parts whose settings differ. */
uint32_t key_limits_changed(const struct key_state *a, const struct key_state *b);
/* The flags that the settings give a version. */
uint32_t key_limits_of(const struct key_state *k, uint32_t version);
/* Whether a version with these flags has just the limits that the settings show. */
bool key_limits_hold(uint32_t flags, const struct key_state *k, uint32_t version);
/* The state of one of a version's objects, with the flags of the bound parts. A part that changes
 * gets a counter that wins against `own`. */
struct restriction key_limits_apply(struct restriction own,
                                    const struct key_state *k,
                                    struct restriction record,
                                    uint32_t version);

#endif
