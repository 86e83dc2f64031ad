/* SPDX-License-Identifier: Apache-2.0 */
/* Injects a signature fault in test builds. The production core contains none of this code. */
#include "hsm-sim/core/fastkey/fastkey.h"

#ifdef RINGKEEP_TEST_HOOKS
#include <stdatomic.h>
#include <string.h>

static atomic_uint left, turn;

void fastkey_fault_plant(unsigned signatures)
{
    atomic_store(&left, signatures);
}

/* Cycles through three faults: a flipped bit, an inverted byte, and a zeroed second half. */
void fastkey_fault(uint8_t *signature, size_t size)
{
    unsigned n = 0;
    if (atomic_load(&left) > 0) {
        n = atomic_fetch_add(&turn, 1);
    }
    if (atomic_load(&left) == 0) {
        return;
    }
    atomic_fetch_sub(&left, 1);
    switch (n % 3) {
        case 0: signature[n / 3 % size] ^= (uint8_t)(1u << n % 8); break;
        case 1: signature[n / 3 % size] ^= 0xff; break;
        default: memset(signature + size / 2, 0, size - size / 2); break;
    }
}
#endif
