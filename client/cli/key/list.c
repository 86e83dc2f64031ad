/* SPDX-License-Identifier: Apache-2.0 */
/* `key list`: one row for each key on a terminal, and one for each object elsewhere. */
#include <string.h>

#include "base/parse.h"
#include "client/cli/format.h"
#include "client/cli/key/summary.h"

#define CELL 256u
#define WIDTH_MAX 48 /* a longer cell shifts only its own row */

enum format { PLAIN, LABEL, VERSIONS, DATE, USE, GUARDS };
static const struct column {
    const char *title, *field;
    enum format format;
    bool optional; /* shown only if some key has a value */
} columns[] = {
    { "LABEL", "label", LABEL, false },
    { "CLASS", "class", PLAIN, false },
    { "TYPE", "type", PLAIN, false },
    { "BITS", "bits", PLAIN, false },
    { "VERSIONS", "latest_version", VERSIONS, false },
    { "CREATED", "created", DATE, false },
    { "ROTATED", "rotated", DATE, true },
    { "NEXT ROTATION", "next_rotation", DATE, true },
    { "EXPIRES", "end_date", PLAIN, true },
    { "CERTIFICATES", "certificates", PLAIN, true },
    { "USES", "uses", PLAIN, true },
    { "LAST USE", "last_used", USE, false },
    { "CLIENT", "last_client", PLAIN, true },
    { "PROBLEM", "problem", PLAIN, true },
    { "GUARDS", "guards", GUARDS, false },
};
#define COLUMNS (sizeof columns / sizeof columns[0])

static void join(const json_t *texts, char out[CELL])
{
    for (size_t i = 0; i < json_array_size(texts); i++) {
        const size_t used = strlen(out);
        (void)snprintf(out + used, CELL - used, "%s%s", i == 0 ? "" : ", ",
                       json_string_value(json_array_get(texts, i)));
    }
    output_clean(out);
}

/* Formats one table cell. The text is empty if the row has no value for the column. */
static void format_cell(const struct column *column, const json_t *row, char out[CELL])
{
    const json_t *value = json_object_get(row, column->field);
    const long long number = json_integer_value(value);
    const long long oldest = json_integer_value(json_object_get(row, "oldest_version"));
    out[0] = '\0';
    if (column->format == LABEL && !json_is_string(value)) {
        value = json_object_get(row, "object");
    }
    if (column->format == GUARDS) {
        join(value, out);
    } else if (column->format == USE) {
        key_usage_text(row, out);
    } else if (json_is_string(value)) {
        (void)snprintf(out, CELL, "%s", json_string_value(value));
    } else if (column->format == VERSIONS && oldest != number) {
        (void)snprintf(out, CELL, "%lld-%lld", oldest, number);
    } else if (column->format == DATE && number != 0) {
        format_time((uint64_t)number, out);
        out[strcspn(out, " ")] = '\0';
    } else if (number != 0) {
        (void)snprintf(out, CELL, "%lld", number);
    }
}

/* Computes the column widths. An optional column without values gets 0, which hides it. */
static void measure(const struct key_summaries *k,
                    const struct client_uses *uses,
                    int width[COLUMNS])
{
    char cell[CELL];
    for (size_t i = 0; i < k->count; i++) {
        json_auto_t *row = key_summaries_row(k, i, uses);
        for (size_t c = 0; c < COLUMNS; c++) {
            format_cell(&columns[c], row, cell);
            const int size = (int)strnlen(cell, WIDTH_MAX);
            if (size > width[c]) {
                width[c] = size;
            }
        }
    }
    for (size_t c = 0; c < COLUMNS; c++) {
        int title = 0;
        if (width[c] != 0 || !columns[c].optional) {
            title = (int)strlen(columns[c].title);
        }
        if (title > width[c]) {
            width[c] = title;
        }
    }
}

/* Prints the header if row is NULL. */
static void print_row(FILE *out, const json_t *row, const int width[COLUMNS])
{
    char cell[CELL];
    for (size_t c = 0; c < COLUMNS; c++) {
        format_cell(&columns[c], row, cell);
        const char *text;
        if (row == NULL) {
            text = columns[c].title;
        } else if (cell[0] == '\0') {
            text = "-";
        } else {
            text = cell;
        }
        if (c + 1 == COLUMNS) {
            (void)fprintf(out, "%s\n", text);
        } else if (width[c] > 0) {
            (void)fprintf(out, "%-*s  ", width[c], text);
        }
    }
}

static void print_table(struct cli *s,
                        const struct key_summaries *k,
                        const struct client_uses *uses)
{
    int width[COLUMNS] = { 0 };
    measure(k, uses, width);
    print_row(s->out, NULL, width);
    for (size_t i = 0; i < k->count && ferror(s->out) == 0; i++) {
        json_auto_t *row = key_summaries_row(k, i, uses);
        print_row(s->out, row, width);
    }
    if (k->inventory.count > k->count && s->options.unused == NULL && output_is_terminal(s)) {
        (void)fprintf(s->out, "\nAdd --objects to list each object (%zu in all).\n",
                      k->inventory.count);
    }
}

