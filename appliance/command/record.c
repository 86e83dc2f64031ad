/* SPDX-License-Identifier: Apache-2.0 */
/* Describes an administrative command and sends its audit record to the core (record.h). */
#include "appliance/command/record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/request.h"
#include "appliance/task/core_port.h"
#include "base/log.h"
#include "base/parse.h"
#include "proto/answer.h"
#include "proto/audit/audit.h"
#include "proto/policy.h"

#include <admin.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define OUTCOME_SPACE 48u /* bytes of the note reserved for the outcome */
#define CUT "..."

/* These arguments come first in the note, so that long ones cannot push them out. */
static const char *const objects[] = { "keyring", "client", "member", "account", "group",
                                       "backup",  "label",  "name",   "role" };
/* Reply fields that are copied into the note, because they describe the result. */
static const char *const results[] = { "id", "backup", "made", "assigned", "not_assigned" };

/* -- the note --------------------------------------------------------------------------------- */

/* Appends name=value within `limit` bytes. A value with spaces is quoted. */
static void append(struct command_record *c, const char *name, const char *value, size_t limit)
{
    const size_t used = strlen(c->note);
    const char *quote = strpbrk(value, " \t\n") != NULL ? "'" : "";
    if (used + sizeof CUT > limit) {
        return;
    }
    const int size = snprintf(c->note + used, limit + 1 - used, "%s%s=%s%s%s", used > 0 ? " " : "",
                              name, quote, value, quote);
    if (size < 0 || (size_t)size > limit - used) {
        memcpy(c->note + limit - strlen(CUT), CUT, sizeof CUT);
    }
}

static void append_argument(struct command_record *c, const char *name, const char *value)
{
    append(c, name, value, LIMIT_AUDIT_TEXT - OUTCOME_SPACE);
}

