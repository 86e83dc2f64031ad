/* SPDX-License-Identifier: Apache-2.0 */
/* The `status` command: a summary of one screen or, with --verbose or --json, every field. */
#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "cli/internal.h"
#include "proto/status.h"

#define CELL 72u
#define NAME_SHOWN 28 /* longer member names are cut, so that the table fits */
#define STEP_TEXT 1024u
#define RUN "run: ringkeep "
#define RUN_THERE "or run there: " /* ends an item of the checklist, with any program */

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

static const char *state_text(const Ringkeep__AdminReply *reply, const Ringkeep__AdminRow *row)
{
    if (status_serves(reply, row)) {
        return status_is_unconfirmed(row) ? "no quorum" : "serving";
    }
    const char *state = status_row_text(row, "state");
    if (state_member_of(state) == STATE_MEMBER_AUTHORIZED || status_lacks_core(row)) {
        return "not serving";
    }
    return state;
}

static const char *data_text(const Ringkeep__AdminRow *row)
{
    switch (state_copy_of(status_row_text(row, "copy"))) {
        case STATE_COPY_CONSISTENT:
            return status_is_unconfirmed(row) ? "may be stale" : "consistent";
        case STATE_COPY_WAITING:
        case STATE_COPY_DAMAGED: return "damaged";
        case STATE_COPY_DIFFERS:
        case STATE_COPY_NO_MAJORITY: return "diverged";
        case STATE_COPY_ABSENT:
        case STATE_COPY_OTHER: break;
    }
    return "unknown";
}

static void fill_member(const Ringkeep__AdminReply *reply,
                        const Ringkeep__AdminRow *row,
                        char out[COLUMNS][CELL])
{
    const char *role = status_row_text(row, "role");
    (void)snprintf(out[MEMBER], CELL, "%.*s%s", NAME_SHOWN, status_row_text(row, "name"),
                   status_is_self(reply, row) ? " (this)" : "");
    (void)snprintf(out[ROLE], CELL, "%s",
                   state_raft_of(role) == STATE_RAFT_NON_VOTING ? "non-voting" : role);
    (void)snprintf(out[STATE], CELL, "%s", state_text(reply, row));
    format_age(row, out[SEEN]);
    (void)snprintf(out[DATA], CELL, "%s", data_text(row));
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
    const size_t rows = 1 + (reply->n_rows < LIMIT_MEMBERS ? reply->n_rows : LIMIT_MEMBERS);
    size_t columns = 0;
    for (size_t r = 1; r < rows; r++) {
        fill_member(reply, reply->rows[r - 1], text[r]);
    }
    qsort(text + 1, rows - 1, sizeof(text[0]), by_name);
    for (size_t used = 0; columns < COLUMNS; columns++) {
        size_t width = 0;
        for (size_t r = 0; r < rows; r++) {
            output_clean(text[r][columns]);
            if (strlen(text[r][columns]) > width) {
                width = strlen(text[r][columns]);
            }
        }
        if (columns > 0 && used + width > OUTPUT_WIDTH) {
            break;
        }
        used += width + 2;
    }
    for (size_t i = 0; i < rows * columns; i++) {
        cells[i] = text[i / columns][i % columns];
    }
    (void)fputc('\n', s->out);
    output_table(s, cells, columns, rows);
}

/* Sets the data and disk state of unreachable peers to "unknown", because the member reports their
 * last known values, which may be stale. */
