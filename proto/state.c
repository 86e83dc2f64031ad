/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between the values of proto/table/state.def and their texts. */
#include "proto/state.h"

#include <stdbool.h>
#include <string.h>

enum { ABSENT, OTHER }; /* the first two values of every set */

struct row {
    const char *text;
    bool detailed;
};

static unsigned find(const struct row *rows, size_t count, const char *text)
{
    if (text == NULL || text[0] == '\0') {
        return ABSENT;
    }
    for (unsigned i = OTHER + 1; i < count; i++) {
        const size_t size = strlen(rows[i].text);
        if (strncmp(text, rows[i].text, size) == 0 && (rows[i].detailed || text[size] == '\0')) {
            return i;
        }
    }
    return OTHER;
}

#define SET(name, prefix) static const struct row name##_rows[] = { { "", false }, { "", false },
#define STATE(value, text) [value] = { text, false },
#define DETAILED(value, text) [value] = { text, true },
#define END(name)                                                                                  \
    }                                                                                              \
    ;                                                                                              \
    const char *state_##name##_text(enum state_##name value)                                       \
    {                                                                                              \
        return name##_rows[value].text;                                                            \
    }                                                                                              \
    enum state_##name state_##name##_of(const char *text)                                          \
    {                                                                                              \
        return (enum state_##name)find(name##_rows, sizeof name##_rows / sizeof(struct row),       \
                                       text);                                                      \
    }
#include "proto/table/state.def"
