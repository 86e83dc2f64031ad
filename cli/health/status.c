/* SPDX-License-Identifier: Apache-2.0 */
/* The `status` command: a summary of one screen or, with --verbose or --json, every field. */
#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "base/minimum.h"
#include "cli/health/show.h"
#include "cli/table.h"
#include "proto/answer_json.h"
#include "proto/status.h"

#define CELL 72u
#define NAME_SHOWN 28 /* longer member names are cut, so that the table fits */

enum column { MEMBER, ROLE, STATE, SEEN, DATA, ADDRESS, COLUMNS };

static void print_wrapped(struct cli *s, const char *prefix, size_t indent, char *text)
{
    output_clean(text);
    (void)fputs(prefix, s->out);
    output_wrapped(s->out, strlen(prefix), indent, text);
}

/* -- members ------------------------------------------------------------------------------- */

static void format_age(const Ringkeep__AdminRow *row, char out[CELL])
{
    static const struct {
        uint64_t seconds;
        const char *unit;
    } units[] = { { DAY_S, "days" }, { 3600, "h" }, { 60, "min" }, { 1, "s" } };
    const bool alive = status_row_is(row, "alive", "yes");
    (void)snprintf(out, CELL, "%s", alive ? "now" : "unknown");
    for (size_t i = 0; i < row->n_fields && !alive; i++) {
        const Ringkeep__AdminField *f = row->fields[i];
        if (f->has_number && strcmp(f->name, "contact_ms") == 0) {
            size_t u = 0;
            while (units[u].seconds > 1 && f->number / 1000 < 2 * units[u].seconds) {
                u++;
            }
            (void)snprintf(out, CELL, "%llu %s ago",
                           (unsigned long long)(f->number / 1000 / units[u].seconds),
                           units[u].unit);
        }
    }
}

static void fill_member(const Ringkeep__AdminReply *reply, size_t at, char out[COLUMNS][CELL])
{
    const Ringkeep__AdminRow *row = reply->rows[at];
    const bool self = strcmp(status_row_text(row, "name"), status_text(reply, "name")) == 0;
    const char *role = status_row_text(row, "role");
    (void)snprintf(out[MEMBER], CELL, "%.*s%s", NAME_SHOWN, status_row_text(row, "name"),
                   self ? " (this)" : "");
    (void)snprintf(out[ROLE], CELL, "%s",
                   state_raft_of(role) == STATE_RAFT_NON_VOTING ? "non-voting" : role);
    (void)snprintf(out[STATE], CELL, "%s", reply->report->members[at]->state);
    format_age(row, out[SEEN]);
    (void)snprintf(out[DATA], CELL, "%s", reply->report->members[at]->data);
    (void)snprintf(out[ADDRESS], CELL, "%s", status_row_text(row, "address"));
}

static int by_name(const void *a, const void *b)
{
    return strverscmp(a, b); /* a row starts with its MEMBER cell */
}

/* Prints the member table, without the columns on the right that do not fit the screen. */
static void show_members(struct cli *s, const Ringkeep__AdminReply *reply)
{
    char text[LIMIT_MEMBERS + 1][COLUMNS][CELL] = { { "MEMBER", "ROLE", "STATE", "LAST SEEN",
                                                      "DATA", "ADDRESS" } };
    const char *cells[(LIMIT_MEMBERS + 1) * COLUMNS];
    const size_t rows =
        1 + minimum(minimum(reply->n_rows, reply->report->n_members), LIMIT_MEMBERS);
    struct table_plain t = { .columns = COLUMNS, .limit = CELL };
    size_t columns = 1;
    for (size_t r = 1; r < rows; r++) {
        fill_member(reply, r - 1, text[r]);
    }
    qsort(text + 1, rows - 1, sizeof(text[0]), by_name);
    for (size_t i = 0; i < rows * COLUMNS; i++) {
        output_clean(text[i / COLUMNS][i % COLUMNS]);
        cells[i] = text[i / COLUMNS][i % COLUMNS];
    }
    for (size_t r = 0; r < rows; r++) {
        table_plain_measure(&t, cells + r * COLUMNS);
    }
    for (size_t used = t.width[0];
         columns < COLUMNS && used + 2 + t.width[columns] <= OUTPUT_WIDTH;) {
        used += 2 + t.width[columns++];
    }
    for (size_t i = 0; i < rows * columns; i++) {
        cells[i] = text[i / columns][i % columns];
    }
    (void)fputc('\n', s->out);
    output_table(s, cells, columns, rows);
}

/* Sets the data and disk state of unreachable peers to "unknown", because the member reports their
 * last known values, which may be stale. */
static void mark_unknown(struct cli *s, const void *arg)
{
    static char unknown[] = "unknown";
    const Ringkeep__AdminReply *reply = arg;
    (void)s;
    for (size_t r = 0; r < reply->n_rows; r++) {
        const Ringkeep__AdminRow *row = reply->rows[r];
        for (size_t i = 0; i < row->n_fields && status_row_is(row, "alive", "no"); i++) {
            Ringkeep__AdminField *f = row->fields[i];
            if (strcmp(f->name, "copy") == 0 || strcmp(f->name, "disk") == 0) {
                f->text = unknown; /* the reply's arena owns the former text */
            }
        }
    }
}

/* -- the suite and the to-do list ------------------------------------------------------------ */

