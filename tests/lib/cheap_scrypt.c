/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the weak functions of sks/scrypt_cost.c at link time. */
#include "tests/lib/cheap_scrypt.h"

#include <stdatomic.h>

#include "sks/record.h"
#include "sks/scrypt_cost.h"

static atomic_bool is_allowed;
static _Atomic uint8_t chosen;

void cheap_scrypt_allow(bool allowed)
{
    atomic_store(&is_allowed, allowed);
}

void cheap_scrypt_use(uint8_t log_n)
{
    cheap_scrypt_allow(true);
    atomic_store(&chosen, log_n);
}

uint8_t scrypt_cost(uint8_t log_n)
{
    const uint8_t cheap = atomic_load(&chosen);
    return cheap != 0 ? cheap : log_n;
}

uint8_t scrypt_cost_minimum(void)
{
    return atomic_load(&is_allowed) ? 1 : RECORD_LOGN_MIN;
}
