/* SPDX-License-Identifier: Apache-2.0 */
/* What a client may ask beyond its calls: token buckets, so that a cluster in trouble is not
 * asked more the worse it answers (docs/internals/load-balancing.md 3). With the client's lock. */
#ifndef RINGKEEP_CLIENT_BASE_BUDGET_H
#define RINGKEEP_CLIENT_BASE_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

struct client_budget {
    uint32_t hedges, retries; /* in hundredths */
    uint64_t filled_ms;
};

void client_budget_init(struct client_budget *b, uint64_t now_ms); /* full */
void client_budget_request(struct client_budget *b);               /* a first try */
/* False: not now. */
bool client_budget_hedge(struct client_budget *b);
bool client_budget_retry(struct client_budget *b, uint64_t now_ms);

#endif
