/* SPDX-License-Identifier: Apache-2.0 */
/* `cert list`: a keyring's certificates, in the order of their expiry. */
#include <stdlib.h>

#include "cli/key/cert_show.h"
#include "cli/table.h"
#include "proto/short_id.h"

#define WIDTH_MAX 48 /* a longer cell shifts only its own row */

static const struct {
    const char *title, *field;
} columns[] = { { "LABEL", "label" },     { "EXPIRES", "ends" }, { "STATE", "state" },
                { "SUBJECT", "subject" }, { "NAMES", "names" },  { "OBJECT ID", "object" } };
#define COLUMNS (sizeof columns / sizeof columns[0])

static const char *text_of(const json_t *row, const char *field)
{
    const char *text = json_string_value(json_object_get(row, field));
    return text == NULL || text[0] == '\0' ? "-" : text;
}

static int by_expiry(const void *a, const void *b)
{
    const struct cert_item *one = a, *other = b;
    const int order = strcmp(text_of(one->row, "ends"), text_of(other->row, "ends"));
    if (order != 0) {
        return order;
    }
    return id_order(one->object_id, other->object_id);
}

static void print_brief(struct cli *s, const json_t *rows)
{
    struct table_layout layout;
    const char *cells[COLUMNS];
    char object[SHORT_ID_DIGITS + 1];
    for (size_t c = 0; c < COLUMNS; c++) {
        cells[c] = columns[c].title;
    }
    table_begin(&layout, cells, COLUMNS);
    for (int prints = 0; prints <= 1; prints++) {
        if (prints) {
            table_print_header(s, &layout);
        }
        for (size_t i = 0; i < json_array_size(rows); i++) {
            for (size_t c = 0; c < COLUMNS; c++) {
                cells[c] = text_of(json_array_get(rows, i), columns[c].field);
            }
            (void)snprintf(object, sizeof object, "%.*s", (int)SHORT_ID_DIGITS, cells[COLUMNS - 1]);
            cells[COLUMNS - 1] = object;
            if (prints) {
                table_print_row(s->out, &layout, cells);
            } else {
                table_measure(&layout, cells);
            }
        }
    }
}

static void print_table(struct cli *s, const json_t *rows)
{
    int width[COLUMNS] = { 0 };
    for (size_t c = 0; c + 1 < COLUMNS; c++) {
        width[c] = (int)strlen(columns[c].title);
        for (size_t i = 0; i < json_array_size(rows); i++) {
            const char *cell = text_of(json_array_get(rows, i), columns[c].field);
            const int size = (int)strnlen(cell, WIDTH_MAX);
            width[c] = size > width[c] ? size : width[c];
        }
    }
    for (size_t i = 0; i <= json_array_size(rows); i++) {
        for (size_t c = 0; c < COLUMNS; c++) {
            const char *cell = columns[c].title;
            if (i > 0) {
                cell = text_of(json_array_get(rows, i - 1), columns[c].field);
            }
            (void)fprintf(s->out, "%-*s%s", width[c], cell, c + 1 < COLUMNS ? "  " : "\n");
        }
    }
}

enum err cli_cert_list(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    CERT_SET_SCOPED all = { .count = 0 };
    json_auto_t *rows = json_array();
    uint8_t id[ID_SIZE];
    uint64_t days = LIMIT_EXPIRING_DAYS;
    const bool filters = s->options.ending != NULL || s->options.check;
    TRY(cert_days(s, "ending", s->options.ending, &days));
    TRY(key_use_keyring(s, &c, id));
    TRY(cert_set_fetch(s, &(struct record_store){ c, id }, bytes_of(NULL, 0), &all));
    for (size_t i = 0; i < all.count; i++) {
        TRY(cert_describe(buf_bytes(&cert_set_at(&all, i)->der), cert_set_at(&all, i)->row));
    }
    if (all.count > 1) {
        qsort(cert_set_at(&all, 0), all.count, sizeof(struct cert_item), by_expiry);
    }
    for (size_t i = 0; i < all.count; i++) {
        json_t *row = cert_set_at(&all, i)->row;
        const json_t *left = json_object_get(row, "days_left");
        if (!filters || (left != NULL && json_integer_value(left) < (json_int_t)days)) {
            REQUIRE(json_array_append(rows, row) == 0, ERR_NOMEM);
        }
    }
    s->problem = s->options.check && json_array_size(rows) > 0;
    if (s->options.json) {
        output_json(s, json_pack("{sbsO}", "ok", 1, "rows", rows));
    } else if (output_is_brief(s)) {
        print_brief(s, rows);
    } else {
        print_table(s, rows);
    }
    return ERR_OK;
}
