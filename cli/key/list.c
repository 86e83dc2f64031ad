/* SPDX-License-Identifier: Apache-2.0 */
/* `key list`: one row for each key on a terminal, and one for each object elsewhere. */
#include <ctype.h>
#include <string.h>

#include "base/os/command.h"
#include "base/parse.h"
#include "base/text.h"
#include "cli/format.h"
#include "cli/key/summary.h"
#include "cli/screen.h"
#include "cli/table.h"
#include "client/link/internal.h"
#include "proto/key/pkcs11_numbers.h"

#define CELL 256u
#define IDS_FILE ((size_t)1 << 20) /* bytes of --in */

/* Where the brief table shows a value. A note is a line below the key's row. */
enum position { COLUMN, IF_NOT_KEY, NOTE, VERBOSE };
enum format { PLAIN, LABEL, TYPE, VERSIONS, DATE, MINUTE, USE, GUARDS };
static const struct column {
    const char *title, *field;
    enum format format;
    enum position position;
    bool optional; /* shown only if some key has a value */
} columns[] = {
    { "LABEL", "label", LABEL, COLUMN, false },
    { "CLASS", "class", PLAIN, IF_NOT_KEY, false },
    { "TYPE", "type", TYPE, COLUMN, false },
    { "BITS", "bits", PLAIN, VERBOSE, false },
    { "VERSIONS", "latest_version", VERSIONS, COLUMN, false },
    { "CREATED", "created", DATE, VERBOSE, false },
    { "ROTATED", "rotated", DATE, VERBOSE, true },
    { "NEXT ROTATION", "next_rotation", DATE, COLUMN, true },
    { "EXPIRES", "end_date", PLAIN, COLUMN, true },
    { "CERTIFICATES", "certificates", PLAIN, VERBOSE, true },
    { "USES", "uses", PLAIN, VERBOSE, true },
    { "LAST USE", "last_used", USE, COLUMN, false },
    { "UNKNOWN", "unknown_reason", PLAIN, NOTE, true },
    { "CLIENT", "last_client", PLAIN, COLUMN, true },
    { "CALLER", "last_caller", PLAIN, COLUMN, true },
    { "LAST REFUSED", "last_refused", MINUTE, NOTE, true },
    { "REFUSED CLIENT", "last_refused_client", PLAIN, NOTE, true },
    { "HELD BY", "held_by", PLAIN, NOTE, true },
    { "PROBLEM", "problem", PLAIN, NOTE, true },
    { "GUARDS", "guards", GUARDS, COLUMN, false },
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
    } else if (column->format == MINUTE && number != 0) {
        char date[FORMAT_TIME_SIZE];
        format_time((uint64_t)number, date);
        (void)snprintf(out, CELL, "%.*s UTC", (int)strlen("2030-12-31 23:59"), date);
    } else if (number != 0) {
        (void)snprintf(out, CELL, "%lld", number);
    }
}

struct table {
    struct key_summaries *keys;
    const struct client_uses *uses;
    bool only_unused;
    uint64_t period_s;
};

static enum key_idle idle_of(const struct table *t, size_t index)
{
    const struct key_usage usage = key_summaries_usage(t->keys, index, t->uses);
    return key_usage_idle(&usage, t->period_s);
}

static json_t *row_of(const struct table *t, size_t index)
{
    json_t *row = key_summaries_row(t->keys, index, t->uses);
    if (t->only_unused) {
        const char *reason = key_idle_reason(idle_of(t, index));
        (void)json_object_set_new(row, "unknown_reason", json_pack("s?", reason));
    }
    return row;
}

/* Fills in a row's cells, with `empty` for a missing value. */
static void fill_row(const struct table *t,
                     size_t index,
                     const char *empty,
                     char text[COLUMNS][CELL],
                     const char *cells[COLUMNS])
{
    json_auto_t *row = row_of(t, index);
    for (size_t c = 0; c < COLUMNS; c++) {
        format_cell(&columns[c], row, text[c]);
        cells[c] = text[c][0] == '\0' ? empty : text[c];
    }
}

static void print_full(struct cli *s, const struct table *t)
{
    struct table_plain layout = { .columns = COLUMNS,
                                  .limit = TABLE_PLAIN_CELL,
                                  .on_screen = output_is_terminal(s) };
    char text[COLUMNS][CELL];
    const char *cells[COLUMNS];
    for (size_t i = 0; i < t->keys->count; i++) {
        fill_row(t, i, "", text, cells);
        table_plain_measure(&layout, cells);
    }
    for (size_t c = 0; c < COLUMNS; c++) {
        layout.hidden[c] = columns[c].optional && layout.width[c] == 0;
        cells[c] = columns[c].title;
    }
    table_plain_measure(&layout, cells);
    table_plain_print_row(s->out, &layout, cells);
    for (size_t i = 0; i < t->keys->count && ferror(s->out) == 0; i++) {
        fill_row(t, i, "-", text, cells);
        table_plain_print_row(s->out, &layout, cells);
    }
}

