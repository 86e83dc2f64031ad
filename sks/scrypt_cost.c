/* SPDX-License-Identifier: Apache-2.0 */
/* The product's scrypt costs, which are those of the formats. */
#include "sks/scrypt_cost.h"

#include "sks/record.h"

__attribute__((weak)) uint8_t scrypt_cost(uint8_t log_n)
{
    return log_n;
}

__attribute__((weak)) uint8_t scrypt_cost_minimum(void)
{
    return RECORD_LOGN_MIN;
}
