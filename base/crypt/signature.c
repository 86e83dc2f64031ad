/* SPDX-License-Identifier: Apache-2.0 */
/* Converts ECDSA signatures and performs the RSA public operation, using OpenSSL's DER encoder and
 * big numbers. */
#include "base/crypt/signature.h"

#include <string.h>

#include <openssl/bn.h>
#include <openssl/ecdsa.h>

#include "base/crypt/ossl.h"

/* -- ECDSA ---------------------------------------------------------------------------------- */

size_t ecdsa_to_der(struct bytes raw, uint8_t out[ECDSA_DER_MAX])
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const int half = (int)(raw.size / 2);
    uint8_t *at = out;
    ECDSA_SIG *signature = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(raw.data, half, NULL), *s = BN_bin2bn(raw.data + half, half, NULL);
    int size = 0;
    if (raw.size > 0 && raw.size % 2 == 0 && signature != NULL && r != NULL && s != NULL &&
        ECDSA_SIG_set0(signature, r, s) == 1) {
        r = s = NULL; /* now owned by the signature */
        size = i2d_ECDSA_SIG(signature, NULL);
        size = size > 0 && size <= (int)ECDSA_DER_MAX ? i2d_ECDSA_SIG(signature, &at) : 0;
    }
    BN_free(r);
    BN_free(s);
    ECDSA_SIG_free(signature);
    return size > 0 ? (size_t)size : 0;
}

bool ecdsa_from_der(struct bytes der, size_t half, uint8_t *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const uint8_t *at = der.data;
    ECDSA_SIG *signature = der.size == 0 ? NULL : d2i_ECDSA_SIG(NULL, &at, (long)der.size);
    const bool good = signature != NULL && at == der.data + der.size &&
                      BN_bn2binpad(ECDSA_SIG_get0_r(signature), out, (int)half) == (int)half &&
                      BN_bn2binpad(ECDSA_SIG_get0_s(signature), out + half, (int)half) == (int)half;
    ECDSA_SIG_free(signature);
    return good;
}

/* -- RSA ------------------------------------------------------------------------------------ */

#define LEAST 256u
#define MOST 1024u
#define EXPONENT 8u
#define PADDING 8u /* bytes of 0xff at least */

struct numbers {
    BN_CTX *ctx;
    BIGNUM *n, *e, *s;
};
#define NUMBERS_SCOPED __attribute__((cleanup(drop))) struct numbers

static void drop(struct numbers *k)
{
    BN_free(k->n);
    BN_free(k->e);
    BN_free(k->s);
    BN_CTX_free(k->ctx);
}

static enum err power(struct bytes n, struct bytes e, struct bytes s, uint8_t *out)
{
    NUMBERS_SCOPED k = { BN_CTX_new(), BN_bin2bn(n.data, (int)n.size, NULL),
                         BN_bin2bn(e.data, (int)e.size, NULL),
                         BN_bin2bn(s.data, (int)s.size, NULL) };
    if (k.ctx == NULL || k.n == NULL || k.e == NULL || k.s == NULL) {
        return ERR_NOMEM;
    }
    if (!BN_is_odd(k.n) || !BN_is_odd(k.e) || BN_is_one(k.e)) {
        return ERR_KEY_SIZE;
    }
    if (BN_cmp(k.s, k.n) >= 0) {
        return ERR_SIGNATURE_INVALID;
    }
    const bool done = BN_mod_exp(k.s, k.s, k.e, k.n, k.ctx) == 1 &&
                      BN_bn2binpad(k.s, out, (int)n.size) == (int)n.size;
    return done ? ERR_OK : ERR_NOMEM;
}

/* 00 01 ff.. 00 data, RFC 8017 9.2: moves the data to the front. */
static enum err take_padding_off(uint8_t *block, size_t *size)
{
    size_t at = 2;
    while (at < *size && block[at] == 0xff) {
        at++;
    }
    if (block[0] != 0 || block[1] != 1 || at < 2 + PADDING || at == *size || block[at] != 0) {
        return ERR_SIGNATURE_INVALID;
    }
    *size -= at + 1;
    memmove(block, block + at + 1, *size);
    return ERR_OK;
}

enum err crypt_rsa_recover(struct bytes modulus,
                           struct bytes exponent,
                           bool pkcs1,
                           struct bytes signature,
                           uint8_t *out,
                           size_t *size)
{
    if (modulus.size < LEAST || modulus.size > MOST || exponent.size == 0 ||
        exponent.size > EXPONENT) {
        return ERR_KEY_SIZE;
    }
    if (signature.size != modulus.size) {
        return ERR_SIGNATURE_LENGTH;
    }
    TRY(power(modulus, exponent, signature, out));
    *size = modulus.size;
    return pkcs1 ? take_padding_off(out, size) : ERR_OK;
}
