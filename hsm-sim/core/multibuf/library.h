/* SPDX-License-Identifier: Apache-2.0 */
/* Loads Intel's crypto-mb at run time, if it is installed. The functions are declared here, under
 * their own names without the prefix, so that the build does not need the library. Each takes
 * arrays of eight pointers and returns four status bits per job, 0 for success. Numbers are 64-bit
 * words, least significant first; byte strings are big-endian. */
#ifndef RINGKEEP_HSM_SIM_CORE_MULTIBUF_LIBRARY_H
#define RINGKEEP_HSM_SIM_CORE_MULTIBUF_LIBRARY_H

#include "base/bytes.h"

enum multibuf_curve { MULTIBUF_P256, MULTIBUF_P384, MULTIBUF_P521, MULTIBUF_CURVES };
enum multibuf_modulus { MULTIBUF_RSA2048, MULTIBUF_RSA3072, MULTIBUF_RSA4096, MULTIBUF_MODULI };

typedef const uint64_t *const multibuf_numbers[8];
typedef uint64_t *const multibuf_numbers_out[8];
typedef const uint8_t *const multibuf_data[8];
typedef uint8_t *const multibuf_data_out[8];
struct multibuf_method;

struct multibuf_curve_calls {
    uint32_t (*sign)(multibuf_data_out r,
                     multibuf_data_out s,
                     multibuf_data digest,
                     multibuf_numbers nonce,
                     multibuf_numbers key,
                     uint8_t *scratch);
    uint32_t (*verify)(multibuf_data r,
                       multibuf_data s,
                       multibuf_data digest,
                       multibuf_numbers x,
                       multibuf_numbers y,
                       multibuf_numbers z,
                       uint8_t *scratch);
    uint32_t (*agree)(multibuf_data_out shared,
                      multibuf_numbers key,
                      multibuf_numbers x,
                      multibuf_numbers y,
                      multibuf_numbers z,
                      uint8_t *scratch);
    uint32_t (*pair)(multibuf_numbers_out x,
                     multibuf_numbers_out y,
                     multibuf_numbers_out z,
                     multibuf_numbers key,
                     uint8_t *scratch);
};

struct multibuf_library {
    void *handle;
    struct multibuf_curve_calls curve[MULTIBUF_CURVES];
    uint32_t (*rsa_private)(multibuf_data in,
                            multibuf_data_out out,
                            multibuf_numbers p,
                            multibuf_numbers q,
                            multibuf_numbers dp,
                            multibuf_numbers dq,
                            multibuf_numbers qi,
                            int bits,
                            const struct multibuf_method *method,
                            uint8_t *scratch);
    uint32_t (*rsa_public)(multibuf_data in,
                           multibuf_data_out out,
                           multibuf_numbers n,
                           int bits,
                           const struct multibuf_method *method,
                           uint8_t *scratch);
    const struct multibuf_method *(*rsa_private_method)(int bits);
    const struct multibuf_method *(*rsa_public_method)(int bits); /* exponent 65537 */
    int (*rsa_scratch)(const struct multibuf_method *method);
};
static inline bool multibuf_status_good(uint32_t status, unsigned job)
{
    return (status >> 4u * job & 0xf) == 0;
}

/* Returns ERR_UNSUPPORTED if the library is missing, incompatible or unsuited to this processor. */
enum err multibuf_library_open(int file, struct multibuf_library *out) MUST_USE;
void multibuf_library_close(struct multibuf_library *l);

#endif
