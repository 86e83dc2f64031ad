/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the problems and the verdict of `status`. */
#include "proto/health.h"

#include <stdio.h>

#include "admin.pb-c.h"
#include "proto/service.h"
#include "proto/wire.h"

struct problem {
    const char *id, *sentence;
};

static const struct {
    const char *id, *sentence;
    enum { WARNS, ENDANGERS_DATA, STOPS_SERVICE } effect;
} faults[HEALTH_FAULTS] = {
    [HEALTH_TAMPER] = { "tampered", "tamper response keeps this member out of service",
                        STOPS_SERVICE },
    [HEALTH_SELF_TEST] = { "self-test-failed", "the core failed its self-test", STOPS_SERVICE },
    [HEALTH_LISTENER] = { "listener-closed", "the client listener is closed", STOPS_SERVICE },
    [HEALTH_TLS] = { "no-connections", "clients cannot connect", STOPS_SERVICE },
    [HEALTH_LOGINS] = { "no-logins", "clients cannot log in", STOPS_SERVICE },
    [HEALTH_RESTARTING] = { "restarting", "a process of this member keeps restarting", WARNS },
    [HEALTH_RELOAD] = { "reload-failed", "the last reload of the configuration did not succeed",
                        WARNS },
    [HEALTH_SCHEDULE] = { "schedule-failing", "the backup schedule does not work", WARNS },
    [HEALTH_SCRUB] = { "scrub-damage", "scrubbing found damage in this member's store",
                       ENDANGERS_DATA },
};

/* -- problems ------------------------------------------------------------------------------ */

/* Whether the row says "sealed" for a core that has failed or was erased, which no unseal helps. */
static bool lacks_core(const struct health_member *m)
{
    return m->state == STATE_MEMBER_SEALED && m->service == SERVICE_CORE;
}

static bool is_inconsistent(const struct health_member *m)
{
    return m->copy != STATE_COPY_ABSENT && m->copy != STATE_COPY_CONSISTENT;
}

static bool is_blocked(const struct health_member *m)
{
    return m->blocks != STATE_BLOCKS_ABSENT && m->blocks != STATE_BLOCKS_NOTHING;
}

/* The id is NULL if this member is unsealed. */
static struct problem state_problem(const struct health *h)
{
    static const struct problem problems[] = {
        [STATE_MEMBER_UNINITIALISED] = { "uninitialized", "this member is not initialized" },
        [STATE_MEMBER_INITIALISED] = { "no-cluster", "this member belongs to no cluster" },
        [STATE_MEMBER_REMOVED] = { "removed", "this member was removed from the cluster" },
        [STATE_MEMBER_SILENT] = { "core-silent", "this member's core does not answer" },
        [STATE_MEMBER_WITHOUT_SMK] = { "no-smk", "this member lacks the master key (SMK)" },
        [STATE_MEMBER_RESTORING] = { "restoring", "this member is restoring a backup" },
        [STATE_MEMBER_DAMAGED] = { "damaged", "this member's data is damaged" },
        [STATE_MEMBER_SEALED] = { "sealed", "this member is sealed" },
        [STATE_MEMBER_UNREACHED] = { "not-serving", "this member does not serve" },
        [STATE_MEMBER_OTHER] = { "not-serving", "this member does not serve" },
    };
    return problems[h->state];
}

/* Whether what this member knows only of itself shows that it serves nobody. */
static bool is_stopped(const struct health *h)
{
    bool stopped = state_problem(h).id != NULL;
    for (enum health_fault f = 0; f < HEALTH_FAULTS; f++) {
        stopped = stopped || (h->fault[f] && faults[f].effect == STOPS_SERVICE);
    }
    return stopped;
}

