/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the sealed state of a named key's versions from its settings. */
#include "proto/stored/key_limits.h"

#include <sys/param.h>

#define US_PER_S UINT64_C(1000000)

uint32_t key_limits_bound(struct restriction record)
{
    return (record.retirement_counter != 0 ? RESTRICTION_RETIRED : 0u) |
           (record.deletion_counter != 0 ? RESTRICTION_DENIED : 0u);
}

uint64_t key_limits_time(uint64_t stored_us, const struct key_state *k)
{
    return stored_us != 0 ? stored_us : MIN(k->configured, UINT32_MAX) * US_PER_S + 1;
}

uint32_t key_limits_changed(const struct key_state *a, const struct key_state *b)
{
    const bool retires =
        a->min_decryption != b->min_decryption ||
        MAX(a->min_encryption, a->min_decryption) != MAX(b->min_encryption, b->min_decryption);
    return (retires ? RESTRICTION_RETIRED : 0u) |
           (((a->flags ^ b->flags) & KEY_DELETION_ALLOWED) != 0 ? RESTRICTION_DENIED : 0u);
}

uint32_t key_limits_of(const struct key_state *k, uint32_t version)
{
    const uint32_t deletion = (k->flags & KEY_DELETION_ALLOWED) != 0 ? 0u : RESTRICTION_DENIED;
    if (version < k->min_decryption) {
        return deletion | RESTRICTION_BELOW_DECRYPTION;
    }
    return deletion | (version < k->min_encryption ? RESTRICTION_BELOW_ENCRYPTION : 0u);
}

bool key_limits_hold(uint32_t flags, const struct key_state *k, uint32_t version)
{
    const uint32_t matters =
        (flags & RESTRICTION_PROTECTED) != 0 ? RESTRICTION_RETIRED : RESTRICTION_RULES;
    return ((flags ^ key_limits_of(k, version)) & matters) == 0;
}

struct restriction key_limits_apply(struct restriction own,
                                    const struct key_state *k,
                                    struct restriction record,
                                    uint32_t version)
{
    const uint32_t differing = (own.flags ^ key_limits_of(k, version)) & key_limits_bound(record);
    own.flags ^= differing;
    if ((differing & RESTRICTION_RETIRED) != 0) {
        own.retirement_counter = MAX(own.retirement_counter + 1, record.retirement_counter);
    }
    if ((differing & RESTRICTION_DENIED) != 0) {
        own.deletion_counter = MAX(own.deletion_counter + 1, record.deletion_counter);
    }
    return own;
}
