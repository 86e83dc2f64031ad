/* SPDX-License-Identifier: Apache-2.0 */
/* status, and what in it is trouble: judged here by the answer of one member, so that it is
 * the same for members of every release. */
#include <string.h>

#include "admin.pb-c.h"
#include "client/cli/internal.h"

/* Of the member that is asked: all is well where the field has this value. */
static const struct {
    const char *field, *ok, *problem;
} own[] = {
    { "state", "authorized", "this member is" },
    { "self_test", "passed", "the core's self-test" },
    { "client_door", "open", "the door for clients is" },
    { "reload", "", "the last reload of the configuration" }, /* present only after a failure */
    { "client_tls", "ok", "clients cannot connect" },
    { "client_logins", "ok", "clients cannot log in" },
    { "backup_schedule", "on", "the backup schedule is" },
};

/* Of each member's row. */
static const struct {
    const char *field, *ok, *problem;
} each[] = {
    { "alive", "yes", "answers" },
    { "state", "authorized", "is" },
    { "disk", "enough room", "has a disk that is" },
    { "copy", "sound", "has a state that is" },
};

static const char *text_of(Ringkeep__AdminField *const *fields, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(fields[i]->name, name) == 0) {
            return fields[i]->text;
        }
    }
    return NULL;
}

static void report(
    struct cli *s, unsigned *found, const char *what, const char *problem, const char *is)
{
    char line[512];
    (void)snprintf(line, sizeof(line), "%s%s%s: %s", what, what[0] == '\0' ? "" : " ", problem, is);
    output_clean(line);
    (void)fprintf(s->err, "trouble: %s\n", line);
    (*found)++;
}

/* Of a silent member nothing else is known. */
static void check_at_row(struct cli *s, const Ringkeep__AdminRow *row, unsigned *found)
{
    const char *name = text_of(row->fields, row->n_fields, "name");
    const char *votes = text_of(row->fields, row->n_fields, "votes");
    for (size_t i = 0; i < sizeof(each) / sizeof(each[0]); i++) {
        const char *is = text_of(row->fields, row->n_fields, each[i].field);
        if (is != NULL && strcmp(is, each[i].ok) != 0) {
            report(s, found, name == NULL ? "a member" : name, each[i].problem, is);
            return;
        }
    }
    if (votes != NULL && strstr(votes, "quarantine") != NULL) {
        report(s, found, name == NULL ? "a member" : name, "votes", votes);
    }
}

static unsigned look(struct cli *s, const Ringkeep__AdminReply *reply)
{
    unsigned found = 0;
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++) {
        const char *is = text_of(reply->fields, reply->n_fields, own[i].field);
        if (is != NULL && strcmp(is, own[i].ok) != 0) {
            report(s, &found, "", own[i].problem, is);
        }
    }
    const char *scrub = text_of(reply->fields, reply->n_fields, "scrub");
    if (scrub != NULL && strcmp(scrub, "DAMAGED") == 0) {
        report(s, &found, "", "the walk over this member's store found it", scrub);
    }
    for (size_t i = 0; i < reply->n_rows; i++) {
        check_at_row(s, reply->rows[i], &found);
    }
    return found;
}

enum err cli_status(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = { .command = command_admin("status") };
    TRY(admin_command_ask(s, &ask, &r));
    TRY(output_reply(s, &r));
    if (s->options.check && look(s, r.reply) > 0) {
        s->problem = true;
    }
    return ERR_OK;
}
