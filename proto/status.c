/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the problems and the verdict from a member's reply to `status`. */
#include "proto/status.h"

#include <stdio.h>
#include <string.h>

#include "admin.pb-c.h"
#include "proto/service.h"

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

/* Fields about the member that replied. Any value but `ok` is a problem; absence is not. */
static const struct {
    const char *field, *ok, *problem;
    bool stops_service, has_detail;
} own[] = {
    { "tamper", "none", "tamper response keeps this member out of service", true, true },
    { "self_test", "passed", "the core failed its self-test", true, false },
    { "client_door", "open", "the client listener is closed", true, false },
    { "client_tls", "ok", "clients cannot connect", true, true },
    { "client_logins", "ok", "clients cannot log in", true, true },
    { "restarting", "no", "a process of this member keeps restarting", false, true },
    { "reload", "", "the last reload of the configuration did not succeed", false, true },
    { "backup_schedule", "on", "the backup schedule does not work", false, true },
};

/* The problem for each `state` of the member that replied, other than "authorized". */
static const struct {
    const char *state, *problem;
    bool not_set_up;
} states[] = {
    { "uninitialised", "this member is not initialized", true },
    { "initialised", "this member belongs to no cluster", true },
    { "removed", "this member was removed from the cluster", false },
    { "core does not answer", "this member's core does not answer", false },
    { "without SMK", "this member lacks the master key (SMK)", false },
    { "restoring", "this member is restoring a backup", false },
    { "damaged", "this member's data is damaged", false },
    { "sealed", "this member is sealed", false },
};

/* Problems in a member's row. A field matches if it is not `ok` and starts with `value`, if given.
 * Only the first match counts, since an unreachable member's other fields are unknown. */
static const struct {
    const char *field, *ok, *value, *problem;
} each[] = {
    { "alive", "yes", NULL, "does not answer" },
    { "state", "authorized", "sealed", "is sealed" },
    { "state", "authorized", "damaged", "has damaged data" },
    { "state", "authorized", NULL, "does not serve" },
    { "disk", "enough room", "full", "has a full disk" },
    { "disk", "enough room", NULL, "is low on disk space" },
    { "copy", "sound", "damaged", "has damaged data" },
    { "copy", "sound", "in doubt", "may have diverged: no majority agrees on the data" },
    { "copy", "sound", NULL, "has diverged from the majority" },
    { "votes", "yes", "no: quarantine", "is in quarantine after a disk rollback" },
    { "audit_blocks", "nothing", "changes", "refuses changes: its audit log is full" },
    { "audit_blocks", "nothing", NULL, "refuses key use and changes: its audit log is full" },
};

static const char *text_of(Ringkeep__AdminField *const *fields, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(fields[i]->name, name) == 0 && fields[i]->text != NULL) {
            return fields[i]->text;
        }
    }
    return "";
}

const char *status_text(const Ringkeep__AdminReply *reply, const char *name)
{
    return text_of(reply->fields, reply->n_fields, name);
}

const char *status_row_text(const Ringkeep__AdminRow *row, const char *name)
{
    return text_of(row->fields, row->n_fields, name);
}

bool status_row_is(const Ringkeep__AdminRow *row, const char *name, const char *value)
{
    return strncmp(status_row_text(row, name), value, strlen(value)) == 0;
}

bool status_is_self(const Ringkeep__AdminReply *reply, const Ringkeep__AdminRow *row)
{
    return strcmp(status_row_text(row, "name"), status_text(reply, "name")) == 0;
}

static bool is_bad(const char *value, const char *ok)
{
    return value[0] != '\0' && strcmp(value, ok) != 0;
}

/* -- problems ------------------------------------------------------------------------------ */

/* Describes the problem with the replying member's state, or returns NULL if it is unsealed. */
static const char *state_problem(const Ringkeep__AdminReply *reply, bool *not_set_up)
{
    const char *state = status_text(reply, "state");
    *not_set_up = false;
    for (size_t i = 0; i < COUNT(states); i++) {
        if (strcmp(states[i].state, state) == 0) {
            *not_set_up = states[i].not_set_up;
            return states[i].problem;
        }
    }
    return is_bad(state, "authorized") ? "this member does not serve" : NULL;
}

/* Whether the fields about the member that replied show that it serves nobody. */
static bool is_stopped(const Ringkeep__AdminReply *reply)
{
    bool stopped = is_bad(status_text(reply, "state"), "authorized");
    for (size_t i = 0; i < COUNT(own); i++) {
        stopped |= own[i].stops_service && is_bad(status_text(reply, own[i].field), own[i].ok);
    }
    return stopped;
}

static const char *row_problem(const Ringkeep__AdminReply *reply, const Ringkeep__AdminRow *row)
{
    for (size_t i = 0; i < COUNT(each); i++) {
        if (is_bad(status_row_text(row, each[i].field), each[i].ok) &&
            (each[i].value == NULL || status_row_is(row, each[i].field, each[i].value))) {
            return each[i].problem;
        }
    }
    const char *service = status_row_text(row, "service");
    const bool reported = status_is_self(reply, row) && is_stopped(reply);
    return is_bad(service, "ok") && !reported ? service : NULL;
}

static unsigned report(
    void *arg, status_problem_cb found, const char *what, const char *detail, bool critical)
{
    if (what != NULL && found != NULL) {
        found(arg, what, detail, critical);
    }
    return what != NULL ? 1 : 0;
}

