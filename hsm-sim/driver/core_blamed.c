/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers the hashes of requests that crashed a worker, so that they are refused for a while. */
#include "hsm-sim/driver/core_blamed.h"

#include <string.h>

#include "hsm-sim/limits.h"
#include "proto/core.h"

/* Hashes a request without the fields that can differ in a retry: handle, request id and caller. */
static void hash_of(struct bytes request, uint8_t out[DIGEST_SIZE])
{
    uint8_t head[CORE_REQUEST_HEAD];
    const struct bytes chunks[2] = { { head, sizeof head },
                                     { request.data + sizeof head, request.size - sizeof head } };
    memcpy(head, request.data, sizeof head);
    memset(head + 8, 0, 8);
    memset(head + 32, 0, 24);
    memset(head + 96, 0, sizeof head - 96);
    digest_sha256(chunks, 2, out);
}

void core_blamed_add(struct core_blamed *b, struct bytes request, uint64_t now_ms)
{
    const unsigned at = b->next++ % LIMIT_QUARANTINE;
    hash_of(request, b->one[at].hash);
    b->until_ms = b->one[at].until_ms = now_ms + LIMIT_QUARANTINE_MS;
}

bool core_blamed_has(const struct core_blamed *b, struct bytes request, uint64_t now_ms)
{
    uint8_t hash[DIGEST_SIZE];
    if (now_ms >= b->until_ms) {
        return false;
    }
    hash_of(request, hash);
    for (unsigned i = 0; i < LIMIT_QUARANTINE; i++) {
        const bool same = memory_equal(b->one[i].hash, hash, sizeof hash);
        if (same && b->one[i].until_ms > now_ms) {
            return true;
        }
    }
    return false;
}