/* -- the brief table -- */

struct brief {
    bool shown[COLUMNS];
    char text[COLUMNS][CELL];
    const char *cells[COLUMNS]; /* of the columns that are shown */
};

static void choose_columns(struct brief *b, const json_t *row)
{
    const char *class = format_field(row, "class");
    const bool is_key = strcmp(class, key_class_name(CKO_SECRET_KEY)) == 0 ||
                        strcmp(class, key_class_name(CKO_PRIVATE_KEY)) == 0;
    for (size_t c = 0; c < COLUMNS; c++) {
        format_cell(&columns[c], row, b->text[c]);
        const bool has_value = b->text[c][0] != '\0';
        b->shown[c] |= columns[c].position == COLUMN && (has_value || !columns[c].optional);
        b->shown[c] |= columns[c].position == IF_NOT_KEY && has_value && !is_key;
    }
}

/* Fills in the cells of a row, or of the header if row is NULL, and returns their number. */
static size_t fill_cells(struct brief *b, const json_t *row)
{
    size_t count = 0;
    for (size_t c = 0; c < COLUMNS; c++) {
        format_cell(&columns[c], row, b->text[c]);
        if (columns[c].format == TYPE) {
            (void)snprintf(b->text[c], CELL, "%s", format_field(row, "type_title"));
        }
        if (b->shown[c]) {
            const char *text = b->text[c][0] == '\0' ? "-" : b->text[c];
            b->cells[count++] = row == NULL ? columns[c].title : text;
        }
    }
    return count;
}

static void print_notes(FILE *out, const struct brief *b)
{
    for (size_t c = 0; c < COLUMNS; c++) {
        if (columns[c].position == NOTE && b->text[c][0] != '\0') {
            (void)fputs("  ", out);
            for (const char *at = columns[c].title; *at != '\0'; at++) {
                (void)fputc(tolower((unsigned char)*at), out);
            }
            (void)fputs(": ", out);
            screen_put(out, b->text[c], strlen(b->text[c]));
            (void)fputc('\n', out);
        }
    }
}

static void print_brief(struct cli *s, const struct table *t)
{
    struct brief b = { .shown = { false } };
    choose_columns(&b, NULL);
    for (size_t i = 0; i < t->keys->count; i++) {
        json_auto_t *row = row_of(t, i);
        choose_columns(&b, row);
    }
    struct table_layout layout;
    table_begin(&layout, b.cells, fill_cells(&b, NULL));
    for (size_t i = 0; i < t->keys->count; i++) {
        json_auto_t *row = row_of(t, i);
        (void)fill_cells(&b, row);
        table_measure(&layout, b.cells);
    }
    table_print_header(s, &layout);
    for (size_t i = 0; i < t->keys->count && ferror(s->out) == 0; i++) {
        json_auto_t *row = row_of(t, i);
        (void)fill_cells(&b, row);
        table_print_row(s->out, &layout, b.cells);
        print_notes(s->out, &b);
    }
}

/* -- the command -- */

static void print_table(struct cli *s, const struct table *t)
{
    const struct key_summaries *k = t->keys;
    if (output_is_brief(s)) {
        print_brief(s, t);
    } else {
        print_full(s, t);
    }
    if (k->inventory.count > k->count && !t->only_unused && k->first == 0 &&
        output_is_terminal(s)) {
        (void)fprintf(s->out, "\nAdd --objects to list each object (%zu in all).\n",
                      k->inventory.count);
    }
}

static enum err read_uses(struct key_listing *l,
                          struct ringkeep_client *c,
                          const uint8_t *id,
                          struct bytes objects)
{
    struct client_uses *uses = l->uses;
    struct cli *s = l->s;
    char date[FORMAT_TIME_SIZE];
    TRY(client_uses_read(c, id, objects, uses));
    key_uses_warn(s, uses);
    if (s->options.verbose && !uses->counted) {
        cli_remark(s,
                   "this keyring does not count key uses: keyring policy 63 (count_uses) is off");
    }
    if (!output_is_json(s) && uses->since_s != 0 && uses->since_s != CLIENT_USES_NOT_KEPT) {
        format_time(uses->since_s, date);
        cli_remark(s, "last uses are known since %s", date);
    }
    return ERR_OK;
}

