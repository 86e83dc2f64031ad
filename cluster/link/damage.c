/* SPDX-License-Identifier: Apache-2.0 */
/* The clock may have been set back between the two times. */
#include "cluster/link/damage.h"

#include <stdio.h>

#include "cluster/limits.h"

bool store_damage_repeats(
    uint64_t before_s, uint64_t now_s, const char *cause, char *text, size_t text_size)
{
    uint64_t apart_s;
    if (now_s > before_s) {
        apart_s = now_s - before_s;
    } else {
        apart_s = before_s - now_s;
    }
    if (apart_s >= LIMIT_REPEATED_DAMAGE_S) {
        return false;
    }
    (void)snprintf(text, text_size,
                   "%s; it was damaged before: test this machine's memory and disk, then start the "
                   "member again",
                   cause);
    return true;
}
