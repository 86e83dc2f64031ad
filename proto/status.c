/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the problems and the verdict from a member's reply to `status`. */
#include "proto/status.h"

#include <stdio.h>
#include <string.h>

#include "admin.pb-c.h"
#include "proto/service.h"

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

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

/* What a member's row says about it. */
struct member {
    enum state_member state;
    enum state_disk disk;
    enum state_copy copy;
    enum state_votes votes;
    enum state_blocks blocks;
    enum state_service service;
};

static struct member member_of(const Ringkeep__AdminRow *row)
{
    return (struct member){ state_member_of(status_row_text(row, "state")),
                            state_disk_of(status_row_text(row, "disk")),
                            state_copy_of(status_row_text(row, "copy")),
                            state_votes_of(status_row_text(row, "votes")),
                            state_blocks_of(status_row_text(row, "audit_blocks")),
                            state_service_of(status_row_text(row, "service")) };
}

static bool has_fault(const Ringkeep__AdminRow *row, enum service_fault fault)
{
    return status_row_is(row, "service", service_fault_text(fault));
}

bool status_lacks_core(const Ringkeep__AdminRow *row)
{
    return member_of(row).state == STATE_MEMBER_SEALED && has_fault(row, SERVICE_CORE);
}

static bool is_inconsistent(struct member m)
{
    return m.copy != STATE_COPY_ABSENT && m.copy != STATE_COPY_CONSISTENT;
}

static bool is_blocked(struct member m)
{
    return m.blocks != STATE_BLOCKS_ABSENT && m.blocks != STATE_BLOCKS_NOTHING;
}

static enum state_member own_state(const Ringkeep__AdminReply *reply)
{
    return state_member_of(status_text(reply, "state"));
}

/* Describes the problem with the replying member's state, or returns NULL if it is unsealed. */
static const char *state_problem(const Ringkeep__AdminReply *reply)
{
    switch (own_state(reply)) {
        case STATE_MEMBER_ABSENT:
        case STATE_MEMBER_AUTHORIZED: return NULL;
        case STATE_MEMBER_UNINITIALISED: return "this member is not initialized";
        case STATE_MEMBER_INITIALISED: return "this member belongs to no cluster";
        case STATE_MEMBER_REMOVED: return "this member was removed from the cluster";
        case STATE_MEMBER_SILENT: return "this member's core does not answer";
        case STATE_MEMBER_WITHOUT_SMK: return "this member lacks the master key (SMK)";
        case STATE_MEMBER_RESTORING: return "this member is restoring a backup";
        case STATE_MEMBER_DAMAGED: return "this member's data is damaged";
        case STATE_MEMBER_SEALED: return "this member is sealed";
        case STATE_MEMBER_UNREACHED:
        case STATE_MEMBER_OTHER: break;
    }
    return "this member does not serve";
}

/* Returns only the first problem, since an unreachable member's other fields are unknown. */
static const char *member_problem(const Ringkeep__AdminRow *row)
{
    const struct member m = member_of(row);
    const struct {
        bool applies;
        const char *problem;
    } each[] = {
        { is_bad(status_row_text(row, "alive"), "yes"), "does not answer" },
        { status_lacks_core(row), service_fault_text(SERVICE_CORE) },
        { m.state == STATE_MEMBER_SEALED, "is sealed" },
        { m.state == STATE_MEMBER_DAMAGED, "has damaged data" },
        { m.state != STATE_MEMBER_ABSENT && m.state != STATE_MEMBER_AUTHORIZED, "does not serve" },
        { m.disk == STATE_DISK_FULL, "has a full disk" },
        { m.disk != STATE_DISK_ABSENT && m.disk != STATE_DISK_ENOUGH, "is low on disk space" },
        { m.copy == STATE_COPY_DAMAGED || m.copy == STATE_COPY_WAITING, "has damaged data" },
        { m.copy == STATE_COPY_NO_MAJORITY, "may have diverged: no majority agrees on the data" },
        { is_inconsistent(m), "has diverged from the majority" },
        { m.votes == STATE_VOTES_QUARANTINE, "is in quarantine after a disk rollback" },
        { m.blocks == STATE_BLOCKS_CHANGES, "refuses changes: its audit log is full" },
        { is_blocked(m), "refuses key use and changes: its audit log is full" },
    };
    for (size_t i = 0; i < COUNT(each); i++) {
        if (each[i].applies) {
            return each[i].problem;
        }
    }
    return NULL;
}

static unsigned report(
    void *arg, status_problem_cb found, const char *what, const char *detail, bool critical)
{
    if (what != NULL && found != NULL) {
        found(arg, what, detail, critical);
    }
    return what != NULL ? 1 : 0;
}

