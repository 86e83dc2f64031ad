/* SPDX-License-Identifier: Apache-2.0 */
/* The clock may have been set back between the two times. */
#include "cluster/link/damage.h"

#include "cluster/limits.h"

bool store_damage_is_recent(uint64_t before_s, uint64_t now_s)
{
    if (now_s > before_s) {
        return now_s - before_s < LIMIT_REPEATED_DAMAGE_S;
    }
    return before_s - now_s < LIMIT_REPEATED_DAMAGE_S;
}
