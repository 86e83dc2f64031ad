/* SPDX-License-Identifier: Apache-2.0 */
/* Formats Unix times in UTC. */
#include "base/utc.h"

#include <time.h>

/* The compiler checks the format at each caller. */
#pragma GCC diagnostic ignored "-Wformat-nonliteral"

bool utc_format(uint64_t unix_s, const char *format, char *out, size_t capacity)
{
    const time_t seconds = (time_t)unix_s;
    struct tm parts;
    if (gmtime_r(&seconds, &parts) == NULL || strftime(out, capacity, format, &parts) == 0) {
        out[0] = '\0';
        return false;
    }
    return true;
}
