/* SPDX-License-Identifier: Apache-2.0 */
/* Randomness from the kernel for ids, jitter and Raft. Keys use base/crypt/crypt.h instead.
 * Stateless and thread-safe. */
#include "base/random.h"

#include "base/os/os.h"

static void fill_system(void *impl, void *out, size_t size)
{
    (void)impl;
    os_random(out, size);
}

uint64_t random_u64(const struct random_source *r)
{
    uint64_t value = 0;
    random_fill(r, &value, sizeof(value));
    return value;
}

const struct random_source *random_system(void)
{
    static const struct random_source source = { fill_system, NULL };
    return &source;
}
