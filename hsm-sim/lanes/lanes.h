/* SPDX-License-Identifier: Apache-2.0 */
/* Up to eight operations for the price of two or three. Each has a lane of the processor's
 * 512-bit registers (AVX-512 IFMA), by Intel's crypto-mb. Keys and data are independent of each
 * other; curve or size of the modulus must be the same. Where the library or such a processor is
 * missing there are no lanes, and all is computed one by one.
 *
 * A request is run twice. The first time its arithmetic is only noted (lane_do says ERR_BUSY);
 * then that of all is done at once; the second time lane_do has the result. Whatever the lanes
 * cannot do or do not get right is computed alone, so that nobody sees another error than alone.
 *
 * One thread. All numbers lie in locked memory and are wiped by lane_end. */
#ifndef RINGKEEP_HSM_SIM_LANES_LANES_H
#define RINGKEEP_HSM_SIM_LANES_LANES_H

#include "sks/smk/seal.h"

#define LANES 8u

struct lanes;
/* library: a descriptor of its file, not taken over; LANES_OF_SYSTEM: the system's own.
 * ERR_UNSUPPORTED: not here. Loads code: before the sandbox is sealed. */
#define LANES_OF_SYSTEM (-1)
enum err lanes_open(int library, struct lanes **out) MUST_USE;
void lanes_close(struct lanes *l); /* wipes; NULL is fine */

/* -- one request ------------------------------------------------------------------------ */
struct lane;
struct lane *lanes_at(struct lanes *l, unsigned index); /* below LANES */
void lane_begin(struct lane *l);
void lane_end(struct lane *l);

/* What key, input and signature are, and what comes out:
 * SIGN    the digest, or an RSA message with its padding -> the signature. Those of RSA are
 *         checked, others where `check` says so: ERR_FAULT
 * VERIFY  the digest and the signature; of curves only
 * RECOVER the signature -> the message with its padding; of RSA only
 * AGREE   the other's public key, which was checked -> the shared number
 * PAIR    nothing but type and bits -> K material of a new pair */
enum lanes_op { LANES_SIGN, LANES_VERIFY, LANES_RECOVER, LANES_AGREE, LANES_PAIR };
struct lane_question {
    enum lanes_op op;
    const struct key_info *key;
    struct bytes input, signature;
    bool check;
};
/* lane: NULL for a request that is computed alone. ERR_NOTFOUND: compute it alone. ERR_BUSY: noted.
 * Else the result, once. */
enum err lane_do(struct lane *l, const struct lane_question *q, uint8_t *out) MUST_USE;

/* -- all of them ------------------------------------------------------------------------ */
/* Computes what was noted, kind by kind; a kind of which there is too little is left to be computed
 * alone. */
void lanes_compute(struct lanes *l);
/* Noted, and not computed yet. */
bool lane_waits(const struct lane *l);
/* The result before it is fetched: false where the request must be run again. */
bool lane_result(const struct lane *l, enum lanes_op op, struct bytes *out);

/* Known answers at the edges of each kind; one that fails is not used from then on, and the log
 * says so. `spoiled`: one whose answer is made wrong first, for tests; LANES_KINDS: none. Gives how
 * many failed. */
#define LANES_KINDS 18u
unsigned lanes_selftest(struct lanes *l, unsigned spoiled);

#endif
