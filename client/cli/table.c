/* SPDX-License-Identifier: Apache-2.0 */
/* Lays out tables for a terminal. Widths count UTF-8 characters. */
#include "client/cli/table.h"

#include <assert.h>
#include <string.h>

#define GAP 2u
#define WIDTH_WRAPPED 10u /* wrapping at spaces makes no column narrower than this */

static bool begins_character(char byte)
{
    return ((unsigned char)byte & 0xc0) != 0x80;
}

static size_t width_of(const char *text, size_t size)
{
    size_t width = 0;
    for (size_t i = 0; i < size; i++) {
        width += begins_character(text[i]);
    }
    return width;
}

static size_t larger(size_t a, size_t b)
{
    return a > b ? a : b;
}

void table_measure(struct table_layout *t, const char *const *row)
{
    assert(t->columns <= TABLE_COLUMNS);
    for (size_t c = 0; c < t->columns; c++) {
        t->width[c] = larger(t->width[c], larger(1, width_of(row[c], strlen(row[c]))));
        for (const char *at = row[c]; *at != '\0'; at += strspn(at, " ")) {
            const size_t size = strcspn(at, " ");
            t->word[c] = larger(t->word[c], width_of(at, size));
            at += size;
        }
    }
}

/* Takes one character from the widest column that can spare it. */
static bool narrow(struct table_layout *t, bool splits_words)
{
    size_t widest = t->columns;
    for (size_t c = 0; c < t->columns; c++) {
        const size_t min_width = splits_words ? 1 : larger(t->word[c], WIDTH_WRAPPED);
        if (t->width[c] > min_width && (widest == t->columns || t->width[c] > t->width[widest])) {
            widest = c;
        }
    }
    if (widest == t->columns) {
        return false;
    }
    t->width[widest]--;
    return true;
}

/* Words are split last, because people copy names and ids from the screen. */
void table_fit(struct table_layout *t)
{
    size_t total = 0;
    for (size_t c = 0; c < t->columns; c++) {
        total += t->width[c] + (c > 0 ? GAP : 0);
    }
    while (total > TABLE_WIDTH && (narrow(t, false) || narrow(t, true))) {
        total--;
    }
}

/* Returns how many bytes of the text go on one line of this width. */
static size_t line_size(const char *text, size_t width)
{
    size_t size = 0, space = 0;
    for (size_t used = 0; text[size] != '\0'; size++) {
        if (text[size] == ' ') {
            space = size;
        }
        if (begins_character(text[size]) && used++ == width) {
            return space > 0 ? space : size;
        }
    }
    return size;
}

void table_print_row(FILE *out, const struct table_layout *t, const char *const *row)
{
    const char *rest[TABLE_COLUMNS];
    memcpy((void *)rest, (const void *)row, t->columns * sizeof *row);
    for (bool more = true; more;) {
        size_t padding = 0;
        more = false;
        for (size_t c = 0; c < t->columns; c++) {
            const size_t size = line_size(rest[c], t->width[c]);
            if (size > 0) {
                (void)fprintf(out, "%*s%.*s", (int)padding, "", (int)size, rest[c]);
                padding = 0;
            }
            padding += t->width[c] - width_of(rest[c], size) + GAP;
            rest[c] += size + strspn(rest[c] + size, " ");
            more = more || *rest[c] != '\0';
        }
        (void)fputc('\n', out);
    }
}

void table_print(FILE *out, const char *const *cells, size_t columns, size_t rows)
{
    struct table_layout t = { .columns = columns };
    for (size_t r = 0; r < rows; r++) {
        table_measure(&t, cells + r * columns);
    }
    table_fit(&t);
    for (size_t r = 0; r < rows; r++) {
        table_print_row(out, &t, cells + r * columns);
    }
}
