/* SPDX-License-Identifier: Apache-2.0 */
/* Limits each account's REST request rate and concurrent calls. */
#include <stdio.h>
#include <string.h>

#include "appliance/limits.h"
#include "appliance/rest/internal.h"

/* Returns the account's entry, reusing the longest idle one if it has none. Returns NULL if every
 * entry has calls in progress. */
static struct quota *find(struct quotas *s, const char *account, uint64_t now_ms)
{
    struct quota *free_one = NULL;
    for (size_t i = 0; i < LIMIT_ACCOUNTS; i++) {
        struct quota *one = &s->quota[i];
        if (strcmp(one->account, account) == 0) {
            return one;
        }
        if (one->calls == 0 && (free_one == NULL || one->last_ms < free_one->last_ms)) {
            free_one = one;
        }
    }
    if (free_one != NULL) {
        *free_one = (struct quota){ .last_ms = now_ms, .left = LIMIT_REST_BURST };
        (void)snprintf(free_one->account, sizeof free_one->account, "%s", account);
    }
    return free_one;
}

enum err quota_take(struct quotas *s, const char *account, uint64_t now_ms)
{
    struct quota *one = find(s, account, now_ms);
    if (one == NULL) {
        return ERR_BUSY;
    }
    const double refill = (double)(now_ms - one->last_ms) * LIMIT_REST_PER_S / 1000;
    if (one->left + refill < LIMIT_REST_BURST) {
        one->left = one->left + refill;
    } else {
        one->left = LIMIT_REST_BURST;
    }
    one->last_ms = now_ms;
    if (one->left < 1) {
        return ERR_BUSY;
    }
    one->left -= 1;
    return ERR_OK;
}

enum err quota_begin(struct quotas *s, const char *account, struct quota **out)
{
    struct quota *one = find(s, account, 0);
    if (one == NULL || one->calls == LIMIT_REST_CALLS_OF_ONE || s->calls == LIMIT_REST_CALLS) {
        return ERR_BUSY;
    }
    if (one->calls > 0 && s->calls >= LIMIT_REST_CALLS - LIMIT_REST_CALLS_KEPT) {
        return ERR_BUSY; /* a few busy accounts must not shut out the others */
    }
    one->calls++;
    s->calls++;
    *out = one;
    return ERR_OK;
}

void quota_end(struct quotas *s, struct quota *of)
{
    of->calls--;
    s->calls--;
}
