/* SPDX-License-Identifier: Apache-2.0 */
/* ECDSA, ECDH and key generation for P-256, P-384 and P-521 in multi-buffer batches.
 *
 * As in OpenSSL, a nonce depends on the key, the digest and fresh random bytes, which are generated
 * for the whole batch at once. SHA-512 of these yields candidates, and the first in the range 1 to
 * order - 1 is used (FIPS 186-5, A.3.2), so that nonces are unbiased. */
#include <string.h>

#include "base/crypt/crypt.h"
#include "hsm-sim/core/multibuf/internal.h"

#define FRESH 32u
#define HASH 64u
#define ATTEMPTS 64u

static const struct curve {
    unsigned size, words;
    uint8_t top; /* mask of the valid bits in a scalar's first byte */
    uint64_t order[MULTIBUF_EC_WORDS];
} curves[MULTIBUF_CURVES] = {
    [MULTIBUF_P256] = { 32,
                        4,
                        0xff,
                        { 0xf3b9cac2fc632551, 0xbce6faada7179e84, 0xffffffffffffffff,
                          0xffffffff00000000 } },
    [MULTIBUF_P384] = { 48,
                        6,
                        0xff,
                        { 0xecec196accc52973, 0x581a0db248b0a77a, 0xc7634d81f4372ddf,
                          0xffffffffffffffff, 0xffffffffffffffff, 0xffffffffffffffff } },
    [MULTIBUF_P521] = { 66,
                        9,
                        0x01,
                        { 0xbb6fb71e91386409, 0x3bb5c9b8899c47ae, 0x7fcc0148f709a5d0,
                          0x51868783bf2f966b, 0xfffffffffffffffa, 0xffffffffffffffff,
                          0xffffffffffffffff, 0xffffffffffffffff, 0x1ff } },
};

static const struct curve *curve_of(const struct job *l)
{
    return &curves[l->kind->which];
}

const uint64_t *multibuf_ec_order(unsigned which)
{
    return curves[which].order;
}

/* 0 < number < order, in constant time. */
static bool is_scalar(const struct curve *c, const uint64_t *number)
{
    uint64_t any = 0, borrow = 0;
    for (unsigned i = 0; i < c->words; i++) {
        const unsigned __int128 left = (unsigned __int128)number[i] - c->order[i] - borrow;
        borrow = (uint64_t)(left >> 64) & 1u;
        any |= number[i];
    }
    return (any != 0) & (borrow == 1);
}

/* Keys near the order must not be batched: with order - 2, crypto-mb's P-256 ECDH hits an unhandled
 * point doubling for some points. */
static bool is_next_to_order(const struct curve *c, const uint64_t *number)
{
    uint64_t other = 0;
    for (unsigned i = 1; i < c->words; i++) {
        other |= number[i] ^ c->order[i];
    }
    return other == 0;
}

/* -- recording a request -- */

static void note_point(struct job_ec *e, unsigned n, const uint8_t *point)
{
    multibuf_words(bytes_of(point + 1, n), e->x);
    multibuf_words(bytes_of(point + 1 + n, n), e->y);
}

/* Truncates or pads the digest to the curve's size. Returns false if P-521 would need a cut within
 * a byte; such a request is computed individually. */
static bool note_digest(struct job_ec *e, unsigned n, struct bytes digest)
{
    const size_t size = digest.size < n ? digest.size : n;
    memset(e->digest, 0, n - size);
    memcpy(e->digest + n - size, digest.data, size);
    return n < MULTIBUF_EC_BYTES || digest.size < n;
}

