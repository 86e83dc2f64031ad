/* SPDX-License-Identifier: Apache-2.0 */
/* RSA encryption: PKCS#1 v1.5 (decrypted with implicit rejection), OAEP, raw. */
#include <string.h>

#include "hsm-sim/core/mechanism/internal.h"
#include "hsm-sim/core/multibuf/multibuf.h"
#include "proto/key/mechanism.h"

enum err mech_rsa_number(struct bytes data, size_t k, uint8_t *out)
{
    if (data.size == 0 || data.size > k) {
        return ERR_DATA_LENGTH;
    }
    memset(out, 0, k - data.size);
    memcpy(out + k - data.size, data.data, data.size);
    return ERR_OK;
}

static enum err encrypt_em(struct rsa_st *rsa, struct mech_call *c, const struct em *em)
{
    size_t k = fastkey_rsa_size(rsa);
    if (c->capacity < k) {
        return ERR_TOO_LARGE;
    }
    TRY(fastkey_rsa_public(rsa, em->b, c->out));
    c->size = k;
    return ERR_OK;
}

/* Decrypts to the encoded message. Errors reveal only public facts: whether the ciphertext has the
 * right size and is below n. */
static enum err decrypt_em(struct mech *m,
                           struct rsa_st *rsa,
                           const struct mech_call *c,
                           struct em *em)
{
    if (c->data.size != fastkey_rsa_size(rsa)) {
        return ERR_DATA_LENGTH;
    }
    if (c->capacity < fastkey_rsa_size(rsa)) {
        return ERR_TOO_LARGE;
    }
    const struct multibuf_request q = { .op = MULTIBUF_DECRYPT, .key = c->key, .input = c->data };
    const enum err e = multibuf_job_run(c->job, &q, em->b);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return fastkey_rsa_decrypt(m->blinding, c->key, c->data.data, em->b);
}

enum err mech_rsa_pkcs_encrypt(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    EM_SCOPED em = { { 0 } };
    (void)m;
    TRY(fastkey_rsa_open(c->key, &rsa));
    if (c->data.size > FASTKEY_RSA_BYTES) {
        return ERR_DATA_LENGTH;
    }
    TRY(fastkey_rsa_pad_type2(rsa, c->data, em.b));
    return encrypt_em(rsa, c, &em);
}

enum err mech_rsa_pkcs_decrypt(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    EM_SCOPED em = { { 0 } };
    TRY(fastkey_rsa_open(c->key, &rsa));
    TRY(decrypt_em(m, rsa, c, &em));
    return fastkey_rsa_unpad_type2(c->key, c->data.data, em.b, c->out, &c->size);
}

/* -- OAEP -------------------------------------------------------------------------- */

static enum err oaep_padding(struct mech *m,
                             const struct mech_call *c,
                             struct fastkey_rsa_padding *out)
{
    struct mechanism_oaep p;
    unsigned hash, mgf;
    TRY(mechanism_oaep_parse(c->parameter, &p));
    hash = hash_find(HASH_BY_DIGEST, p.hash);
    mgf = hash_find(HASH_BY_MGF, p.mgf);
    if (hash == HASH_NONE || mgf == HASH_NONE) {
        return ERR_MECHANISM_PARAM;
    }
    memset(out, 0, sizeof *out);
    out->hash = m->md[hash];
    out->mgf = m->md[mgf];
    out->label = p.label;
    return ERR_OK;
}

enum err mech_rsa_oaep_encrypt(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    struct fastkey_rsa_padding padding;
    EM_SCOPED em = { { 0 } };
    TRY(oaep_padding(m, c, &padding));
    TRY(fastkey_rsa_open(c->key, &rsa));
    if (c->data.size > FASTKEY_RSA_BYTES) {
        return ERR_DATA_LENGTH;
    }
    TRY(fastkey_rsa_pad_oaep(rsa, &padding, c->data, em.b));
    return encrypt_em(rsa, c, &em);
}