/* Reports the problems in the fields about the member that replied. An absent field is none. */
static unsigned own_problems(void *arg, const Ringkeep__AdminReply *reply, status_problem_cb found)
{
    const char *tamper = status_text(reply, "tamper");
    const char *self_test = status_text(reply, "self_test");
    const char *listener = status_text(reply, "client_door");
    const char *tls = status_text(reply, "client_tls");
    const char *logins = status_text(reply, "client_logins");
    const char *restarting = status_text(reply, "restarting");
    const char *schedule = status_text(reply, "backup_schedule");
    const struct {
        const char *value, *problem;
        bool ok, stops_service, has_detail;
    } own[] = {
        { tamper, "tamper response keeps this member out of service",
          state_tamper_of(tamper) == STATE_TAMPER_NONE, true, true },
        { self_test, "the core failed its self-test",
          state_self_test_of(self_test) == STATE_SELF_TEST_PASSED, true, false },
        { listener, "the client listener is closed",
          state_listener_of(listener) == STATE_LISTENER_OPEN, true, false },
        { tls, "clients cannot connect", state_access_of(tls) == STATE_ACCESS_OK, true, true },
        { logins, "clients cannot log in", state_access_of(logins) == STATE_ACCESS_OK, true, true },
        { restarting, "a process of this member keeps restarting",
          state_restarting_of(restarting) == STATE_RESTARTING_NO, false, true },
        { status_text(reply, "reload"), "the last reload of the configuration did not succeed",
          false, false, true },
        { schedule, "the backup schedule does not work",
          state_schedule_of(schedule) == STATE_SCHEDULE_ON, false, true },
    };
    unsigned count = report(arg, found, state_problem(reply), "", true);
    for (size_t i = 0; i < COUNT(own); i++) {
        if (!own[i].ok && own[i].value[0] != '\0') {
            count += report(arg, found, own[i].problem, own[i].has_detail ? own[i].value : "",
                            own[i].stops_service);
        }
    }
    return count;
}

static void note_critical(void *arg, const char *what, const char *detail, bool critical)
{
    (void)what;
    (void)detail;
    *(bool *)arg |= critical;
}

/* Whether the fields about the member that replied show that it serves nobody. */
static bool is_stopped(const Ringkeep__AdminReply *reply)
{
    bool stopped = false;
    (void)own_problems(&stopped, reply, note_critical);
    return stopped;
}

static const char *row_problem(const Ringkeep__AdminReply *reply, const Ringkeep__AdminRow *row)
{
    const char *problem = member_problem(row);
    if (problem != NULL) {
        return problem;
    }
    const enum state_service service = member_of(row).service;
    const bool reported = status_is_self(reply, row) && is_stopped(reply);
    const bool repeated =
        strcmp(status_row_text(row, "service"), status_row_text(row, "network")) == 0;
    if (service != STATE_SERVICE_ABSENT && service != STATE_SERVICE_OK && !reported && !repeated) {
        return status_row_text(row, "service");
    }
    return NULL;
}