bool job_ec_record(struct job *l, const struct multibuf_request *q)
{
    struct job_ec *e = &l->of.ec;
    const unsigned n = curve_of(l)->size;
    const uint8_t *key = q->key->material.data;
    const bool is_private = q->key->class == SEAL_CLASS_PRIVATE;
    static const unsigned parts[] = {
        [MULTIBUF_SIGN] = 2, [MULTIBUF_AGREE] = 1, [MULTIBUF_PAIR] = 3
    };
    l->used = sizeof *e;
    l->out = bytes_of(e->out,
                      q->op == MULTIBUF_VERIFY ? 0 : parts[q->op] * n + (q->op == MULTIBUF_PAIR));
    if (q->op == MULTIBUF_PAIR) {
        return true;
    }
    if (is_private) {
        memcpy(e->key, key, n);
        multibuf_words(bytes_of(key, n), e->scalar);
    }
    note_point(e, n, q->op == MULTIBUF_AGREE ? q->input.data : key + (is_private ? n : 0));
    if (q->op == MULTIBUF_VERIFY) {
        memcpy(e->out, q->signature.data, (size_t)2 * n);
    }
    if (q->op == MULTIBUF_AGREE) {
        return !is_next_to_order(curve_of(l), e->scalar);
    }
    return note_digest(e, n, q->input);
}

/* -- signatures ---------------------------------------------------------------------------- */

/* Hashes the attempt number, key, digest and random bytes into one nonce candidate. */
static enum err hash(const struct job *l,
                     unsigned attempt,
                     const uint8_t fresh[FRESH],
                     uint8_t out[2 * HASH])
{
    const size_t n = curve_of(l)->size;
    struct fastkey_digest *d = l->owner->digest;
    for (size_t part = 0; part * HASH < n; part++) {
        const uint8_t which[2] = { (uint8_t)attempt, (uint8_t)part };
        TRY(fastkey_digest_begin(d, HASH));
        TRY(fastkey_digest_add(d, bytes_of(which, sizeof which)));
        TRY(fastkey_digest_add(d, bytes_of(l->of.ec.key, n)));
        TRY(fastkey_digest_add(d, bytes_of(l->of.ec.digest, n)));
        TRY(fastkey_digest_add(d, bytes_of(fresh, FRESH)));
        TRY(fastkey_digest_end(d, out + part * HASH));
    }
    return ERR_OK;
}

static enum err make_nonce(struct job *l, const uint8_t fresh[FRESH])
{
    const struct curve *c = curve_of(l);
    uint8_t made[2 * HASH] = { 0 };
    enum err e = ERR_OK;
    bool found = false;
    for (unsigned attempt = 0; attempt < ATTEMPTS && !found && e == ERR_OK; attempt++) {
        e = hash(l, attempt, fresh, made);
        made[0] &= c->top;
        multibuf_words(bytes_of(made, c->size), l->of.ec.nonce);
        found = is_scalar(c, l->of.ec.nonce);
    }
    bytes_wipe(made, sizeof made);
    REQUIRE(found, ERR_CRYPTO);
    return e;
}

enum err multibuf_ec_generate_nonces(struct job *const job[MULTIBUF_WIDTH])
{
    uint8_t fresh[MULTIBUF_WIDTH][FRESH];
    enum err e = crypt_random(fresh, sizeof fresh);
    for (unsigned i = 0; i < MULTIBUF_WIDTH && !multibuf_repeats(job, i) && e == ERR_OK; i++) {
        e = make_nonce(job[i], fresh[i]);
    }
    bytes_wipe(fresh, sizeof fresh);
    return e;
}

static uint32_t verify(const struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    const unsigned n = curve_of(job[0])->size;
    multibuf_data r = MULTIBUF_EACH(job, ec.out), s = MULTIBUF_EACH(job, ec.out + n);
    multibuf_data digest = MULTIBUF_EACH(job, ec.digest);
    multibuf_numbers x = MULTIBUF_EACH(job, ec.x), y = MULTIBUF_EACH(job, ec.y);
    return all->library.curve[job[0]->kind->which].verify(r, s, digest, x, y, NULL, all->scratch);
}

