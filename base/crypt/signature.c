/* SPDX-License-Identifier: Apache-2.0 */
/* Converts ECDSA signatures and performs the RSA public operation, using OpenSSL's DER decoder and
 * big numbers. */
#include "base/crypt/signature.h"

#include <string.h>

#include <openssl/bn.h>
#include <openssl/ecdsa.h>

#include "base/crypt/ossl.h"

/* -- ECDSA ---------------------------------------------------------------------------------- */

#define DER_OVERHEAD 9u /* a sequence's header, and two integers' headers and sign bytes */

static size_t put_integer(const uint8_t *digits, size_t size, uint8_t *out)
{
    for (; size > 1 && digits[0] == 0; size--) {
        digits++;
    }
    const size_t sign = digits[0] >= 0x80 ? 1 : 0;
    out[0] = 0x02;
    out[1] = (uint8_t)(sign + size);
    out[2] = 0;
    memcpy(out + 2 + sign, digits, size);
    return 2 + sign + size;
}

/* Encodes without OpenSSL, which would allocate memory for each of the gateway's signatures. */
size_t ecdsa_to_der(struct bytes raw, uint8_t out[ECDSA_DER_MAX])
{
    const size_t half = raw.size / 2;
    uint8_t body[ECDSA_DER_MAX];
    if (raw.size == 0 || raw.size % 2 != 0 || raw.size > ECDSA_DER_MAX - DER_OVERHEAD) {
        return 0;
    }
    size_t size = put_integer(raw.data, half, body);
    size += put_integer(raw.data + half, half, body + size);
    const size_t header = size < 0x80 ? 2 : 3;
    out[0] = 0x30;
    out[1] = 0x81;
    out[header - 1] = (uint8_t)size;
    memcpy(out + header, body, size);
    return header + size;
}

bool ecdsa_from_der(struct bytes der, size_t half, uint8_t *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const uint8_t *at = der.data;
    ECDSA_SIG *signature = NULL;
    if (der.size != 0) {
        signature = d2i_ECDSA_SIG(NULL, &at, (long)der.size);
    }
    const bool good = signature != NULL && at == der.data + der.size &&
                      BN_bn2binpad(ECDSA_SIG_get0_r(signature), out, (int)half) == (int)half &&
                      BN_bn2binpad(ECDSA_SIG_get0_s(signature), out + half, (int)half) == (int)half;
    ECDSA_SIG_free(signature);
    return good;
}

/* -- RSA ------------------------------------------------------------------------------------ */

#define MIN_MODULUS_BYTES 256u
#define MAX_MODULUS_BYTES 1024u
#define MAX_EXPONENT_BYTES 8u
#define MIN_PADDING 8u /* minimum number of 0xff bytes */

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

static enum err rsa_public_operation(struct bytes n, struct bytes e, struct bytes s, uint8_t *out)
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
    REQUIRE(done, ERR_NOMEM);
    return ERR_OK;
}

/* Checks the padding 00 01 ff.. 00 (RFC 8017, 9.2) and moves the data to the block's start. */
static enum err remove_padding(uint8_t *block, size_t *size)
{
    size_t at = 2;
    while (at < *size && block[at] == 0xff) {
        at++;
    }
    if (block[0] != 0 || block[1] != 1 || at < 2 + MIN_PADDING || at == *size || block[at] != 0) {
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
    if (modulus.size < MIN_MODULUS_BYTES || modulus.size > MAX_MODULUS_BYTES ||
        exponent.size == 0 || exponent.size > MAX_EXPONENT_BYTES) {
        return ERR_KEY_SIZE;
    }
    if (signature.size != modulus.size) {
        return ERR_SIGNATURE_LENGTH;
    }
    TRY(rsa_public_operation(modulus, exponent, signature, out));
    *size = modulus.size;
    if (!pkcs1) {
        return ERR_OK;
    }
    return remove_padding(out, size);
}
