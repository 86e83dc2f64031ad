/* SPDX-License-Identifier: Apache-2.0 */
/* A dated epoch has five random bytes, the first four of its random ancestor, a u32 time in
 * seconds, and three bytes of the SHA-256 of these, which tell it from a random epoch. */
#include "proto/epoch.h"

#include <string.h>

#include "base/crypt/digest.h"

enum { AT_ORIGIN = 5, AT_TIME = 9, AT_CHECK = 13 };

struct descent {
    uint32_t origin;
    uint32_t began_s; /* 0 for a random epoch */
};

static void compute_check(const uint8_t epoch[ID_SIZE], uint8_t out[DIGEST_SIZE])
{
    const struct bytes body = bytes_of(epoch, AT_CHECK);
    digest_sha256(&body, 1, out);
}

static struct descent descent_of(const uint8_t epoch[ID_SIZE])
{
    uint8_t check[DIGEST_SIZE];
    compute_check(epoch, check);
    if (memcmp(check, epoch + AT_CHECK, ID_SIZE - AT_CHECK) != 0) {
        return (struct descent){ .origin = get_u32(epoch) };
    }
    return (struct descent){ get_u32(epoch + AT_ORIGIN), get_u32(epoch + AT_TIME) };
}

void epoch_next(const uint8_t previous[ID_SIZE],
                uint64_t now_s,
                const struct random_source *random,
                uint8_t out[ID_SIZE])
{
    uint8_t check[DIGEST_SIZE];
    const struct descent from = descent_of(previous);
    uint64_t began_s = now_s;
    if (now_s <= from.began_s) {
        began_s = (uint64_t)from.began_s + 1;
    }
    random_fill(random, out, AT_ORIGIN);
    put_u32(out + AT_ORIGIN, from.origin);
    put_u32(out + AT_TIME, began_s < UINT32_MAX ? (uint32_t)began_s : UINT32_MAX);
    compute_check(out, check);
    memcpy(out + AT_CHECK, check, ID_SIZE - AT_CHECK);
}

bool epoch_replaces(const uint8_t a[ID_SIZE], const uint8_t b[ID_SIZE])
{
    const struct descent of_a = descent_of(a), of_b = descent_of(b);
    return of_a.origin == of_b.origin && of_a.began_s > of_b.began_s;
}

bool epoch_is_recovered(const uint8_t epoch[ID_SIZE])
{
    return descent_of(epoch).began_s != 0;
}
