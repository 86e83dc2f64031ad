/* SPDX-License-Identifier: Apache-2.0 */
/* JSON values for Criterion tests, written with single quotes. */
#ifndef RINGKEEP_TESTS_LIB_JSON_TEXT_H
#define RINGKEEP_TESTS_LIB_JSON_TEXT_H

#include <criterion/criterion.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

static inline json_t *json_text(const char *text)
{
    char quoted[1024];
    cr_assert_lt(snprintf(quoted, sizeof quoted, "%s", text), (int)sizeof quoted);
    for (char *at = strchr(quoted, '\''); at != NULL; at = strchr(at, '\'')) {
        *at = '"';
    }
    json_t *value = json_loads(quoted, 0, NULL);
    cr_assert_not_null(value, "%s", text);
    return value;
}

#endif
