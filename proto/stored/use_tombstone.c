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
    uint32_t found = 0;
    for (uint32_t use = RESTRICTION_DECRYPT_ONLY; use <= RESTRICTION_DEACTIVATED; use *= 2) {
        uint8_t own[ID_SIZE], inherited[ID_SIZE];
        use_tombstone_id(object_id, use, own);
        use_tombstone_id(object_id, use | USE_TOMBSTONE_INHERITED, inherited);
        if (exists(arg, own) || ((use & RESTRICTION_KEY_LASTING) != 0 && exists(arg, inherited))) {
            found = restriction_stricter(found, use);
        }
    }
    return found;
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
    const uint64_t end_us = (now_s + 1) * US_PER_S;
    return (struct restriction){ .flags = use,
                                 .use_counter = (use & RESTRICTION_USE) != 0 ? end_us : 0,
                                 .own_counter = (use & RESTRICTION_OWN) != 0 ? end_us : 0,
                                 .recording_counter =
                                     (use & RESTRICTION_RECORDED) != 0 ? end_us : 0 };
}
