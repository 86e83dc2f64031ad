/* SPDX-License-Identifier: Apache-2.0 */
/* Lays out tables for a terminal. People copy names, ids and commands from the screen, so none of
 * them is cut or split. */
#include "cli/table.h"

#include <assert.h>
#include <jansson.h>
#include <string.h>

#include "cli/screen.h"

#define GAP 2u
#define WIDTH_WRAPPED 11u /* no column is narrowed below this */
#define WIDTH_NAME 40u    /* a longer name or id is the first to lose its place in the row */

static size_t larger(size_t a, size_t b)
{
    return a > b ? a : b;
}

static size_t width_of(const char *text)
{
    return screen_width(text, strlen(text));
}

static const char *text_of(const char *cell)
{
    return cell == NULL ? "" : cell;
}

/* Returns the size of the text's first word. A command counts as one word, which ends with its
 * closing quote, or else with its clause. */
static size_t word_size(const char *text)
{
    static const char command[] = "ringkeep ";
    bool quoted = text[0] == '\'';
    const bool ends_with_quote = quoted;
    size_t size = quoted;
    if (strncmp(text + size, command, sizeof command - 1) != 0) {
        return strcspn(text, " ");
    }
    for (; text[size] != '\0'; size++) {
        quoted = quoted != (text[size] == '\'');
        if (!quoted && text[size] == ' ' &&
            (ends_with_quote || text[size - 1] == ';' || text[size - 1] == ',')) {
            break;
        }
    }
    return size;
}

/* Returns how many bytes go on one line of this width: whole words, and at least one. */
static size_t line_size(const char *text, size_t width)
{
    size_t size = word_size(text);
    while (text[size] != '\0') {
        const size_t start = size + strspn(text + size, " "), end = start + word_size(text + start);
        if (screen_width(text, end) > width) {
            break;
        }
        size = end;
    }
    return size;
}

void table_print_field(FILE *out, const char *name, size_t name_width, const char *text)
{
    const size_t indent = name_width + GAP, columns = screen_columns(out);
    const size_t width = larger(columns, indent + WIDTH_WRAPPED) - indent;
    do {
        const size_t size = line_size(text, width), used = screen_width(text, size);
        size_t start = size == 0 ? 0 : indent;
        if (used > width && name[0] == '\0') {
            start = GAP;
        } else if (used > width && GAP + used <= columns) {
            screen_put_padded(out, name, 0);
            (void)fputc('\n', out);
            name = "";
            start = GAP;
        }
        screen_put_padded(out, name, start);
        screen_put(out, text, size);
        (void)fputc('\n', out);
        text += size + strspn(text + size, " ");
        name = "";
    } while (*text != '\0');
}

void table_print_fields(FILE *out, json_t *fields)
{
    size_t width = 0;
    for (void *at = json_object_iter(fields); at != NULL; at = json_object_iter_next(fields, at)) {
        width = larger(width, strlen(json_object_iter_key(at)));
    }
    for (void *at = json_object_iter(fields); at != NULL; at = json_object_iter_next(fields, at)) {
        table_print_field(out, json_object_iter_key(at), width,
                          text_of(json_string_value(json_object_iter_value(at))));
    }
}

/* The first cell is the row's name, so its spaces are kept. */
static size_t cell_line_size(size_t column, const char *text, size_t width)
{
    return column == 0 ? strlen(text) : line_size(text, width);
}

void table_measure(struct table_layout *t, const char *const *row)
{
    for (size_t c = 0; c < t->columns; c++) {
        const char *at = text_of(row[c]);
        t->width[c] = larger(t->width[c], width_of(at));
        while (*at != '\0') {
            const size_t size = cell_line_size(c, at, 0);
            t->word[c] = larger(t->word[c], screen_width(at, size));
            at += size + strspn(at + size, " ");
        }
    }
}

void table_begin(struct table_layout *t, const char *const *header, size_t columns)
{
    assert(columns <= TABLE_COLUMNS);
    *t = (struct table_layout){ .columns = columns };
    for (size_t c = 0; c < columns; c++) {
        t->header[c] = text_of(header[c]);
    }
    table_measure(t, header);
}

/* The ways to save a column, from the least disturbing one. */
enum saving { LONG_WORDS, SPACES, NAMES, SAVINGS };

static size_t min_width(const struct table_layout *t, size_t column, enum saving how)
{
    if (how == LONG_WORDS) {
        return t->word[column] > WIDTH_NAME ? WIDTH_NAME : t->width[column];
    }
    if (how == NAMES && column == 0) {
        return larger(width_of(t->header[0]), WIDTH_WRAPPED);
    }
    return larger(t->word[column], WIDTH_WRAPPED);
}

