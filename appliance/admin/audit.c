/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log at the admin door (docs/audit.md): how it stands, what is recorded, its exported
 * files in pieces, and what all members know of each other's logs. Loop thread. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "appliance/admin/audit.h"
#include "appliance/admin/handlers.h"
#include "appliance/admin/request.h"
#include "appliance/duty/export.h"
#include "base/syserr.h"
#include "keyring/store/query.h"
#include "proto/audit/audit.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "appliance/task/wire.h"

#define PIECE 65536u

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

/* -- files in pieces --------------------------------------------------------------------------------------- */

/* The file of this name, or without one the first; *next: the one behind it. */
static enum err find_file(const struct admin_request *r, const char *wanted, char *name, char *next, size_t size)
{
    char **names = NULL;
    size_t count = 0, at = 0;
    TRY(audit_export_list(r->a->settings->audit, &names, &count));
    while (at < count && wanted != NULL && strcmp(names[at], wanted) != 0) {
        at++;
    }
    const enum err e = at < count ? ERR_OK : ERR_NOTFOUND;
    (void)snprintf(name, size, "%s", at < count ? names[at] : "");
    (void)snprintf(next, size, "%s", at + 1 < count ? names[at + 1] : "");
    for (size_t i = 0; i < count; i++) {
        free(names[i]);
    }
    free(names);
    return e;
}

/* The newest file is being written: what has no seal yet comes later. */
static uint64_t whole_of(const struct admin_request *r, const char *path)
{
    const struct audit_export_facts *f = r->a->audit == NULL ? NULL : audit_export_facts(r->a->audit);
    return f != NULL && strcmp(f->file, path) == 0 ? f->whole : UINT64_MAX;
}

/* <file> and <offset> as the answer before gave them. */
void admin_audit_read(struct admin_request *r)
{
    static uint8_t piece[PIECE];
    char name[256], next[256], path[SETTINGS_PATH + 260];
    const char *offset = admin_argument(r, "offset");
    const uint64_t at = offset == NULL ? 0 : strtoull(offset, NULL, 10);
    const enum err e = find_file(r, admin_argument(r, "file"), name, next, sizeof name);
    if (e != ERR_OK) {
        admin_fail(r, e, "there is no such file of the audit log here");
        return;
    }
    (void)snprintf(path, sizeof path, "%s/%s", r->a->settings->audit, name);
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    const uint64_t there = whole_of(r, path);
    const size_t most = there <= at ? 0 : there - at < sizeof piece ? (size_t)(there - at) : sizeof piece;
    const ssize_t size = fd < 0 ? -1 : pread(fd, piece, most, (off_t)at);
    if (fd >= 0) {
        (void)close(fd);
    }
    if (size < 0) {
        admin_fail(r, syserr("read %s", path), NULL);
        return;
    }
    admin_text(r, "file", size > 0 ? name : next);
    admin_number(r, "offset", size > 0 ? at + (uint64_t)size : 0);
    admin_data(r, "text", bytes_of(piece, (size_t)size));
    admin_done(r);
}

/* -- heads ------------------------------------------------------------------------------------------------------ */

static void put_seal(struct admin_request *r, ProtobufCBinaryData line, const char *state)
{
    struct audit_seal s;
    if (audit_seal_read(wire_bytes(line), &s) == ERR_OK) {
        admin_hex(r, "log", bytes_of(s.log, ID_SIZE));
        admin_text(r, "state", state);
        admin_number(r, "count", s.count);
        admin_hex(r, "root", bytes_of(s.root, AUDIT_HASH));
        admin_text(r, "sealed", s.time);
    }
}

static void put_head(struct admin_request *r,
                     const struct blob_roster_row *core,
                     const Ringkeep__MemberRow *m,
                     bool ended)
{
    admin_row_begin(r);
    admin_text(r, "member", m == NULL ? "(removed)" : m->name);
    admin_hex(r, "core", bytes_of(core->member_id, ID_SIZE));
    admin_hex(r, "identity", bytes_of(core->id_pub, sizeof core->id_pub));
    if (m != NULL && (ended ? m->has_audit_ended : m->has_audit_seal)) {
        put_seal(r, ended ? m->audit_ended : m->audit_seal, ended ? "ended" : "goes on");
    }
    admin_row_end(r);
}

/* Also of members that were removed: somebody may have their logs. */
static void show_heads(struct admin_request *r)
{
    static const uint8_t mark[8] = { 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff }; /* no member */
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    struct blob_roster_header header;
    if (!admin_view(r, &view, &cluster)) {
        return;
    }
    const struct bytes roster = wire_bytes(cluster->roster);
    if (blob_roster_parse(roster, &header) != ERR_OK) {
        admin_fail(r, ERR_CORRUPT, NULL);
        return;
    }
    for (unsigned i = 0; i < header.count; i++) {
        ROW_SCOPED Ringkeep__MemberRow *m = NULL;
        struct blob_roster_row core;
        blob_roster_row(roster, i, &core);
        const enum err e = query_member(view, core.member_id, &m);
        if (memcmp(core.member_id, mark, sizeof mark) != 0) {
            put_head(r, &core, e == ERR_OK ? m : NULL, false);
        }
        if (e == ERR_OK && m->has_audit_ended) {
            put_head(r, &core, m, true);
        }
    }
    admin_done(r);
}

void admin_audit_heads(struct admin_request *r)
{
    admin_look(r, show_heads);
}
