/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps OpenSSL's RSA blinding state by public key. OpenSSL does all the arithmetic.
 * Freeing a BN_CTX wipes its temporaries, so none is kept between calls. */
#include "hsm-sim/core/fastkey/blinding.h"

#include <openssl/bn.h>
#include <stdlib.h>

#include "base/crypt/scoped.h"
#include "hsm-sim/limits.h"

#define E_SIZE 8u

struct entry {
    struct buf public;
    uint64_t used; /* sequence number of the last use; 0 if free */
    BIGNUM *n;
    BN_MONT_CTX *montgomery; /* selects OpenSSL's constant-time multiplication */
    BN_BLINDING *state;
};
struct blinding {
    struct entry entry[LIMIT_RSA_BLINDINGS];
    uint64_t uses;
};

/* The core's allocator wipes what OpenSSL frees. */
static void entry_drop(struct entry *x)
{
    BN_BLINDING_free(x->state);
    BN_MONT_CTX_free(x->montgomery);
    BN_free(x->n);
    buf_drop(&x->public);
    *x = (struct entry){ 0 };
}

static bool entry_fill(struct entry *x, struct bytes public, BN_CTX *ctx)
{
    const size_t k = public.size - E_SIZE;
    BN_SCOPED *e = BN_bin2bn(public.data + k, E_SIZE, NULL);
    x->n = BN_bin2bn(public.data, (int)k, NULL);
    x->montgomery = BN_MONT_CTX_new();
    if (e == NULL || x->n == NULL || x->montgomery == NULL ||
        BN_MONT_CTX_set(x->montgomery, x->n, ctx) != 1) {
        return false;
    }
    BN_set_flags(x->n, BN_FLG_CONSTTIME); /* for inverting the secret factor and raising it to e */
    x->state = BN_BLINDING_create_param(NULL, e, x->n, ctx, BN_mod_exp_mont, x->montgomery);
    return x->state != NULL && buf_append(&x->public, public, public.size) == ERR_OK;
}

/* Finds the key's entry, or creates it in place of the least recently used one. NULL on failure. */
static struct entry *entry_for(struct blinding *b, struct bytes public, BN_CTX *ctx)
{
    struct entry *oldest = &b->entry[0];
    for (unsigned i = 0; i < LIMIT_RSA_BLINDINGS; i++) {
        struct entry *x = &b->entry[i];
        if (bytes_equal(buf_bytes(&x->public), public)) {
            x->used = ++b->uses;
            return x;
        }
        if (x->used < oldest->used) {
            oldest = x;
        }
    }
    entry_drop(oldest);
    if (!entry_fill(oldest, public, ctx)) {
        entry_drop(oldest);
        return NULL;
    }
    oldest->used = ++b->uses;
    return oldest;
}

enum err blinding_apply(struct blinding *b, struct bytes public, uint8_t *number, uint8_t *inverse)
{
    const int k = (int)(public.size - E_SIZE);
    BN_CTX_SCOPED *ctx = BN_CTX_new();
    BN_SCOPED *value = BN_bin2bn(number, k, NULL);
    BN_SCOPED *factor = BN_new();
    struct entry *x = NULL;
    if (ctx != NULL) {
        x = entry_for(b, public, ctx);
    }
    if (x == NULL || value == NULL || factor == NULL) {
        return ERR_CRYPTO;
    }
    if (BN_ucmp(value, x->n) >= 0) {
        return ERR_DATA_INVALID;
    }
    if (BN_BLINDING_convert_ex(value, factor, x->state, ctx) != 1) {
        entry_drop(x); /* the blinding state may be half updated */
        return ERR_CRYPTO;
    }
    REQUIRE(BN_bn2binpad(value, number, k) == k && BN_bn2binpad(factor, inverse, k) == k,
            ERR_CRYPTO);
    return ERR_OK;
}

enum err blinding_remove(struct blinding *b,
                         struct bytes public,
                         uint8_t *number,
                         const uint8_t *inverse)
{
    const int k = (int)(public.size - E_SIZE);
    BN_CTX_SCOPED *ctx = BN_CTX_new();
    BN_SCOPED *value = BN_bin2bn(number, k, NULL);
    BN_SCOPED *factor = BN_bin2bn(inverse, k, NULL);
    const struct entry *x = NULL;
    if (ctx != NULL) {
        x = entry_for(b, public, ctx);
    }
    if (x == NULL || value == NULL || factor == NULL ||
        BN_BLINDING_invert_ex(value, factor, x->state, ctx) != 1) {
        return ERR_CRYPTO;
    }
    BN_set_flags(value, BN_FLG_CONSTTIME); /* the result's length is secret too */
    REQUIRE(BN_bn2binpad(value, number, k) == k, ERR_CRYPTO);
    return ERR_OK;
}

void blinding_forget(struct blinding *b)
{
    for (unsigned i = 0; i < LIMIT_RSA_BLINDINGS; i++) {
        entry_drop(&b->entry[i]);
    }
}

enum err blinding_open(struct blinding **out)
{
    *out = calloc(1, sizeof **out);
    REQUIRE(*out != NULL, ERR_NOMEM);
    return ERR_OK;
}

void blinding_close(struct blinding *b)
{
    if (b != NULL) {
        blinding_forget(b);
        free(b);
    }
}
