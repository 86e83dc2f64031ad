/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations shared by the files of multibuf/. A job holds its request's numbers in the library's
 * format: 64-bit words, least significant first. */
#ifndef RINGKEEP_HSM_SIM_CORE_MULTIBUF_INTERNAL_H
#define RINGKEEP_HSM_SIM_CORE_MULTIBUF_INTERNAL_H

#include "hsm-sim/core/multibuf/multibuf.h"
#include "hsm-sim/core/multibuf/library.h"
#include "hsm-sim/core/fastkey/fastkey.h"

#define MULTIBUF_EC_BYTES 66u
#define MULTIBUF_EC_WORDS 9u
#define MULTIBUF_RSA_BYTES 512u
#define MULTIBUF_RSA_WORDS 64u
#define MULTIBUF_SCRATCH ((size_t)128 * 1024) /* more than the library needs for any modulus */

struct job_ec {
    uint64_t scalar[MULTIBUF_EC_WORDS], nonce[MULTIBUF_EC_WORDS], x[MULTIBUF_EC_WORDS],
        y[MULTIBUF_EC_WORDS];
    uint8_t key[MULTIBUF_EC_BYTES], digest[MULTIBUF_EC_BYTES];
    uint8_t
        out[FASTKEY_EC_MATERIAL]; /* a signature (made or to verify), shared secret or key pair */
};
struct job_rsa {
    uint64_t n[MULTIBUF_RSA_WORDS];
    uint64_t half[5][MULTIBUF_RSA_WORDS / 2]; /* p, q, dp, dq, qi */
    uint8_t in[MULTIBUF_RSA_BYTES], out[MULTIBUF_RSA_BYTES], back[MULTIBUF_RSA_BYTES];
    uint8_t public[MULTIBUF_RSA_BYTES + 8u], inverse[MULTIBUF_RSA_BYTES]; /* for blinding */
};

enum job_step { JOB_ALONE, JOB_OPEN, JOB_RECORDED, JOB_COMPUTED };
struct job {
    enum job_step step;
    const struct multibuf_kind *kind;
    struct multibuf *owner;
    bool check;
    enum err error;   /* ERR_OK or ERR_FAULT once the job is computed */
    struct bytes out; /* points to the result; empty for a verification */
    size_t used;      /* bytes of `of` that must be wiped */
    union {
        struct job_ec ec;
        struct job_rsa rsa;
    } of;
};

struct multibuf_kind {
    const char *name;
    enum multibuf_op op;
    uint16_t type, bits;
    uint8_t min_batch; /* smallest batch that beats single operations */
    uint8_t which;     /* enum multibuf_curve or enum multibuf_modulus */
    /* Copies the request's numbers in. False: it cannot be batched. */
    bool (*note)(struct job *l, const struct multibuf_request *q);
    /* Generates the random inputs; NULL if there are none. */
    enum err (*generate)(struct job *const job[MULTIBUF_WIDTH]);
    /* Sets each job's error; a job left at ERR_NOTFOUND is computed individually. There are always
     * eight jobs: unused positions repeat the first, with the same result. */
    void (*compute)(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
};

struct multibuf {
    struct multibuf_library library;
    struct fastkey_digest *digest;
    struct blinding *blinding;
    struct secret memory;
    struct job *job;  /* array of MULTIBUF_WIDTH jobs */
    uint8_t *scratch; /* MULTIBUF_SCRATCH bytes for the library */
    uint32_t failed;  /* bit mask of the kinds that failed the self-test */
};

const struct multibuf_kind *multibuf_kinds(size_t *count);

/* The eight pointers that the library takes: `member` of each job. */
#define MULTIBUF_EACH(job, member)                                                                 \
    {                                                                                              \
        (job)[0]->of.member, (job)[1]->of.member, (job)[2]->of.member, (job)[3]->of.member,        \
            (job)[4]->of.member, (job)[5]->of.member, (job)[6]->of.member, (job)[7]->of.member     \
    }
static inline bool multibuf_repeats(struct job *const job[MULTIBUF_WIDTH], unsigned i)
{
    /* cppcheck-suppress arrayIndexOutOfBoundsCond ; below the batch size in every caller */
    return i > 0 && job[i] == job[0];
}

/* These convert big-endian bytes to the library's words, and back. */
void multibuf_words(struct bytes number, uint64_t *out);
void multibuf_bytes(const uint64_t *number, uint8_t *out, size_t size);

bool job_ec_record(struct job *l, const struct multibuf_request *q);
enum err multibuf_ec_generate_nonces(struct job *const job[MULTIBUF_WIDTH]) MUST_USE;
void multibuf_ec_sign(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
void multibuf_ec_verify(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
void multibuf_ec_agree(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
const uint64_t *multibuf_ec_order(unsigned which);
enum err multibuf_ec_generate_scalars(struct job *const job[MULTIBUF_WIDTH]) MUST_USE;
void multibuf_ec_pair(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);

bool job_rsa_record(struct job *l, const struct multibuf_request *q);
void multibuf_rsa_sign(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
void multibuf_rsa_decrypt(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
void multibuf_rsa_recover(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);

#endif
