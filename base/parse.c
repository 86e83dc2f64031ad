/* SPDX-License-Identifier: Apache-2.0 */
/* Parses numbers, durations and settings. */
#include "base/parse.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/clock.h"
#include "base/text.h"

/* Returns the text after the digits, or NULL if there are none or their value exceeds `max`. */
static const char *scan_digits(const char *text, uint64_t max, uint64_t *out)
{
    const char *at = text;
    for (*out = 0; *at >= '0' && *at <= '9'; at++) {
        const unsigned digit = (unsigned)(*at - '0');
        if (digit > max || *out > (max - digit) / 10) {
            return NULL;
        }
        *out = *out * 10 + digit;
    }
    return at == text ? NULL : at;
}

bool decimal_parse(const char *text, uint64_t max, uint64_t *out)
{
    uint64_t number = 0;
    const char *rest = scan_digits(text, max, &number);
    if (rest == NULL || *rest != '\0') {
        return false;
    }
    *out = number;
    return true;
}

uint64_t decimal_or(const char *text, uint64_t max, uint64_t invalid)
{
    uint64_t number = 0;
    if (decimal_parse(text, max, &number)) {
        return number;
    }
    return invalid;
}

uint64_t decimal_prefix(const char *text, char **rest)
{
    return strtoull(text, rest, 10);
}

uint64_t decimal_lenient_or(const char *text, uint64_t max, uint64_t invalid)
{
    char *rest = NULL;
    const uint64_t number = decimal_prefix(text, &rest);
    if (rest != text && *rest == '\0' && number <= max) {
        return number;
    }
    return invalid;
}

static unsigned unit_seconds(char unit)
{
    switch (unit) {
        case 's': return 1;
        case 'm': return 60;
        case 'h': return 3600;
        case 'd': return DAY_S;
        case 'w': return 7 * DAY_S;
        case 'y': return 365 * DAY_S;
        default: return 0;
    }
}

bool duration_parse_simple(const char *text, const char *units, uint64_t *out_s)
{
    uint64_t count = 0;
    const char *unit = scan_digits(text, UINT32_MAX, &count);
    if (unit == NULL || strlen(unit) != 1 || strchr(units, *unit) == NULL) {
        return false;
    }
    *out_s = count * unit_seconds(*unit);
    return true;
}

bool duration_parse(const char *text, uint64_t *out_s)
{
    double total = 0;
    const char *at = text;
    do {
        char *end = NULL;
        const double number = strtod(at, &end);
        if (end == at || end != at + strspn(at, "0123456789.") || (*end == '\0' && at != text)) {
            return false;
        }
        unsigned unit_s = 1;
        if (*end != '\0') {
            unit_s = unit_seconds(*end);
        }
        if (unit_s == 0 || unit_s > DAY_S) {
            return false;
        }
        total += number * unit_s;
        at = *end == '\0' ? end : end + 1;
    } while (*at != '\0');
    if (total > UINT32_MAX || (total > 0 && total < 1)) { /* would round to 0, meaning no limit */
        return false;
    }
    *out_s = (uint64_t)total;
    return true;
}

bool switch_parse(const char *text, bool *out)
{
    static const char *const words[] = { "off", "on", "no", "yes", "false", "true" };
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcasecmp(text, words[i]) == 0) {
            *out = i % 2 == 1;
            return true;
        }
    }
    return false;
}

bool setting_split(char *line, char **key, char **value)
{
    char *equals = strchr(line, '=');
    if (equals == NULL) {
        return false;
    }
    *equals = '\0';
    *key = text_trim(line);
    *value = text_trim(equals + 1);
    return true;
}
