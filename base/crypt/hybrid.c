/* SPDX-License-Identifier: Apache-2.0 */
/* Combines X25519 and ML-KEM-768. Algorithms are fetched by name, so a program built against
 * OpenSSL 3.0 gains suite 2 when it runs with 3.5. */
#include "base/crypt/hybrid.h"

#include <string.h>

#include "base/crypt/digest.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"

#define KEM "ML-KEM-768"

static const uint8_t lead_mark[HYBRID_MARK] = { 'R', 'K', 1, 2, 0, 0, 0, 0 };

struct secrets {
    uint8_t kem[32], x25519[32];
};

WIPE_FUNCTION(secrets_wipe, struct secrets)
#define SECRETS_SCOPED __attribute__((cleanup(secrets_wipe))) struct secrets

/* -- ML-KEM -- */

bool hybrid_available(void)
{
    if (crypt_init() != ERR_OK) {
        return false;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_CTX_SCOPED *ctx = EVP_PKEY_CTX_new_from_name(crypt_ossl_library(), KEM, NULL);
    return ctx != NULL;
}

/* Imports an ML-KEM seed or public key, distinguished by size. OpenSSL only reads the bytes. */
static enum err load(struct bytes key, EVP_PKEY **out)
{
    const bool is_seed = key.size == HYBRID_SEED;
    OSSL_PARAM params[] = { OSSL_PARAM_construct_octet_string(
                                is_seed ? "seed" : "pub", (void *)(uintptr_t)key.data, key.size),
                            OSSL_PARAM_END };
    PKEY_CTX_SCOPED *ctx = EVP_PKEY_CTX_new_from_name(crypt_ossl_library(), KEM, NULL);
    if (ctx == NULL || EVP_PKEY_fromdata_init(ctx) != 1) {
        return ERR_SUITE;
    }
    const int selection = is_seed ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY;
    REQUIRE(EVP_PKEY_fromdata(ctx, out, selection, params) == 1, ERR_REFUSED);
    return ERR_OK;
}

static enum err expand(const uint8_t *seed, EVP_PKEY **key, uint8_t pub[LIMIT_KEM_PUBLIC])
{
    size_t size = 0;
    TRY(load(bytes_of(seed, HYBRID_SEED), key));
    const int done = EVP_PKEY_get_octet_string_param(*key, "pub", pub, LIMIT_KEM_PUBLIC, &size);
    REQUIRE(done == 1 && size == LIMIT_KEM_PUBLIC, ERR_CRYPTO);
    return ERR_OK;
}

enum err hybrid_kem_public(const uint8_t seed[HYBRID_SEED], uint8_t out[LIMIT_KEM_PUBLIC])
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = NULL;
    return expand(seed, &key, out);
}

/* ML-KEM encapsulation. Its randomness comes from crypt_random, like that of every other key. */
static enum err encapsulate(const uint8_t *pub, uint8_t *ciphertext, uint8_t secret[32])
{
    SECRETS_SCOPED coins = { 0 };
    size_t size = LIMIT_KEM_CIPHERTEXT, secret_size = 32;
    TRY(crypt_random(coins.kem, sizeof coins.kem));
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = NULL;
    TRY(load(bytes_of(pub, LIMIT_KEM_PUBLIC), &key));
    const OSSL_PARAM params[] = {
        OSSL_PARAM_construct_octet_string("ikme", coins.kem, sizeof coins.kem), OSSL_PARAM_END
    };
    PKEY_CTX_SCOPED *ctx = EVP_PKEY_CTX_new_from_pkey(crypt_ossl_library(), key, NULL);
    const bool done = ctx != NULL && EVP_PKEY_encapsulate_init(ctx, params) == 1 &&
                      EVP_PKEY_encapsulate(ctx, ciphertext, &size, secret, &secret_size) == 1;
    REQUIRE(done && size == LIMIT_KEM_CIPHERTEXT && secret_size == 32, ERR_CRYPTO);
    return ERR_OK;
}

