/* SPDX-License-Identifier: Apache-2.0 */
/* Exports the core's audit log to files. Each round reads the log's status and new records, writes
 * and syncs them on a pool thread, and then lets the core release them. */
#include "appliance/audit/export/export.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/audit/export/files.h"
#include "appliance/audit/export/retention.h"
#include "appliance/audit/export/space.h"
#include "appliance/task/core_port.h"
#include "appliance/task/task.h"
#include "base/core_damage.h"
#include "base/log.h"
#include "base/repair.h"
#include "base/stall.h"
#include "base/syserr.h"

#define BATCH_SIZE ((size_t)1024 * 1024) /* bytes collected before each write and sync */

struct audit_export {
    struct appliance *a;
    struct task task;
    struct audit_export_status snapshot;
    struct export_file file;
    uint8_t log[ID_SIZE]; /* id of the core's log when the file was chosen */
    bool diverged;        /* the last file that was resumed is not a copy of the core's log */
    bool report;          /* the next AUDIT_MARK must record an interruption */
    uint64_t next_at;     /* log offset of the next file, or 0 if undecided */
    unsigned repairs;     /* the core's repairs that are noted, but not yet confirmed to it */
    struct export_growth growth;
    struct export_retention *retention;
    bool busy, closing, rotate, started;
    struct buf text;
    uv_work_t work;
    enum err written;
    int write_errno;
};

/* -- files ------------------------------------------------------------------------------------- */

static enum err begin_file(struct audit_export *x, uint64_t at)
{
    x->started = false; /* stays false if the file cannot be created */
    TRY(export_file_create(&x->file, x->a->settings->audit, at, clock_wall_s(x->a->clock)));
    (void)snprintf(x->snapshot.file, sizeof x->snapshot.file, "%s", x->file.path);
    x->snapshot.position = at;
    x->snapshot.sealed_size = 0;
    x->next_at = 0;
    x->started = true;
    return ERR_OK;
}

/* Reports a lost export file. The core cannot export the records that it has released again. */
static void note_interruption(struct audit_export *x, const char *cause)
{
    struct audit_export_status *f = &x->snapshot;
    char now[24];
    audit_time_text(clock_wall_s(x->a->clock), now);
    (void)snprintf(f->interrupted, sizeof f->interrupted,
                   "%s: %s; records that the core had released exist only in copies of it", now,
                   cause);
    log_warn("audit export to %s: %s", x->a->settings->audit, cause);
    repair_note(REPAIR_AUDIT_LOG, "audit export: %s", cause);
    x->report = true;
}

/* Starts a file at log offset `at`. If that is mid-log, also requests a rotation, so that the
 * following file starts at a seal and can be verified on its own. */
static enum err begin_after_gap(struct audit_export *x, uint64_t at)
{
    x->rotate = x->rotate || at > 0;
    return begin_file(x, at);
}

static enum err replace_file(struct audit_export *x)
{
    char cause[160];
    (void)snprintf(cause, sizeof cause, "%.64s was moved, deleted or changed while in use",
                   strrchr(x->file.path, '/') + 1);
    note_interruption(x, cause);
    export_file_close(&x->file);
    /* If the Auditor holds the log, the core still has records of that file. Export them again. */
    const uint64_t from = x->snapshot.core.from;
    return begin_after_gap(x, from > x->file.begins ? from : x->file.begins);
}

/* Resumes the file that reaches furthest into the core's log, or starts a new one. Records that the
 * file already has are compared before the core releases them. */
static enum err start(struct audit_export *x)
{
    const struct audit_status *core = &x->snapshot.core;
    const bool first = x->snapshot.file[0] == '\0';
    export_file_close(&x->file);
    memcpy(x->log, core->log, ID_SIZE);
    if (x->diverged || export_file_resume(&x->file, x->a->settings->audit, core) != ERR_OK) {
        TRY(begin_after_gap(x, core->from));
        if (first && !x->diverged && core->from > 0) {
            note_interruption(x, "the previous file is missing, or does not match the core's log");
        }
        x->diverged = false;
        return ERR_OK;
    }
    (void)snprintf(x->snapshot.file, sizeof x->snapshot.file, "%s", x->file.path);
    if (core->from > x->file.begins) {
        x->snapshot.position = core->from;
    } else {
        x->snapshot.position = x->file.begins;
    }
    x->snapshot.sealed_size = x->snapshot.position - x->file.begins;
    x->next_at = 0;
    x->started = true;
    return ERR_OK;
}

/* Each round makes sure that it writes to a file that is still there and fits the core's log. */
static enum err check_file(struct audit_export *x)
{
    const struct audit_export_status *f = &x->snapshot;
    const bool in_range = f->position >= f->core.from && f->position <= f->core.to;
    if (x->started && in_range && !export_file_is_intact(&x->file)) {
        return replace_file(x);
    }
    if (x->started && in_range && memcmp(x->log, f->core.log, ID_SIZE) == 0) {
        return ERR_OK;
    }
    return start(x);
}