static void show_suite(struct cli *s, const Ringkeep__AdminReply *reply)
{
    char text[STATUS_LINE];
    bool classical_backups = false;
    for (size_t i = 0; i < reply->n_fields; i++) {
        const Ringkeep__AdminField *f = reply->fields[i];
        classical_backups |= strcmp(f->name, "backup_suite") == 0 && f->number == 1;
    }
    const char *required = status_text(reply, "suite_required");
    if (*required != '\0') {
        (void)snprintf(text, sizeof(text), "2 (X25519 with ML-KEM-768), %s%s",
                       strcmp(required, "yes") == 0 ? "required" : "not required yet",
                       classical_backups ? "; backups still use suite 1" : "");
        print_wrapped(s, "Suite:", 15, text);
    }
}

void show_command(
    struct cli *s, const char *lead, const char *const *words, size_t count, bool is_here)
{
    char line[FINDING_TEXT], option[OUTPUT_OPTION], text[2 * FINDING_TEXT + OUTPUT_OPTION];
    if (is_here && advised_option(s, words, count, option)) {
        (void)snprintf(text, sizeof text, "%sringkeep %s %s", lead, option,
                       finding_line(words + 1, count - 1, line));
    } else {
        (void)snprintf(text, sizeof text, "%s%s", lead, finding_line(words, count, line));
    }
    output_clean(text);
    output_line(s, text);
}

/* Prints one item of the to-do list. A command that ends it gets a line of its own. */
static void show_step(struct cli *s, unsigned number, const Ringkeep__Finding *f)
{
    char prefix[16], text[FINDING_TEXT];
    const int indent = snprintf(prefix, sizeof(prefix), "%3u. ", number);
    (void)snprintf(text, sizeof(text), "%.*s",
                   (int)minimum(f->has_command_at ? f->command_at : UINT32_MAX, sizeof text),
                   f->sentence);
    if (text[0] != '\0') {
        print_wrapped(s, prefix, (size_t)indent, text);
    }
    if (f->has_command_at) {
        (void)fprintf(s->out, "%-*s", indent, text[0] == '\0' ? prefix : "");
        show_command(s, f->elsewhere ? "or run there: " : "run: ", (const char *const *)f->command,
                     f->n_command, !f->elsewhere);
    }
}

/* -- the command ----------------------------------------------------------------------------- */

static bool is_problem(const Ringkeep__Finding *f)
{
    return f->severity >= FINDING_WARNING;
}

static void show_summary(struct cli *s, const void *arg)
{
    const Ringkeep__AdminReply *reply = arg;
    const Ringkeep__Report *report = reply->report;
    unsigned steps = 0;
    print_wrapped(s, "", 0, report->summary);
    if (reply->n_rows > 0) {
        for (size_t i = 0; i < report->n_findings; i++) {
            if (is_problem(report->findings[i])) { /* its detail is in the to-do list */
                print_wrapped(s, "  -", 4, report->findings[i]->sentence);
            }
        }
        show_members(s, reply);
    }
    for (size_t i = 0; i < report->n_notes && report->notes[i]->text != NULL; i++) {
        (void)fputs(i == 0 ? "\n" : "", s->out);
        output_clean(report->notes[i]->name);
        print_wrapped(s, report->notes[i]->name, 15, report->notes[i]->text);
    }
    show_suite(s, reply);
    for (size_t i = 0; i < report->n_findings; i++) {
        if (!is_problem(report->findings[i])) {
            (void)fputs(steps == 0 ? "\nTo do:\n" : "", s->out);
            show_step(s, ++steps, report->findings[i]);
        }
    }
}

static void report_problems(struct cli *s, const Ringkeep__Report *report)
{
    s->problem = state_health_of(report->verdict) != STATE_HEALTH_HEALTHY;
    for (size_t i = 0; i < report->n_findings; i++) {
        const Ringkeep__Finding *f = report->findings[i];
        if (is_problem(f)) {
            output_clean(f->sentence);
            output_clean(f->detail);
            (void)fprintf(s->err, "problem: %s%s%s\n", f->sentence,
                          f->detail[0] == '\0' ? "" : ": ", f->detail);
        }
    }
}

enum err cli_status(struct cli *s)
{
    REPORT_SCOPED *made = NULL;
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = { .command = command_admin("status") };
    const enum err e = admin_command_ask(s, &ask, &r);
    if (e == ERR_FULL && s->options.check) { /* the member waits for disk space, and has said so */
        output_failure(s, e);
        s->problem = true;
        return ERR_OK;
    }
    TRY(e);
    if (r.reply->report == NULL) {
        TRY(released_report(r.reply, &made));
        r.reply->report = made; /* the reply's arena does not free it */
    }
    REQUIRE(r.reply->report->verdict != NULL && r.reply->report->summary != NULL, ERR_PROTOCOL);
    if (s->options.verbose) {
        output_section(s, mark_unknown, r.reply);
        TRY(output_reply(s, &r));
    } else {
        output_section(s, show_summary, r.reply);
        TRY(output_layout(s, answer_json(answer_wire_name(s->command->name), r.reply), NULL));
    }
    (void)fflush(s->out); /* keeps the order if standard output and error are merged */
    if (s->options.check) {
        report_problems(s, r.reply->report);
    }
    return ERR_OK;
}