/* Returns only the first problem, since the rest of an unreachable member's state is unknown. */
static struct problem member_problem(const struct health *h, const struct health_member *m)
{
    const struct {
        bool applies;
        struct problem problem;
    } each[] = {
        { !m->alive, { "unreachable", "does not answer" } },
        { lacks_core(m), { "core-failed", service_fault_text(SERVICE_CORE) } },
        { m->state == STATE_MEMBER_SEALED, { "sealed", "is sealed" } },
        { m->state == STATE_MEMBER_DAMAGED, { "damaged", "has damaged data" } },
        { m->state != STATE_MEMBER_ABSENT && m->state != STATE_MEMBER_AUTHORIZED,
          { "not-serving", "does not serve" } },
        { m->disk == STATE_DISK_FULL, { "disk-full", "has a full disk" } },
        { m->disk != STATE_DISK_ABSENT && m->disk != STATE_DISK_ENOUGH,
          { "disk-low", "is low on disk space" } },
        { m->copy == STATE_COPY_DAMAGED || m->copy == STATE_COPY_WAITING,
          { "damaged", "has damaged data" } },
        { m->copy == STATE_COPY_NO_MAJORITY,
          { "in-doubt", "may have diverged: no majority agrees on the data" } },
        { is_inconsistent(m), { "diverged", "has diverged from the majority" } },
        { m->votes == STATE_VOTES_QUARANTINE,
          { "quarantined", "is in quarantine after a disk rollback" } },
        { m->blocks == STATE_BLOCKS_CHANGES,
          { "audit-full", "refuses changes: its audit log is full" } },
        { is_blocked(m), { "audit-full", "refuses key use and changes: its audit log is full" } },
        { m->service != SERVICE_OK && !(m->self && is_stopped(h)),
          { "service-fault", service_fault_text(m->service) } },
    };
    for (size_t i = 0; i < sizeof each / sizeof each[0]; i++) {
        if (each[i].applies) {
            return each[i].problem;
        }
    }
    return (struct problem){ NULL, NULL };
}

static struct finding about(const char *name, const char *id, bool critical, const char *detail)
{
    return (struct finding){ .id = id,
                             .severity = critical ? FINDING_CRITICAL : FINDING_WARNING,
                             .subject = name,
                             .detail = detail };
}

static enum err add_member_problems(const struct health *h,
                                    const struct health_member *m,
                                    Ringkeep__Report **to)
{
    const struct problem p = member_problem(h, m);
    const bool reported =
        state_problem(h).id != NULL && m->self && m->state != STATE_MEMBER_AUTHORIZED;
    if (p.id != NULL && !reported) {
        const struct finding f = about(m->name, p.id, m->alive && is_inconsistent(m), "");
        REQUIRE(finding_add(to, f, "%s %s", m->name, p.sentence) != NULL, ERR_NOMEM);
    }
    if (m->network[0] != '\0') {
        const struct finding f = about(m->name, "network-fault", false, "");
        REQUIRE(finding_add(to, f, "%s %s", m->name, m->network) != NULL, ERR_NOMEM);
    }
    if (m->restarting[0] != '\0' && !m->self) {
        const struct finding f = about(m->name, "restarting", false, m->restarting);
        REQUIRE(finding_add(to, f, "a process of %s keeps restarting", m->name) != NULL, ERR_NOMEM);
    }
    return ERR_OK;
}

static enum err add_problems(const struct health *h, Ringkeep__Report **to)
{
    const struct problem p = state_problem(h);
    if (p.id != NULL) {
        REQUIRE(finding_add(to, about(h->name, p.id, true, ""), "%s", p.sentence) != NULL,
                ERR_NOMEM);
    }
    for (enum health_fault i = 0; i < HEALTH_FAULTS; i++) {
        const struct finding f =
            about(h->name, faults[i].id, faults[i].effect != WARNS, h->detail[i]);
        REQUIRE(!h->fault[i] || finding_add(to, f, "%s", faults[i].sentence) != NULL, ERR_NOMEM);
    }
    for (unsigned i = 0; i < h->count; i++) {
        TRY(add_member_problems(h, &h->member[i], to));
    }
    return ERR_OK;
}

/* -- the members --------------------------------------------------------------------------- */

static bool is_unsealed(const struct health_member *m)
{
    return m->alive && m->state == STATE_MEMBER_AUTHORIZED;
}

static bool can_serve(const struct health *h, const struct health_member *m)
{
    return is_unsealed(m) && m->blocks != STATE_BLOCKS_USE && !service_fault_stops(m->service) &&
           !(m->self && is_stopped(h));
}

/* Whether no majority confirms the member's data (cluster_currency). */
static bool is_unconfirmed(const struct health_member *m)
{
    return m->service == SERVICE_BEHIND || m->service == SERVICE_LEADER;
}

/* As for /ready, a member that is behind serves only while no other is current. */
static bool serves(const struct health *h, const struct health_member *m)
{
    for (unsigned i = 0; i < h->count && m->service == SERVICE_BEHIND; i++) {
        if (can_serve(h, &h->member[i]) && !is_unconfirmed(&h->member[i])) {
            return false;
        }
    }
    return can_serve(h, m);
}

static const char *state_cell(const struct health *h, const struct health_member *m)
{
    if (serves(h, m)) {
        return is_unconfirmed(m) ? "no quorum" : "serving";
    }
    if (m->state == STATE_MEMBER_AUTHORIZED || lacks_core(m)) {
        return "not serving";
    }
    return state_member_text(m->state);
}

