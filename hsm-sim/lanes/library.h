/* SPDX-License-Identifier: Apache-2.0 */
/* Intel's crypto-mb, loaded where it is there: what the other files of this room call, by its
 * own names less their beginnings. Declared here, so that nothing is needed to build. Each call
 * takes eight pointers of a kind and gives a status of four bits a lane, 0 where all was well.
 * Numbers are words of 64 bits, the least first; bytes are big-endian. */
#ifndef RINGKEEP_HSM_SIM_LANES_LIBRARY_H
#define RINGKEEP_HSM_SIM_LANES_LIBRARY_H

#include "base/bytes.h"

enum lanes_curve { LANES_P256, LANES_P384, LANES_P521, LANES_CURVES };
enum lanes_modulus { LANES_RSA2048, LANES_RSA3072, LANES_RSA4096, LANES_MODULI };

typedef const uint64_t *const lanes_numbers[8];
typedef uint64_t *const lanes_numbers_out[8];
typedef const uint8_t *const lanes_data[8];
typedef uint8_t *const lanes_data_out[8];
struct lanes_method;

struct lanes_curve_calls {
    uint32_t (*sign)(lanes_data_out r, lanes_data_out s, lanes_data digest, lanes_numbers nonce, lanes_numbers key, uint8_t *scratch);
    uint32_t (*verify)(lanes_data r, lanes_data s, lanes_data digest, lanes_numbers x, lanes_numbers y, lanes_numbers z, uint8_t *scratch);
    uint32_t (*agree)(lanes_data_out shared, lanes_numbers key, lanes_numbers x, lanes_numbers y, lanes_numbers z, uint8_t *scratch);
    uint32_t (*pair)(lanes_numbers_out x, lanes_numbers_out y, lanes_numbers_out z, lanes_numbers key, uint8_t *scratch);
};

struct lanes_library {
    void *handle;
    struct lanes_curve_calls curve[LANES_CURVES];
    uint32_t (*rsa_private)(lanes_data in, lanes_data_out out, lanes_numbers p, lanes_numbers q, lanes_numbers dp, lanes_numbers dq, lanes_numbers qi, int bits, const struct lanes_method *method, uint8_t *scratch);
    uint32_t (*rsa_public)(lanes_data in, lanes_data_out out, lanes_numbers n, int bits, const struct lanes_method *method, uint8_t *scratch);
    const struct lanes_method *(*rsa_private_method)(int bits);
    const struct lanes_method *(*rsa_public_method)(int bits); /* exponent 65537 */
    int (*rsa_scratch)(const struct lanes_method *method);
};
static inline bool lanes_status_good(uint32_t status, unsigned lane)
{
    return (status >> 4u * lane & 0xf) == 0;
}

/* ERR_UNSUPPORTED: no library, another release of it, or not for this processor. */
enum err lanes_library_open(int file, struct lanes_library *out) MUST_USE;
void lanes_library_close(struct lanes_library *l);

#endif
