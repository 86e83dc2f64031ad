/* SPDX-License-Identifier: Apache-2.0 */
/* The offer in which a core states its ML-KEM key and its cluster's suite
 * (docs/internals/hybrid.md). Pure functions; thread-safe. */
#ifndef RINGKEEP_PROTO_SUITE_H
#define RINGKEEP_PROTO_SUITE_H

#include "base/crypt/hybrid.h"

/* These numbers are stored. A cluster's level only rises. */
enum suite_level { SUITE_CLASSICAL = 0, SUITE_HYBRID = 1, SUITE_REQUIRED = 2 };

/* An offer, sent as is. The proof is a signature by the core's identity key or, since a client may
 * not know that core yet, a tag derived from the login key. */
struct suite_offer {
    uint8_t level;
    uint8_t kem[LIMIT_KEM_PUBLIC];
    uint8_t proof[64];
};

enum err suite_offer_sign(struct suite_offer *o, const uint8_t id_private[32]) MUST_USE;
/* Authenticates the offer with the login key. probe is the client's ephemeral X25519 public key. */
enum err suite_offer_tag(struct suite_offer *o,
                         const uint8_t lk_private[32],
                         const uint8_t probe[32]) MUST_USE;
/* Decode and authenticate an offer. After ERR_MALFORMED or ERR_BAD_TAG, *out must not be used. */
enum err suite_offer_read_signed(struct bytes in,
                                 const uint8_t id_pub[32],
                                 struct suite_offer *out) MUST_USE;
enum err suite_offer_read_tagged(struct bytes in,
                                 const uint8_t lk_pub[32],
                                 const uint8_t probe_private[32],
                                 struct suite_offer *out) MUST_USE;
/* The level that an offer claims, unauthenticated. */
unsigned suite_offer_level(struct bytes in);

#endif
