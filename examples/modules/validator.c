/* SPDX-License-Identifier: Apache-2.0 */
/* Signs blocks with an Ed25519 key, and never two different blocks at one height.
 *
 * The input is "HEIGHT BLOCK", and all of it is signed. Heights must rise. The latest block may be
 * requested again, which gives the same signature, so a retry after a lost reply is safe. */
#include "ringkeep_fm.h"

#define HASH 32

struct mark {
    uint64_t height;
    uint8_t hash[HASH];
};

static char block[RK_DATA_MAX];

void rk_main(void)
{
    struct mark last = { 0 }, next;
    const int size = rk_input(block, sizeof block);
    const char *at = block;
    if (size < 0 || !rk_read_number(&at, block + size, &next.height)) {
        rk_refuse(RK_TEXT("the input is 'HEIGHT BLOCK'"));
        return;
    }
    const int stored = rk_state_get(&last, sizeof last);
    if (stored < 0 || rk_digest(RK_SHA256, block, (size_t)size, next.hash, HASH) != HASH) {
        rk_refuse(RK_TEXT("cannot hash the block or read the last height"));
        return;
    }
    if (stored == 0 || next.height > last.height) {
        rk_state_set(&next, sizeof next);
    } else if (memcmp(next.hash, last.hash, HASH) != 0) {
        (void)rk_audit(RK_TEXT("refused to sign twice"));
        rk_refuse(RK_TEXT("another block was signed at this height or above"));
        return;
    }
    rk_sign_result(0, RK_EDDSA, NULL, 0, block, (size_t)size);
}
