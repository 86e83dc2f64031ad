/* SPDX-License-Identifier: Apache-2.0 */
/* Prints objects with the start of their id, which every key command accepts. */
#include "cli/key/object_table.h"

#include "client/base/limits.h"
#include "cli/format.h"
#include "cli/key/match.h"
#include "proto/short_id.h"

enum column { LABEL, TYPE, CLASS, ID, OBJECT, COLUMNS };

struct cells {
    const char *cell[COLUMNS];
    char object[SHORT_ID_DIGITS + 1];
};

static const char *const *fill(struct cells *c, const json_t *row)
{
    (void)snprintf(c->object, sizeof c->object, "%.*s", (int)SHORT_ID_DIGITS,
                   format_field(row, "object"));
    c->cell[LABEL] = format_field(row, "label");
    c->cell[TYPE] = format_field(row, "type_title");
    c->cell[CLASS] = format_field(row, "class");
    c->cell[ID] = format_field(row, "id");
    c->cell[OBJECT] = c->object;
    for (size_t i = 0; i < COLUMNS; i++) {
        if (c->cell[i][0] == '\0') {
            c->cell[i] = "-";
        }
    }
    return c->cell;
}

void object_table_flush(const struct cli *s, struct object_table *t)
{
    static const char *const header[COLUMNS] = { "LABEL", "TYPE", "CLASS", "CKA_ID", "OBJECT ID" };
    struct cells c;
    if (!t->begun) {
        table_begin(&t->layout, header, t->with_ids ? COLUMNS : OBJECT);
        for (size_t i = 0; i < json_array_size(t->pending); i++) {
            table_measure(&t->layout, fill(&c, json_array_get(t->pending, i)));
        }
        table_print_header(s, &t->layout);
        t->begun = true;
    }
    for (size_t i = 0; i < json_array_size(t->pending); i++) {
        table_print_row(s->out, &t->layout, fill(&c, json_array_get(t->pending, i)));
    }
    json_decref(t->pending);
    t->pending = NULL;
}

void object_table_add(const struct cli *s, struct object_table *t, json_t *row)
{
    if (t->pending == NULL) {
        t->pending = json_array();
    }
    t->with_ids = t->with_ids || format_field(row, "label")[0] == '\0';
    (void)json_array_append_new(t->pending, row);
    if (t->begun || json_array_size(t->pending) >= LIMIT_LIST_BUFFERED) {
        object_table_flush(s, t);
    }
}
