/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of this room share. The numbers of a request lie in its lane as the library
 * wants them: words of 64 bits, the least first. */
#ifndef RINGKEEP_HSM_SIM_LANES_INNER_H
#define RINGKEEP_HSM_SIM_LANES_INNER_H

#include "hsm-sim/lanes/lanes.h"
#include "hsm-sim/lanes/library.h"
#include "hsm-sim/mechanism/fastkey.h"

#define LANES_EC_BYTES 66u
#define LANES_EC_WORDS 9u
#define LANES_RSA_BYTES 512u
#define LANES_RSA_WORDS 64u
#define LANES_SCRATCH ((size_t)128 * 1024) /* more than the library wants for any modulus */

struct lane_ec {
    uint64_t scalar[LANES_EC_WORDS], nonce[LANES_EC_WORDS], x[LANES_EC_WORDS], y[LANES_EC_WORDS];
    uint8_t key[LANES_EC_BYTES], digest[LANES_EC_BYTES];
    uint8_t out[FASTKEY_EC_MATERIAL]; /* a signature, also one to verify; a shared number; a pair */
};
struct lane_rsa {
    uint64_t n[LANES_RSA_WORDS];
    uint64_t half[5][LANES_RSA_WORDS / 2]; /* p, q, dp, dq, qi */
    uint8_t in[LANES_RSA_BYTES], out[LANES_RSA_BYTES], back[LANES_RSA_BYTES];
};

enum lane_step { LANE_ALONE, LANE_OPEN, LANE_NOTED, LANE_KNOWN };
struct lane {
    enum lane_step step;
    const struct lanes_kind *kind;
    struct lanes *owner;
    bool check;
    enum err error;     /* KNOWN: ERR_OK or ERR_FAULT */
    struct bytes out;   /* where the result lies; empty of a verification */
    size_t used;        /* bytes of what follows */
    union {
        struct lane_ec ec;
        struct lane_rsa rsa;
    } of;
};

struct lanes_kind {
    const char *name;
    enum lanes_op op;
    uint16_t type, bits;
    uint8_t least; /* fewer cost less one by one */
    uint8_t which; /* of the library's curves or moduli */
    /* Takes the numbers in; false: not for the lanes. */
    bool (*note)(struct lane *l, const struct lane_question *q);
    /* Draws what is left to chance; NULL: nothing. */
    enum err (*draw)(struct lane *const lane[LANES]);
    /* Sets each lane's error; what is left at ERR_NOTFOUND is computed alone. Eight lanes: behind
     * the last the first is repeated, to the same result. */
    void (*compute)(struct lanes *all, struct lane *const lane[LANES]);
};

struct lanes {
    struct lanes_library library;
    struct fastkey_digest *digest;
    struct secret memory;
    struct lane *lane; /* LANES */
    uint8_t *scratch;  /* LANES_SCRATCH */
    uint32_t failed;   /* kinds, a bit each */
};

const struct lanes_kind *lanes_kinds(size_t *count);

/* The eight pointers that the library wants: `member` of each lane. */
#define LANES_EACH(lane, member)                                                                   \
    {                                                                                              \
        (lane)[0]->of.member, (lane)[1]->of.member, (lane)[2]->of.member, (lane)[3]->of.member,    \
            (lane)[4]->of.member, (lane)[5]->of.member, (lane)[6]->of.member,                      \
            (lane)[7]->of.member                                                                   \
    }
static inline bool lanes_repeats(struct lane *const lane[LANES], unsigned i)
{
    /* cppcheck-suppress arrayIndexOutOfBoundsCond ; below LANES in every caller */
    return i > 0 && lane[i] == lane[0];
}

/* Big-endian bytes as words and back. */
void lanes_words(struct bytes number, uint64_t *out);
void lanes_bytes(const uint64_t *number, uint8_t *out, size_t size);

bool lane_ec_note(struct lane *l, const struct lane_question *q);
enum err lanes_ec_draw_nonces(struct lane *const lane[LANES]) MUST_USE;
void lanes_ec_sign(struct lanes *all, struct lane *const lane[LANES]);
void lanes_ec_verify(struct lanes *all, struct lane *const lane[LANES]);
void lanes_ec_agree(struct lanes *all, struct lane *const lane[LANES]);
const uint64_t *lanes_ec_order(unsigned which);
enum err lanes_ec_draw_scalars(struct lane *const lane[LANES]) MUST_USE;
void lanes_ec_pair(struct lanes *all, struct lane *const lane[LANES]);

bool lane_rsa_note(struct lane *l, const struct lane_question *q);
void lanes_rsa_sign(struct lanes *all, struct lane *const lane[LANES]);
void lanes_rsa_recover(struct lanes *all, struct lane *const lane[LANES]);

#endif
