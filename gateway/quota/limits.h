/* SPDX-License-Identifier: Apache-2.0 */
/* The limits of rate limit quotas (docs/reference/gateway.md). */
#ifndef RINGKEEP_GATEWAY_QUOTA_LIMITS_H
#define RINGKEEP_GATEWAY_QUOTA_LIMITS_H

#define LIMIT_QUOTAS 10000u
#define LIMIT_QUOTA_NAME 255u
#define LIMIT_QUOTA_PATH 511u
#define LIMIT_QUOTA_RATE_MIN 0.001 /* with the longest interval, times still fit 64 bits */
#define LIMIT_QUOTA_RATE_MAX 1e9
#define LIMIT_QUOTA_INTERVAL_S 2678400u /* 31 days; also the longest block */
#define LIMIT_QUOTA_ADDRESSES 65536u    /* partly used allowances of addresses, in all quotas */
#define LIMIT_QUOTA_WAYS 16u            /* slots that one address may take */
#define LIMIT_QUOTA_POLL_MS 1000u       /* interval of the search for other gateways' changes */
#define LIMIT_QUOTA_LOGIN_MS 20u        /* the same while the gateway has no login */
#define LIMIT_QUOTA_LIST_MS 60000u      /* longest time without a listing of all quotas */

#endif
