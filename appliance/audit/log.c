/* SPDX-License-Identifier: Apache-2.0 */
/* Administrative commands that report the audit log's status, rotate it and add notes to it
 * (docs/operations/audit.md). Loop thread. */
#include <stdio.h>

#include "appliance/audit/log.h"
#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "appliance/audit/export/export.h"
#include "appliance/audit/export/space.h"
#include "appliance/command/step.h"
#include "proto/audit/audit.h"

/* -- status -- */

static void put_core(struct admin_request *r, const struct audit_status *s)
{
    char classes[AUDIT_CHOICE_TEXT];
    audit_choice_text(s->choice, classes);
    admin_text(r, "classes", classes);
    admin_number(r, "records", s->records);
    admin_hex(r, "log", bytes_of(s->log, ID_SIZE));
    admin_number(r, "kept_bytes", s->to - s->from);
    admin_number(r, "room_bytes", s->size);
    admin_number(r, "full_percent", audit_export_percent(s));
    admin_number(r, "lost", s->lost);
    admin_text(r, "cluster_auditor", (s->choice & AUDIT_CLUSTER_AUDITOR) != 0 ? "yes" : "no");
    admin_text(r, "encryption", audit_key_mark(s->key_id) != 0 ? "on" : "off");
    if (audit_key_mark(s->key_id) != 0) {
        admin_hex(r, "key_id", bytes_of(s->key_id, AUDIT_KEY_ID));
    }
}

static void put_space(struct admin_request *r, const struct audit_export_status *f)
{
    char text[320] = "off";
    if (f->space_left != EXPORT_UNKNOWN) {
        admin_number(r, "space_left_bytes", f->space_left);
    }
    if (f->days_left != EXPORT_UNKNOWN) {
        admin_number(r, "space_left_days", f->days_left);
    }
    if (f->obstacle[0] != '\0') {
        (void)snprintf(text, sizeof text, "waits: %s", f->obstacle);
    } else if (r->a->settings->audit_keep_days != 0) {
        (void)snprintf(text, sizeof text, "deletes archived files after %llu days",
                       (unsigned long long)r->a->settings->audit_keep_days);
    }
    admin_text(r, "retention", text);
}

static void on_status(struct admin_request *r, const struct core_reply *core)
{
    const struct audit_export_status *f = audit_export_status(r->a->audit);
    struct audit_status s;
    const enum err e = audit_status_decode(core->section[CORE_OUT(AUDIT_STATUS, status)], &s);
    if (e != ERR_OK) {
        admin_fail(r, e, NULL);
        return;
    }
    put_core(r, &s);
    admin_text(r, "file", f->file);
    put_space(r, f);
    if (f->interrupted[0] != '\0') {
        admin_text(r, "interrupted", f->interrupted);
    }
    admin_text(r, "export",
               f->problem == ERR_OK
                   ? "goes on"
                   : "STOPS: the file cannot be written, or its disk is nearly full");
    admin_done(r);
}

/* Asks the core, because the export's copy of its status is up to a round old. */
void admin_audit_status(struct admin_request *r)
{
    const struct core_request q = { .command = CORE_AUDIT_STATUS };
    if (r->a->audit == NULL || !audit_export_status(r->a->audit)->known) {
        admin_fail(r, ERR_BUSY,
                   "the core has not reported its audit log status yet: try again in a second");
        return;
    }
    admin_core(r, &q, "reading the audit log's status", on_status);
}

void admin_audit_put(struct admin_request *r)
{
    const struct audit_export_status *f = NULL;
    if (r->a->audit != NULL) {
        f = audit_export_status(r->a->audit);
    }
    if (f != NULL && f->known) {
        admin_number(r, "audit_log_percent", f->percent);
    }
}