static void check(const struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    const uint32_t status = verify(all, job);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        if (job[i]->check && job[i]->error == ERR_OK && !multibuf_status_good(status, i)) {
            job[i]->error = ERR_FAULT;
        }
    }
}

void multibuf_ec_sign(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    const unsigned n = curve_of(job[0])->size;
    bool checks = false;
    multibuf_data_out r = MULTIBUF_EACH(job, ec.out), s = MULTIBUF_EACH(job, ec.out + n);
    multibuf_data digest = MULTIBUF_EACH(job, ec.digest);
    multibuf_numbers nonce = MULTIBUF_EACH(job, ec.nonce), key = MULTIBUF_EACH(job, ec.scalar);
    const uint32_t status =
        all->library.curve[job[0]->kind->which].sign(r, s, digest, nonce, key, all->scratch);
    for (unsigned i = 0; i < MULTIBUF_WIDTH && !multibuf_repeats(job, i); i++) {
        if (multibuf_status_good(status, i)) {
            job[i]->error = ERR_OK;
        } else {
            job[i]->error = ERR_NOTFOUND;
        }
        fastkey_fault(job[i]->of.ec.out, (size_t)2 * n);
        checks = checks || job[i]->check;
    }
    if (checks) {
        check(all, job);
    }
}

/* A signature that fails here is verified again individually, which decides the error. */
void multibuf_ec_verify(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    const uint32_t status = verify(all, job);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        if (multibuf_status_good(status, i)) {
            job[i]->error = ERR_OK;
        } else {
            job[i]->error = ERR_NOTFOUND;
        }
    }
}

/* -- agreement and pairs --------------------------------------------------------------------- */

void multibuf_ec_agree(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    multibuf_data_out out = MULTIBUF_EACH(job, ec.out);
    multibuf_numbers key = MULTIBUF_EACH(job, ec.scalar);
    multibuf_numbers x = MULTIBUF_EACH(job, ec.x), y = MULTIBUF_EACH(job, ec.y);
    const uint32_t status =
        all->library.curve[job[0]->kind->which].agree(out, key, x, y, NULL, all->scratch);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        if (multibuf_status_good(status, i)) {
            job[i]->error = ERR_OK;
        } else {
            job[i]->error = ERR_NOTFOUND;
        }
    }
}

static enum err generate_scalar(struct job *l)
{
    const struct curve *c = curve_of(l);
    struct job_ec *e = &l->of.ec;
    for (unsigned i = 0; i < ATTEMPTS; i++) {
        TRY(crypt_random(e->out, c->size));
        e->out[0] &= c->top;
        multibuf_words(bytes_of(e->out, c->size), e->scalar);
        if (is_scalar(c, e->scalar)) {
            return ERR_OK;
        }
    }
    return ERR_CRYPTO;
}

enum err multibuf_ec_generate_scalars(struct job *const job[MULTIBUF_WIDTH])
{
    enum err e = ERR_OK;
    for (unsigned i = 0; i < MULTIBUF_WIDTH && !multibuf_repeats(job, i) && e == ERR_OK; i++) {
        e = generate_scalar(job[i]);
    }
    return e;
}

void multibuf_ec_pair(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    const unsigned n = curve_of(job[0])->size;
    multibuf_numbers_out x = MULTIBUF_EACH(job, ec.x), y = MULTIBUF_EACH(job, ec.y);
    multibuf_numbers key = MULTIBUF_EACH(job, ec.scalar);
    const uint32_t status =
        all->library.curve[job[0]->kind->which].pair(x, y, NULL, key, all->scratch);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        struct job_ec *made = &job[i]->of.ec;
        made->out[n] = 4;
        multibuf_bytes(made->x, made->out + n + 1, n);
        multibuf_bytes(made->y, made->out + (size_t)2 * n + 1, n);
        if (multibuf_status_good(status, i)) {
            job[i]->error = ERR_OK;
        } else {
            job[i]->error = ERR_NOTFOUND;
        }
    }
}
