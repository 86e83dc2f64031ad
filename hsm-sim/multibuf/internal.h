/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of this room share. The numbers of a request lie in its lane as the library
 * wants them: words of 64 bits, the least first. */
#ifndef RINGKEEP_HSM_SIM_MULTIBUF_INTERNAL_H
#define RINGKEEP_HSM_SIM_MULTIBUF_INTERNAL_H

#include "hsm-sim/multibuf/multibuf.h"
#include "hsm-sim/multibuf/library.h"
#include "hsm-sim/mechanism/fastkey.h"

#define MULTIBUF_EC_BYTES 66u
#define MULTIBUF_EC_WORDS 9u
#define MULTIBUF_RSA_BYTES 512u
#define MULTIBUF_RSA_WORDS 64u
#define MULTIBUF_SCRATCH ((size_t)128 * 1024) /* more than the library wants for any modulus */

struct job_ec {
    uint64_t scalar[MULTIBUF_EC_WORDS], nonce[MULTIBUF_EC_WORDS], x[MULTIBUF_EC_WORDS],
        y[MULTIBUF_EC_WORDS];
    uint8_t key[MULTIBUF_EC_BYTES], digest[MULTIBUF_EC_BYTES];
    uint8_t out[FASTKEY_EC_MATERIAL]; /* a signature, also one to verify; a shared number; a pair */
};
struct job_rsa {
    uint64_t n[MULTIBUF_RSA_WORDS];
    uint64_t half[5][MULTIBUF_RSA_WORDS / 2]; /* p, q, dp, dq, qi */
    uint8_t in[MULTIBUF_RSA_BYTES], out[MULTIBUF_RSA_BYTES], back[MULTIBUF_RSA_BYTES];
};

enum job_step { JOB_ALONE, JOB_OPEN, JOB_NOTED, JOB_KNOWN };
struct job {
    enum job_step step;
    const struct multibuf_kind *kind;
    struct multibuf *owner;
    bool check;
    enum err error;   /* KNOWN: ERR_OK or ERR_FAULT */
    struct bytes out; /* where the result lies; empty of a verification */
    size_t used;      /* bytes of what follows */
    union {
        struct job_ec ec;
        struct job_rsa rsa;
    } of;
};

struct multibuf_kind {
    const char *name;
    enum multibuf_op op;
    uint16_t type, bits;
    uint8_t least; /* fewer cost less one by one */
    uint8_t which; /* of the library's curves or moduli */
    /* Takes the numbers in; false: not for the lanes. */
    bool (*note)(struct job *l, const struct multibuf_request *q);
    /* Draws what is left to chance; NULL: nothing. */
    enum err (*generate)(struct job *const job[MULTIBUF_WIDTH]);
    /* Sets each lane's error; what is left at ERR_NOTFOUND is computed alone. Eight lanes: behind
     * the last the first is repeated, to the same result. */
    void (*compute)(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
};

struct multibuf {
    struct multibuf_library library;
    struct fastkey_digest *digest;
    struct secret memory;
    struct job *job;  /* LANES */
    uint8_t *scratch; /* MULTIBUF_SCRATCH */
    uint32_t failed;  /* kinds, a bit each */
};

const struct multibuf_kind *multibuf_kinds(size_t *count);

/* The eight pointers that the library wants: `member` of each lane. */
#define MULTIBUF_EACH(job, member)                                                                 \
    {                                                                                              \
        (job)[0]->of.member, (job)[1]->of.member, (job)[2]->of.member, (job)[3]->of.member,        \
            (job)[4]->of.member, (job)[5]->of.member, (job)[6]->of.member, (job)[7]->of.member     \
    }
static inline bool multibuf_repeats(struct job *const job[MULTIBUF_WIDTH], unsigned i)
{
    /* cppcheck-suppress arrayIndexOutOfBoundsCond ; below LANES in every caller */
    return i > 0 && job[i] == job[0];
}

/* Big-endian bytes as words and back. */
void multibuf_words(struct bytes number, uint64_t *out);
void multibuf_bytes(const uint64_t *number, uint8_t *out, size_t size);

bool job_ec_note(struct job *l, const struct multibuf_request *q);
enum err multibuf_ec_generate_nonces(struct job *const job[MULTIBUF_WIDTH]) MUST_USE;
void multibuf_ec_sign(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
void multibuf_ec_verify(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
void multibuf_ec_agree(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
const uint64_t *multibuf_ec_order(unsigned which);
enum err multibuf_ec_generate_scalars(struct job *const job[MULTIBUF_WIDTH]) MUST_USE;
void multibuf_ec_pair(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);

bool job_rsa_note(struct job *l, const struct multibuf_request *q);
void multibuf_rsa_sign(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);
void multibuf_rsa_recover(struct multibuf *all, struct job *const job[MULTIBUF_WIDTH]);

#endif