/* The rate is unknown after a restart, so little space is a reason to warn, too. */
static void put_next_space(struct admin_request *r, const struct audit_export_status *f)
{
    char when[96] = "has run out, so their export has stopped";
    if (f->days_left >= AUDIT_EXPORT_WARN_DAYS && f->space_left >= r->a->settings->disk_floor) {
        return;
    }
    if (f->space_left > 0 && f->days_left < AUDIT_EXPORT_WARN_DAYS) {
        (void)snprintf(when, sizeof when, "runs out within %llu day%s at the current rate",
                       (unsigned long long)f->days_left + 1, f->days_left == 0 ? "" : "s");
    } else if (f->space_left > 0) {
        (void)snprintf(when, sizeof when, "is down to %llu MiB",
                       (unsigned long long)f->space_left >> 20);
    }
    admin_step(r, TODO("free-audit-space", NULL, NULL),
               "the space for audit files %s: enlarge the disk, or archive and remove the "
               "oldest files in %.200s; [audit] keep_days removes archived ones automatically",
               when, r->a->settings->audit);
}

static void put_next_retention(struct admin_request *r, const struct audit_export_status *f)
{
    if (f->obstacle[0] != '\0') {
        admin_step(r, TODO("audit-retention", NULL, NULL), "audit retention waits: %s",
                   f->obstacle);
    }
}

void admin_audit_put_next(struct admin_request *r)
{
    const struct audit_export_status *f = NULL;
    if (r->a->audit != NULL) {
        f = audit_export_status(r->a->audit);
    }
    if (f != NULL && f->known && f->percent >= AUDIT_EXPORT_WARN) {
        const bool held = (f->core.choice & AUDIT_HOLD) != 0 && f->problem == ERR_OK;
        admin_step(r, TODO("free-audit-log", NULL, held ? RINGKEEP("audit", "rotate") : NULL),
                   "the core's audit log is %u%% full, and a full log blocks operations (HSM "
                   "policy 59, audit_full): %s",
                   f->percent,
                   held ? "the Auditor is holding it; to release it, "
                        : "it cannot be exported; free space in the audit directory");
    } else if (f != NULL && f->known && f->problem != ERR_OK && f->space_left > 0) {
        admin_step(r, TODO("export-audit-log", NULL, RINGKEEP("audit", "status")),
                   "the audit log is not being exported; for the cause, ");
    }
    if (f != NULL && f->known) {
        put_next_space(r, f);
        put_next_retention(r, f);
    }
    if (f != NULL && f->known && f->core.lost > 0) {
        admin_step(r, TODO("audit-records-lost", NULL, NULL),
                   "%llu audit records were lost because the log was full",
                   (unsigned long long)f->core.lost);
    }
    admin_audit_put_encryption(r);
}

/* -- rotation -- */

static void on_released(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_text(r, "file", "the next file starts within a second");
    admin_done(r);
}

/* Starts a new export file, and lets the core discard exported records that the Auditor holds. */
static void rotate(struct admin_request *r)
{
    if (r->a->audit == NULL || !audit_export_status(r->a->audit)->known) {
        admin_fail(r, ERR_BUSY,
                   "the core has not reported its audit log status yet: try again in a second");
        return;
    }
    const struct core_request q = { .command = CORE_AUDIT_RELEASE,
                                    .handle = r->handle,
                                    .number = audit_export_status(r->a->audit)->position };
    audit_export_rotate(r->a->audit);
    admin_core(r, &q, "releasing the exported records", on_released);
}

void admin_audit_rotate(struct admin_request *r)
{
    admin_login(r, "auditor", ROLE_AUDITOR, rotate);
}

/* -- notes -------------------------------------------------------------------------------- */

void admin_audit_note(struct admin_request *r)
{
    const char *text = admin_argument(r, "text");
    struct bytes note = bytes_of(NULL, 0);
    if (text != NULL) {
        note = bytes_of_text(text);
    }
    if (note.size == 0 || note.size > LIMIT_AUDIT_TEXT) {
        admin_fail(r, ERR_DATA_LENGTH, "a note must have 1 to 256 bytes");
        return;
    }
    const struct core_request q = { .command = CORE_AUDIT_NOTE, .section = { note } };
    admin_core(r, &q, "recording the note", admin_done_after_core);
}
