/* SPDX-License-Identifier: Apache-2.0 */
/* Derives and finds the tombstones of disabled keys. */
#include "proto/stored/use_tombstone.h"

#include <string.h>

#include "base/crypt/digest.h"
#include "proto/stored/key_state.h"

#define US_PER_S 1000000u

void use_tombstone_id(const uint8_t object_id[ID_SIZE], uint32_t use, uint8_t out[ID_SIZE])
{
    static const char domain[] = "ringkeep/1/use-tombstone";
    const uint8_t flag = (uint8_t)use;
    const struct bytes parts[] = { bytes_of(domain, sizeof domain), bytes_of(object_id, ID_SIZE),
                                   bytes_of(&flag, 1) };
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(parts, sizeof parts / sizeof parts[0], hash);
    memcpy(out, hash, ID_SIZE);
}

void use_tombstone_any_id(uint8_t out[ID_SIZE])
{
    static const uint8_t zero[ID_SIZE];
    use_tombstone_id(zero, 0, out);
}

uint32_t use_tombstone_find(const uint8_t object_id[ID_SIZE],
                            use_tombstone_exists *exists,
                            const void *arg)
{
    static const uint32_t uses[] = { RESTRICTION_DISABLED,
                                     RESTRICTION_DISABLED | USE_TOMBSTONE_INHERITED,
                                     RESTRICTION_DECRYPT_ONLY,
                                     RESTRICTION_DECRYPT_ONLY | USE_TOMBSTONE_INHERITED };
    uint8_t id[ID_SIZE];
    for (size_t i = 0; i < sizeof uses / sizeof uses[0]; i++) {
        use_tombstone_id(object_id, uses[i], id);
        if (exists(arg, id)) {
            return uses[i] & RESTRICTION_USE;
        }
    }
    return 0;
}

uint32_t use_tombstone_of_key(const struct key_state *k,
                              use_tombstone_exists *exists,
                              const void *arg)
{
    uint8_t id[ID_SIZE];
    key_state_id(k, id);
    return use_tombstone_find(id, exists, arg);
}

struct restriction use_tombstone_state(uint32_t use, uint64_t now_s)
{
    /* The end of this second is later than any change within it. */
    return (struct restriction){ .flags = use,
                                 .use_counter = use != 0 ? (now_s + 1) * US_PER_S : 0 };
}
