/* SPDX-License-Identifier: Apache-2.0 */
/* The source of randomness for ids, jitter and Raft. It is injected so that the simulator can seed
 * it. Never use it for key material, which the core generates with OpenSSL's private DRBG
 * (base/crypt/crypt.h). */
#ifndef RINGKEEP_BASE_RANDOM_H
#define RINGKEEP_BASE_RANDOM_H

#include <stddef.h>
#include <stdint.h>

struct random_source {
    void (*fill)(void *impl, void *out, size_t size); /* aborts instead of failing */
    void *impl;
};

static inline void random_fill(const struct random_source *r, void *out, size_t size)
{
    r->fill(r->impl, out, size);
}
uint64_t random_u64(const struct random_source *r);
/* getrandom(2). Safe from any thread. */
const struct random_source *random_system(void);

#endif