/* Takes one character from the widest column that can spare it. */
static bool narrow(struct table_layout *t, enum saving how)
{
    size_t widest = t->columns;
    for (size_t c = 0; c < t->columns; c++) {
        if (t->width[c] > min_width(t, c, how) &&
            (widest == t->columns || t->width[c] > t->width[widest])) {
            widest = c;
        }
    }
    if (widest == t->columns) {
        return false;
    }
    t->width[widest]--;
    return true;
}

static void fit(struct table_layout *t)
{
    size_t total = 0;
    for (size_t c = 0; c < t->columns; c++) {
        total += t->width[c] + (c > 0 ? GAP : 0);
    }
    for (enum saving how = 0; how < SAVINGS; how++) {
        while (total > t->screen && narrow(t, how)) {
            total--;
        }
    }
    t->as_records = total > t->screen;
}

static void print_record(FILE *out, struct table_layout *t, const char *const *row)
{
    size_t width = 0;
    for (size_t c = 0; c < t->columns; c++) {
        width = larger(width, width_of(t->header[c]));
    }
    if (t->records++ > 0) {
        (void)fputc('\n', out);
    }
    for (size_t c = 0; c < t->columns; c++) {
        table_print_field(out, t->header[c], width, text_of(row[c]));
    }
}

/* Prints one line of each cell, and advances `rest`. After a word that is wider than its column,
 * the row continues on the next line. */
static bool print_line(FILE *out, const struct table_layout *t, const char **rest)
{
    bool more = false;
    size_t cursor = 0;
    for (size_t c = 0, column = 0; c < t->columns; column += t->width[c++] + GAP) {
        const size_t size = cell_line_size(c, rest[c], t->width[c]);
        const size_t used = screen_width(rest[c], size);
        if (size == 0) {
            continue;
        }
        const size_t start = column + used > t->screen ? larger(t->screen, used) - used : column;
        if (cursor > 0 && cursor + GAP > start) {
            (void)fputc('\n', out);
            cursor = 0;
        }
        screen_put_padded(out, "", start - cursor);
        screen_put(out, rest[c], size);
        cursor = start + used;
        rest[c] += size + strspn(rest[c] + size, " ");
        more = more || *rest[c] != '\0';
    }
    (void)fputc('\n', out);
    return more;
}

void table_print_row(FILE *out, struct table_layout *t, const char *const *row)
{
    const char *rest[TABLE_COLUMNS];
    if (t->as_records) {
        print_record(out, t, row);
        return;
    }
    for (size_t c = 0; c < t->columns; c++) {
        rest[c] = text_of(row[c]);
    }
    for (bool more = true; more;) {
        more = print_line(out, t, rest);
    }
}

void table_print_header(const struct cli *s, struct table_layout *t)
{
    t->screen = s->options.verbose ? SIZE_MAX : screen_columns(s->out);
    fit(t);
    if (!t->as_records) {
        table_print_row(s->out, t, t->header);
    }
}

void table_print(const struct cli *s, const char *const *cells, size_t columns, size_t rows)
{
    struct table_layout t;
    table_begin(&t, cells, columns);
    for (size_t r = 1; r < rows; r++) {
        table_measure(&t, cells + r * columns);
    }
    table_print_header(s, &t);
    for (size_t r = 1; r < rows; r++) {
        table_print_row(s->out, &t, cells + r * columns);
    }
}

/* -- the released layout -- */

void table_plain_measure(struct table_plain *t, const char *const *row)
{
    assert(t->columns <= TABLE_COLUMNS);
    for (size_t c = 0; c < t->columns; c++) {
        const size_t size = strlen(text_of(row[c]));
        t->width[c] = larger(t->width[c], size < t->limit ? size : t->limit);
    }
}

void table_plain_print_row(FILE *out, const struct table_plain *t, const char *const *row)
{
    for (size_t c = 0; c < t->columns; c++) {
        if (c + 1 == t->columns) {
            (void)fprintf(out, "%s\n", text_of(row[c]));
        } else if (!t->hidden[c] && t->on_screen) {
            screen_put_padded(out, text_of(row[c]), t->width[c]);
            (void)fputs("  ", out);
        } else if (!t->hidden[c]) {
            (void)fprintf(out, "%-*s  ", (int)t->width[c], text_of(row[c]));
        }
    }
}

void table_plain_print(
    FILE *out, const char *const *cells, size_t columns, size_t rows, size_t limit)
{
    struct table_plain t = { .columns = columns, .limit = limit };
    for (size_t r = 0; r < rows; r++) {
        table_plain_measure(&t, cells + r * columns);
    }
    for (size_t r = 0; r < rows; r++) {
        table_plain_print_row(out, &t, cells + r * columns);
    }
}
