/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies signed JSON Web Tokens (RFC 7519): RS, PS and ES with 256, 384 or 512, and Ed25519. Only
 * the caller's keys are used, never one that a token contains or points to. No I/O; any thread. On
 * failure, *why is a static sentence. */
#ifndef RINGKEEP_HTTP_JWT_H
#define RINGKEEP_HTTP_JWT_H

#include <jansson.h>

#include "base/crypt/public_key.h"
#include "http/limits.h"

struct jwt_keys {
    struct public_key *key[LIMIT_JWT_KEYS];
    size_t count;
};
void jwt_keys_drop(struct jwt_keys *keys);
#define JWT_KEYS_SCOPED __attribute__((cleanup(jwt_keys_drop))) struct jwt_keys

enum err jwt_keys_add_pem(struct jwt_keys *keys, struct bytes pem, const char **why) MUST_USE;
/* Adds the usable signing keys of a key set (RFC 7517), and fails if there is none. */
enum err jwt_keys_add_jwks(struct jwt_keys *keys, struct bytes text, const char **why) MUST_USE;

/* Checks the signature, `exp` (required), `nbf`, `iat`, and `iss` unless issuer is NULL. The caller
 * must check the audience, and release *claims. ERR_MALFORMED; ERR_SIGNATURE_INVALID: no key
 * matches; ERR_REFUSED: a claim is wrong. */
enum err jwt_verify(const struct jwt_keys *keys,
                    struct bytes token,
                    const char *issuer,
                    uint64_t now_s,
                    json_t **claims,
                    const char **why) MUST_USE;
/* Tolerances in seconds. 0 selects jwt_verify's behavior, and a negative number means none. */
struct jwt_leeway {
    int64_t skew_s;
    int64_t expiry_s; /* a token without `exp` expires this long after its start */
    int64_t start_s;  /* a token without `nbf` and `iat` starts this long before its expiry */
};
enum err jwt_verify_within(const struct jwt_keys *keys,
                           struct bytes token,
                           const char *issuer,
                           uint64_t now_s,
                           struct jwt_leeway leeway,
                           json_t **claims,
                           const char **why) MUST_USE;
enum jwt_part { JWT_HEADER, JWT_CLAIMS };
/* Decodes a part WITHOUT verifying the token. Returns NULL if the token is malformed. */
json_t *jwt_peek(const char *token, enum jwt_part part);
bool jwt_is_algorithm(const char *name);
bool jwt_has_audience(const json_t *claims, const char *audience);

#endif
