/* SPDX-License-Identifier: Apache-2.0 */
/* Ed25519, Ed448, X25519 and X448. EVP_PKEY_fromdata gets both halves of a key pair, which saves
 * computing the public key on each use (fastkey.h). */
#include "hsm-sim/core/fastkey/fastkey.h"

#include <assert.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <stdlib.h>

#include "base/crypt/fresh.h"
#include "base/crypt/scoped.h"
#include "hsm-sim/core/fastkey/sodium.h"

enum kind { ED25519, ED448, X25519, X448, KINDS };

static const struct kind_row {
    unsigned number; /* enum seal_curve */
    const char *name;
    size_t private_size, public_size, signature_size; /* signature_size is 0 for X25519 and X448 */
} kinds[KINDS] = {
    [ED25519] = { SEAL_CURVE_ED25519, "ED25519", 32, 32, 64 },
    [ED448] = { SEAL_CURVE_ED448, "ED448", 57, 57, 114 },
    [X25519] = { SEAL_CURVE_X25519, "X25519", 32, 32, 0 },
    [X448] = { SEAL_CURVE_X448, "X448", 56, 56, 0 },
};

struct fastkey_ecx {
    EVP_PKEY_CTX *from[KINDS];
    EVP_MD_CTX *md;
    struct sodium *sodium; /* NULL if libsodium is not installed */
};

/* Resets the reused context so that it releases its key. */
SCOPED_RELEASE(reset_md, EVP_MD_CTX, EVP_MD_CTX_reset)
#define MD_USED_SCOPED __attribute__((cleanup(reset_md))) EVP_MD_CTX

enum err fastkey_ecx_open(struct fastkey_ecx **out)
{
    struct fastkey_ecx *f = calloc(1, sizeof *f);
    bool good;
    if (f == NULL) {
        return ERR_NOMEM;
    }
    f->sodium = sodium_library_open();
    f->md = EVP_MD_CTX_new();
    good = f->md != NULL;
    for (unsigned i = 0; i < KINDS && good; i++) {
        f->from[i] = EVP_PKEY_CTX_new_from_name(NULL, kinds[i].name, NULL);
        good = f->from[i] != NULL && EVP_PKEY_fromdata_init(f->from[i]) == 1;
    }
    if (!good) {
        fastkey_ecx_close(f);
        return ERR_CRYPTO;
    }
    *out = f;
    return ERR_OK;
}

void fastkey_ecx_close(struct fastkey_ecx *f)
{
    if (f == NULL) {
        return;
    }
    for (unsigned i = 0; i < KINDS; i++) {
        EVP_PKEY_CTX_free(f->from[i]);
    }
    EVP_MD_CTX_free(f->md);
    sodium_library_close(f->sodium);
    free(f);
}

/* Returns the curve's index, or KINDS if it is not one of these four. */
static enum kind find(unsigned number)
{
    unsigned i = 0;
    while (i < KINDS && kinds[i].number != number) {
        i++;
    }
    return (enum kind)i;
}

/* Either half may be empty. Casting away const is safe, because OpenSSL only reads the data. */
static enum err key_from(
    struct fastkey_ecx *f, enum kind k, struct bytes private, struct bytes public, EVP_PKEY **out)
{
    OSSL_PARAM params[3] = { OSSL_PARAM_END, OSSL_PARAM_END, OSSL_PARAM_END };
    unsigned n = 0;
    if (public.size > 0) {
        params[n++] = OSSL_PARAM_construct_octet_string(
            OSSL_PKEY_PARAM_PUB_KEY, (void *)(uintptr_t) public.data, public.size);
    }
    if (private.size > 0) {
        params[n] = OSSL_PARAM_construct_octet_string(
            OSSL_PKEY_PARAM_PRIV_KEY, (void *)(uintptr_t) private.data, private.size);
    }
    if (EVP_PKEY_fromdata(f->from[k], out,
                          private.size > 0 ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY, params) != 1) {
        return ERR_ATTRIBUTE;
    }
    return ERR_OK;
}

static enum err pair_from(struct fastkey_ecx *f, enum kind k, struct bytes material, EVP_PKEY **out)
{
    size_t n = kinds[k].private_size;
    assert(material.size == n + kinds[k].public_size);
    return key_from(f, k, bytes_of(material.data, n),
                    bytes_of(material.data + n, material.size - n), out);
}