unsigned status_problems(void *arg, const Ringkeep__AdminReply *reply, status_problem_cb found)
{
    bool not_set_up = false;
    const char *state = state_problem(reply, &not_set_up);
    unsigned count = report(arg, found, state, "", true);
    for (size_t i = 0; i < COUNT(own); i++) {
        const char *value = status_text(reply, own[i].field);
        if (is_bad(value, own[i].ok)) {
            count += report(arg, found, own[i].problem, own[i].has_detail ? value : "",
                            own[i].stops_service);
        }
    }
    if (strcmp(status_text(reply, "scrub"), "DAMAGED") == 0) {
        count += report(arg, found, "scrubbing found damage in this member's store", "", true);
    }
    for (size_t i = 0; i < reply->n_rows; i++) {
        const Ringkeep__AdminRow *row = reply->rows[i];
        const char *problem = row_problem(reply, row);
        char line[STATUS_LINE];
        const bool reported = state != NULL && status_is_self(reply, row) &&
                              !status_row_is(row, "state", "authorized");
        if (problem != NULL && !reported) {
            (void)snprintf(line, sizeof(line), "%.64s %s", status_row_text(row, "name"), problem);
            count += report(arg, found, line, "",
                            status_row_is(row, "alive", "yes") &&
                                is_bad(status_row_text(row, "copy"), "sound"));
        }
        const char *restarting = status_row_text(row, "restarting");
        if (is_bad(restarting, "no") && !status_is_self(reply, row)) {
            (void)snprintf(line, sizeof(line), "a process of %.64s keeps restarting",
                           status_row_text(row, "name"));
            count += report(arg, found, line, restarting, false);
        }
    }
    return count;
}

/* -- the verdict --------------------------------------------------------------------------- */

static bool is_unsealed(const Ringkeep__AdminRow *row)
{
    return status_row_is(row, "alive", "yes") && status_row_is(row, "state", "authorized");
}

bool status_serves(const Ringkeep__AdminReply *reply, const Ringkeep__AdminRow *row)
{
    return is_unsealed(row) && !status_row_is(row, "audit_blocks", "key use") &&
           !status_row_is(row, "service", SERVICE_STOPPED) &&
           !(status_is_self(reply, row) && is_stopped(reply));
}

struct quorum {
    unsigned serving, voters;
    unsigned working;               /* voters that can acknowledge a write */
    unsigned audit_full, accepting; /* unsealed members that refuse or accept changes */
    bool diverged;
};

static struct quorum count_members(const Ringkeep__AdminReply *reply)
{
    struct quorum q = { 0 };
    for (size_t i = 0; i < reply->n_rows; i++) {
        const Ringkeep__AdminRow *row = reply->rows[i];
        const bool voter = strcmp(status_row_text(row, "votes"), "no") != 0;
        const bool works = status_row_is(row, "alive", "yes") &&
                           !status_row_is(row, "votes", "no: quarantine") &&
                           !status_row_is(row, "disk", "full");
        q.serving += status_serves(reply, row) ? 1 : 0;
        q.voters += voter ? 1 : 0;
        if (is_unsealed(row)) {
            const bool full = is_bad(status_row_text(row, "audit_blocks"), "nothing");
            q.audit_full += full ? 1 : 0;
            q.accepting += full ? 0 : 1;
        }
        q.working += voter && works ? 1 : 0;
        q.diverged = q.diverged || status_row_is(row, "copy", "in doubt");
    }
    return q;
}

/* Describes the cluster's ability to write, and returns whether writes are possible. */
static bool describe_writes(const struct quorum *q, bool healthy, char *out, size_t size)
{
    const unsigned needed = q->voters / 2 + 1;
    if (q->working < needed || q->diverged) {
        (void)snprintf(out, size, "%s",
                       q->diverged ? "data diverged, writes wait"
                                   : "no quorum, writes and logins wait");
        return false;
    }
    if (q->audit_full > 0 && q->accepting == 0) {
        (void)snprintf(out, size, "the audit log is full, changes are refused");
        return false;
    }
    const unsigned spare = q->working - needed;
    if (spare == 0) {
        (void)snprintf(out, size, "one %sfailure stops writes", healthy ? "" : "more ");
    } else {
        (void)snprintf(out, size, "writes survive %u failure%s", spare, spare == 1 ? "" : "s");
    }
    return true;
}

const char *status_verdict(const Ringkeep__AdminReply *reply, char out[STATUS_LINE])
{
    bool not_set_up = false;
    char writes[64];
    const char *state = state_problem(reply, &not_set_up), *label = status_text(reply, "label");
    const char *name = label[0] != '\0' ? label : status_text(reply, "name");
    const bool healthy = status_problems(NULL, reply, NULL) == 0;
    /* Report only this member if it has no member list, or was removed and has a stale one. */
    if (state != NULL &&
        (reply->n_rows == 0 || strcmp(status_text(reply, "state"), "removed") == 0)) {
        const char *level = not_set_up ? "NOT SET UP" : "UNAVAILABLE";
        (void)snprintf(out, STATUS_LINE, "%.64s: %s, %s", status_text(reply, "name"), level, state);
        return level;
    }
    const struct quorum q = count_members(reply);
    const bool writable = describe_writes(&q, healthy, writes, sizeof(writes));
    const char *level = healthy          ? "HEALTHY"
                        : q.serving == 0 ? "UNAVAILABLE"
                        : writable       ? "DEGRADED"
                                         : "CRITICAL";
    const bool with_writes = q.serving > 0 || !writable;
    (void)snprintf(out, STATUS_LINE, "%.64s: %s, %u of %zu member%s serve%s%s%s", name, level,
                   q.serving, reply->n_rows, reply->n_rows == 1 ? "" : "s",
                   q.serving == 1 ? "s" : "", with_writes ? "; " : "", with_writes ? writes : "");
    return level;
}
