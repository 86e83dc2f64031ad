/* SPDX-License-Identifier: Apache-2.0 */
/* RSA signatures: PKCS#1 v1.5, PSS, raw. The message is padded here and the raw
 * operation done by fastkey_rsa.c, which checks its result. */
#include "hsm-sim/core/mechanism/internal.h"

#include <string.h>

#include "hsm-sim/core/multibuf/multibuf.h"
#include "proto/key/mechanism.h"

#define TYPE1_OVERHEAD 11u /* 00 01, eight FF, 00 */

/* Builds the DigestInfo if the mechanism hashes. Otherwise returns the data unchanged. */
static enum err digest_info(
    struct mech *m, const struct mech_call *c, size_t k, uint8_t *buffer, struct bytes *out)
{
    const struct hash_row *h = hash_row(c->row->hash);
    struct bytes digest;
    TRY(mech_digest(m, c, k - TYPE1_OVERHEAD, buffer + h->prefix_size, &digest));
    *out = digest;
    if (c->row->hash != HASH_NONE) {
        memcpy(buffer, h->prefix, h->prefix_size);
        *out = bytes_of(buffer, h->prefix_size + h->size);
    }
    return ERR_OK;
}

static enum err sign_em(struct mech *m,
                        struct rsa_st *rsa,
                        struct mech_call *c,
                        const struct em *em)
{
    size_t k = fastkey_rsa_size(rsa);
    if (c->capacity < k) {
        return ERR_TOO_LARGE;
    }
    const struct multibuf_request q = { MULTIBUF_SIGN, c->key, bytes_of(em->b, k), { 0 }, true };
    const enum err e = multibuf_job_run(c->job, &q, c->out);
    if (e == ERR_NOTFOUND) {
        TRY(fastkey_rsa_private(m->blinding, c->key, em->b, c->out));
    } else {
        TRY(e);
    }
    c->size = k;
    return ERR_OK;
}

/* Recovers the encoded message from a signature with the public key. */
static enum err open_signature(struct rsa_st *rsa, const struct mech_call *c, struct em *em)
{
    if (c->signature.size != fastkey_rsa_size(rsa)) {
        return ERR_SIGNATURE_LENGTH;
    }
    const struct multibuf_request q = { MULTIBUF_RECOVER, c->key, { 0 }, c->signature, false };
    const enum err e = multibuf_job_run(c->job, &q, em->b);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (fastkey_rsa_public(rsa, c->signature.data, em->b) != ERR_OK) {
        return ERR_SIGNATURE_INVALID;
    }
    return ERR_OK;
}

enum err mech_rsa_pkcs_sign(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    EM_SCOPED em = { { 0 } };
    uint8_t buffer[20 + MECH_DIGEST_MAX];
    struct bytes info;
    TRY(fastkey_rsa_open(c->key, &rsa));
    TRY(digest_info(m, c, fastkey_rsa_size(rsa), buffer, &info));
    TRY(fastkey_rsa_pad_type1(rsa, info, em.b));
    return sign_em(m, rsa, c, &em);
}

/* Compares the entire encoded message instead of parsing it, which rules out padding forgeries. */
enum err mech_rsa_pkcs_verify(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    EM_SCOPED em = { { 0 } };
    EM_SCOPED expected = { { 0 } };
    uint8_t buffer[20 + MECH_DIGEST_MAX];
    struct bytes info;
    size_t k;
    TRY(fastkey_rsa_open(c->key, &rsa));
    k = fastkey_rsa_size(rsa);
    TRY(digest_info(m, c, k, buffer, &info));
    TRY(fastkey_rsa_pad_type1(rsa, info, expected.b));
    TRY(open_signature(rsa, c, &em));
    if (!secret_equal(bytes_of(em.b, k), bytes_of(expected.b, k))) {
        return ERR_SIGNATURE_INVALID;
    }
    return ERR_OK;
}

/* -- PSS -------------------------------------------------------------------------- */

static enum err pss_padding(struct mech *m,
                            const struct mech_call *c,
                            size_t k,
                            struct fastkey_rsa_padding *out)
{
    struct mechanism_pss p;
    unsigned hash, mgf;
    TRY(mechanism_pss_parse(c->parameter, &p));
    hash = hash_find(HASH_BY_DIGEST, p.hash);
    mgf = hash_find(HASH_BY_MGF, p.mgf);
    if (hash == HASH_NONE || mgf == HASH_NONE ||
        (c->row->hash != HASH_NONE && c->row->hash != hash) ||
        p.salt_size > k - 2u - hash_row(hash)->size) {
        return ERR_MECHANISM_PARAM;
    }
    if (c->row->hash == HASH_NONE && c->data.size != hash_row(hash)->size) {
        return ERR_DATA_LENGTH;
    }
    memset(out, 0, sizeof *out);
    out->hash = m->md[hash];
    out->mgf = m->md[mgf];
    out->salt_size = (size_t)p.salt_size;
    return ERR_OK;
}

enum err mech_rsa_pss_sign(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    struct fastkey_rsa_padding padding;
    EM_SCOPED em = { { 0 } };
    uint8_t buffer[MECH_DIGEST_MAX];
    struct bytes digest;
    TRY(fastkey_rsa_open(c->key, &rsa));
    TRY(pss_padding(m, c, fastkey_rsa_size(rsa), &padding));
    if (padding.hash == m->md[HASH_SHA1]) {
        return ERR_MECHANISM_PARAM; /* SHA-1 is allowed only for verification */
    }
    TRY(mech_digest(m, c, MECH_DIGEST_MAX, buffer, &digest));
    TRY(fastkey_rsa_pad_pss(rsa, &padding, digest.data, em.b));
    return sign_em(m, rsa, c, &em);
}

enum err mech_rsa_pss_verify(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    struct fastkey_rsa_padding padding;
    EM_SCOPED em = { { 0 } };
    uint8_t buffer[MECH_DIGEST_MAX];
    struct bytes digest;
    TRY(fastkey_rsa_open(c->key, &rsa));
    TRY(pss_padding(m, c, fastkey_rsa_size(rsa), &padding));
    TRY(mech_digest(m, c, MECH_DIGEST_MAX, buffer, &digest));
    TRY(open_signature(rsa, c, &em));
    return fastkey_rsa_check_pss(rsa, &padding, digest.data, em.b);
}

/* -- raw --------------------------------------------------------------------------- */

enum err mech_rsa_raw_sign(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    EM_SCOPED em = { { 0 } };
    TRY(fastkey_rsa_open(c->key, &rsa));
    TRY(mech_rsa_number(c->data, fastkey_rsa_size(rsa), em.b));
    return sign_em(m, rsa, c, &em);
}

enum err mech_rsa_raw_verify(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    EM_SCOPED em = { { 0 } };
    EM_SCOPED expected = { { 0 } };
    size_t k;
    (void)m;
    TRY(fastkey_rsa_open(c->key, &rsa));
    k = fastkey_rsa_size(rsa);
    TRY(mech_rsa_number(c->data, k, expected.b));
    TRY(open_signature(rsa, c, &em));
    REQUIRE(secret_equal(bytes_of(em.b, k), bytes_of(expected.b, k)), ERR_SIGNATURE_INVALID);
    return ERR_OK;
}
