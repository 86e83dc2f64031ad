/* SPDX-License-Identifier: Apache-2.0 */
/* What copying a key must know about its KMIP record (docs/internals/kmip.md). Thread-safe. */
#ifndef RINGKEEP_PROTO_STORED_KMIP_STATE_H
#define RINGKEEP_PROTO_STORED_KMIP_STATE_H

#include "base/bytes.h"

/* The record's attributes; empty if it is malformed. */
struct bytes kmip_state_attributes(struct bytes value);
/* Takes attributes off the list, up to and including the next Name. False at the end. */
bool kmip_state_next_name(struct bytes *attributes, struct bytes *name);
/* Positive if a is later than b, and negative if it is earlier. The life cycle counts before the
 * time of the last change, so taking the later record never undoes a revocation. */
int kmip_state_compare(struct bytes a, struct bytes b);

#endif
