/* SPDX-License-Identifier: Apache-2.0 */
/* Token buckets that limit a client's hedged requests and retries. */
#include "client/base/budget.h"

#include "client/base/limits.h"

#define ONE 100u

static void add(uint32_t *bucket, uint64_t tokens, uint32_t most)
{
    const uint64_t sum = *bucket + tokens;
    *bucket = sum < most ? (uint32_t)sum : most;
}

void client_budget_init(struct client_budget *b, uint64_t now_ms)
{
    b->hedges = LIMIT_HEDGE_BURST * ONE;
    b->retries = LIMIT_RETRY_BURST * ONE;
    b->filled_ms = now_ms;
}

void client_budget_request(struct client_budget *b)
{
    add(&b->hedges, LIMIT_HEDGE_PERCENT, LIMIT_HEDGE_BURST * ONE);
    add(&b->retries, LIMIT_RETRY_PERCENT, LIMIT_RETRY_BURST * ONE);
}

bool client_budget_hedge(struct client_budget *b)
{
    const bool enough = b->hedges >= ONE;
    b->hedges -= enough ? ONE : 0;
    return enough;
}

bool client_budget_retry(struct client_budget *b, uint64_t now_ms)
{
    const uint64_t passed = now_ms - b->filled_ms;
    add(&b->retries, passed * LIMIT_RETRY_PER_S * ONE / 1000, LIMIT_RETRY_BURST * ONE);
    b->filled_ms = now_ms;
    const bool enough = b->retries >= ONE;
    b->retries -= enough ? ONE : 0;
    return enough;
}