/* -- a round ------------------------------------------------------------------------------ */

static void next_chunk(struct audit_export *x);

static void end_round(struct audit_export *x, enum err e)
{
    if (e != ERR_OK && e != x->snapshot.problem) {
        log_error("cannot export the audit log to %s: %s", x->a->settings->audit, syserr_text(e));
    }
    x->snapshot.problem = e;
    x->busy = false;
    buf_clear(&x->text);
    if (x->closing) {
        audit_export_close(x);
    }
}

static bool call_core(struct audit_export *x, unsigned command, uint64_t number, core_reply_cb cb)
{
    const struct core_request q = { .command = command, .number = number };
    task_extend(&x->task, LIMIT_REQUEST_MS);
    return !x->closing && task_ask(&x->task, &q, cb, x) == ERR_OK;
}

/* Returns the log offset at which writing to the current file stops in this round. */
static uint64_t end_of(const struct audit_export *x)
{
    if (x->next_at != 0) {
        return x->next_at;
    }
    return x->snapshot.core.to;
}

/* The Raft log and the store have priority over the export. */
static enum err check_space(struct audit_export *x)
{
    x->snapshot.space_left = export_space_left(x->a->settings);
    REQUIRE(x->snapshot.space_left > 0,
            syserr_code(ENOSPC, "leave the space that [raft] disk_floor reserves"));
    return ERR_OK;
}

static void on_released(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_export *x = arg;
    (void)e; /* the Auditor may hold the log; otherwise a later release covers these records */
    (void)reply;
    const bool ends = x->next_at != 0 && x->snapshot.position == x->next_at;
    if (x->snapshot.position >= end_of(x)) {
        x->snapshot.sealed_size = x->snapshot.position - x->file.begins;
    }
    enum err begun = ERR_OK;
    if (ends) {
        begun = begin_file(x, x->next_at);
    }
    if (begun == ERR_OK && x->snapshot.position < end_of(x)) {
        begun = check_space(x);
    }
    if (begun != ERR_OK || x->closing || x->snapshot.position >= end_of(x)) {
        end_round(x, begun);
    } else {
        next_chunk(x);
    }
}

static void write_text(uv_work_t *work)
{
    struct audit_export *x = work->data;
    stall_begin(STALL_AUDIT);
    x->written = export_file_write(&x->file, x->snapshot.position, buf_bytes(&x->text));
    x->write_errno = errno;
    stall_end(STALL_AUDIT);
}

static void on_written(uv_work_t *work, int status)
{
    struct audit_export *x = work->data;
    if (status == 0 && x->written == ERR_NOTFOUND) {
        end_round(x, ERR_OK); /* nothing is released; the next round replaces the file */
        return;
    }
    if (status == 0 && x->written == ERR_CORRUPT) {
        note_interruption(x, "the previous file does not match the core's log");
        x->diverged = true;
    }
    if (status != 0 || x->written != ERR_OK) {
        x->started = false; /* check the existing file again */
        const int code = status != 0 ? status : x->write_errno;
        end_round(x, x->diverged ? ERR_OK : syserr_code(code, "write %s", x->snapshot.file));
        return;
    }
    x->snapshot.position += x->text.size;
    buf_clear(&x->text);
    if (!call_core(x, CORE_AUDIT_RELEASE, x->snapshot.position, on_released)) {
        end_round(x, ERR_OK);
    }
}

static void on_chunk(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_export *x = arg;
    if (e == ERR_OK) {
        const uint64_t left = end_of(x) - x->snapshot.position - x->text.size;
        struct bytes chunk = reply->section[CORE_OUT(AUDIT_READ, text)];
        if (chunk.size >= left) {
            chunk.size = (size_t)left;
        }
        if (chunk.size == 0) {
            e = ERR_PROTOCOL;
        } else {
            e = buf_append(&x->text, chunk, 2 * BATCH_SIZE);
        }
    }
    if (e != ERR_OK || x->closing) {
        x->started = x->started && e != ERR_NOTFOUND;
        end_round(x, e == ERR_NOTFOUND ? ERR_OK : e);
        return;
    }
    next_chunk(x);
}

static void next_chunk(struct audit_export *x)
{
    const uint64_t at = x->snapshot.position + x->text.size;
    if (at < end_of(x) && x->text.size < BATCH_SIZE) {
        if (!call_core(x, CORE_AUDIT_READ, at, on_chunk)) {
            end_round(x, ERR_OK);
        }
        return;
    }
    x->work.data = x;
    if (uv_queue_work(x->a->loop, &x->work, write_text, on_written) != 0) {
        end_round(x, ERR_NOMEM);
    }
}