enum err fastkey_ecx_public(struct fastkey_ecx *f,
                            unsigned curve,
                            struct bytes private,
                            uint8_t *out)
{
    enum kind k = find(curve);
    PKEY_SCOPED *key = NULL;
    size_t size;
    if (k == KINDS) {
        return ERR_CURVE;
    }
    size = kinds[k].public_size;
    if (private.size != kinds[k].private_size) {
        return ERR_KEY_SIZE;
    }
    TRY(key_from(f, k, private, bytes_of(NULL, 0), &key));
    REQUIRE(EVP_PKEY_get_raw_public_key(key, out, &size) == 1 && size == kinds[k].public_size,
            ERR_CRYPTO);
    return ERR_OK;
}

enum err fastkey_ecx_generate(struct fastkey_ecx *f, unsigned curve, uint8_t *out)
{
    enum kind k = find(curve);
    PKEY_SCOPED *key = NULL;
    PKEY_CTX_SCOPED *ctx = NULL;
    size_t private_size, public_size;
    (void)f;
    if (k == KINDS) {
        return ERR_CURVE;
    }
    private_size = kinds[k].private_size;
    public_size = kinds[k].public_size;
    TRY(crypt_stir(NULL, CRYPT_FOR_KEYS));
    ctx = EVP_PKEY_CTX_new_from_name(NULL, kinds[k].name, NULL);
    if (ctx == NULL || EVP_PKEY_keygen_init(ctx) != 1 || EVP_PKEY_keygen(ctx, &key) != 1 ||
        EVP_PKEY_get_raw_private_key(key, out, &private_size) != 1 ||
        private_size != kinds[k].private_size ||
        EVP_PKEY_get_raw_public_key(key, out + private_size, &public_size) != 1 ||
        public_size != kinds[k].public_size) {
        return ERR_CRYPTO;
    }
    return ERR_OK;
}

enum err fastkey_ecx_check_point(struct fastkey_ecx *f, unsigned curve, struct bytes point)
{
    enum kind k = find(curve);
    PKEY_SCOPED *key = NULL;
    if (k == KINDS) {
        return ERR_CURVE;
    }
    if (point.size != kinds[k].public_size) {
        return ERR_ATTRIBUTE;
    }
    return key_from(f, k, bytes_of(NULL, 0), point, &key);
}

static bool is_pure(const struct fastkey_ed_message *m)
{
    return !m->prehash && m->context.size == 0;
}

/* OpenSSL before 3.2 ignores the parameters and would compute pure EdDSA, so its support is
 * checked each time. Its headers lack the names, too. */
static enum err begin(
    EVP_MD_CTX *md, EVP_PKEY *key, enum kind k, const struct fastkey_ed_message *m, bool sign)
{
    static const char *const instances[2][2] = {
        [ED25519] = { "Ed25519ctx", "Ed25519ph" }, [ED448] = { "Ed448", "Ed448ph" }
    };
    const bool pure = is_pure(m);
    OSSL_PARAM params[3] = { OSSL_PARAM_END, OSSL_PARAM_END, OSSL_PARAM_END };
    EVP_PKEY_CTX *ctx = NULL; /* belongs to md */
    if (!pure) {
        const char *instance = instances[k == ED448][m->prehash];
        params[0] = OSSL_PARAM_construct_utf8_string("instance", (char *)(uintptr_t)instance, 0);
    }
    if (m->context.size > 0) {
        params[1] = OSSL_PARAM_construct_octet_string(
            "context-string", (void *)(uintptr_t)m->context.data, m->context.size);
    }
    if ((sign ? EVP_DigestSignInit_ex : EVP_DigestVerifyInit_ex)(md, &ctx, NULL, NULL, NULL, key,
                                                                 pure ? NULL : params) != 1) {
        if (pure) {
            return ERR_CRYPTO;
        }
        return ERR_MECHANISM_PARAM;
    }
    REQUIRE(pure || OSSL_PARAM_locate_const(EVP_PKEY_CTX_settable_params(ctx), "instance") != NULL,
            ERR_MECHANISM_PARAM);
    return ERR_OK;
}

