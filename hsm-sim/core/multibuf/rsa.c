/* SPDX-License-Identifier: Apache-2.0 */
/* RSA with 2048, 3072 and 4096 bits in multi-buffer batches. Signing uses the Chinese remainder
 * theorem in constant time, without blinding. Each signature is verified with the public key before
 * it is released, because a fault in one half would reveal a prime.
 *
 * Decryption is the same computation and check on a blinded ciphertext, so the library never sees
 * a plaintext or a number that the sender chose. */
#include <string.h>

#include "hsm-sim/core/multibuf/internal.h"

#define E_SIZE 8u
#define E_USUAL 65537u /* the only public exponent that crypto-mb supports */

static bool has_usual_exponent(const uint8_t *e)
{
    uint64_t word = 0;
    multibuf_words(bytes_of(e, E_SIZE), &word);
    return word == E_USUAL;
}

/* An input that is not below the modulus is left to the unbatched code, which refuses it. */
static bool is_below(const uint8_t *number, const uint8_t *modulus, size_t size)
{
    size_t i = 0;
    while (i < size && number[i] == modulus[i]) {
        i++;
    }
    return i < size && number[i] < modulus[i];
}

bool job_rsa_record(struct job *l, const struct multibuf_request *q)
{
    struct job_rsa *r = &l->of.rsa;
    const size_t k = l->kind->bits / 8u, half = k / 2;
    const uint8_t *key = q->key->material.data;
    const struct bytes in = q->op == MULTIBUF_RECOVER ? q->signature : q->input;
    l->used = sizeof *r;
    l->out = bytes_of(r->out, k);
    if (in.size != k || !has_usual_exponent(key + k) || !is_below(in.data, key, k)) {
        return false;
    }
    memcpy(r->public, key, k + E_SIZE);
    memcpy(r->in, in.data, k);
    multibuf_words(bytes_of(key, k), r->n);
    for (unsigned i = 0; i < 5 && q->op != MULTIBUF_RECOVER; i++) {
        multibuf_words(bytes_of(key + 2 * k + E_SIZE + i * half, half), r->half[i]);
    }
    return true;
}

static uint32_t open_all(const struct multibuf *all,
                         multibuf_data in,
                         multibuf_data_out out,
                         struct job *const job[MULTIBUF_WIDTH])
{
    const int bits = job[0]->kind->bits;
    multibuf_numbers n = MULTIBUF_EACH(job, rsa.n);
    return all->library.rsa_public(in, out, n, bits, all->library.rsa_public_method(bits),
                                   all->scratch);
}

static uint32_t sign_all(const struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    const int bits = job[0]->kind->bits;
    const struct multibuf_method *method = all->library.rsa_private_method(bits);
    multibuf_data in = MULTIBUF_EACH(job, rsa.in);
    multibuf_data_out out = MULTIBUF_EACH(job, rsa.out);
    multibuf_numbers p = MULTIBUF_EACH(job, rsa.half[0]), q = MULTIBUF_EACH(job, rsa.half[1]);
    multibuf_numbers dp = MULTIBUF_EACH(job, rsa.half[2]), dq = MULTIBUF_EACH(job, rsa.half[3]);
    multibuf_numbers qi = MULTIBUF_EACH(job, rsa.half[4]);
    const uint32_t status =
        all->library.rsa_private(in, out, p, q, dp, dq, qi, bits, method, all->scratch);
    bytes_wipe(all->scratch, (size_t)all->library.rsa_scratch(method));
    return status;
}

void multibuf_rsa_sign(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    const size_t k = job[0]->kind->bits / 8u;
    multibuf_data signature = MULTIBUF_EACH(job, rsa.out);
    multibuf_data_out back = MULTIBUF_EACH(job, rsa.back);
    const uint32_t made = sign_all(all, job);
    for (unsigned i = 0; i < MULTIBUF_WIDTH && !multibuf_repeats(job, i); i++) {
        fastkey_fault(job[i]->of.rsa.out, k);
    }
    const uint32_t opened = open_all(all, signature, back, job);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        const struct job_rsa *r = &job[i]->of.rsa;
        const bool right = multibuf_status_good(opened, i) &&
                           secret_equal(bytes_of(r->in, k), bytes_of(r->back, k));
        if (!multibuf_status_good(made, i)) {
            job[i]->error = ERR_NOTFOUND;
        } else if (right) {
            job[i]->error = ERR_OK;
        } else {
            job[i]->error = ERR_FAULT;
        }
    }
}

/* A result that fails its check is discarded and computed again individually. */
void multibuf_rsa_decrypt(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    const size_t size = job[0]->kind->bits / 8u + E_SIZE;
    for (unsigned i = 0; i < MULTIBUF_WIDTH && !multibuf_repeats(job, i); i++) {
        struct job_rsa *r = &job[i]->of.rsa;
        if (blinding_apply(all->blinding, bytes_of(r->public, size), r->in, r->inverse) != ERR_OK) {
            return;
        }
    }
    multibuf_rsa_sign(all, job);
    for (unsigned i = 0; i < MULTIBUF_WIDTH && !multibuf_repeats(job, i); i++) {
        struct job_rsa *r = &job[i]->of.rsa;
        if (job[i]->error != ERR_OK || blinding_remove(all->blinding, bytes_of(r->public, size),
                                                       r->out, r->inverse) != ERR_OK) {
            job[i]->error = ERR_NOTFOUND;
        }
    }
}

void multibuf_rsa_recover(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH])
{
    multibuf_data in = MULTIBUF_EACH(job, rsa.in);
    multibuf_data_out out = MULTIBUF_EACH(job, rsa.out);
    const uint32_t status = open_all(all, in, out, job);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        if (multibuf_status_good(status, i)) {
            job[i]->error = ERR_OK;
        } else {
            job[i]->error = ERR_NOTFOUND;
        }
    }
}