enum err mech_rsa_oaep_decrypt(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    struct fastkey_rsa_padding padding;
    EM_SCOPED em = { { 0 } };
    TRY(oaep_padding(m, c, &padding));
    TRY(fastkey_rsa_open(c->key, &rsa));
    TRY(decrypt_em(m, rsa, c, &em));
    return fastkey_rsa_unpad_oaep(rsa, &padding, em.b, c->out, &c->size);
}

/* -- RSA-AES key wrap with a temporary AES key (PKCS#11 2.40, 2.1.21) -- */

struct temporary_key {
    uint8_t b[FASTKEY_RSA_BYTES]; /* buffer for the OAEP plaintext */
    struct key_info key;
};
WIPE_FUNCTION(wipe_temporary_key, struct temporary_key)
#define TEMPORARY_KEY_SCOPED __attribute__((cleanup(wipe_temporary_key))) struct temporary_key

static void set_aes_key(struct temporary_key *x, size_t size)
{
    x->key = (struct key_info){ .class = SEAL_CLASS_SECRET,
                                .type = SEAL_KEY_AES,
                                .bits = (uint16_t)(8u * size),
                                .material = bytes_of(x->b, size) };
}

enum err mech_rsa_aes_wrap(struct mech *m, struct mech_call *c)
{
    TEMPORARY_KEY_SCOPED aes = { .b = { 0 } };
    struct mechanism_rsa_aes p;
    struct mech_call outer = *c, inner = *c;
    TRY(mechanism_rsa_aes_parse(c->parameter, &p));
    set_aes_key(&aes, p.bits / 8u);
    TRY(crypt_random(aes.b, aes.key.material.size));
    outer.parameter = p.oaep;
    outer.data = aes.key.material;
    TRY(mech_rsa_oaep_encrypt(m, &outer));
    inner.parameter = bytes_of(NULL, 0);
    inner.key = &aes.key;
    inner.out = c->out + outer.size;
    inner.capacity = c->capacity - outer.size;
    TRY(mech_kwp_wrap(m, &inner));
    c->size = outer.size + inner.size;
    return ERR_OK;
}

enum err mech_rsa_aes_unwrap(struct mech *m, struct mech_call *c)
{
    TEMPORARY_KEY_SCOPED aes = { .b = { 0 } };
    struct mechanism_rsa_aes p;
    struct mech_call outer = *c, inner = *c;
    const size_t k = (c->key->bits + 7u) / 8u;
    TRY(mechanism_rsa_aes_parse(c->parameter, &p));
    if (c->data.size <= k) {
        return ERR_DATA_LENGTH;
    }
    outer.parameter = p.oaep;
    outer.data = bytes_of(c->data.data, k);
    outer.out = aes.b;
    outer.capacity = sizeof aes.b;
    TRY(mech_rsa_oaep_decrypt(m, &outer));
    if (mech_aes_size(outer.size) == MECH_AES_SIZES) {
        return ERR_DATA_INVALID;
    }
    set_aes_key(&aes, outer.size);
    inner.parameter = bytes_of(NULL, 0);
    inner.key = &aes.key;
    inner.data = bytes_of(c->data.data + k, c->data.size - k);
    TRY(mech_kwp_unwrap(m, &inner));
    c->size = inner.size;
    return ERR_OK;
}

/* -- raw --------------------------------------------------------------------------- */

enum err mech_rsa_raw_encrypt(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    EM_SCOPED em = { { 0 } };
    (void)m;
    TRY(fastkey_rsa_open(c->key, &rsa));
    TRY(mech_rsa_number(c->data, fastkey_rsa_size(rsa), em.b));
    return encrypt_em(rsa, c, &em);
}

enum err mech_rsa_raw_decrypt(struct mech *m, struct mech_call *c)
{
    FASTKEY_RSA_SCOPED *rsa = NULL;
    EM_SCOPED em = { { 0 } };
    size_t k;
    TRY(fastkey_rsa_open(c->key, &rsa));
    TRY(decrypt_em(m, rsa, c, &em));
    k = fastkey_rsa_size(rsa);
    memcpy(c->out, em.b, k);
    c->size = k;
    return ERR_OK;
}
