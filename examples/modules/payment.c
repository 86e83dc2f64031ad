/* SPDX-License-Identifier: Apache-2.0 */
/* Signs payment orders with an EC key, up to a total per key and UTC day.
 *
 * An order is "CENTS TEXT", such as "2500 to DE89370400440532013000 ref 7041". The text must be
 * unique, and the bank must pay each order once. A recent order is signed again without being
 * counted again, so that a retry after a lost reply costs nothing. */
#include "ringkeep_fm.h"

#ifndef DAILY_LIMIT
#define DAILY_LIMIT 100000u /* cents */
#endif
#define RECENT 16u
#define HASH 32

struct ledger {
    uint64_t day, spent, orders;
    uint8_t recent[RECENT][HASH];
};

static char order[1024];
static struct ledger ledger;

static bool is_recent(const uint8_t hash[HASH])
{
    for (unsigned i = 0; i < RECENT; i++) {
        if (memcmp(ledger.recent[i], hash, HASH) == 0) {
            return true;
        }
    }
    return false;
}

static bool charge(uint64_t cents, const uint8_t hash[HASH])
{
    const uint64_t today = rk_time() / 86400;
    if (today > ledger.day) { /* only advance, since another member's clock may be behind */
        ledger.day = today;
        ledger.spent = 0;
    }
    if (ledger.spent + cents > DAILY_LIMIT) {
        return false;
    }
    ledger.spent += cents;
    memcpy(ledger.recent[ledger.orders++ % RECENT], hash, HASH);
    rk_state_set(&ledger, sizeof ledger);
    return true;
}

void rk_main(void)
{
    const int size = rk_input(order, sizeof order);
    const char *at = order;
    uint64_t cents = 0;
    uint8_t hash[HASH];
    if (size < 0 || !rk_read_number(&at, order + size, &cents)) {
        rk_refuse(RK_TEXT("an order is 'CENTS TEXT', in at most 1024 bytes"));
    } else if (rk_digest(RK_SHA256, order, (size_t)size, hash, HASH) != HASH ||
               rk_state_get(&ledger, sizeof ledger) < 0) {
        rk_refuse(RK_TEXT("cannot hash the order or read the ledger"));
    } else if (is_recent(hash) || charge(cents, hash)) {
        rk_sign_result(0, RK_ECDSA, NULL, 0, hash, HASH);
    } else {
        (void)rk_audit(RK_TEXT("refused an order above the daily limit"));
        rk_refuse(RK_TEXT("the order exceeds the daily limit"));
    }
}
