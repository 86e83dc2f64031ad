/* SPDX-License-Identifier: Apache-2.0 */
/* Up to eight operations for the price of two or three. Each has a lane of the processor's
 * 512-bit registers (AVX-512 IFMA), by Intel's crypto-mb. Keys and data are independent of each
 * other; curve or size of the modulus must be the same. Where the library or such a processor is
 * missing there are no lanes, and all is computed one by one.
 *
 * A request is run twice. The first time its arithmetic is only noted (multibuf_job_run says
 * ERR_BUSY); then that of all is done at once; the second time multibuf_job_run has the result.
 * Whatever the lanes cannot do or do not get right is computed alone, so that nobody sees another
 * error than alone.
 *
 * One thread. All numbers lie in locked memory and are wiped by multibuf_job_end. */
#ifndef RINGKEEP_HSM_SIM_MULTIBUF_MULTIBUF_H
#define RINGKEEP_HSM_SIM_MULTIBUF_MULTIBUF_H

#include "sks/smk/seal.h"

#define MULTIBUF_WIDTH 8u

struct multibuf;
/* library: a descriptor of its file, not taken over; MULTIBUF_OF_SYSTEM: the system's own.
 * ERR_UNSUPPORTED: not here. Loads code: before the sandbox is sealed. */
#define MULTIBUF_OF_SYSTEM (-1)
enum err multibuf_open(int library, struct multibuf **out) MUST_USE;
void multibuf_close(struct multibuf *l); /* wipes; NULL is fine */

/* -- one request ------------------------------------------------------------------------ */
struct job;
struct job *multibuf_job_at(struct multibuf *l, unsigned index); /* below LANES */
void multibuf_job_begin(struct job *l);
void multibuf_job_end(struct job *l);

/* What key, input and signature are, and what comes out:
 * SIGN    the digest, or an RSA message with its padding -> the signature. Those of RSA are
 *         checked, others where `check` says so: ERR_FAULT
 * VERIFY  the digest and the signature; of curves only
 * RECOVER the signature -> the message with its padding; of RSA only
 * AGREE   the other's public key, which was checked -> the shared number
 * PAIR    nothing but type and bits -> K material of a new pair */
enum multibuf_op {
    MULTIBUF_SIGN,
    MULTIBUF_VERIFY,
    MULTIBUF_RECOVER,
    MULTIBUF_AGREE,
    MULTIBUF_PAIR
};
struct multibuf_request {
    enum multibuf_op op;
    const struct key_info *key;
    struct bytes input, signature;
    bool check;
};
/* lane: NULL for a request that is computed alone. ERR_NOTFOUND: compute it alone. ERR_BUSY: noted.
 * Else the result, once. */
enum err multibuf_job_run(struct job *l, const struct multibuf_request *q, uint8_t *out) MUST_USE;

/* -- all of them ------------------------------------------------------------------------ */
/* Computes what was noted, kind by kind; a kind of which there is too little is left to be computed
 * alone. */
void multibuf_compute(struct multibuf *l);
/* Noted, and not computed yet. */
bool multibuf_job_waits(const struct job *l);
/* The result before it is fetched: false where the request must be run again. */
bool multibuf_job_result(const struct job *l, enum multibuf_op op, struct bytes *out);

/* Known answers at the edges of each kind; one that fails is not used from then on, and the log
 * says so. `spoiled`: one whose answer is made wrong first, for tests; MULTIBUF_KINDS: none. Gives
 * how many failed. */
#define MULTIBUF_KINDS 18u
unsigned multibuf_selftest(struct multibuf *l, unsigned spoiled);

#endif
