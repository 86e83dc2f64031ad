/* SPDX-License-Identifier: Apache-2.0 */
/* Fits a table into TABLE_WIDTH columns. A cell that is too wide continues on the next lines, so
 * no text is lost. */
#ifndef RINGKEEP_CLIENT_CLI_TABLE_H
#define RINGKEEP_CLIENT_CLI_TABLE_H

#include "client/cli/cli.h"

#define TABLE_WIDTH 100u
#define TABLE_COLUMNS 24u

/* Measure every row, fit the table, and then print every row. */
struct table_layout {
    size_t columns;
    size_t width[TABLE_COLUMNS];
    size_t word[TABLE_COLUMNS]; /* the width of the longest word */
};
void table_measure(struct table_layout *t, const char *const *row);
void table_fit(struct table_layout *t);
void table_print_row(FILE *out, const struct table_layout *t, const char *const *row);
/* Does all three. `cells` is in row order, beginning with the header. */
void table_print(FILE *out, const char *const *cells, size_t columns, size_t rows);

/* Whether the output is for a person who has not asked for every detail: it goes to a terminal,
 * without --json or --verbose. (output.c) */
bool output_is_brief(const struct cli *s);

#endif