static enum err verify_with(struct fastkey_ecx *f,
                            EVP_PKEY *key,
                            enum kind k,
                            const struct fastkey_ed_message *m,
                            struct bytes sig)
{
    MD_USED_SCOPED *md = f->md;
    TRY(begin(md, key, k, m, false));
    REQUIRE(EVP_DigestVerify(md, sig.data, sig.size, m->data.data, m->data.size) == 1,
            ERR_SIGNATURE_INVALID);
    return ERR_OK;
}

static enum err sign_with(struct fastkey_ecx *f,
                          EVP_PKEY *key,
                          enum kind k,
                          const struct fastkey_ed_message *m,
                          uint8_t *out,
                          size_t *size)
{
    MD_USED_SCOPED *md = f->md;
    TRY(begin(md, key, k, m, true));
    REQUIRE(EVP_DigestSign(md, out, size, m->data.data, m->data.size) == 1, ERR_CRYPTO);
    return ERR_OK;
}

enum err fastkey_ecx_sign(struct fastkey_ecx *f,
                          unsigned curve,
                          struct bytes material,
                          const struct fastkey_ed_message *message,
                          uint8_t *out,
                          size_t *size)
{
    enum kind k = find(curve);
    PKEY_SCOPED *key = NULL;
    size_t made;
    if (k == KINDS || kinds[k].signature_size == 0) {
        return ERR_CURVE;
    }
    made = kinds[k].signature_size;
    if (k == ED25519 && f->sodium != NULL && is_pure(message)) {
        assert(material.size == kinds[k].private_size + kinds[k].public_size);
        TRY(sodium_library_sign(f->sodium, material.data, message->data, out));
        *size = made;
        return ERR_OK;
    }
    TRY(pair_from(f, k, material, &key));
    TRY(sign_with(f, key, k, message, out, &made));
    fastkey_fault(out, made);
    if (made != kinds[k].signature_size ||
        verify_with(f, key, k, message, bytes_of(out, made)) != ERR_OK) {
        bytes_wipe(out, kinds[k].signature_size);
        return ERR_FAULT;
    }
    *size = made;
    return ERR_OK;
}

enum err fastkey_ecx_verify(struct fastkey_ecx *f,
                            unsigned curve,
                            struct bytes public,
                            const struct fastkey_ed_message *message,
                            struct bytes signature)
{
    enum kind k = find(curve);
    PKEY_SCOPED *key = NULL;
    if (k == KINDS || kinds[k].signature_size == 0) {
        return ERR_CURVE;
    }
    if (signature.size != kinds[k].signature_size) {
        return ERR_SIGNATURE_LENGTH;
    }
    TRY(key_from(f, k, bytes_of(NULL, 0), public, &key));
    return verify_with(f, key, k, message, signature);
}

enum err fastkey_ecx_derive(
    struct fastkey_ecx *f, unsigned curve, struct bytes material, struct bytes point, uint8_t *out)
{
    enum kind k = find(curve);
    PKEY_SCOPED *key = NULL;
    PKEY_SCOPED *peer = NULL;
    PKEY_CTX_SCOPED *ctx = NULL;
    size_t size;
    if (k == KINDS || kinds[k].signature_size != 0) {
        return ERR_CURVE;
    }
    size = kinds[k].private_size;
    if (point.size != kinds[k].public_size) {
        return ERR_ATTRIBUTE;
    }
    TRY(pair_from(f, k, material, &key));
    TRY(key_from(f, k, bytes_of(NULL, 0), point, &peer));
    ctx = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    if (ctx == NULL || EVP_PKEY_derive_init(ctx) != 1 ||
        EVP_PKEY_derive_set_peer_ex(ctx, peer, 0) != 1) {
        return ERR_CRYPTO;
    }
    /* An all-zero result means that the point has small order (RFC 7748, section 6). */
    if (EVP_PKEY_derive(ctx, out, &size) != 1 || bytes_all_zero(bytes_of(out, size))) {
        bytes_wipe(out, kinds[k].private_size);
        return ERR_ATTRIBUTE;
    }
    REQUIRE(size == kinds[k].private_size, ERR_CRYPTO);
    return ERR_OK;
}
