/* SPDX-License-Identifier: Apache-2.0 */
/* Clocks and the calendar on Windows. */
#include "base/clock.h"
#include "base/os/windows_api.h"

#define NS_PER_SECOND 1000000000u
#define NS_PER_TICK 100u /* the unit of FILETIME, which starts in 1601 */
#define TICKS_PER_SECOND (NS_PER_SECOND / NS_PER_TICK)
#define SECONDS_BEFORE_1970 11644473600

static uint64_t ticks_of(FILETIME t)
{
    return (uint64_t)t.dwHighDateTime << 32 | t.dwLowDateTime;
}

/* The performance counter also advances while the machine is suspended. */
static uint64_t counter_ns(void)
{
    LARGE_INTEGER counter, frequency;
    (void)QueryPerformanceCounter(&counter);
    (void)QueryPerformanceFrequency(&frequency);
    const uint64_t count = (uint64_t)counter.QuadPart, rate = (uint64_t)frequency.QuadPart;
    return count / rate * NS_PER_SECOND + count % rate * NS_PER_SECOND / rate;
}

uint64_t os_clock_ns(enum os_clock clock)
{
    FILETIME now, started, ended, kernel = { 0 }, user = { 0 };
    if (clock == OS_CLOCK_WALL) {
        GetSystemTimePreciseAsFileTime(&now);
        return (ticks_of(now) - (uint64_t)SECONDS_BEFORE_1970 * TICKS_PER_SECOND) * NS_PER_TICK;
    }
    if (clock == OS_CLOCK_THREAD_CPU) {
        (void)GetThreadTimes(GetCurrentThread(), &started, &ended, &kernel, &user);
        return (ticks_of(kernel) + ticks_of(user)) * NS_PER_TICK;
    }
    return counter_ns();
}

static bool start_of_month(int year, int month, time_t *out)
{
    const SYSTEMTIME first = { .wYear = (WORD)year, .wMonth = (WORD)month, .wDay = 1 };
    FILETIME t;
    if (first.wYear != year || first.wMonth != month || !SystemTimeToFileTime(&first, &t)) {
        return false;
    }
    *out = (time_t)(ticks_of(t) / TICKS_PER_SECOND) - SECONDS_BEFORE_1970;
    return true;
}

struct tm *windows_gmtime(const time_t *seconds, struct tm *out)
{
    SYSTEMTIME s;
    time_t new_year = 0;
    if (*seconds < -SECONDS_BEFORE_1970 || *seconds > INT64_MAX / TICKS_PER_SECOND) {
        return NULL;
    }
    const uint64_t ticks = (uint64_t)(*seconds + SECONDS_BEFORE_1970) * TICKS_PER_SECOND;
    const FILETIME t = { (DWORD)ticks, (DWORD)(ticks >> 32) };
    if (!FileTimeToSystemTime(&t, &s) || !start_of_month(s.wYear, 1, &new_year)) {
        return NULL;
    }
    *out = (struct tm){ .tm_year = s.wYear - 1900,
                        .tm_mon = s.wMonth - 1,
                        .tm_mday = s.wDay,
                        .tm_hour = s.wHour,
                        .tm_min = s.wMinute,
                        .tm_sec = s.wSecond,
                        .tm_wday = s.wDayOfWeek,
                        .tm_yday = (int)((*seconds - new_year) / DAY_S) };
    return out;
}

time_t timegm(struct tm *parts)
{
    time_t seconds = 0;
    const int months = (parts->tm_year + 1900) * 12 + parts->tm_mon;
    if (!start_of_month(months / 12, months % 12 + 1, &seconds)) {
        return -1;
    }
    seconds += ((time_t)parts->tm_mday - 1) * DAY_S;
    seconds += ((time_t)parts->tm_hour * 60 + parts->tm_min) * 60 + parts->tm_sec;
    if (windows_gmtime(&seconds, parts) == NULL) {
        return -1;
    }
    return seconds;
}
