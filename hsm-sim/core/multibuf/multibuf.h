/* SPDX-License-Identifier: Apache-2.0 */
/* Multi-buffer batches: up to eight operations for the cost of two or three, computed side by side
 * in 512-bit registers (AVX-512 IFMA) by Intel's crypto-mb. Keys and data are independent, but the
 * curve or modulus size must be the same. Without the library or such a processor, operations are
 * computed one at a time.
 *
 * A request is run twice. The first run only records its arithmetic (multibuf_job_run returns
 * ERR_BUSY). The batch is then computed, and in the second run multibuf_job_run returns the result.
 * Anything that the batch cannot do, or gets wrong, is computed individually, so batching never
 * changes the error that a caller sees.
 *
 * One thread. All numbers are kept in locked memory and wiped by multibuf_job_end. */
#ifndef RINGKEEP_HSM_SIM_CORE_MULTIBUF_MULTIBUF_H
#define RINGKEEP_HSM_SIM_CORE_MULTIBUF_MULTIBUF_H

#include "sks/smk/seal.h"

#define MULTIBUF_WIDTH LIMIT_MULTIBUF

struct multibuf;
/* library: a borrowed descriptor of the library file, or MULTIBUF_OF_SYSTEM for the system's copy.
 * ERR_UNSUPPORTED: not available on this machine. This loads code, so call it before the sandbox is
 * sealed. */
#define MULTIBUF_OF_SYSTEM (-1)
enum err multibuf_open(int library, struct multibuf **out) MUST_USE;
void multibuf_close(struct multibuf *l); /* wipes all jobs; accepts NULL */

/* -- one request ------------------------------------------------------------------------ */
struct job;
struct job *multibuf_job_at(struct multibuf *l, unsigned index); /* index < MULTIBUF_WIDTH */
void multibuf_job_begin(struct job *l);
void multibuf_job_end(struct job *l);

/* The inputs and outputs of each operation:
 * SIGN     digest or padded RSA message -> signature. It is verified for RSA, and for ECDSA if
 *          `check` is set; a mismatch gives ERR_FAULT.
 * VERIFY   digest and signature; ECDSA only
 * RECOVER  signature -> padded message; RSA only
 * DECRYPT  ciphertext -> padded message; RSA only
 * AGREE    the peer's validated point -> shared secret
 * PAIR     the key's type and bits -> key material of a new pair */
enum multibuf_op {
    MULTIBUF_SIGN,
    MULTIBUF_VERIFY,
    MULTIBUF_RECOVER,
    MULTIBUF_DECRYPT,
    MULTIBUF_AGREE,
    MULTIBUF_PAIR
};
struct multibuf_request {
    enum multibuf_op op;
    const struct key_info *key;
    struct bytes input, signature;
    bool check;
};
/* Returns ERR_BUSY if the request was recorded for the batch, or ERR_NOTFOUND if the caller must
 * compute it individually, as it must if l is NULL. Otherwise returns the result, once. */
enum err multibuf_job_run(struct job *l, const struct multibuf_request *q, uint8_t *out) MUST_USE;
/* Returns true in the first run, when multibuf_job_run would record a request. Accepts NULL. */
bool multibuf_job_records(const struct job *l);

/* -- the batch -- */
/* Computes the recorded jobs, kind by kind. A kind with too few jobs is left to be computed
 * individually. */
void multibuf_compute(struct multibuf *l);
/* True if the job is recorded but not yet computed. */
bool multibuf_job_waits(const struct job *l);
/* Points *out at the result without consuming it. Returns false if the request must run again. */
bool multibuf_job_result(const struct job *l, enum multibuf_op op, struct bytes *out);

/* Runs edge-case known-answer tests for each kind. A kind that fails is logged and disabled.
 * `spoiled`: a kind whose answer is corrupted first, for tests, or MULTIBUF_KINDS for none. Returns
 * the number of failures. */
#define MULTIBUF_KINDS 21u
unsigned multibuf_selftest(struct multibuf *l, unsigned spoiled);

#endif
