/* SPDX-License-Identifier: Apache-2.0 */
/* Prints replies as aligned text or as one JSON object, and replaces control characters in text
 * from a member. On a terminal, lists are sorted by name and get readable headers; piped lists keep
 * their released layout, because scripts parse it. */
#include <ctype.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/minimum.h"
#include "base/os/command.h"
#include "base/shell_word.h"
#include "base/utc.h"
#include "proto/short_id.h"
#include "proto/state.h"
#include "proto/wire.h"
#include "cli/internal.h"
#include "cli/format.h"
#include "cli/loss.h"
#include "cli/screen.h"
#include "cli/table.h"
#include "proto/answer_json.h"

#define CELL 160u
#define COLUMNS TABLE_COLUMNS
#define HEX_SHOWN 64u /* longer binary fields are shown only as a size */
#define PROSE_WORD 40u
#define STEP "ringkeep "

/* Fields in seconds since 1970 that are displayed as dates. */
static const char *const times[] = { "expires", "since", "time" };

/* -- JSON ---------------------------------------------------------------------------- */

const char *format_field(const json_t *object, const char *field)
{
    const char *text = json_string_value(json_object_get(object, field));
    return text == NULL ? "" : text;
}

const char *format_label(struct bytes label)
{
    static char text[LIMIT_TEMPLATE + 1];
    label.size = minimum(label.size, LIMIT_TEMPLATE); /* which no attribute exceeds */
    while (label.size > 0 && label.data[label.size - 1] == '\0') {
        label.size--; /* C applications often store the terminator */
    }
    bytes_copy(text, label);
    for (size_t i = 0; i < label.size; i++) {
        if (text[i] == '\0') {
            text[i] = '?';
        }
    }
    text[label.size] = '\0';
    output_clean(text);
    return text;
}

const char *format_key_id(struct bytes id)
{
    static char text[2 * LIMIT_TEMPLATE + 1];
    return hex_from(bytes_of(id.data, minimum(id.size, LIMIT_TEMPLATE)), text);
}

enum err output_preview(struct cli *s, const char *format, ...)
{
    char text[LIMIT_PREVIEW];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    enum err e = ERR_OK;
    (void)!loss_proceeds(s, &(struct loss){ .name = NULL }, &e, "%s", text);
    return e;
}

/* -- tables ---------------------------------------------------------------------------- */

bool output_is_terminal(const struct cli *s)
{
    return !s->options.json && os_is_terminal(fileno(s->out));
}

bool output_is_brief(const struct cli *s)
{
    return !s->options.verbose && output_is_terminal(s);
}

/* The commands whose brief output omits something. Each list of fields has a space before and
 * after every name. A field that is in none of them is always shown. */
static const struct view {
    const char *command;
    const char *internal;  /* left to --verbose */
    const char *unusual;   /* shown only if it has a value other than the usual one */
    const char *shortened; /* ids, of which the first digits are enough */
} views[] = {
    { "app show", " client keyring slot ", " affinity ends subject names ", "" },
    { "backup list", " index bytes ", " majority ", "" },
    { "backup verify", " index rows ", "", "" },
    { "cert expiry", " names object ", "", "" },
    { "client list", "", " affinity ", " client " },
    { "client register", " certificate ca login_key identities members ", "", "" },
    { "client show", "", " affinity ", "" },
    { "keyring clients", "", " affinity ", " client " },
    { "keyring show", " version epoch unindexed client ", " affinity strict logins ", "" },
    { "member delete", " roster_version ", "", "" },
    { "member list", "", "", " id " },
    { "member remove", " roster_version ", "", "" },
};

/* Returns NULL if the command shows every field in full. */
static const struct view *view_of(const struct cli *s)
{
    for (size_t i = 0; i < sizeof views / sizeof views[0]; i++) {
        if (command_is(s->command, views[i].command) && output_is_brief(s)) {
            return &views[i];
        }
    }
    return NULL;
}

static bool is_among(const char *fields, const char *name)
{
    char word[CELL + 2];
    (void)snprintf(word, sizeof word, " %s ", name);
    return strstr(fields, word) != NULL;
}

