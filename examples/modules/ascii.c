/* SPDX-License-Identifier: Apache-2.0 */
/* Signs only 7-bit text with an EC key. It has no state. */
#include "ringkeep_fm.h"

/* Interpreted code is slow, so this checks eight bytes at a time. The unused rest is zero. */
static uint64_t words[128];

void rk_main(void)
{
    const int size = rk_input(words, sizeof words);
    uint64_t all = 0;
    for (int i = 0; i < (size + 7) / 8; i++) {
        all |= words[i];
    }
    if (size < 0 || (all & UINT64_C(0x8080808080808080)) != 0) {
        rk_refuse(RK_TEXT("the input must be ASCII, of at most 1024 bytes"));
        return;
    }
    rk_sign_result(0, RK_ECDSA_SHA256, NULL, 0, words, (size_t)size);
}