/* A script must not take a list that lacks some keys for the answer, so that is a problem. */
static void report_unknown(struct key_listing *l,
                           const size_t count[KEY_IDLE_KINDS],
                           size_t unknown,
                           size_t left_out)
{
    struct cli *s = l->s;
    json_t *reasons = json_object();
    s->problem = left_out > 0;
    const char *fate = "they may have been used";
    if (left_out > 0) {
        fate = left_out == unknown ? "they are left out unless you add --with-unknown"
                                   : "some are left out unless you add --with-unknown";
    }
    if (unknown > 0) {
        cli_warning(s, "for %zu of the keys, the records do not cover the whole period; %s",
                    unknown, fate);
    }
    for (enum key_idle idle = 0; idle < KEY_IDLE_KINDS; idle++) {
        const char *reason = key_idle_reason(idle);
        if (reason != NULL && count[idle] > 0) {
            key_idle_explain(s, l->uses, idle, count[idle]);
            (void)json_object_set_new(reasons, reason, json_integer((json_int_t)count[idle]));
        }
    }
    (void)json_object_set_new(l->fields, "complete", json_boolean(!s->problem));
    (void)json_object_set_new(l->fields, "unknown", json_integer((json_int_t)unknown));
    (void)json_object_set_new(l->fields, "unknown_reasons", reasons);
}

/* Says how many keys are left out only because a client holds them or is refused. */
static void report_wanted(struct key_listing *l, const struct table *t)
{
    size_t held = 0, refused = 0;
    for (size_t i = 0; i < t->keys->count; i++) {
        const struct key_usage k = key_summaries_usage(t->keys, i, t->uses);
        struct key_usage unwanted = k;
        unwanted.held = false;
        unwanted.use.refused_s = 0;
        if (key_usage_idle(&k, t->period_s) == KEY_IDLE_NO &&
            key_usage_idle(&unwanted, t->period_s) != KEY_IDLE_NO) {
            held += k.held;
            refused += !k.held;
        }
    }
    if (held > 0) {
        cli_note(l->s,
                 "left out %zu of the keys, which a KMIP client has had and has not revoked, so it "
                 "may hold them in memory",
                 held);
    }
    if (refused > 0) {
        cli_note(l->s, "left out %zu of the keys, whose state refused an attempt in the period",
                 refused);
    }
    (void)json_object_set_new(l->fields, "held", json_integer((json_int_t)held));
    (void)json_object_set_new(l->fields, "refused", json_integer((json_int_t)refused));
}

static void keep_unused(struct key_listing *l, const struct table *t)
{
    struct key_summaries *k = t->keys;
    size_t kept = 0, count[KEY_IDLE_KINDS] = { 0 };
    report_wanted(l, t);
    for (size_t i = 0; i < k->count; i++) {
        const enum key_idle idle = idle_of(t, i);
        count[idle]++;
        if (key_idle_selects(idle) || (idle != KEY_IDLE_NO && l->s->options.with_unknown)) {
            k->order[kept++] = k->order[i];
        }
    }
    const size_t idle = k->count - count[KEY_IDLE_NO], unknown = idle - count[KEY_IDLE_YES];
    report_unknown(l, count, unknown, idle - kept);
    (void)json_object_set_new(l->fields, "gaps",
                              key_uses_gaps(unknown > 0 ? l->s : NULL, l->uses, t->period_s));
    k->count = kept;
}

static enum err list_keys(struct key_listing *l,
                          struct ringkeep_client *c,
                          const uint8_t *id,
                          uint64_t unused_s,
                          size_t first)
{
    BUF_SCOPED objects = { 0 };
    KEY_SUMMARIES_SCOPED k = { .first = first, .for_terminal = output_is_terminal(l->s) };
    const struct table t = { &k, l->uses, l->s->options.unused != NULL, unused_s };
    TRY(key_summaries_read(c, id, l->s->options.linearizable, &k));
    for (size_t i = 0; i < k.inventory.count && first > 0; i++) {
        TRY(buf_append(&objects, bytes_of(k.inventory.item[i].id, ID_SIZE),
                       k.inventory.count * ID_SIZE));
    }
    /* Uses are read second, or a key that arrives in between would pass for an old, unused one. */
    TRY(read_uses(l, c, id, buf_bytes(&objects)));
    if (t.only_unused) {
        keep_unused(l, &t);
    }
    if (!output_is_json(l->s)) {
        print_table(l->s, &t);
        return ERR_OK;
    }
    l->rows = json_array();
    for (size_t i = 0; i < k.count && key_listing_add(l, row_of(&t, i));) {
        i++;
    }
    key_listing_end(l, true);
    return ERR_OK;
}