static bool is_hidden(const struct view *v, const Ringkeep__AdminField *f)
{
    if (v == NULL) {
        return false;
    }
    const char *usual = strcmp(f->name, "strict") == 0   ? "none"
                        : strcmp(f->name, "logins") == 0 ? state_logins_text(STATE_LOGINS_ACCEPTED)
                                                         : "";
    return is_among(v->internal, f->name) ||
           (is_among(v->unusual, f->name) && f->text != NULL && strcmp(f->text, usual) == 0);
}

void output_table(struct cli *s, const char *const *cells, size_t columns, size_t rows)
{
    if (output_is_terminal(s) && columns > 0) {
        table_print(s, cells, columns, rows);
    } else if (!s->options.json) {
        table_plain_print(s->out, cells, columns, rows, SIZE_MAX);
    }
}

enum err output_columns(struct cli *s,
                        const json_t *rows,
                        const struct output_column *column,
                        size_t columns)
{
    const size_t count = (json_array_size(rows) + 1) * columns;
    const char **cells = calloc(count, sizeof *cells);
    REQUIRE(cells != NULL, ERR_NOMEM);
    for (size_t i = 0; i < count; i++) {
        cells[i] = i < columns ? column[i].title
                               : format_field(json_array_get(rows, i / columns - 1),
                                              column[i % columns].field);
    }
    output_table(s, cells, columns, count / columns);
    free(cells);
    return ERR_OK;
}

static bool is_time(const Ringkeep__AdminField *f)
{
    bool is = false;
    for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++) {
        is = is || (f->has_number && strcmp(f->name, times[i]) == 0);
    }
    return is;
}

void format_time(uint64_t seconds, char out[FORMAT_TIME_SIZE])
{
    if (!utc_format(seconds, "%Y-%m-%d %H:%M:%S UTC", out, FORMAT_TIME_SIZE)) {
        (void)snprintf(out, FORMAT_TIME_SIZE, "%llu", (unsigned long long)seconds);
    }
}

static void cell_of(const Ringkeep__AdminField *f, char out[CELL])
{
    char hex[2 * HEX_SHOWN + 1];
    if (is_time(f)) {
        format_time(f->number, out);
    } else if (f->has_number) {
        (void)snprintf(out, CELL, "%llu", (unsigned long long)f->number);
    } else if (f->has_data && f->data.len <= HEX_SHOWN) {
        (void)snprintf(out, CELL, "%s", hex_from(wire_bytes(f->data), hex));
    } else if (f->has_data) {
        (void)snprintf(out, CELL, "(%zu bytes)", f->data.len);
    } else {
        (void)snprintf(out, CELL, "%s", f->text == NULL ? "" : f->text);
    }
    output_clean(out);
}

void output_line(struct cli *s, const char *text)
{
    if (output_is_terminal(s)) {
        screen_put(s->out, text, strlen(text));
    } else {
        (void)fputs(text, s->out);
    }
    (void)fputc('\n', s->out);
}

bool output_member_option(const struct cli *s, char out[OUTPUT_OPTION])
{
    char resolved[PATH_MAX];
    const bool via = s->options.via != NULL;
    const char *how = via ? s->options.via : s->options.socket;
    if (!via && how != NULL && os_path_resolve(how, resolved)) {
        how = resolved;
    }
    const size_t used = (size_t)snprintf(out, OUTPUT_OPTION, "%s ", via ? "--via" : "--socket");
    return how != NULL &&
           shell_word_format(how, SHELL_QUOTES_ALWAYS, out + used, OUTPUT_OPTION - used);
}

bool advised_option(const struct cli *s,
                    const char *const *words,
                    size_t count,
                    char out[OUTPUT_OPTION])
{
    /* `setup` runs on a machine that has no member yet. */
    return count > 1 && strcmp(words[0], "ringkeep") == 0 && strcmp(words[1], "setup") != 0 &&
           output_member_option(s, out);
}

