/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the sealed state of a key (proto/key/restriction.h) to the key that ReKey creates. */
#ifndef RINGKEEP_GATEWAY_KMIP_GUARDS_H
#define RINGKEEP_GATEWAY_KMIP_GUARDS_H

#include "gateway/kmip/object.h"

/* For a transaction's `build`, before it stores the new key or moves a name. Reads the guards that
 * the new key must get, and makes the transaction conflict with a change of them. Fails if the
 * gateway's role cannot give them. */
enum err kmip_guards_read(struct kmip_call *c,
                          const struct kmip_object *old,
                          uint32_t *out) MUST_USE;
/* Adds those guards to the new key, and lifts none. */
enum err kmip_guards_give(struct kmip_call *c,
                          const struct kmip_object *o,
                          uint32_t guards) MUST_USE;
/* Lifts the protection of a new key that has lost the race for its names, so that it can go. */
enum err kmip_guards_withdraw(struct kmip_call *c, const struct kmip_object *o) MUST_USE;

#endif
