/* SPDX-License-Identifier: Apache-2.0 */
/* The clients that have used a key last (docs/internals/key-usage.md). Start with {0}. The applier
 * calls these functions, so their results must never change. No I/O. */
#ifndef RINGKEEP_PROTO_USE_CLIENTS_H
#define RINGKEEP_PROTO_USE_CLIENTS_H

#include "base/bytes.h"
#include "base/crypt/digest.h"

#define USE_CLIENTS 4u
/* Encoded: more_s, and then each hash with its time. Times are little-endian. */
#define USE_CLIENTS_SIZE (8u + USE_CLIENTS * (DIGEST_SIZE + 8u))
/* The objects that one request may ask about together with their clients. */
#define USE_CLIENTS_ASKED 40u

struct use_clients {
    unsigned count;
    uint64_t more_s; /* the latest use by a client that has lost its place, or 0 */
    struct use_client {
        uint8_t hash[DIGEST_SIZE];
        uint64_t last_s;
    } client[USE_CLIENTS]; /* newest first */
};

/* Returns the latest time at which the client can have used the key before, or 0. */
uint64_t use_clients_add(struct use_clients *c, const uint8_t hash[DIGEST_SIZE], uint64_t at_s);
/* Sets all later times back to this one. */
void use_clients_rewind(struct use_clients *c, uint64_t to_s);
struct bytes use_clients_encode(const struct use_clients *c, uint8_t out[USE_CLIENTS_SIZE]);
/* Adds the encoded clients, or returns false and adds none. No bytes mean no clients. */
bool use_clients_decode(struct bytes encoded, struct use_clients *c) MUST_USE;

#endif