static enum err read_uses(struct key_listing *l, struct ringkeep_client *c, const uint8_t *id)
{
    struct client_uses *uses = l->uses;
    struct cli *s = l->s;
    char date[FORMAT_TIME_SIZE];
    TRY(client_uses_read(c, id, bytes_of(NULL, 0), uses));
    key_uses_warn(s, uses);
    if (s->options.verbose && !uses->counted) {
        (void)fprintf(s->err, "ringkeep: this keyring does not count key uses: keyring policy 63 "
                              "(count_uses) is off\n");
    }
    if (!s->options.json && uses->since_s != 0 && uses->since_s != CLIENT_USES_NOT_KEPT) {
        format_time(uses->since_s, date);
        (void)fprintf(s->err, "ringkeep: last uses are known since %s\n", date);
    }
    return ERR_OK;
}

static void keep_unused(struct key_listing *l, struct key_summaries *k, uint64_t period_s)
{
    size_t kept = 0, unknown = 0;
    for (size_t i = 0; i < k->count; i++) {
        const struct key_usage usage = key_summaries_usage(k, i, l->uses);
        const enum key_idle idle = key_usage_idle(&usage, period_s);
        unknown += idle == KEY_IDLE_UNKNOWN;
        if (idle == KEY_IDLE_YES || (idle == KEY_IDLE_UNKNOWN && l->s->options.with_unknown)) {
            k->order[kept++] = k->order[i];
        }
    }
    k->count = kept;
    (void)json_object_set_new(l->fields, "unknown", json_integer((json_int_t)unknown));
    if (unknown > 0) {
        (void)fprintf(l->s->err,
                      "ringkeep: warning: for %zu of the keys, the records do not cover the whole "
                      "period; %s\n",
                      unknown,
                      l->s->options.with_unknown ? "they may have been used"
                                                 : "add --with-unknown to list them too");
    }
}

static enum err list_keys(struct key_listing *l,
                          struct ringkeep_client *c,
                          const uint8_t *id,
                          uint64_t unused_s)
{
    KEY_SUMMARIES_SCOPED k = { 0 };
    TRY(key_summaries_read(c, id, l->s->options.linearizable, &k));
    /* Uses are read second, or a key that arrives in between would pass for an old, unused one. */
    TRY(read_uses(l, c, id));
    if (l->s->options.unused != NULL) {
        keep_unused(l, &k, unused_s);
    }
    if (!l->s->options.json) {
        print_table(l->s, &k, l->uses);
        return ERR_OK;
    }
    l->rows = json_array();
    for (size_t i = 0; i < k.count && key_listing_add(l, key_summaries_row(&k, i, l->uses));) {
        i++;
    }
    key_listing_end(l, true);
    return ERR_OK;
}

static enum err list_objects(struct key_listing *l, struct ringkeep_client *c, const uint8_t *id)
{
    if (l->s->options.verbose) {
        TRY(read_uses(l, c, id));
    }
    if (l->s->options.json) {
        l->rows = json_array();
    } else {
        l->rows = NULL;
    }
    const enum err e =
        (enum err)ringkeep_list(c, id, l->s->options.linearizable, key_listing_object, l);
    key_listing_end(l, e == ERR_OK);
    return e;
}

enum err cli_key_list(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    CLIENT_USES_SCOPED uses = { 0 };
    json_auto_t *fields = json_object();
    uint64_t unused_s = 0;
    uint8_t id[ID_SIZE];
    const struct cli_options *o = &s->options;
    struct key_listing l = { .s = s, .fields = fields, .streams = true };
    if (o->keys && o->objects) {
        return cli_error(s, ERR_USAGE, "key list takes either --keys or --objects");
    }
    if (o->unused != NULL && o->objects) {
        return cli_error(s, ERR_USAGE, "key list: --unused selects whole keys; omit --objects");
    }
    if (o->unused != NULL && !duration_parse_simple(o->unused, "smhd", &unused_s)) {
        return cli_error(s, ERR_USAGE, "invalid --unused '%.64s'; give a period such as 12h or 90d",
                         o->unused);
    }
    TRY(key_use_keyring(s, &c, id));
    const bool by_key =
        o->keys || o->unused != NULL || (!o->objects && !o->json && output_is_terminal(s));
    if (by_key || o->verbose) {
        l.uses = &uses;
    }
    enum err e;
    if (by_key) {
        e = list_keys(&l, c, id, unused_s);
    } else {
        e = list_objects(&l, c, id);
    }
    if (e == ERR_OK) {
        return e;
    }
    return client_use_fail(s, e, "key list");
}