static void on_marked(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_export *x = arg;
    if (e == ERR_OK) {
        x->next_at = reply->number;
        x->rotate = x->report = false;
    }
    if (x->next_at == x->snapshot.position && x->next_at != 0) {
        e = begin_file(x, x->next_at);
    }
    if (x->snapshot.position < end_of(x) && !x->closing && e != ERR_IO) {
        next_chunk(x);
    } else {
        end_round(x, e == ERR_AUDIT_FULL ? ERR_OK : e);
    }
}

static bool is_due(const struct audit_export *x)
{
    const struct settings *s = x->a->settings;
    const uint64_t size = x->snapshot.position - x->file.begins;
    return x->next_at == 0 && (x->rotate || x->report || size >= s->audit_rotate_size ||
                               (size > 0 && clock_wall_s(x->a->clock) - x->file.began_s >=
                                                s->audit_rotate_hours * 3600));
}

/* A core keeps reporting a repair until the next request confirms it. */
static void note_repairs(struct audit_export *x, unsigned repairs)
{
    if (core_state_repair_text(repairs) != NULL) {
        repair_note(REPAIR_CORE_STATE, "%s", core_state_repair_text(repairs));
    }
    if (core_audit_repair_text(repairs) != NULL) {
        repair_note(REPAIR_AUDIT_LOG, "%s", core_audit_repair_text(repairs));
    }
    x->repairs = repairs;
}

/* Logs a warning when the core's log usage rises past the warning or the alarm threshold. */
static void warn(struct audit_export *x, unsigned before)
{
    const unsigned now = x->snapshot.percent;
    if ((before < AUDIT_EXPORT_WARN && now >= AUDIT_EXPORT_WARN) ||
        (before < AUDIT_EXPORT_ALARM && now >= AUDIT_EXPORT_ALARM)) {
        log_warn("the core's audit log is %u %% full: check the free space in %s", now,
                 x->a->settings->audit);
    }
}

static void on_status(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_export *x = arg;
    struct audit_export_status *f = &x->snapshot;
    if (e == ERR_OK) {
        e = audit_status_decode(reply->section[CORE_OUT(AUDIT_STATUS, status)], &f->core);
    }
    f->known = e == ERR_OK;
    if (e != ERR_OK || x->closing) {
        end_round(x, ERR_OK); /* an unresponsive core is reported elsewhere */
        return;
    }
    note_repairs(x, (unsigned)reply->number);
    const unsigned before = f->percent;
    f->percent = audit_export_percent(&f->core);
    warn(x, before);
    core_port_set_audit_classes(x->a->port, f->core.choice | audit_key_mark(f->core.key_id));
    core_port_set_audit_blocks(x->a->port, f->core.blocks);
    e = check_file(x);
    if (e == ERR_OK) {
        e = check_space(x);
    }
    f->days_left =
        export_days_left(&x->growth, clock_mono_ms(x->a->clock) / 1000, f->core.to, f->space_left);
    export_retention_round(x->retention, f->file);
    if (e != ERR_OK) {
        end_round(x, e);
    } else if (is_due(x) && call_core(x, CORE_AUDIT_MARK, x->report ? 1 : 0, on_marked)) {
        return;
    } else if (f->position < end_of(x)) {
        next_chunk(x);
    } else {
        end_round(x, ERR_OK);
    }
}

void audit_export_round(struct audit_export *x)
{
    if (!x->busy && !x->closing) {
        x->busy = call_core(x, CORE_AUDIT_STATUS, x->repairs, on_status);
    }
}

void audit_export_rotate(struct audit_export *x)
{
    x->rotate = true;
}

const struct audit_export_status *audit_export_status(const struct audit_export *x)
{
    return &x->snapshot;
}

/* -- opening and closing -- */

enum err audit_export_open(struct appliance *a, struct audit_export **out)
{
    struct audit_export *x = calloc(1, sizeof *x);
    if (x == NULL) {
        return ERR_NOMEM;
    }
    if (export_retention_open(a, &x->retention) != ERR_OK) {
        free(x);
        return ERR_NOMEM;
    }
    x->snapshot.obstacle = export_retention_obstacle(x->retention);
    x->snapshot.space_left = x->snapshot.days_left = EXPORT_UNKNOWN;
    x->a = a;
    x->file.fd = -1;
    task_begin(&x->task, a, LIMIT_REQUEST_MS, x);
    *out = x;
    return ERR_OK;
}

void audit_export_close(struct audit_export *x)
{
    if (x == NULL) {
        return;
    }
    x->closing = true;
    if (!x->busy) {
        export_file_close(&x->file);
        export_retention_close(x->retention);
        buf_drop(&x->text);
        free(x);
    }
}