/* Returns the finding that has this sentence, or NULL. A member of 1.0.0 sends none. */
static const Ringkeep__Finding *finding_of(const Ringkeep__Report *report, const char *sentence)
{
    for (size_t i = 0; report != NULL && i < report->n_findings; i++) {
        if (strcmp(report->findings[i]->sentence, sentence) == 0) {
            return report->findings[i];
        }
    }
    return NULL;
}

/* A finding's command applies to the member that replied, so this inserts the option that reached
 * it into the sentence. Returns NULL if that needs no option. The caller frees the result. */
static char *addressed(const struct cli *s, const Ringkeep__Finding *f)
{
    char option[OUTPUT_OPTION], start[CELL], *line = NULL;
    if (f == NULL || f->elsewhere ||
        !advised_option(s, (const char *const *)f->command, f->n_command, option)) {
        return NULL;
    }
    /* A sentence that names its command itself has no command_at. */
    (void)snprintf(start, sizeof start, "run: " STEP "%s", f->command[1]);
    const char *text = f->sentence,
               *at = strstr(text + minimum((size_t)f->command_at, strlen(text)), start);
    if (at == NULL) {
        return NULL;
    }
    at += strlen("run: " STEP);
    return asprintf(&line, "%.*s%s %s", (int)(at - text), text, option, at) < 0 ? NULL : line;
}

/* Whether the text is sentences, which may name commands. Anything else, such as a token, a public
 * key or a line of a script, stays on one line to be copied. */
static bool is_prose(const char *text)
{
    const char *command = strstr(text, STEP);
    for (const char *at = text; *at != '\0' && (command == NULL || at < command);) {
        const size_t size = strcspn(at, " ");
        if (size > PROSE_WORD) {
            return false;
        }
        at += size + strspn(at + size, " ");
    }
    if (command == NULL) {
        return true;
    }
    const size_t before = (size_t)(command - text);
    return (before >= 1 && command[-1] == '\'') || (before >= 2 && command[-2] == ':') ||
           (before >= strlen("see ") && strncmp(command - strlen("see "), "see ", 4) == 0);
}

void output_fields(struct cli *s, const Ringkeep__AdminReply *reply)
{
    const struct view *view = view_of(s);
    size_t width = 0;
    for (size_t i = 0; i < reply->n_fields; i++) {
        const size_t size = strlen(reply->fields[i]->name);
        if (size > width && !is_hidden(view, reply->fields[i])) {
            width = size;
        }
    }
    for (size_t i = 0; i < reply->n_fields; i++) {
        const Ringkeep__AdminField *f = reply->fields[i];
        char cell[CELL], name[CELL];
        if (is_hidden(view, f)) {
            continue;
        }
        (void)snprintf(name, sizeof(name), "%s", f->name);
        output_clean(name);
        const bool is_text = f->text != NULL && !f->has_number && !f->has_data;
        char *step = is_text ? addressed(s, finding_of(reply->report, f->text)) : NULL;
        if (is_text && output_is_brief(s) && is_prose(f->text)) {
            table_print_field(s->out, name, width, step == NULL ? f->text : step);
        } else if (is_text) {
            char *text = step == NULL ? f->text : step;
            output_clean(text); /* not copied to a cell, which would truncate a token */
            (void)fprintf(s->out, "%-*s  ", (int)width, name);
            output_line(s, text);
        } else {
            cell_of(f, cell);
            (void)fprintf(s->out, "%-*s  %s\n", (int)width, name, cell);
        }
        free(step);
    }
}

static const Ringkeep__AdminField *field_of(const Ringkeep__AdminRow *row, const char *name)
{
    for (size_t i = 0; i < row->n_fields; i++) {
        if (strcmp(row->fields[i]->name, name) == 0) {
            return row->fields[i];
        }
    }
    return NULL;
}

/* Returns the row with the most fields. It defines the columns, so that a field missing from
 * another row does not shift that row's cells. */
static const Ringkeep__AdminRow *head_of(const Ringkeep__AdminReply *reply)
{
    const Ringkeep__AdminRow *head = reply->rows[0];
    for (size_t i = 1; i < reply->n_rows; i++) {
        if (reply->rows[i]->n_fields > head->n_fields) {
            head = reply->rows[i];
        }
    }
    return head;
}

