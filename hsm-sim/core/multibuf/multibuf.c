/* SPDX-License-Identifier: Apache-2.0 */
/* The table of operations that can be batched, and the life cycle of a multi-buffer job. */
#include "hsm-sim/core/multibuf/internal.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>

#define ALIGN 64u

#define CURVE(name, sign, verify, agree)                                                           \
    { #name " pair",                                                                               \
      MULTIBUF_PAIR,                                                                               \
      SEAL_KEY_EC,                                                                                 \
      SEAL_CURVE_##name,                                                                           \
      2,                                                                                           \
      MULTIBUF_##name,                                                                             \
      job_ec_record,                                                                               \
      multibuf_ec_generate_scalars,                                                                \
      multibuf_ec_pair },                                                                          \
        { #name " signature",                                                                      \
          MULTIBUF_SIGN,                                                                           \
          SEAL_KEY_EC,                                                                             \
          SEAL_CURVE_##name,                                                                       \
          sign,                                                                                    \
          MULTIBUF_##name,                                                                         \
          job_ec_record,                                                                           \
          multibuf_ec_generate_nonces,                                                             \
          multibuf_ec_sign },                                                                      \
        { #name " verification", MULTIBUF_VERIFY, SEAL_KEY_EC, SEAL_CURVE_##name, verify,          \
          MULTIBUF_##name,       job_ec_record,   NULL,        multibuf_ec_verify },               \
    {                                                                                              \
#name " agreement", MULTIBUF_AGREE, SEAL_KEY_EC, SEAL_CURVE_##name, agree,                 \
            MULTIBUF_##name, job_ec_record, NULL, multibuf_ec_agree                                \
    }
#define RSA_KIND(size, name, op, min_batch, compute)                                               \
    {                                                                                              \
        "RSA-" #size " " name, op, SEAL_KEY_RSA, size, min_batch, MULTIBUF_RSA##size,              \
            job_rsa_record, NULL, compute                                                          \
    }
#define MODULUS(size, min_batch)                                                                   \
    RSA_KIND(size, "signature", MULTIBUF_SIGN, min_batch, multibuf_rsa_sign),                      \
        RSA_KIND(size, "verification", MULTIBUF_RECOVER, 3, multibuf_rsa_recover),                 \
        RSA_KIND(size, "decryption", MULTIBUF_DECRYPT, min_batch, multibuf_rsa_decrypt)

/* Curve25519 is left to OpenSSL. crypto-mb 2021.12 computes wrong X25519 secrets for some peer
 * keys (u = p - 17) and accepts the low-order point p - 1. Its Ed25519 accepts signatures whose
 * second half is not below the order, and Debian's build of it computes wrong ones. */
static const struct multibuf_kind kinds[] = {
    CURVE(P256, 3, 4, 3), CURVE(P384, 2, 2, 2), CURVE(P521, 2, 2, 4),
    MODULUS(2048, 3),     MODULUS(3072, 2),     MODULUS(4096, 2),
};
#define KINDS (sizeof kinds / sizeof kinds[0])
_Static_assert(KINDS == MULTIBUF_KINDS && KINDS <= 32, "a bit each");

const struct multibuf_kind *multibuf_kinds(size_t *count)
{
    *count = KINDS;
    return kinds;
}

static const struct multibuf_kind *find(const struct multibuf *all,
                                        const struct multibuf_request *q)
{
    for (size_t i = 0; i < KINDS; i++) {
        const struct multibuf_kind *k = &kinds[i];
        if (k->op == q->op && k->type == q->key->type && k->bits == q->key->bits) {
            return (all->failed >> i & 1u) == 0 ? k : NULL;
        }
    }
    return NULL;
}

/* -- numbers -------------------------------------------------------------------------- */

void multibuf_words(struct bytes number, uint64_t *out)
{
    size_t left = number.size;
    for (; left >= 8; left -= 8) {
        uint64_t word;
        memcpy(&word, number.data + left - 8, sizeof word);
        *out++ = be64toh(word);
    }
    for (size_t i = 0; i < left; i++) {
        *out = (i == 0 ? 0 : *out << 8) | number.data[i];
    }
}

void multibuf_bytes(const uint64_t *number, uint8_t *out, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        out[size - 1 - i] = (uint8_t)(number[i / 8] >> 8 * (i % 8));
    }
}

/* -- one request ------------------------------------------------------------------------ */

