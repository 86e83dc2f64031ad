/* SPDX-License-Identifier: Apache-2.0 */
/* The table of objects that a terminal shows without --verbose. */
#ifndef RINGKEEP_CLI_KEY_OBJECT_TABLE_H
#define RINGKEEP_CLI_KEY_OBJECT_TABLE_H

#include <jansson.h>

#include "cli/table.h"

/* Starts as all zero. */
struct object_table {
    json_t *pending; /* rows that wait for the layout */
    struct table_layout layout;
    bool with_ids, begun;
};
/* Takes ownership of a row of key_listing_object. The first LIMIT_LIST_BUFFERED rows decide the
 * layout, and later ones are printed as they arrive. */
void object_table_add(const struct cli *s, struct object_table *t, json_t *row);
/* Prints the header unless it was printed, and the pending rows. */
void object_table_flush(const struct cli *s, struct object_table *t);

#endif