struct counted {
    struct key_listing *listing;
    size_t left;
};

static bool list_counted(void *arg, const struct ringkeep_object *o)
{
    struct counted *x = arg;
    return key_listing_object(x->listing, o) && --x->left > 0;
}

static enum err list_given(struct key_listing *l, struct ringkeep_client *c, const uint8_t *id)
{
    BUF_SCOPED text = { 0 };
    BUF_SCOPED ids = { 0 };
    struct cli *s = l->s;
    const char *why = NULL;
    TRY(cli_file_read(s, s->options.in, IDS_FILE, &text));
    bool valid = text.size == 0 || text_clean(&text, IDS_FILE, &why) == ERR_OK;
    TRY(buf_append(&text, bytes_of("", 1), IDS_FILE + 1));
    char *rest = NULL;
    for (const char *word = strtok_r((char *)text.data, " \t\r\n", &rest); word != NULL && valid;
         word = strtok_r(NULL, " \t\r\n", &rest)) {
        uint8_t object[ID_SIZE];
        valid = hex_to(word, object, ID_SIZE) == ERR_OK &&
                buf_append(&ids, bytes_of(object, ID_SIZE), IDS_FILE) == ERR_OK;
    }
    REQUIRE(valid,
            cli_error(s, ERR_USAGE, "key list: --in takes a file with one object id on each line"));
    enum err e = l->uses != NULL ? read_uses(l, c, id, buf_bytes(&ids)) : ERR_OK;
    l->rows = key_listing_begin(s).rows;
    for (size_t at = 0; at < ids.size && e == ERR_OK; at += ID_SIZE) {
        const struct ringkeep_filter filter = { .object_id = ids.data + at,
                                                .linearizable = s->options.linearizable && at == 0,
                                                .local = s->options.linearizable && at > 0 };
        e = (enum err)ringkeep_find_filtered(c, id, &filter, key_listing_object, l);
    }
    key_listing_end(l, e == ERR_OK);
    return cli_checked_as(s, e, "key list");
}

static enum err list_objects(struct key_listing *l,
                             struct ringkeep_client *c,
                             const uint8_t *id,
                             size_t first)
{
    struct counted x = { l, first > 0 ? first : SIZE_MAX };
    if (l->uses != NULL) {
        TRY(read_uses(l, c, id, bytes_of(NULL, 0)));
    }
    l->rows = key_listing_begin(l->s).rows;
    const enum err e = (enum err)ringkeep_list(c, id, l->s->options.linearizable, list_counted, &x);
    key_listing_end(l, e == ERR_OK);
    return e;
}

enum err cli_key_list(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    CLIENT_USES_SCOPED uses = { 0 };
    json_auto_t *fields = json_object();
    uint64_t unused_s = 0, first = 0;
    uint8_t id[ID_SIZE];
    const struct cli_options *o = &s->options;
    struct key_listing l = { .s = s, .fields = fields, .streams = true };
    if (o->keys && o->objects) {
        return cli_error(s, ERR_USAGE, "key list takes either --keys or --objects");
    }
    if (o->unused != NULL && o->objects) {
        return cli_error(s, ERR_USAGE, "key list: --unused selects whole keys; omit --objects");
    }
    if (o->unused != NULL && !duration_parse_simple(o->unused, "smhdwy", &unused_s)) {
        return cli_error(s, ERR_USAGE, "invalid --unused '%.64s'; give a period such as 12h or 90d",
                         o->unused);
    }
    if (o->first != NULL && (!decimal_parse(o->first, LIMIT_OBJECTS_PER_KEYRING, &first) ||
                             first == 0 || o->unused != NULL)) {
        return cli_error(s, ERR_USAGE,
                         "key list: --first takes a number from 1 to %u, and no --unused",
                         LIMIT_OBJECTS_PER_KEYRING);
    }
    if (o->in != NULL && (o->keys || o->unused != NULL || first > 0)) {
        return cli_error(s, ERR_USAGE,
                         "key list: --in selects objects; omit --keys, --unused and --first");
    }
    TRY(key_use_keyring(s, &c, id));
    const bool by_key =
        o->keys || o->unused != NULL || (!o->objects && o->in == NULL && output_is_terminal(s));
    if (by_key || o->verbose) {
        l.uses = &uses;
    }
    if (o->in != NULL) {
        return list_given(&l, c, id);
    }
    enum err e;
    if (by_key) {
        e = list_keys(&l, c, id, unused_s, (size_t)first);
    } else {
        e = list_objects(&l, c, id, (size_t)first);
    }
    return cli_checked_as(s, e, "key list");
}
