/* SPDX-License-Identifier: Apache-2.0 */
/* The core's attribute table. A template may contain only the attributes listed here. Pure. */
#include "hsm-sim/core/object/rules.h"

#include <time.h>

#include "base/clock.h"
#include "base/limits.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/smk/seal.h"

#define TEXT 1024u
#define NUMBER 1024u /* maximum bytes of an RSA integer or EC point, with leading zeros */
#define D OBJECT_IN_DATA
#define C OBJECT_IN_CERT
#define P OBJECT_IN_PUBLIC
#define S OBJECT_IN_PRIVATE
#define K OBJECT_IN_SECRET
#define ALL (D | C | P | S | K)
#define KEYS (P | S | K)

#define ATTRIBUTE(type, form, take, change, classes, flag, limit)                                  \
    { CKA_##type, OBJECT_##form, OBJECT_##take, OBJECT_##change, classes, flag, limit },
static const struct object_rule rules[] = {
#include "proto/table/attribute.def"
};
#undef ATTRIBUTE

const struct object_rule *object_rule_find(uint32_t type)
{
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        if (rules[i].type == type) {
            return &rules[i];
        }
    }
    return NULL;
}

/* object_rule_date alone reads 29 February of a common year as 1 March, for stored objects. */
static bool is_calendar_date(struct bytes digits)
{
    uint64_t seconds = 0;
    uint8_t again[8];
    if (object_rule_date(digits, &seconds) != ERR_OK) {
        return false;
    }
    object_rule_format_date(seconds, again);
    return bytes_equal(digits, bytes_of(again, sizeof again));
}

enum err object_rule_form(const struct object_rule *rule, struct bytes value)
{
    bool fits = value.size <= rule->limit;
    if (rule->form == OBJECT_BOOL) {
        fits = value.size == 1 && value.data[0] <= 1;
    } else if (rule->form == OBJECT_U64) {
        fits = value.size == 8;
    } else if (rule->form == OBJECT_MECHANISMS) {
        fits = fits && value.size % 8 == 0;
    } else if (rule->form == OBJECT_DATE && value.size > 0) {
        fits = is_calendar_date(value);
    }
    REQUIRE(fits, ERR_ATTRIBUTE);
    return ERR_OK;
}

static unsigned number(const uint8_t *digits, unsigned count)
{
    unsigned n = 0;
    for (unsigned i = 0; i < count; i++) {
        n = 10 * n + (unsigned)(digits[i] - '0');
    }
    return n;
}

/* Days from 1970-01-01, in the Gregorian calendar. */
static uint64_t days_to(unsigned year, unsigned month, unsigned day)
{
    static const uint16_t before[12] = { 0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334 };
    unsigned previous_year = year - 1;
    unsigned leaps = previous_year / 4 - previous_year / 100 + previous_year / 400 -
                     477; /* 477 leap years precede 1970 */
    bool leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    return (uint64_t)(year - 1970) * 365 + leaps + before[month - 1] + (leap && month > 2) + day -
           1;
}

enum err object_rule_date(struct bytes digits, uint64_t *out)
{
    static const uint8_t length[12] = { 31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 };
    unsigned year, month, day;
    if (digits.size != 8) {
        return ERR_ATTRIBUTE;
    }
    for (unsigned i = 0; i < 8; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9') {
            return ERR_ATTRIBUTE;
        }
    }
    year = number(digits.data, 4);
    month = number(digits.data + 4, 2);
    day = number(digits.data + 6, 2);
    if (year < 1970 || month < 1 || month > 12 || day < 1 || day > length[month - 1]) {
        return ERR_ATTRIBUTE;
    }
    *out = days_to(year, month, day) * DAY_S;
    return ERR_OK;
}

void object_rule_format_date(uint64_t seconds, uint8_t out[8])
{
    const time_t at = (time_t)seconds;
    struct tm day = { 0 };
    unsigned value[3];
    static const uint8_t width[3] = { 4, 2, 2 };
    (void)gmtime_r(&at, &day);
    value[0] = (unsigned)day.tm_year + 1900u;
    value[1] = (unsigned)day.tm_mon + 1u;
    value[2] = (unsigned)day.tm_mday;
    out += 8;
    for (unsigned i = 3; i > 0; i--) {
        for (unsigned n = 0; n < width[i - 1]; n++) {
            *--out = (uint8_t)('0' + value[i - 1] % 10);
            value[i - 1] /= 10;
        }
    }
}
