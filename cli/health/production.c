/* SPDX-License-Identifier: Apache-2.0 */
/* `status --production`, which prints the checklist, and `status --accept` and `--withdraw`. */
#include "cli/health/production.h"

#include <string.h>

#include "admin.pb-c.h"
#include "cli/health/show.h"
#include "proto/answer_json.h"
#include "proto/status.h"

#define TEXT 4096u
#define INDENT 4

static enum state_check result_of(const Ringkeep__AdminRow *row)
{
    return state_check_of(status_row_text(row, "result"));
}

static unsigned count_of(const Ringkeep__AdminReply *reply, enum state_check result)
{
    unsigned count = 0;
    for (size_t i = 0; i < reply->n_rows; i++) {
        count += result_of(reply->rows[i]) == result;
    }
    return count;
}

static void show_text(struct cli *s, const char *name, const char *text)
{
    char prefix[LIMIT_NAME] = "", line[TEXT];
    if (name != NULL) {
        (void)snprintf(prefix, sizeof prefix, "  %.32s:", name);
    }
    (void)snprintf(line, sizeof line, "%s", text);
    output_clean(prefix);
    output_clean(line);
    (void)fputs(prefix, s->out);
    output_wrapped(s->out, strlen(prefix), INDENT, line);
}

/* The field `fix` is the finding's command as a line, which a member of 1.0.0 sends too. */
static void show_fix(struct cli *s, const Ringkeep__AdminRow *row)
{
    const char *members = status_row_text(row, "fix_on");
    char lead[TEXT];
    struct finding_words split;
    const char *const *words = finding_split(status_row_text(row, "fix"), &split);
    (void)snprintf(lead, sizeof lead, "%*srun%s%s: ", INDENT, "", *members == '\0' ? "" : " on ",
                   members);
    show_command(s, lead, words, finding_count(words), *members == '\0');
}

static void show_check(struct cli *s, const Ringkeep__AdminRow *row)
{
    const char *what = status_row_text(row, "problem");
    const char *account = status_row_text(row, "accepted_by");
    const char *reason = status_row_text(row, "reason");
    char text[TEXT];
    if (*what == '\0') {
        what = status_row_text(row, "requirement");
    }
    show_text(s, status_row_text(row, "check"), what);
    (void)snprintf(text, sizeof text, "(%s)", status_row_text(row, "examined"));
    show_text(s, NULL, text);
    if (*account != '\0') {
        (void)snprintf(text, sizeof text, "accepted by %s%s%s", account,
                       *reason == '\0' ? "" : ": ", reason);
        show_text(s, NULL, text);
    }
    if (result_of(row) == STATE_CHECK_FINDING) {
        show_fix(s, row);
    }
}

static void show_section(struct cli *s,
                         const Ringkeep__AdminReply *reply,
                         enum state_check result,
                         const char *title)
{
    if (count_of(reply, result) > 0) {
        (void)fprintf(s->out, "\n%s:\n", title);
    }
    for (size_t i = 0; i < reply->n_rows; i++) {
        if (result_of(reply->rows[i]) == result) {
            show_check(s, reply->rows[i]);
        }
    }
}

static void show_checklist(struct cli *s, const void *arg)
{
    const Ringkeep__AdminReply *reply = arg;
    const unsigned findings = count_of(reply, STATE_CHECK_FINDING);
    char text[TEXT];
    (void)snprintf(text, sizeof text, "%s: %u finding%s, %u accepted; %u of %zu checks passed",
                   status_text(reply, "label"), findings, findings == 1 ? "" : "s",
                   count_of(reply, STATE_CHECK_ACCEPTED), count_of(reply, STATE_CHECK_PASSED),
                   reply->n_rows);
    output_clean(text);
    (void)fprintf(s->out, "%s\n", text);
    show_section(s, reply, STATE_CHECK_FINDING, "Findings");
    show_section(s, reply, STATE_CHECK_UNCHECKED, "Could not be checked completely");
    show_section(s, reply, STATE_CHECK_ACCEPTED, "Accepted");
    if (s->options.verbose) {
        show_section(s, reply, STATE_CHECK_PASSED, "Passed");
    }
    (void)fputc('\n', s->out);
    if (findings > 0) {
        show_command(s, "To accept a finding, run: ",
                     RINGKEEP("status", "--accept", "NAME", "--reason", "TEXT"), 6, true);
    }
    (void)fputs("docs/operations/production-checklist.md lists what only you can check.\n", s->out);
}

enum err cli_status_production(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    const struct cli_ask ask = { .command = command_admin("status production") };
    TRY(admin_command_ask(s, &ask, &r));
    s->problem = strcmp(status_text(r.reply, "ready"), "yes") != 0;
    output_section(s, show_checklist, r.reply);
    return output_layout(s, answer_json(answer_wire_name(s->command->name), r.reply), NULL);
}

enum err cli_status_decide(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    const struct cli_ask ask = { .command = command_admin(s->command->name),
                                 .argument = s->argument,
                                 .argument_count = s->argument_count,
                                 .extra = { { .name = "reason", .text = s->options.reason } },
                                 .extra_count = s->options.reason != NULL ? 1 : 0 };
    TRY(admin_command_ask(s, &ask, &r));
    if (s->options.production) {
        return cli_status_production(s);
    }
    return output_reply(s, &r);
}

enum err status_select(struct cli *s)
{
    struct cli_options *o = &s->options;
    const char *words[] = { "status", "production" };
    const char *checks = o->accept != NULL ? o->accept : o->withdraw;
    size_t used = 0;
    if (!command_is(s->command, "status") || s->argument_count > 0) {
        return ERR_OK;
    }
    if (o->accept != NULL && o->withdraw != NULL) {
        return cli_error(s, ERR_USAGE, "status: give either --accept or --withdraw");
    }
    if (checks != NULL) {
        words[1] = o->accept != NULL ? "accept" : "withdraw";
        s->argument[s->argument_count++] = checks;
        o->accept = o->withdraw = NULL;
    }
    if (checks != NULL || o->production) {
        s->command = command_find(words, 2, &used);
    }
    return ERR_OK;
}