static bool is_object(const char *name)
{
    for (size_t i = 0; i < COUNT(objects); i++) {
        if (strcmp(objects[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static void append_policies(struct command_record *c, struct bytes data)
{
    struct policy_changes changes;
    char text[32];
    const bool valid = policy_change_decode(data, &changes) == ERR_OK;
    for (unsigned i = 0; valid && i < changes.count; i++) {
        (void)snprintf(text, sizeof text, "%u:%u", changes.row[i].number, changes.row[i].value);
        append_argument(c, "policy", text);
    }
}

/* Adds the arguments to the note, except secrets and undeclared ones, which might be secrets. */
static void describe_arguments(const struct admin_request *r, struct command_record *c)
{
    const Ringkeep__AdminRequest *m = r->message;
    struct answer_command command;
    struct answer_name declared;
    if (!answer_find(r->row->command, ' ', &command)) {
        return;
    }
    for (unsigned pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < m->n_arguments; i++) {
            const Ringkeep__AdminArgument *a = m->arguments[i];
            if (is_object(a->name) != (pass == 0) || !answer_takes(&command, a->name, &declared) ||
                declared.type == ANSWER_SECRET) {
                continue;
            }
            if (a->text != NULL) {
                append_argument(c, a->name, command_record_text(a->text));
            } else if (declared.type == ANSWER_POLICIES) {
                append_policies(c, wire_bytes(a->data));
            }
        }
    }
}

/* -- ids -------------------------------------------------------------------------------------- */

static void take_hex(const char *text, uint8_t *out, size_t size)
{
    uint8_t id[32];
    if (text != NULL && strlen(text) == 2 * size && hex_to(text, id, size) == ERR_OK) {
        memcpy(out, id, size);
    }
}

static void find_member(const struct admin_request *r, const char *name, uint8_t out[ID_SIZE])
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    take_hex(name, out, ID_SIZE);
    for (unsigned i = 0; i < count; i++) {
        if (strcmp(members[i].name, name) == 0) {
            memcpy(out, members[i].member_id, ID_SIZE);
        }
    }
}

/* Resolves keyring, client and member names to ids before the handler can delete or rename them. */
static void describe_ids(const struct admin_request *r, struct command_record *c)
{
    STORE_VIEW_SCOPED *view = NULL;
    const char *client = admin_argument(r, "client"), *member = admin_argument(r, "member");
    uint8_t id[32];
    if (!cluster_is_member(r->a->cluster) || store_view_open(r->a->store, &view) != ERR_OK) {
        return;
    }
    if (admin_find_is_keyring(view, admin_argument(r, "keyring"), id)) {
        memcpy(c->keyring, id, ID_SIZE);
    }
    take_hex(client, c->client, sizeof c->client);
    if (client != NULL && admin_find_is_client(view, client, id)) {
        memcpy(c->client, id, sizeof c->client);
    }
    if (member != NULL) {
        find_member(r, member, c->object);
    }
}

static void describe(struct admin_request *r)
{
    struct command_record *c = &r->record;
    if (c->command != NULL) {
        return;
    }
    c->task = r->task;
    c->command = r->row->command;
    if (r->dry_run) {
        c->flags |= AUDIT_COMMAND_DRY_RUN;
    }
    random_fill(r->a->random, c->id, sizeof c->id);
    describe_arguments(r, c);
    describe_ids(r, c);
}

/* Copies a reply field into the record. Some successful replies report a full or partial failure in
 * a field, which then becomes the recorded result. */
static void describe_field(struct admin_request *r, const Ringkeep__AdminField *f)
{
    struct command_record *c = &r->record;
    char value[LIMIT_NAME + 1];
    if (strcmp(f->name, "keyring") == 0) {
        take_hex(f->text, c->keyring, sizeof c->keyring);
    } else if (strcmp(f->name, "client") == 0) {
        take_hex(f->text, c->client, sizeof c->client);
    } else if (strcmp(f->name, "error") == 0 && f->has_number) {
        c->result = err_from_wire((uint32_t)f->number);
    } else if (strcmp(f->name, "not_assigned") == 0 && f->number > 0) {
        c->result = ERR_REFUSED;
    } else if (strcmp(f->name, "done") == 0 && f->has_number && f->number == 0 && !r->dry_run) {
        c->result = ERR_REFUSED;
    }
    for (size_t i = 0; i < COUNT(results); i++) {
        if (strcmp(f->name, results[i]) != 0 || admin_argument(r, f->name) != NULL) {
            continue;
        }
        (void)snprintf(value, sizeof value, "%llu", (unsigned long long)f->number);
        append(c, f->name, f->text != NULL ? f->text : value, LIMIT_AUDIT_TEXT);
    }
}

/* -- the core --------------------------------------------------------------------------------- */

static enum err ask(struct command_record *c, unsigned command, core_reply_cb cb)
{
    struct core_request q = {
        .command = command,
        .handle = c->handle,
        .mechanism = c->flags,
        .number = (uint64_t)c->result,
        .section = { bytes_of_text(c->command), bytes_of(c->keyring, sizeof c->keyring),
                     bytes_of(c->client, sizeof c->client), bytes_of(c->object, sizeof c->object),
                     bytes_of_text(c->note) }
    };
    memcpy(q.request_id, c->id, sizeof c->id);
    return task_ask(&c->task, &q, cb, c);
}

/* Whether success needs no record here: the core records `audit note` itself, and the first chunk
 * of an upload stands for the rest. */
static bool is_covered(const struct admin_request *r)
{
    const char *offset = admin_argument(r, "offset");
    return strcmp(r->row->command, "audit note") == 0 ||
           (strcmp(r->row->command, "backup put") == 0 && offset != NULL &&
            decimal_prefix(offset, NULL) != 0);
}

static void on_admitted(void *arg, enum err e, const struct core_reply *reply)
{
    struct command_record *c = arg;
    (void)reply;
    c->admitted = e == ERR_OK;
    c->cb(c->task.owner, e);
}

void command_record_admit(struct admin_request *r, command_record_cb cb)
{
    struct command_record *c = &r->record;
    if (r->row->read_only || is_covered(r)) {
        cb(r, ERR_OK);
        return;
    }
    describe(r);
    c->cb = cb;
    const enum err e = ask(c, CORE_AUDIT_ADMIT, on_admitted);
    if (e != ERR_OK) {
        on_admitted(c, e, NULL);
    }
}

static void send_outcome(void *arg);

/* A worker or the key manager may be restarting, so an admitted command retries for a while. */
static void on_recorded(void *arg, enum err e, const struct core_reply *reply)
{
    struct command_record *c = arg;
    (void)reply;
    if (e != ERR_OK && e != ERR_CANCELLED && c->admitted && !task_expired(&c->task) &&
        appliance_later(c->task.a, LIMIT_AUDIT_RETRY_MS, send_outcome, c) == ERR_OK) {
        return;
    }
    if (e != ERR_OK) {
        log_error("cannot write the audit record of '%s' (result %s): %s", c->command,
                  err_name(c->result), err_text(e));
    }
    c->cb(c->task.owner, e);
}

static void send_outcome(void *arg)
{
    const enum err e = ask(arg, CORE_AUDIT_OUTCOME, on_recorded);
    if (e != ERR_OK) {
        on_recorded(arg, e, NULL);
    }
}

void command_record_finish(struct admin_request *r, enum err e, command_record_cb cb)
{
    struct command_record *c = &r->record;
    const Ringkeep__AdminReply *reply = r->reply;
    const bool denied = e == ERR_ROLE || e == ERR_IDENTITY;
    if ((r->row->read_only && !denied) || (e == ERR_OK && is_covered(r))) {
        cb(r, ERR_OK);
        return;
    }
    describe(r);
    c->result = e;
    for (size_t i = 0; e == ERR_OK && i < reply->n_fields; i++) {
        describe_field(r, reply->fields[i]);
    }
    if (c->result != ERR_OK && (c->flags & AUDIT_COMMAND_COMMITTED) != 0) {
        append(c, "committed", "yes", LIMIT_AUDIT_TEXT);
    }
    c->handle = r->handle;
    c->cb = cb;
    /* If the command was never admitted and the core is down, wait only briefly. */
    const bool full_timeout = c->admitted || core_port_answering(r->a->port);
    task_begin(&c->task, r->a, full_timeout ? LIMIT_REQUEST_MS : LIMIT_AUDIT_RETRY_MS, r);
    send_outcome(c);
}

/* -- jobs ------------------------------------------------------------------------------------- */

struct command_record *command_record_start_job(struct admin_request *r)
{
    struct command_record *job = malloc(sizeof *job);
    describe(r);
    if (job != NULL) {
        *job = r->record;
        random_fill(r->a->random, job->id, sizeof job->id);
        append(job, "job", "ended", LIMIT_AUDIT_TEXT);
    }
    append(&r->record, "job", "started", LIMIT_AUDIT_TEXT);
    return job;
}

static void on_job_recorded(void *arg, enum err e)
{
    (void)e; /* on_recorded has logged any error */
    free(arg);
}

void command_record_end_job(struct command_record *job, enum err e)
{
    if (job != NULL) {
        job->result = e;
        job->cb = on_job_recorded;
        task_begin(&job->task, job->task.a, LIMIT_REQUEST_MS, job);
        send_outcome(job);
    }
}

const char *command_record_text(const char *argument)
{
    if (strlen(argument) > LIMIT_NAME && strstr(argument, "rk1-") != NULL) {
        return "(an invite token)";
    }
    return argument;
}
