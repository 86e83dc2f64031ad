/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the ISO 8601 dates that auditors type into the audit log's time format. */
#include "proto/audit/date.h"

#include <string.h>
#include <time.h>

#include "proto/audit/audit.h"

static bool take_digits(const char **text, unsigned count, int *out)
{
    int value = 0;
    for (unsigned i = 0; i < count; i++) {
        if ((*text)[i] < '0' || (*text)[i] > '9') {
            return false;
        }
        value = 10 * value + ((*text)[i] - '0');
    }
    *text += count;
    *out = value;
    return true;
}

/* Parses one of the separators and two digits. Returns false and consumes nothing otherwise. */
static bool take_part(const char **text, const char *separators, int *out)
{
    const char *at = *text + 1;
    if (**text == '\0' || strchr(separators, **text) == NULL || !take_digits(&at, 2, out)) {
        return false;
    }
    *text = at;
    return true;
}

/* Parses an optional time zone: Z, or an offset such as +02:00, +0200 or -05. */
static bool take_zone(const char **text, int *seconds)
{
    const int sign = **text == '-' ? -1 : 1;
    int hours = 0, minutes = 0;
    if (**text == 'Z' || **text == 'z') {
        (*text)++;
    } else if (take_part(text, "+-", &hours) && !take_part(text, ":", &minutes)) {
        (void)take_digits(text, 2, &minutes);
    }
    *seconds = sign * (hours * 3600 + minutes * 60);
    return hours < 24 && minutes < 60;
}

enum err date_parse(const char *text, uint64_t *out_s)
{
    int year = 0, month = 1, day = 1, hour = 0, minute = 0, second = 0, zone = 0;
    if (!take_digits(&text, 4, &year)) {
        return ERR_USAGE;
    }
    if (take_part(&text, "-", &month) && take_part(&text, "-", &day) &&
        take_part(&text, "Tt ", &hour)) {
        if (take_part(&text, ":", &minute) && take_part(&text, ":", &second) && *text == '.') {
            text += 1 + strspn(text + 1, "0123456789"); /* ignore fractions of a second */
        }
        REQUIRE(take_zone(&text, &zone), ERR_USAGE);
    }
    struct tm given = { .tm_year = year - 1900,
                        .tm_mon = month - 1,
                        .tm_mday = day,
                        .tm_hour = hour,
                        .tm_min = minute,
                        .tm_sec = second };
    const int64_t at = (int64_t)timegm(&given) - zone; /* normalizes `given`, exposing bad dates */
    if (*text != '\0' || given.tm_mon != month - 1 || given.tm_mday != day || hour > 23 ||
        minute > 59 || second > 59) {
        return ERR_USAGE;
    }
    const int64_t latest = INT64_C(253402300799); /* the end of 9999 */
    *out_s = (uint64_t)(at < 0 ? 0 : at < latest ? at : latest);
    return ERR_OK;
}

enum err audit_time_read(const char *text, char out[24])
{
    uint64_t at_s = 0;
    TRY(date_parse(text, &at_s));
    audit_time_text(at_s, out);
    return ERR_OK;
}
