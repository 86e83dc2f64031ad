/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the objects of their owners. Thread-safe; blocks. */
#ifndef RINGKEEP_GATEWAY_KMIP_OWNERS_H
#define RINGKEEP_GATEWAY_KMIP_OWNERS_H

#include "gateway/kmip/call.h"

#define KMIP_OWNERS_AT_ONCE 2u

struct kmip_owned {
    const char *owner;
    struct buf ids; /* of the objects that it owns or shares; the caller drops it */
};

/* For a command, whose process has no index. It reads the records that the search index gives
 * for these owners, and keeps none. */
enum err kmip_owners_find(struct kmip_call *c, struct kmip_owned *owned, size_t count) MUST_USE;

/* A certificate without a subject owns objects by its public key (key_der_subject), and loses them
 * with that key. This refuses such a client if it has no objects, and another such owner has. */
enum err kmip_owners_check_renewal(struct kmip_call *c) MUST_USE;

#endif