unsigned status_problems(void *arg, const Ringkeep__AdminReply *reply, status_problem_cb found)
{
    const char *state = state_problem(reply);
    unsigned count = own_problems(arg, reply, found);
    if (state_scrub_of(status_text(reply, "scrub")) == STATE_SCRUB_DAMAGED) {
        count += report(arg, found, "scrubbing found damage in this member's store", "", true);
    }
    for (size_t i = 0; i < reply->n_rows; i++) {
        const Ringkeep__AdminRow *row = reply->rows[i];
        const char *problem = row_problem(reply, row);
        char line[STATUS_LINE];
        const bool reported = state != NULL && status_is_self(reply, row) &&
                              member_of(row).state != STATE_MEMBER_AUTHORIZED;
        if (problem != NULL && !reported) {
            (void)snprintf(line, sizeof(line), "%.64s %s", status_row_text(row, "name"), problem);
            count += report(arg, found, line, "",
                            status_row_is(row, "alive", "yes") && is_inconsistent(member_of(row)));
        }
        const char *network = status_row_text(row, "network");
        if (state_access_of(network) == STATE_ACCESS_OTHER) {
            (void)snprintf(line, sizeof(line), "%.64s %s", status_row_text(row, "name"), network);
            count += report(arg, found, line, "", false);
        }
        const char *restarting = status_row_text(row, "restarting");
        if (state_restarting_of(restarting) == STATE_RESTARTING_OTHER &&
            !status_is_self(reply, row)) {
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
    return status_row_is(row, "alive", "yes") && member_of(row).state == STATE_MEMBER_AUTHORIZED;
}

static bool can_serve(const Ringkeep__AdminReply *reply, const Ringkeep__AdminRow *row)
{
    return is_unsealed(row) && member_of(row).blocks != STATE_BLOCKS_USE &&
           member_of(row).service != STATE_SERVICE_STOPPED &&
           !(status_is_self(reply, row) && is_stopped(reply));
}

bool status_is_unconfirmed(const Ringkeep__AdminRow *row)
{
    return has_fault(row, SERVICE_BEHIND) || has_fault(row, SERVICE_LEADER);
}

static bool has_current_member(const Ringkeep__AdminReply *reply)
{
    for (size_t i = 0; i < reply->n_rows; i++) {
        if (can_serve(reply, reply->rows[i]) && !status_is_unconfirmed(reply->rows[i])) {
            return true;
        }
    }
    return false;
}

/* As for /ready, a member that is behind serves only while no other is current. */
bool status_serves(const Ringkeep__AdminReply *reply, const Ringkeep__AdminRow *row)
{
    return can_serve(reply, row) && !(has_fault(row, SERVICE_BEHIND) && has_current_member(reply));
}

struct quorum {
    unsigned serving, voters;
    unsigned working;               /* voters that can acknowledge a write */
    unsigned audit_full, accepting; /* unsealed members that refuse or accept changes */
    bool diverged;
};

/* A member states the tolerance, for which it also knows who reaches whom. */
static void take_tolerance(const Ringkeep__AdminReply *reply, struct quorum *q)
{
    for (size_t i = 0; i < reply->n_fields; i++) {
        const Ringkeep__AdminField *f = reply->fields[i];
        if (strcmp(f->name, "tolerance") == 0) {
            q->working = f->has_number ? q->voters / 2 + 1 + (unsigned)f->number : 0;
        }
    }
}

static struct quorum count_members(const Ringkeep__AdminReply *reply)
{
    struct quorum q = { 0 };
    for (size_t i = 0; i < reply->n_rows; i++) {
        const Ringkeep__AdminRow *row = reply->rows[i];
        const struct member m = member_of(row);
        const bool voter = m.votes != STATE_VOTES_NO;
        const bool works = status_row_is(row, "alive", "yes") &&
                           m.votes != STATE_VOTES_QUARANTINE && m.disk != STATE_DISK_FULL;
        if (status_serves(reply, row)) {
            q.serving++;
        }
        if (voter) {
            q.voters++;
        }
        if (is_unsealed(row)) {
            const bool full = is_blocked(m);
            if (full) {
                q.audit_full++;
            }
            if (!full) {
                q.accepting++;
            }
        }
        if (voter && works) {
            q.working++;
        }
        q.diverged = q.diverged || m.copy == STATE_COPY_NO_MAJORITY;
    }
    take_tolerance(reply, &q);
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

static enum state_health health_of(const struct quorum *q, bool healthy, bool writable)
{
    if (healthy) {
        return STATE_HEALTH_HEALTHY;
    }
    if (q->serving == 0) {
        return STATE_HEALTH_UNAVAILABLE;
    }
    if (writable) {
        return STATE_HEALTH_DEGRADED;
    }
    return STATE_HEALTH_CRITICAL;
}

enum state_health status_verdict(const Ringkeep__AdminReply *reply, char out[STATUS_LINE])
{
    char writes[64];
    const enum state_member state = own_state(reply);
    const char *problem = state_problem(reply), *label = status_text(reply, "label");
    const char *name = label;
    if (label[0] == '\0') {
        name = status_text(reply, "name");
    }
    const bool healthy = status_problems(NULL, reply, NULL) == 0;
    /* Report only this member if it has no member list, or was removed and has a stale one. */
    if (problem != NULL && (reply->n_rows == 0 || state == STATE_MEMBER_REMOVED)) {
        const bool is_new =
            state == STATE_MEMBER_UNINITIALISED || state == STATE_MEMBER_INITIALISED;
        enum state_health level = STATE_HEALTH_UNAVAILABLE;
        if (is_new) {
            level = STATE_HEALTH_NOT_SET_UP;
        }
        (void)snprintf(out, STATUS_LINE, "%.64s: %s, %s", status_text(reply, "name"),
                       state_health_text(level), problem);
        return level;
    }
    const struct quorum q = count_members(reply);
    const bool writable = describe_writes(&q, healthy, writes, sizeof(writes));
    const enum state_health level = health_of(&q, healthy, writable);
    const bool with_writes = q.serving > 0 || !writable;
    (void)snprintf(out, STATUS_LINE, "%.64s: %s, %u of %zu member%s serve%s%s%s", name,
                   state_health_text(level), q.serving, reply->n_rows,
                   reply->n_rows == 1 ? "" : "s", q.serving == 1 ? "s" : "",
                   with_writes ? "; " : "", with_writes ? writes : "");
    return level;
}
