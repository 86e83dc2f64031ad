/* SPDX-License-Identifier: Apache-2.0 */
/* Arithmetic in the field of GHASH and of the XTS tweak, computed by OpenSSL. */
#include <openssl/bn.h>

#include "base/crypt/scoped.h"
#include "hsm-sim/mechanism/internal.h"

static const int polynomial[] = { 128, 7, 2, 1, 0, -1 };

enum err mech_field_multiply(uint8_t x[MECH_BLOCK], const uint8_t y[MECH_BLOCK])
{
    BN_CTX_SCOPED *ctx = BN_CTX_secure_new();
    BN_SCOPED *a = BN_lebin2bn(y, MECH_BLOCK, NULL);
    BN_SCOPED *b = BN_lebin2bn(x, MECH_BLOCK, NULL);
    BN_SCOPED *product = BN_new();
    const bool good = ctx != NULL && a != NULL && b != NULL && product != NULL &&
                      BN_GF2m_mod_mul_arr(product, a, b, polynomial, ctx) == 1 &&
                      BN_bn2lebinpad(product, x, MECH_BLOCK) == (int)MECH_BLOCK;
    return good ? ERR_OK : ERR_CRYPTO;
}
