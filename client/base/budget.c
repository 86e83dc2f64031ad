/* SPDX-License-Identifier: Apache-2.0 */
/* Token buckets that limit a client's hedged requests and retries. */
#include "client/base/budget.h"

#include "client/base/limits.h"

#define ONE_TOKEN 100u
/* One token lets a combined request be hedged. Later calls repay the tokens of its other inputs. */
#define OVERDRAFT (LIMIT_INPUTS * ONE_TOKEN)

static void add(uint32_t *bucket, uint64_t tokens, uint32_t capacity)
{
    const uint64_t sum = *bucket + tokens;
    *bucket = sum < capacity ? (uint32_t)sum : capacity;
}

void client_budget_init(struct client_budget *b, uint64_t now_ms)
{
    b->hedges = OVERDRAFT + LIMIT_HEDGE_BURST * ONE_TOKEN;
    b->retries = LIMIT_RETRY_BURST * ONE_TOKEN;
    b->filled_ms = now_ms;
}

void client_budget_request(struct client_budget *b)
{
    add(&b->hedges, LIMIT_HEDGE_PERCENT, OVERDRAFT + LIMIT_HEDGE_BURST * ONE_TOKEN);
    add(&b->retries, LIMIT_RETRY_PERCENT, LIMIT_RETRY_BURST * ONE_TOKEN);
}

bool client_budget_hedge(struct client_budget *b, unsigned calls)
{
    const bool enough = b->hedges >= OVERDRAFT + ONE_TOKEN;
    if (enough) {
        b->hedges -= calls * ONE_TOKEN;
    }
    return enough;
}

bool client_budget_retry(struct client_budget *b, uint64_t now_ms)
{
    const uint64_t passed = now_ms - b->filled_ms;
    add(&b->retries, passed * LIMIT_RETRY_PER_S * ONE_TOKEN / 1000, LIMIT_RETRY_BURST * ONE_TOKEN);
    b->filled_ms = now_ms;
    const bool enough = b->retries >= ONE_TOKEN;
    if (enough) {
        b->retries -= ONE_TOKEN;
    }
    return enough;
}