static void fill_cell(const Ringkeep__AdminReply *reply,
                      const char *name,
                      size_t row,
                      char out[CELL])
{
    const Ringkeep__AdminField *f = NULL;
    if (row != 0) {
        f = field_of(reply->rows[row - 1], name);
    }
    if (f != NULL) {
        cell_of(f, out);
    } else {
        (void)snprintf(out, CELL, "%s", row == 0 ? name : "-");
        output_clean(out);
    }
}

/* Returns the field's complete text if its cell has cut it, as with a long list of approvers. */
static const char *uncut(const Ringkeep__AdminRow *row, const char *name, const char *cell)
{
    const Ringkeep__AdminField *f = NULL;
    if (strlen(cell) == CELL - 1) {
        f = field_of(row, name);
    }
    if (f == NULL || f->text == NULL) {
        return cell;
    }
    output_clean(f->text);
    return f->text;
}

/* -- lists on a terminal ------------------------------------------------------------------ */

/* Fields whose names on the wire would make a poor header. */
static const char *const headers[][2] = {
    { "tries_left", "attempts left" }, { "wait_s", "wait (s)" },
    { "certificate_ends", "expires" }, { "ends", "expires" },
    { "trouble", "problem" },          { "may", "commands" },
};
/* A list whose first column is one of these is sorted. Others, such as roles, have a fixed order.
 */
static const char *const sorted_by[] = { "name", "label", "account", "group", "member", "kind" };

static void make_header(char cell[CELL], size_t column)
{
    if (column > 0 && (strcmp(cell, "keyring") == 0 || strcmp(cell, "client") == 0)) {
        (void)snprintf(cell + strlen(cell), CELL - strlen(cell), " id");
    }
    for (size_t i = 0; i < sizeof(headers) / sizeof(headers[0]); i++) {
        if (strcmp(cell, headers[i][0]) == 0) {
            (void)snprintf(cell, CELL, "%s", headers[i][1]);
        }
    }
    for (char *at = cell; *at != '\0'; at++) {
        *at = (char)(*at == '_' ? ' ' : toupper((unsigned char)*at));
    }
}

/* Compares rows in natural order, so that web-2 precedes web-10. Later columns break ties. */
static int compare_rows(const void *a, const void *b, void *columns)
{
    const char *const *one = a, *const *two = b;
    int order = 0;
    for (size_t c = 0; order == 0 && c < *(const size_t *)columns; c++) {
        order = os_compare_names(one[c], two[c]);
    }
    return order;
}

static void arrange(char (*text)[CELL], const char **cells, size_t columns, size_t rows)
{
    for (size_t i = columns; i < rows * columns; i++) {
        const bool vote = strcmp(text[i % columns], "vote") == 0;
        if (text[i][0] == '\0') {
            cells[i] = "-";
        } else if (vote && state_raft_of(text[i]) == STATE_RAFT_NON_VOTING) {
            cells[i] = "non-voting";
        }
    }
    for (size_t i = 0; i < sizeof(sorted_by) / sizeof(sorted_by[0]); i++) {
        if (strcmp(text[0], sorted_by[i]) == 0) {
            os_sort(cells + columns, rows - 1, columns * sizeof(*cells), compare_rows, &columns);
        }
    }
    for (size_t c = 0; c < columns; c++) {
        /* In `member list`, the field `client` is an address and follows the id. */
        const bool address = c > 0 && strcmp(text[c - 1], "ID") == 0;
        make_header(text[c], address ? 0 : c);
    }
}

static bool is_empty_list(const struct cli *s, const Ringkeep__AdminReply *reply)
{
    struct answer_command v;
    return reply->n_rows == 0 && answer_find(answer_wire_name(s->command->name), ' ', &v) &&
           v.read_only && v.rows[0] != '\0' && !command_is(s->command, "status");
}

