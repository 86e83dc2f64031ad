/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only http/ uses. Shared ones are in base/limits.h. */
#ifndef RINGKEEP_HTTP_LIMITS_H
#define RINGKEEP_HTTP_LIMITS_H

#include "base/limits.h"

/* Every HTTP listener (docs/reference/http.md) */
#define LIMIT_HTTP_SMALL 16384u      /* bytes of a body that the memory budget does not count */
#define LIMIT_HTTP_UNSENT 268435456u /* bytes of one response */
#define LIMIT_HTTP_RATE 65536u       /* bytes of a body that earn another second */
#define LIMIT_HTTP_IDLE_MS 120000u   /* between requests; Go's clients give up after 90 s */
#define LIMIT_HTTP_LINGER_MS 10000u  /* for the peer to read the last response */

/* The gateway (docs/reference/transit-api.md) */
#define LIMIT_JWT 16384u
#define LIMIT_JWT_KEYS 32u
#define LIMIT_JWT_SKEW_S 60u

#endif
