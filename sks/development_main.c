/* SPDX-License-Identifier: Apache-2.0 */
/* Is linked only into the core of `ringkeep dev`; the file's name keeps it out of the library. That
 * core hashes every password at the cost of a keyring's, to start quickly. Its officers' passwords
 * are random and lie beside its data, so a higher cost would protect nothing. */
#include "sks/record.h"
#include "sks/scrypt_cost.h"

uint8_t scrypt_cost(uint8_t log_n)
{
    if (log_n < RECORD_LOGN_KEYRING) {
        return log_n;
    }
    return RECORD_LOGN_KEYRING;
}
