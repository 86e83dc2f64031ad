/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only http/ uses. Shared ones are in base/limits.h. */
#ifndef RINGKEEP_HTTP_LIMITS_H
#define RINGKEEP_HTTP_LIMITS_H

#include "base/limits.h"

/* Every HTTP listener (docs/reference/http.md) */
#define LIMIT_HTTP_SMALL 16384u       /* bodies up to this size bypass the memory budget */
#define LIMIT_HTTP_UNSENT 268435456u  /* maximum unsent bytes per connection */
#define LIMIT_HTTP_RATE 65536u        /* bytes that extend a transfer's timeout by 1 s */
#define LIMIT_HTTP_IDLE_MS 120000u    /* idle timeout; Go clients close after 90 s */
#define LIMIT_HTTP_LINGER_MS 10000u   /* time for the peer to read the last response */
#define LIMIT_HTTP_ANONYMOUS 8388608u /* memory budget for the bodies of unknown callers */
#define LIMIT_PROXY_RANGES 64u        /* addresses and networks in a list of proxies */
#define LIMIT_PROXY_HEADER 4096u

/* JSON Web Tokens (docs/reference/transit-api.md) */
#define LIMIT_JWT 16384u
#define LIMIT_JWT_KEYS 64u
#define LIMIT_JWT_KEY_SET 36864u /* bytes of an issuer's stored keys, which share one record */
#define LIMIT_JWT_SKEW_S 60u

/* Requests to issuers (http/fetch.h) */
#define LIMIT_FETCH_S 10u
#define LIMIT_FETCH_URL 2048u
#define LIMIT_FETCH_BODY 1048576u

#endif
