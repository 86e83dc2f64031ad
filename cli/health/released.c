/* SPDX-License-Identifier: Apache-2.0 */
/* Judges a member of 1.0.0, which sends no verdict, so that `status --check` works during a rolling
 * upgrade. It reads only the fixed values of that release's fields, and passes sentences on as they
 * are. */
#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "cli/health/show.h"
#include "proto/health.h"
#include "proto/service.h"
#include "proto/status.h"

static const struct {
    const char *field, *sound; /* any other value is a fault */
    bool is_detail;
} faults[HEALTH_FAULTS] = {
    [HEALTH_TAMPER] = { "tamper", "none", true },
    [HEALTH_SELF_TEST] = { "self_test", "passed", false },
    [HEALTH_LISTENER] = { "client_door", "open", false },
    [HEALTH_TLS] = { "client_tls", "ok", true },
    [HEALTH_LOGINS] = { "client_logins", "ok", true },
    [HEALTH_RESTARTING] = { "restarting", "no", true },
    [HEALTH_RELOAD] = { "reload", "", true },
    [HEALTH_SCHEDULE] = { "backup_schedule", "on", true },
};
static const char *const notes[][2] = {
    { "last_backup", "Last backup:" }, { "backup_schedule", "Schedule:" },
    { "last_drill", "Last drill:" },   { "recovery_key", "Recovery key:" },
    { "smk", "Master key:" },
};

static const char *unless(const char *value, const char *sound)
{
    return strcmp(value, sound) == 0 ? "" : value;
}

static void read_member(const Ringkeep__AdminRow *row, const char *self, struct health_member *m)
{
    *m = (struct health_member){ .self = strcmp(status_row_text(row, "name"), self) == 0,
                                 .alive = !status_row_is(row, "alive", "no"),
                                 .state = state_member_of(status_row_text(row, "state")),
                                 .disk = state_disk_of(status_row_text(row, "disk")),
                                 .copy = state_copy_of(status_row_text(row, "copy")),
                                 .votes = state_votes_of(status_row_text(row, "votes")),
                                 .blocks = state_blocks_of(status_row_text(row, "audit_blocks")) };
    (void)snprintf(m->name, sizeof m->name, "%s", status_row_text(row, "name"));
    (void)snprintf(m->network, HEALTH_TEXT, "%s", unless(status_row_text(row, "network"), "ok"));
    (void)snprintf(m->restarting, HEALTH_TEXT, "%s",
                   unless(status_row_text(row, "restarting"), "no"));
    for (uint32_t fault = SERVICE_OK; fault <= SERVICE_SIGNATURES + 1; fault++) {
        if (strcmp(status_row_text(row, "service"), service_fault_text(fault)) == 0) {
            m->service = fault;
        }
    }
}

static void read_health(const Ringkeep__AdminReply *reply, struct health *h)
{
    (void)snprintf(h->name, sizeof h->name, "%s", status_text(reply, "name"));
    (void)snprintf(h->label, sizeof h->label, "%s", status_text(reply, "label"));
    h->state = state_member_of(status_text(reply, "state"));
    for (enum health_fault i = 0; i < HEALTH_SCRUB; i++) {
        const char *value = unless(status_text(reply, faults[i].field), faults[i].sound);
        h->fault[i] = value[0] != '\0';
        (void)snprintf(h->detail[i], HEALTH_TEXT, "%s", faults[i].is_detail ? value : "");
    }
    h->fault[HEALTH_SCRUB] = state_scrub_of(status_text(reply, "scrub")) == STATE_SCRUB_DAMAGED;
    for (size_t i = 0; i < reply->n_fields; i++) {
        if (strcmp(reply->fields[i]->name, "tolerance") == 0) {
            h->has_tolerance = true;
            h->tolerance =
                reply->fields[i]->has_number ? (int)(reply->fields[i]->number % LIMIT_MEMBERS) : -1;
        }
    }
    for (; h->count < reply->n_rows && h->count < LIMIT_MEMBERS; h->count++) {
        read_member(reply->rows[h->count], h->name, &h->member[h->count]);
    }
}

enum err released_report(const Ringkeep__AdminReply *reply, Ringkeep__Report **report)
{
    const struct finding step = { .id = "step", .severity = FINDING_TODO };
    struct health *h = calloc(1, sizeof *h);
    REQUIRE(h != NULL, ERR_NOMEM);
    read_health(reply, h);
    const enum err e = health_judge(h, report);
    free(h);
    TRY(e);
    for (size_t i = 0; i < sizeof notes / sizeof notes[0]; i++) {
        const char *text = status_text(reply, notes[i][0]);
        REQUIRE(text[0] == '\0' || report_add_note(report, notes[i][1], text), ERR_NOMEM);
    }
    for (size_t i = 0; i < reply->n_fields; i++) {
        const Ringkeep__AdminField *f = reply->fields[i];
        if (strcmp(f->name, "next") == 0 && f->text != NULL) {
            REQUIRE(finding_add(report, step, "%s", f->text) != NULL, ERR_NOMEM);
        }
    }
    return ERR_OK;
}
