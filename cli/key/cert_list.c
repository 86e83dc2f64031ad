/* SPDX-License-Identifier: Apache-2.0 */
/* `cert list`: a keyring's certificates, in the order of their expiry. */
#include <stdlib.h>

#include "cli/key/cert_show.h"
#include "cli/table.h"
#include "proto/short_id.h"

static const struct output_column columns[] = { { "LABEL", "label" }, { "EXPIRES", "ends" },
                                                { "STATE", "state" }, { "SUBJECT", "subject" },
                                                { "NAMES", "names" }, { "OBJECT ID", "object" } };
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

static enum err print_table(struct cli *s, json_t *result)
{
    const json_t *rows = json_object_get(result, "rows");
    const size_t count = json_array_size(rows) + 1;
    const char **cells = calloc(count * COLUMNS, sizeof *cells);
    REQUIRE(cells != NULL, ERR_NOMEM);
    for (size_t i = 0; i < count * COLUMNS; i++) {
        json_t *row = i < COLUMNS ? NULL : json_array_get(rows, i / COLUMNS - 1);
        if (row != NULL && i % COLUMNS == 0 && output_is_brief(s)) {
            (void)json_object_set_new(
                row, "object", json_sprintf("%.*s", (int)SHORT_ID_DIGITS, text_of(row, "object")));
        }
        cells[i] = i < COLUMNS ? columns[i].title : text_of(row, columns[i % COLUMNS].field);
    }
    if (output_is_brief(s)) {
        table_print(s, cells, COLUMNS, count);
    } else {
        table_plain_print(s->out, cells, COLUMNS, count, TABLE_PLAIN_CELL);
    }
    free(cells);
    return ERR_OK;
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
    return output_layout(s, json_pack("{sO}", "rows", rows), print_table);
}
