/* SPDX-License-Identifier: Apache-2.0 */
/* The handshake of a Secure Trusted Channel (docs/internals/stc.md): an ephemeral key exchange that
 * the ticket's secret authenticates and the client's TLS key signs. Callers supply the randomness
 * and wipe the structs. No I/O; thread-safe. */
#ifndef RINGKEEP_PROTO_STC_HANDSHAKE_H
#define RINGKEEP_PROTO_STC_HANDSHAKE_H

#include "base/crypt/tls_identity.h"
#include "proto/envelope.h"

enum stc_suite { STC_X25519 = 1, STC_HYBRID = 2 };
#define STC_SEED (32u + HYBRID_SEED) /* random bytes for one side's ephemeral keys */

struct stc_keys {
    uint8_t request[CRYPT_KEY], reply[CRYPT_KEY];
};

/* One side of one handshake. */
struct stc_handshake {
    uint8_t suite; /* enum stc_suite, chosen by the client */
    uint8_t seed[STC_SEED];
    uint8_t ts[ENVELOPE_TS];
    uint8_t transcript[32]; /* set by stc_hello_make and stc_hello_check */
};

/* Builds the client's hello in the empty `out`. spki is the public half of its TLS key `key`. */
enum err stc_hello_make(struct stc_handshake *h,
                        struct bytes ticket,
                        struct bytes spki,
                        struct evp_pkey_st *key,
                        struct buf *out) MUST_USE;
/* Verifies a hello at the core, against the key hash `client` from the ticket. *share points into
 * hello. Fails with ERR_MALFORMED, ERR_BAD_TAG or ERR_IDENTITY. */
enum err stc_hello_check(struct stc_handshake *h,
                         struct bytes ticket,
                         const uint8_t client[32],
                         struct bytes hello,
                         struct bytes *share) MUST_USE;
/* Builds the core's reply in the empty `out` and derives the keys. Rejects unknown suites. */
enum err stc_accept_make(const struct stc_handshake *h,
                         struct bytes share,
                         struct buf *out,
                         struct stc_keys *keys) MUST_USE;
/* Verifies the core's reply and derives the keys. Fails with ERR_MALFORMED or ERR_BAD_TAG. */
enum err stc_accept_check(const struct stc_handshake *h,
                          struct bytes accept,
                          struct stc_keys *keys) MUST_USE;

#endif
