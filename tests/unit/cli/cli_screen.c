/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the columns that text fills on a terminal. */
#include <criterion/criterion.h>
#include <string.h>

#include "cli/screen.h"

Test(cli_screen, text_is_measured_in_columns, .timeout = 20)
{
    static const struct {
        const char *text;
        size_t width;
    } rows[] = {
        { "key", 3 },        { "cle\u0301", 3 }, { "\u7f72\u540d", 4 }, { "\ud55c", 2 },
        { "\U0001f511", 2 }, { "\u2b50", 2 },    { "\u05e9\u05b8", 1 }, { "a\u200db", 2 },
        { "\x1b[m", 3 },     { "\u2028", 1 },    { "\xff\xc3", 2 },     { "\U0010ffff", 1 },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        cr_expect_eq(screen_width(rows[i].text, strlen(rows[i].text)), rows[i].width, "row %zu", i);
    }
}
