/* SPDX-License-Identifier: Apache-2.0 */
/* Reads KMIP records when a key is copied (docs/internals/kmip.md). Thread-safe. */
#ifndef RINGKEEP_PROTO_STORED_KMIP_STATE_H
#define RINGKEEP_PROTO_STORED_KMIP_STATE_H

#include "base/bytes.h"

/* The record's attributes; empty if it is malformed. */
struct bytes kmip_state_attributes(struct bytes value);
/* Takes attributes off the list, up to and including the next Name. False at the end. */
bool kmip_state_next_name(struct bytes *attributes, struct bytes *name);
/* Returns a positive number if a is newer than b, and a negative one if older. The life cycle stage
 * outranks the last change time, so choosing the newer record never undoes a revocation. */
int kmip_state_compare(struct bytes a, struct bytes b);

#endif