/* Fills in the field names of the columns in which some row has something to show. */
static size_t choose_columns(const struct view *view,
                             const Ringkeep__AdminReply *reply,
                             const char *names[COLUMNS])
{
    const Ringkeep__AdminRow *head = head_of(reply);
    size_t columns = 0;
    for (size_t c = 0; c < head->n_fields && columns < COLUMNS; c++) {
        bool shown = false;
        for (size_t r = 0; r < reply->n_rows && !shown; r++) {
            const Ringkeep__AdminField *f = field_of(reply->rows[r], head->fields[c]->name);
            shown = f != NULL && !is_hidden(view, f);
        }
        if (shown) {
            names[columns++] = head->fields[c]->name;
        }
    }
    return columns;
}

static enum err show_rows(struct cli *s, const Ringkeep__AdminReply *reply)
{
    const struct view *view = view_of(s);
    const char *names[COLUMNS];
    const size_t columns = choose_columns(view, reply, names);
    const size_t rows = reply->n_rows + 1;
    char(*text)[CELL] = calloc(rows * columns + 1, sizeof(*text));
    const char **cells = calloc(rows * columns + 1, sizeof(*cells));
    enum err e = text == NULL || cells == NULL ? ERR_NOMEM : ERR_OK;
    for (size_t i = 0; e == ERR_OK && columns > 0 && i < rows * columns; i++) {
        fill_cell(reply, names[i % columns], i / columns, text[i]);
        if (i < columns) {
            cells[i] = text[i];
        } else if (view != NULL && is_among(view->shortened, names[i % columns])) {
            text[i][SHORT_ID_DIGITS] = '\0';
            cells[i] = text[i];
        } else {
            cells[i] = uncut(reply->rows[i / columns - 1], names[i % columns], text[i]);
        }
    }
    if (e == ERR_OK && columns > 0 && output_is_terminal(s)) {
        arrange(text, cells, columns, rows);
    }
    if (e == ERR_OK) {
        output_table(s, cells, columns, rows);
    }
    free(text);
    free(cells);
    return e;
}

void output_notices(struct cli *s, const struct cli_reply *r)
{
    for (size_t i = 0; i < r->reply->n_notices; i++) {
        output_clean(r->reply->notices[i]);
        cli_remark(s, "%s", r->reply->notices[i]);
    }
}

enum err output_reply(struct cli *s, const struct cli_reply *r)
{
    const Ringkeep__AdminReply *reply = r->reply;
    if (s->options.json) {
        output_json(s, answer_json(answer_wire_name(s->command->name), reply));
        return ERR_OK;
    }
    output_notices(s, r);
    struct loss loss = { .given = s->options.confirm }; /* the member has checked that name */
    const char *act = loss_from_reply(r, &loss);
    enum err e = ERR_OK;
    if (act != NULL && !loss_proceeds(s, &loss, &e, "%s", act)) {
        return e;
    }
    output_fields(s, reply);
    if (reply->n_rows > 0) {
        TRY(show_rows(s, reply));
    }
    if (reply->text != NULL && reply->text[0] != '\0') {
        output_clean(reply->text);
        (void)fprintf(s->out, "%s\n", reply->text);
    }
    if (output_is_terminal(s) && is_empty_list(s, reply)) {
        (void)fputs("(no entries)\n", s->out);
    } else if (reply->n_fields == 0 && reply->n_rows == 0 && reply->text == NULL) {
        (void)fprintf(s->out, "ok\n");
    }
    return ERR_OK;
}

enum err output_reply_without(struct cli *s,
                              struct cli_reply *r,
                              bool (*omits)(const Ringkeep__AdminField *f))
{
    Ringkeep__AdminReply *reply = r->reply;
    size_t kept = 0;
    for (size_t i = 0; i < reply->n_fields; i++) {
        if (s->options.json || !omits(reply->fields[i])) {
            reply->fields[kept++] = reply->fields[i];
        }
    }
    reply->n_fields = kept;
    return output_reply(s, r);
}

enum err output_list(struct cli *s, const struct cli_reply *r)
{
    if (s->options.json || r->reply->n_rows > 0 || r->reply->n_fields > 0) {
        return output_reply(s, r);
    }
    (void)fputs("(no entries)\n", s->out);
    return ERR_OK;
}
