/* SPDX-License-Identifier: Apache-2.0 */
/* Randomness for keys and nonces. OpenSSL keeps its generator state in memory, so a machine that is
 * cloned or restored from a snapshot would generate the same keys and IVs again. Each request
 * therefore mixes in kernel randomness and, since the kernel's state may have been cloned too, the
 * time. Stateless and thread-safe. */
#include <assert.h>
#include <string.h>

#include <openssl/evp.h>
#include <openssl/rand.h>

#include "base/crypt/fresh.h"
#include "base/crypt/ossl.h"
#include "base/os/os.h"
#include "base/random.h"

struct fresh {
    uint8_t kernel[32];
    uint64_t now_ns, up_ns;
};

/* The additional input is mixed into the generator's state before it produces output (SP
 * 800-90A). */
static enum err generate(EVP_RAND_CTX *from, void *out, size_t size)
{
    struct fresh f = { .now_ns = os_clock_ns(OS_CLOCK_WALL), .up_ns = os_clock_ns(OS_CLOCK_BOOT) };
    random_fill(random_system(), f.kernel, sizeof(f.kernel));
    int rc = 0;
    if (from != NULL) {
        rc = EVP_RAND_generate(from, out, size, 0, 0, (const uint8_t *)&f, sizeof(f));
    }
    bytes_wipe(&f, sizeof(f));
    REQUIRE(rc == 1, ERR_CRYPTO);
    return ERR_OK;
}

enum err crypt_random(void *out, size_t size)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    if (size == 0) {
        return ERR_OK;
    }
    return generate(RAND_get0_private(crypt_ossl_library()), out, size);
}

enum err crypt_stir(struct ossl_lib_ctx_st *library, enum crypt_use use)
{
    uint8_t generated[16];
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    EVP_RAND_CTX *source =
        use == CRYPT_FOR_KEYS ? RAND_get0_private(library) : RAND_get0_public(library);
    TRY(generate(source, generated, sizeof(generated)));
    bytes_wipe(generated, sizeof(generated));
    return ERR_OK;
}

/* XORs OpenSSL's randomness, the kernel's and the time. This is enough for a nonce, which only has
 * to be unique, and costs half as much as passing additional input to the generator. */
static enum err generate_nonces(uint8_t *out, size_t each, unsigned count)
{
    uint8_t kernel[LIMIT_INPUTS * CRYPT_IV];
    const size_t size = each * count;
    assert(size <= sizeof kernel);
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    if (RAND_priv_bytes_ex(crypt_ossl_library(), out, size, 0) != 1) {
        return ERR_CRYPTO;
    }
    random_fill(random_system(), kernel, size);
    for (size_t i = 0; i < size; i++) {
        out[i] ^= kernel[i];
    }
    const uint64_t now_ns = os_clock_ns(OS_CLOCK_WALL);
    for (size_t at = 0; at < size; at += each) {
        crypt_nonce_mix(out + at, now_ns);
    }
    return ERR_OK;
}

enum err crypt_nonce(uint8_t *out, size_t size)
{
    assert(size == CRYPT_NONCE || size == CRYPT_NONCE - 1);
    return generate_nonces(out, size, 1);
}

enum err crypt_iv(uint8_t out[CRYPT_IV])
{
    return generate_nonces(out, CRYPT_IV, 1);
}

enum err crypt_ivs_take(struct crypt_ivs *ivs, uint8_t out[CRYPT_IV])
{
    if (ivs == NULL) {
        return crypt_iv(out);
    }
    if (ivs->left == 0) {
        TRY(generate_nonces(ivs->bytes, CRYPT_IV, ivs->count));
        ivs->left = ivs->count;
    }
    ivs->left--;
    memcpy(out, ivs->bytes + (size_t)ivs->left * CRYPT_IV, CRYPT_IV);
    return ERR_OK;
}

void crypt_nonce_mix(uint8_t *nonce, uint64_t realtime_ns)
{
    put_u64(nonce, get_u64(nonce) ^ realtime_ns);
}
