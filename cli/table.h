/* SPDX-License-Identifier: Apache-2.0 */
/* Fits a table into the terminal's width, unless --verbose is given. No text is lost: a cell that
 * is too wide continues on the next lines, and if that is not enough, each row becomes a record
 * with one line for each cell. */
#ifndef RINGKEEP_CLI_TABLE_H
#define RINGKEEP_CLI_TABLE_H

#include "cli/output.h"

#define TABLE_COLUMNS 24u

/* Begin, measure every row, print the header, and then print every row. A NULL cell is empty. */
struct table_layout {
    size_t columns;
    const char *header[TABLE_COLUMNS];
    size_t width[TABLE_COLUMNS];
    size_t word[TABLE_COLUMNS]; /* the width of the longest word */
    size_t screen;              /* the width that the table was fitted into */
    bool as_records;
    size_t records; /* printed so far */
};
/* The header's texts must outlive the layout. */
void table_begin(struct table_layout *t, const char *const *header, size_t columns);
void table_measure(struct table_layout *t, const char *const *row);
void table_print_header(const struct cli *s, struct table_layout *t);
void table_print_row(FILE *out, struct table_layout *t, const char *const *row);
/* Does all of that. `cells` is in row order, beginning with the header. */
void table_print(const struct cli *s, const char *const *cells, size_t columns, size_t rows);
/* Prints a name, and beside it a text that wraps at the terminal's width. */
void table_print_field(FILE *out, const char *name, size_t name_width, const char *text);

/* Prints the members of an object, which are strings, as such fields. */
struct json_t;
void table_print_fields(FILE *out, struct json_t *fields);

/* The released layout, which scripts parse: no row is wrapped. Measure every row, and then print
 * every row. */
#define TABLE_PLAIN_CELL 48u
struct table_plain {
    size_t columns;
    size_t limit;   /* in bytes; a longer cell shifts only its own row */
    bool on_screen; /* pad cells as a terminal shows them */
    bool hidden[TABLE_COLUMNS];
    size_t width[TABLE_COLUMNS];
};
void table_plain_measure(struct table_plain *t, const char *const *row);
void table_plain_print_row(FILE *out, const struct table_plain *t, const char *const *row);
/* Does both. `cells` is in row order, beginning with the header. */
void table_plain_print(
    FILE *out, const char *const *cells, size_t columns, size_t rows, size_t limit);

#endif