struct job *multibuf_job_at(struct multibuf *l, unsigned index)
{
    return &l->job[index];
}

void multibuf_job_begin(struct job *l)
{
    l->step = JOB_OPEN;
}

void multibuf_job_end(struct job *l)
{
    bytes_wipe(&l->of, l->used);
    l->used = 0;
    l->step = JOB_ALONE;
}

static enum err note(struct job *l, const struct multibuf_request *q)
{
    l->kind = find(l->owner, q);
    l->check = q->check;
    l->error = ERR_NOTFOUND;
    l->step = l->kind != NULL && l->kind->note(l, q) ? JOB_RECORDED : JOB_ALONE;
    if (l->step == JOB_RECORDED) {
        return ERR_BUSY;
    }
    return ERR_NOTFOUND;
}

enum err multibuf_job_run(struct job *l, const struct multibuf_request *q, uint8_t *out)
{
    if (l == NULL || (l->step != JOB_OPEN && l->step != JOB_COMPUTED)) {
        return ERR_NOTFOUND;
    }
    if (l->step == JOB_OPEN) {
        return note(l, q);
    }
    l->step = JOB_ALONE;
    if (l->kind->op != q->op) {
        return ERR_NOTFOUND;
    }
    if (l->error == ERR_OK && l->out.size > 0) {
        memcpy(out, l->out.data, l->out.size);
    }
    return l->error;
}

bool multibuf_job_records(const struct job *l)
{
    return l != NULL && l->step == JOB_OPEN;
}

bool multibuf_job_waits(const struct job *l)
{
    return l->step == JOB_RECORDED;
}

bool multibuf_job_result(const struct job *l, enum multibuf_op op, struct bytes *out)
{
    *out = l->out;
    return l->step == JOB_COMPUTED && l->kind->op == op && l->error == ERR_OK;
}

/* -- the batch -- */

/* Computes all jobs of the same kind as job `first`, which is the first of them. */
static void compute_kind(struct multibuf *all, unsigned first)
{
    const struct multibuf_kind *kind = all->job[first].kind;
    struct job *job[MULTIBUF_WIDTH];
    unsigned count = 0;
    for (unsigned i = first; i < MULTIBUF_WIDTH; i++) {
        if (multibuf_job_waits(&all->job[i]) && all->job[i].kind == kind) {
            job[count++] = &all->job[i];
        }
    }
    for (unsigned i = count; i < MULTIBUF_WIDTH; i++) {
        job[i] = job[0];
    }
    if (count >= kind->min_batch && (kind->generate == NULL || kind->generate(job) == ERR_OK)) {
        kind->compute(all, job);
    }
    for (unsigned i = 0; i < count; i++) {
        job[i]->step = job[i]->error == ERR_NOTFOUND ? JOB_ALONE : JOB_COMPUTED;
    }
}

void multibuf_compute(struct multibuf *l)
{
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        if (multibuf_job_waits(&l->job[i])) {
            compute_kind(l, i);
        }
    }
}

/* -- opening and closing -- */

static enum err open_parts(struct multibuf *l, int library)
{
    TRY(multibuf_library_open(library, &l->library));
    TRY(fastkey_digest_open(&l->digest));
    TRY(blinding_open(&l->blinding));
    TRY(secret_alloc(&l->memory, MULTIBUF_WIDTH * sizeof *l->job + MULTIBUF_SCRATCH + ALIGN));
    l->scratch = l->memory.data + (ALIGN - (uintptr_t)l->memory.data % ALIGN) % ALIGN;
    l->job = (void *)(l->scratch + MULTIBUF_SCRATCH);
    for (unsigned i = 0; i < MULTIBUF_WIDTH; i++) {
        l->job[i].owner = l;
    }
    return ERR_OK;
}

enum err multibuf_open(int library, struct multibuf **out)
{
    struct multibuf *l = calloc(1, sizeof *l);
    if (l == NULL) {
        return ERR_NOMEM;
    }
    const enum err e = open_parts(l, library);
    if (e != ERR_OK) {
        multibuf_close(l);
        return e;
    }
    *out = l;
    return ERR_OK;
}

void multibuf_close(struct multibuf *l)
{
    if (l == NULL) {
        return;
    }
    multibuf_library_close(&l->library);
    fastkey_digest_close(l->digest);
    blinding_close(l->blinding);
    secret_drop(&l->memory);
    free(l);
}
