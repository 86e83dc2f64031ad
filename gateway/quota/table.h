/* SPDX-License-Identifier: Apache-2.0 */
/* The rate limit quotas of one process, and what has been used of them. It finds a request's quota
 * by binary search, and knows neither the store nor HTTP (gateway/auth/quotas.h). Any thread. */
#ifndef RINGKEEP_GATEWAY_QUOTA_TABLE_H
#define RINGKEEP_GATEWAY_QUOTA_TABLE_H

#include "base/bytes.h"
#include "gateway/quota/limits.h"

struct quota_rule {
    char name[LIMIT_QUOTA_NAME + 1];
    uint64_t role;                     /* the share of a role's tokens, or 0 for a path's quota */
    char prefix[LIMIT_QUOTA_PATH + 2]; /* of a request's path with a slash appended */
    double rate;
    uint64_t interval_s, block_s;
    bool by_address;
};

struct quota_request {
    uint64_t role;    /* 0 if there is none */
    const char *path; /* NULL if only the role's quota applies */
    uint64_t address;
    uint64_t now_ns;
    bool preview; /* an admitted request will come again, and is charged then */
};

struct quota_verdict {
    uint64_t wait_s;                 /* 0 if the request is admitted */
    char name[LIMIT_QUOTA_NAME + 1]; /* of the quota that has refused it */
    bool crowded;                    /* its address found no slot, so it shares one allowance */
};

struct quota_table;
enum err quota_table_open(struct quota_table **out) MUST_USE;
void quota_table_close(struct quota_table *t);
bool quota_table_is_empty(const struct quota_table *t); /* takes no lock */

/* Adds a quota, or replaces the one of that name, whose counters stay. Its allowances are full. */
enum err quota_table_set(struct quota_table *t, const struct quota_rule *rule) MUST_USE;
void quota_table_remove(struct quota_table *t, const char *name);
/* Returns ERR_FULL if there is no space for the rule, or ERR_EXISTS with the name of another quota
 * for the same requests. */
enum err quota_table_check(struct quota_table *t,
                           const struct quota_rule *rule,
                           char other[LIMIT_QUOTA_NAME + 1]) MUST_USE;

/* Charges the role's quota, or else the one with the longest prefix of the path. */
void quota_table_admit(struct quota_table *t,
                       const struct quota_request *r,
                       struct quota_verdict *out);

/* Reports each quota's counters. The callback must not use the table. */
typedef void (*quota_counters_cb)(void *arg, const char *name, uint64_t admitted, uint64_t refused);
void quota_table_each(struct quota_table *t, quota_counters_cb cb, void *arg);

#endif
