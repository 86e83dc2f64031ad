/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations private to appliance/rest/. */
#ifndef RINGKEEP_APPLIANCE_REST_INTERNAL_H
#define RINGKEEP_APPLIANCE_REST_INTERNAL_H

#include "appliance/rest/rest.h"

/* -- quota.c: per-account rate and concurrency limits ------------------------------------- */
struct quota {
    char account[LIMIT_ACCOUNT + 1]; /* empty in an unused entry */
    uint64_t last_ms;                /* time of the account's last request */
    double left;                     /* tokens left in the rate limiter's bucket */
    unsigned calls;                  /* calls in progress */
};
struct quotas {
    struct quota quota[LIMIT_ACCOUNTS];
    unsigned calls; /* calls in progress for all accounts */
};
/* Counts one request. ERR_BUSY: the rate limit is exceeded. */
enum err quota_take(struct quotas *s, const char *account, uint64_t now_ms) MUST_USE;
/* Counts one concurrent call until quota_end. ERR_BUSY: the account has too many. */
enum err quota_begin(struct quotas *s, const char *account, struct quota **out) MUST_USE;
void quota_end(struct quotas *s, struct quota *of);

struct rest {
    struct appliance *a;
    struct quotas quotas;
    uint64_t log_s; /* the second to which log_lines applies */
    unsigned log_lines;
};

#endif
