/* SPDX-License-Identifier: Apache-2.0 */
/* Token buckets that limit hedged requests and retries, so that a struggling cluster does not
 * receive more load (docs/internals/load-balancing.md 3). Call with the client's lock held. */
#ifndef RINGKEEP_CLIENT_BASE_BUDGET_H
#define RINGKEEP_CLIENT_BASE_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

struct client_budget {
    uint32_t hedges, retries; /* balances, in hundredths of a token */
    uint64_t filled_ms;
};

void client_budget_init(struct client_budget *b, uint64_t now_ms); /* fills both buckets */
void client_budget_request(struct client_budget *b);               /* credits a first attempt */
/* Each of these takes a token from its bucket, or returns false if there is none. */
bool client_budget_hedge(struct client_budget *b, unsigned calls); /* one for each of the calls */
bool client_budget_retry(struct client_budget *b, uint64_t now_ms);

#endif