static enum err decapsulate(const uint8_t *seed,
                            const uint8_t *ciphertext,
                            uint8_t pub[LIMIT_KEM_PUBLIC],
                            uint8_t secret[32])
{
    size_t size = 32;
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = NULL;
    TRY(expand(seed, &key, pub));
    PKEY_CTX_SCOPED *ctx = EVP_PKEY_CTX_new_from_pkey(crypt_ossl_library(), key, NULL);
    const bool done =
        ctx != NULL && EVP_PKEY_decapsulate_init(ctx, NULL) == 1 &&
        EVP_PKEY_decapsulate(ctx, secret, &size, ciphertext, LIMIT_KEM_CIPHERTEXT) == 1;
    REQUIRE(done && size == 32, ERR_CRYPTO);
    return ERR_OK;
}

/* -- combining the two shared secrets -- */

static enum err combine(const struct secrets *s,
                        const uint8_t *share,
                        struct hybrid_public to,
                        const struct hybrid_use *use,
                        uint8_t key[CRYPT_KEY])
{
    uint8_t salt[64];
    if (to.kem == NULL) {
        memcpy(salt, share, 32);
        memcpy(salt + 32, to.x25519, 32);
        return crypt_hk(bytes_of(s->x25519, sizeof s->x25519), bytes_of(salt, sizeof salt),
                        use->label, use->context, key, CRYPT_KEY);
    }
    const struct bytes transcript[] = { bytes_of_text("ringkeep/2/hybrid"),
                                        bytes_of(share, HYBRID_SHARE),
                                        bytes_of(to.kem, LIMIT_KEM_PUBLIC),
                                        bytes_of(to.x25519, 32) };
    digest_sha256(transcript, 4, salt);
    return crypt_hk(bytes_of(s, sizeof *s), bytes_of(salt, DIGEST_SIZE), use->label, use->context,
                    key, CRYPT_KEY);
}

enum err hybrid_send(struct hybrid_public to,
                     const uint8_t ephemeral[32],
                     const struct hybrid_use *use,
                     uint8_t *share,
                     uint8_t key[CRYPT_KEY])
{
    SECRETS_SCOPED s = { 0 };
    uint8_t *classical_share = to.kem != NULL ? share + LIMIT_KEM_CIPHERTEXT : share;
    TRY(x25519_public(ephemeral, classical_share));
    TRY(x25519_shared(ephemeral, to.x25519, s.x25519));
    if (to.kem != NULL) {
        TRY(encapsulate(to.kem, share, s.kem));
    }
    return combine(&s, share, to, use, key);
}

enum err hybrid_receive(struct hybrid_private own,
                        const uint8_t *share,
                        const struct hybrid_use *use,
                        uint8_t key[CRYPT_KEY])
{
    SECRETS_SCOPED s = { 0 };
    uint8_t x25519[32], kem[LIMIT_KEM_PUBLIC];
    const bool hybrid = own.seed != NULL;
    TRY(x25519_public(own.x25519, x25519));
    const uint8_t *classical_share = hybrid ? share + LIMIT_KEM_CIPHERTEXT : share;
    TRY(x25519_shared(own.x25519, classical_share, s.x25519));
    if (hybrid) {
        TRY(decapsulate(own.seed, share, kem, s.kem));
    }
    return combine(&s, share, (struct hybrid_public){ x25519, hybrid ? kem : NULL }, use, key);
}

void hybrid_mark(uint8_t out[HYBRID_MARK])
{
    memcpy(out, lead_mark, sizeof lead_mark);
}

size_t hybrid_lead(struct bytes message)
{
    const bool marked =
        message.size >= LIMIT_KEM_LEAD && memory_equal(message.data, lead_mark, HYBRID_MARK);
    return marked ? LIMIT_KEM_LEAD : 0;
}
