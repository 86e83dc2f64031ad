/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/in_time.h"

#include <criterion/criterion.h>

#include "base/clock.h"
#include "tests/lib/retried.h"

void in_time_start(struct in_time *t)
{
    t->started_ms = clock_mono_ms(clock_system());
}

uint64_t in_time_stop(struct in_time *t)
{
    const uint64_t took = clock_mono_ms(clock_system()) - t->started_ms;
    t->longest_ms = took > t->longest_ms ? took : t->longest_ms;
    return took;
}

bool in_time_again(struct in_time *t)
{
    const uint64_t took = t->longest_ms;
    t->longest_ms = 0;
    if (took < t->limit_ms) {
        return false;
    }
    t->attempts++;
    cr_assert_lt(t->attempts, IN_TIME_ATTEMPTS,
                 "all %u tries took %llu ms or more, the last one %llu ms", t->attempts,
                 (unsigned long long)t->limit_ms, (unsigned long long)took);
    retried("%s took %llu ms, with a limit of %llu ms", criterion_current_test->name,
            (unsigned long long)took, (unsigned long long)t->limit_ms);
    return true;
}
