/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log at the admin door (docs/audit.md): how it stands and what is recorded.
 * Loop thread. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/admin/audit.h"
#include "appliance/admin/handlers.h"
#include "appliance/admin/request.h"
#include "appliance/duty/export.h"
#include "proto/audit/audit.h"

/* -- how it stands -------------------------------------------------------------------------- */

static void put_core(struct admin_request *r, const struct audit_export_facts *f)
{
    char classes[AUDIT_CHOICE_TEXT];
    audit_choice_text(f->core.choice, classes);
    admin_text(r, "classes", classes);
    admin_number(r, "records", f->core.records);
    admin_hex(r, "log", bytes_of(f->core.log, ID_SIZE));
    admin_number(r, "kept_bytes", f->core.to - f->core.from);
    admin_number(r, "room_bytes", f->core.size);
    admin_number(r, "full_percent", f->percent);
    admin_number(r, "lost", f->core.lost);
}

void admin_audit_status(struct admin_request *r)
{
    const struct audit_export_facts *f = r->a->audit == NULL ? NULL : audit_export_facts(r->a->audit);
    if (f == NULL || !f->known) {
        admin_fail(r, ERR_BUSY, "the core has not said yet how its audit log stands: ask again in a second");
        return;
    }
    put_core(r, f);
    admin_text(r, "file", f->file);
    admin_text(r, "export", f->trouble == ERR_OK ? "goes on" : "STOPS: the file cannot be written, or its disk is nearly full");
    admin_done(r);
}

void admin_audit_put(struct admin_request *r)
{
    const struct audit_export_facts *f = r->a->audit == NULL ? NULL : audit_export_facts(r->a->audit);
    if (f != NULL && f->known) {
        admin_number(r, "audit_log_percent", f->percent);
    }
}

void admin_audit_put_next(struct admin_request *r)
{
    const struct audit_export_facts *f = r->a->audit == NULL ? NULL : audit_export_facts(r->a->audit);
    char text[256];
    if (f != NULL && f->known && f->percent >= AUDIT_EXPORT_WARN) {
        (void)snprintf(text, sizeof text, "the core's audit log is %u %% full, since its files are not written: make room where they lie; full, it stops what HSM policy 59 says", f->percent);
        admin_text(r, "next", text);
    }
}

/* -- what is recorded ---------------------------------------------------------------------------- */

static void on_chosen(struct admin_request *r, const struct core_reply *core)
{
    char classes[AUDIT_CHOICE_TEXT];
    (void)core;
    audit_choice_text(*(const unsigned *)r->state, classes);
    admin_text(r, "classes", classes[0] == '\0' ? "none" : classes);
    admin_done(r);
}

static void choose(struct admin_request *r)
{
    const char *text = admin_argument(r, "classes");
    char bad[LIMIT_NAME] = "", words[AUDIT_CHOICE_TEXT], advice[AUDIT_CHOICE_TEXT + 128];
    unsigned *choice = admin_state(r, sizeof *choice, NULL);
    if (choice == NULL) {
        return;
    }
    if (text == NULL || audit_choice_read(text, choice, bad) != ERR_OK) {
        audit_choice_text(AUDIT_CHOICES, words);
        (void)snprintf(advice, sizeof advice, "'%s' is no class: give some of %s, or all, or none", bad, words);
        admin_fail(r, ERR_USAGE, advice);
        return;
    }
    const struct core_request q = { .verb = CORE_AUDIT_CHOOSE, .handle = r->handle, .number = *choice };
    admin_core(r, &q, "choosing classes", on_chosen);
}

void admin_audit_classes(struct admin_request *r)
{
    admin_login(r, "auditor", ROLE_AUDITOR, choose);
}

/* -- another file ---------------------------------------------------------------------------------- */

static void on_released(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_text(r, "file", "the next one begins within a second");
    admin_done(r);
}

/* Where the Auditor holds the log, this lets go of what the files have. */
static void rotate(struct admin_request *r)
{
    if (r->a->audit == NULL || !audit_export_facts(r->a->audit)->known) {
        admin_fail(r, ERR_BUSY, "the core has not said yet how its audit log stands: ask again in a second");
        return;
    }
    const struct core_request q = { .verb = CORE_AUDIT_RELEASE,
                                    .handle = r->handle,
                                    .number = audit_export_facts(r->a->audit)->position };
    audit_export_rotate(r->a->audit);
    admin_core(r, &q, "releasing what was exported", on_released);
}

void admin_audit_rotate(struct admin_request *r)
{
    admin_login(r, "auditor", ROLE_AUDITOR, rotate);
}

/* -- notes ---------------------------------------------------------------------------------------------- */

static void on_noted(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_done(r);
}

void admin_audit_note(struct admin_request *r)
{
    const char *text = admin_argument(r, "text");
    const struct bytes note = text == NULL ? bytes_of(NULL, 0) : bytes_of_text(text);
    if (note.size == 0 || note.size > LIMIT_AUDIT_TEXT) {
        admin_fail(r, ERR_DATA_LENGTH, "a note has 1 to 256 bytes");
        return;
    }
    const struct core_request q = { .verb = CORE_AUDIT_NOTE, .section = { note } };
    admin_core(r, &q, "the note", on_noted);
}