static void mark_unknown(const Ringkeep__AdminReply *reply)
{
    static char unknown[] = "unknown";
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

/* -- backups and the to-do list -------------------------------------------------------------- */

/* Removes any advice that follows "none" in a field, because the to-do list already gives it. */
static const char *or_none(const char *value)
{
    if (strncmp(value, "none", 4) == 0) {
        return "none";
    }
    return value;
}

static const char *schedule_text(const Ringkeep__AdminReply *reply)
{
    const enum state_schedule schedule = state_schedule_of(status_text(reply, "backup_schedule"));
    if (schedule == STATE_SCHEDULE_ABSENT) {
        return "off";
    }
    if (schedule == STATE_SCHEDULE_ON) {
        return "on";
    }
    return "FAILING";
}

/* The field holds a time, the outcome, and perhaps the number of objects. */
static void format_drill(const char *drill, char out[STATUS_LINE])
{
    const char *outcome = strstr(drill, ": ");
    if (outcome != NULL && state_drill_of(outcome) == STATE_DRILL_SUCCEEDED) {
        (void)snprintf(out, STATUS_LINE, "%.*s: succeeded%s", (int)(outcome - drill), drill,
                       outcome + strlen(state_drill_text(STATE_DRILL_SUCCEEDED)));
    } else {
        (void)snprintf(out, STATUS_LINE, "%s", drill);
    }
}

/* Describes the backups of all members, which a cluster knows from version 9 on. */
static void format_cluster_backups(const Ringkeep__AdminReply *reply, char out[STATUS_LINE])
{
    const char *schedule = schedule_text(reply), *members = "";
    if (*status_text(reply, "cluster_backup_stopped") != '\0') {
        schedule = "STOPPED";
    } else if (state_schedule_of(status_text(reply, "backup_schedule")) != STATE_SCHEDULE_FAILING) {
        members = status_text(reply, "cluster_backup_members");
    }
    (void)snprintf(out, STATUS_LINE, "%s; schedule %s%s", status_text(reply, "cluster_last_backup"),
                   *members != '\0' ? "on for " : schedule, members);
}

static void show_backups(struct cli *s, const Ringkeep__AdminReply *reply)
{
    char text[STATUS_LINE];
    const char *last = or_none(status_text(reply, "last_backup"));
    const enum state_recovery_key key = state_recovery_key_of(status_text(reply, "recovery_key"));
    const char *note = strstr(last, " (");
    if (last[0] == '\0') {
        return;
    }
    (void)fputc('\n', s->out);
    (void)snprintf(text, sizeof(text), "%.*s on this member; schedule %s",
                   (int)(note == NULL ? strlen(last) : (size_t)(note - last)), last,
                   schedule_text(reply));
    if (*status_text(reply, "cluster_last_backup") != '\0') {
        format_cluster_backups(reply, text);
    }
    print_wrapped(s, "Last backup:", 15, text);
    format_drill(status_text(reply, "last_drill"), text);
    print_wrapped(s, "Last drill:", 15, text);
    if (*status_text(reply, "recovery_key") != '\0') { /* a member without a store cannot tell */
        (void)snprintf(text, sizeof(text), "%s; separate SMK backup: %s",
                       key == STATE_RECOVERY_KEY_NONE ? "none" : "created",
                       or_none(status_text(reply, "smk_backup")));
        print_wrapped(s, "Recovery key:", 15, text);
    }
    if (*status_text(reply, "smk") != '\0') {
        (void)snprintf(text, sizeof(text), "%s", status_text(reply, "smk"));
        print_wrapped(s, "Master key:", 15, text);
    }
}

static void show_suite(struct cli *s, const Ringkeep__AdminReply *reply)
{
    char text[STEP_TEXT];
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

/* Prints one item of the to-do list. Its command gets a line of its own and is never wrapped, so
 * that it can be copied. */
static void show_step(struct cli *s, unsigned number, const char *step)
{
    char prefix[16], text[STEP_TEXT], command[STEP_TEXT] = "";
    const size_t indent = (size_t)snprintf(prefix, sizeof(prefix), "%3u. ", number);
    (void)snprintf(text, sizeof(text), "%s", step);
    output_clean(text);
    char *there = strstr(text, RUN_THERE);
    char *run = there != NULL ? there : strstr(text, RUN);
    if (run != NULL) {
        (void)snprintf(command, sizeof(command), "%s", run);
        *run = '\0';
    }
    if (text[0] != '\0') {
        print_wrapped(s, prefix, indent, text);
    }
    if (run != NULL) {
        (void)fprintf(s->out, "%-*s", (int)indent, text[0] == '\0' ? prefix : "");
        output_step(s, command);
    }
}

static void show_steps(struct cli *s, const Ringkeep__AdminReply *reply)
{
    unsigned count = 0;
    for (size_t i = 0; i < reply->n_fields; i++) {
        const Ringkeep__AdminField *f = reply->fields[i];
        if (strcmp(f->name, "next") == 0 && f->text != NULL) {
            (void)fputs(count == 0 ? "\nTo do:\n" : "", s->out);
            show_step(s, ++count, f->text);
        }
    }
}

/* -- the command ----------------------------------------------------------------------------- */

static void show_problem(void *arg, const char *problem, const char *detail, bool critical)
{
    struct cli *s = arg;
    char text[STATUS_LINE];
    (void)critical;
    (void)detail; /* shown in the to-do list instead */
    (void)snprintf(text, sizeof(text), "%s", problem);
    print_wrapped(s, "  -", 4, text);
}

static void report_problem(void *arg, const char *problem, const char *detail, bool critical)
{
    const struct cli *s = arg;
    char text[STEP_TEXT];
    (void)critical;
    (void)snprintf(text, sizeof(text), "%s%s%s", problem, detail[0] == '\0' ? "" : ": ", detail);
    output_clean(text);
    (void)fprintf(s->err, "problem: %s\n", text);
}

static void show_summary(struct cli *s, const Ringkeep__AdminReply *reply)
{
    char verdict[STATUS_LINE];
    (void)status_verdict(reply, verdict);
    print_wrapped(s, "", 0, verdict);
    if (reply->n_rows > 0) {
        (void)status_problems(s, reply, show_problem);
        show_members(s, reply);
    }
    show_backups(s, reply);
    show_suite(s, reply);
    show_steps(s, reply);
}

enum err cli_status(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = { .command = command_admin("status") };
    const enum err e = admin_command_ask(s, &ask, &r);
    if (e == ERR_FULL && s->options.check) { /* the member waits for disk space, and has said so */
        if (s->options.json) {
            output_failure(s, e);
        }
        s->problem = true;
        return ERR_OK;
    }
    TRY(e);
    if (!s->options.json) {
        mark_unknown(r.reply);
    }
    if (s->options.json || s->options.verbose) {
        TRY(output_reply(s, &r));
    } else {
        show_summary(s, r.reply);
    }
    (void)fflush(s->out); /* keeps the order if standard output and error are merged */
    s->problem = s->options.check && status_problems(s, r.reply, report_problem) > 0;
    return ERR_OK;
}