static const char *data_cell(const struct health_member *m)
{
    switch (m->alive ? m->copy : STATE_COPY_ABSENT) {
        case STATE_COPY_CONSISTENT: return is_unconfirmed(m) ? "may be stale" : "consistent";
        case STATE_COPY_WAITING:
        case STATE_COPY_DAMAGED: return "damaged";
        case STATE_COPY_DIFFERS:
        case STATE_COPY_NO_MAJORITY: return "diverged";
        case STATE_COPY_ABSENT:
        case STATE_COPY_OTHER: break;
    }
    return "unknown";
}

/* -- the verdict --------------------------------------------------------------------------- */

struct quorum {
    unsigned serving, voters;
    unsigned working;               /* voters that can acknowledge a write */
    unsigned audit_full, accepting; /* unsealed members that refuse or accept changes */
    bool diverged;
};

static struct quorum count_members(const struct health *h)
{
    struct quorum q = { 0 };
    for (const struct health_member *m = h->member; m < h->member + h->count; m++) {
        const bool voter = m->votes != STATE_VOTES_NO;
        q.serving += serves(h, m);
        q.voters += voter;
        q.working +=
            voter && m->alive && m->votes != STATE_VOTES_QUARANTINE && m->disk != STATE_DISK_FULL;
        q.audit_full += is_unsealed(m) && is_blocked(m);
        q.accepting += is_unsealed(m) && !is_blocked(m);
        q.diverged = q.diverged || m->copy == STATE_COPY_NO_MAJORITY;
    }
    if (h->has_tolerance) { /* which also depends on who reaches whom */
        q.working = h->tolerance >= 0 ? q.voters / 2 + 1 + (unsigned)h->tolerance : 0;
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

static enum state_health health_of(const struct quorum *q, bool healthy, bool writable)
{
    if (healthy) {
        return STATE_HEALTH_HEALTHY;
    }
    if (q->serving == 0) {
        return STATE_HEALTH_UNAVAILABLE;
    }
    return writable ? STATE_HEALTH_DEGRADED : STATE_HEALTH_CRITICAL;
}

/* For example "demo: DEGRADED, 2 of 3 members serve; one more failure stops writes". */
static enum state_health summarize(const struct health *h, bool healthy, char out[HEALTH_TEXT])
{
    char writes[64];
    const struct problem p = state_problem(h);
    /* Report only this member if it has no member list, or was removed and has a stale one. */
    if (p.id != NULL && (h->count == 0 || h->state == STATE_MEMBER_REMOVED)) {
        const bool is_new =
            h->state == STATE_MEMBER_UNINITIALISED || h->state == STATE_MEMBER_INITIALISED;
        const enum state_health level = is_new ? STATE_HEALTH_NOT_SET_UP : STATE_HEALTH_UNAVAILABLE;
        (void)snprintf(out, HEALTH_TEXT, "%s: %s, %s", h->name, state_health_text(level),
                       p.sentence);
        return level;
    }
    const struct quorum q = count_members(h);
    const bool writable = describe_writes(&q, healthy, writes, sizeof(writes));
    const enum state_health level = health_of(&q, healthy, writable);
    const bool with_writes = q.serving > 0 || !writable;
    (void)snprintf(out, HEALTH_TEXT, "%s: %s, %u of %u member%s serve%s%s%s",
                   h->label[0] != '\0' ? h->label : h->name, state_health_text(level), q.serving,
                   h->count, h->count == 1 ? "" : "s", q.serving == 1 ? "s" : "",
                   with_writes ? "; " : "", with_writes ? writes : "");
    return level;
}

enum err health_judge(const struct health *h, Ringkeep__Report **report)
{
    char summary[HEALTH_TEXT];
    const size_t before = *report == NULL ? 0 : (*report)->n_findings;
    TRY(add_problems(h, report));
    const bool healthy = *report == NULL || (*report)->n_findings == before;
    for (const struct health_member *m = h->member; m < h->member + h->count; m++) {
        Ringkeep__MemberVerdict v = RINGKEEP__MEMBER_VERDICT__INIT;
        v.serves = serves(h, m);
        v.lacks_core = lacks_core(m);
        v.state = wire_text(state_cell(h, m));
        v.data = wire_text(data_cell(m));
        REQUIRE(report_add_member(report, &v), ERR_NOMEM);
    }
    const enum state_health level = summarize(h, healthy, summary);
    REQUIRE(report_set_verdict(report, state_health_text(level), summary), ERR_NOMEM);
    return ERR_OK;
}
