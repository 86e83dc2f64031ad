/* SPDX-License-Identifier: Apache-2.0 */
/* Fits a table into the terminal's width, unless --verbose is given. No text is lost: a cell that
 * is too wide continues on the next lines, and if that is not enough, each row becomes a record
 * with one line for each cell. */
#ifndef RINGKEEP_CLI_TABLE_H
#define RINGKEEP_CLI_TABLE_H

#include "cli/cli.h"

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

/* Whether the output is for a person who has not asked for every detail: it goes to a terminal,
 * without --json or --verbose. (output.c) */
bool output_is_brief(const struct cli *s);

#endif
