/* SPDX-License-Identifier: Apache-2.0 */
/* Manages the current backup or restore job, the results of earlier jobs, and the threads that do
 * their file I/O. */
#include "appliance/command/request.h"
#include "appliance/backup/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "base/file.h"
#include "base/log.h"
#include "base/random.h"

#define NICE 10       /* a tenth of the weight of the threads that serve clients */
#define RESCAN_S 600u /* interval between scans of the directory */
#define HOUR_S 3600u
#define POLL_MS 1000u
#define JOBS 4u       /* queue length of the job thread */
#define FILE_JOBS 64u /* queued for the directory thread */

enum err backup_job_begin(struct backups *b, const char *what)
{
    if (backup_job_waits(b)) {
        return ERR_BUSY;
    }
    uint8_t id[BACKUP_JOB_ID / 2];
    random_fill(b->a->random, id, sizeof id);
    (void)hex_from(bytes_of(id, sizeof id), b->job_id);
    b->busy = true;
    b->what = what;
    b->error = ERR_OK;
    b->text[0] = b->name[0] = '\0';
    atomic_store(&b->done, 0);
    atomic_store(&b->total, 0);
    return ERR_OK;
}

static void copy_job(const struct backups *b, struct backup_job *out)
{
    *out = (struct backup_job){ .what = b->what,
                                .busy = b->busy,
                                .error = b->error,
                                .done = atomic_load(&b->done),
                                .total = atomic_load(&b->total) };
    (void)snprintf(out->id, sizeof out->id, "%s", b->job_id);
    (void)snprintf(out->text, sizeof out->text, "%s", b->text);
    (void)snprintf(out->name, sizeof out->name, "%s", b->name);
}

bool backup_job_find(const struct backups *b, const char *id, struct backup_job *out)
{
    if (id == NULL || (id[0] != '\0' && strcmp(id, b->job_id) == 0)) {
        copy_job(b, out);
        return true;
    }
    for (size_t i = 0; i < LIMIT_BACKUP_JOBS && i < b->ended_count; i++) {
        if (strcmp(id, b->ended[i].id) == 0) {
            *out = b->ended[i];
            return true;
        }
    }
    return false;
}

void backup_job_record(struct admin_request *r)
{
    struct backups *b = r->a->backups; /* NULL during shutdown */
    if (b != NULL && b->busy && b->record == NULL) {
        b->record = command_record_start_job(r);
    }
}

void backup_job_end(struct backups *b, enum err e, const char *text)
{
    b->busy = false;
    b->error = e;
    (void)snprintf(b->text, sizeof b->text, "%s", text != NULL ? text : err_text(e));
    if (backup_is_name(b->name)) {
        b->made_s = b->known.last_s;
    }
    copy_job(b, &b->ended[b->ended_count++ % LIMIT_BACKUP_JOBS]);
    log_security("backup", "local", b->what, err_name(e));
    command_record_end_job(b->record, e);
    b->record = NULL;
    if (e != ERR_OK) {
        /* The report of conflicts has private labels, which must not reach the disk. */
        log_warn("backup: %s failed: %s", b->what, e == ERR_CONFLICT ? err_name(e) : b->text);
    }
    backup_directory_scan(b);
}

enum err backup_job_post(struct backups *b, executor_work_cb work, executor_done_cb done, void *arg)
{
    TRY(backup_job_stopped(b)); /* the thread is closed during shutdown */
    return executor_post(executor_thread_executor(b->thread), work, done, arg);
}

/* -- the backup directory and the schedule ------------------------------------------------ */

enum err backup_directory_post(struct backups *b,
                               executor_work_cb work,
                               executor_done_cb done,
                               void *arg)
{
    TRY(backup_job_stopped(b));
    return executor_post(executor_thread_executor(b->directory), work, done, arg);
}

static void sweep(const struct backups *b, uint64_t older_s)
{
    struct backup_owner owner;
    backup_owner_read(b->a, &owner);
    backup_sweep(b->a->settings, &owner, older_s);
}

static void run_check(void *arg)
{
    struct backups *b = arg;
    if (b->sweeps) {
        sweep(b, HOUR_S);
    }
    backups_scan(b->a, &b->seen);
    backup_headers_read(b->a, &b->seen_headers);
}

/* Adopts the scan's result. A due backup starts only here, when the directory has just
 * responded. */
static void on_scanned(void *arg)
{
    struct backups *b = arg;
    b->scanning = false;
    if (b->stale) {
        backup_directory_scan(b);
        return;
    }
    b->known = b->seen;
    buf_drop(&b->headers.files);
    b->headers = b->seen_headers;
    b->seen_headers = (struct backup_headers){ .complete = false };
    b->scanned_ms = clock_mono_ms(b->a->clock);
    if (backup_job_stopped(b) != ERR_OK) {
        return;
    }
    backup_announce_now(b);
    if (backup_schedule_is_due(b)) {
        backup_schedule_run(b);
    }
}

void backup_directory_scan(struct backups *b)
{
    b->stale = b->scanning;
    if (!b->scanning) {
        b->sweeps = !b->busy && backup_clock_is_steady(b);
        b->scanning = backup_directory_post(b, run_check, on_scanned, b) == ERR_OK;
    }
}

void backups_known(const struct backups *b, struct backups_known *out)
{
    *out = b != NULL ? b->known : (struct backups_known){ .last_s = 0 };
}

static void on_timer(uv_timer_t *timer)
{
    struct backups *b = timer->data;
    partial_restore_check(b);
    backup_announce(b);
    backup_schedule_tick(b);
    const bool old = clock_mono_ms(b->a->clock) >= b->scanned_ms + RESCAN_S * UINT64_C(1000);
    if (!b->scanning && (old || backup_schedule_is_due(b))) {
        backup_directory_scan(b);
    }
}

/* -- startup and shutdown -- */

static void lower_priority(void *arg)
{
    (void)arg;
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), NICE);
}

static enum err open_threads(struct backups *b)
{
    TRY(backup_probe_open(b));
    TRY(executor_thread_open(b->a->loop, JOBS, &b->thread));
    TRY(executor_thread_open(b->a->loop, FILE_JOBS, &b->directory));
    TRY(backup_job_post(b, lower_priority, NULL, NULL));
    return backup_directory_post(b, lower_priority, NULL, NULL);
}

enum err backups_open(struct appliance *a, struct backups **out)
{
    struct backups *b = calloc(1, sizeof *b);
    if (b == NULL) {
        return ERR_NOMEM;
    }
    b->a = a;
    b->what = "";
    a->restoring = partial_restore_exists(a->settings);
    task_begin(&b->task, a, LIMIT_REQUEST_MS, b);
    /* A failure is ignored here; the first backup reports a missing directory. */
    (void)!file_make_directory(a->settings->backup_directory, 0700, NULL);
    backup_schedule_load(b);
    backup_schedule_open(b);
    sweep(b, 0);
    backups_scan(a, &b->known);
    backup_headers_read(a, &b->headers);
    a->serve_holders = backup_holders_serve;
    b->scanned_ms = clock_mono_ms(a->clock);
    b->timer.data = b;
    (void)uv_timer_init(a->loop, &b->timer); /* neither fails for a new timer */
    (void)uv_timer_start(&b->timer, on_timer, POLL_MS, POLL_MS);
    const enum err e = open_threads(b);
    if (e != ERR_OK) {
        backups_close(b);
        return e;
    }
    *out = b;
    return ERR_OK;
}

/* Frees b unless a job still awaits the cluster or the core. Then b leaks, because the reply may
 * yet arrive and the process is about to exit. */
static void on_closed(uv_handle_t *handle)
{
    struct backups *b = handle->data;
    if (!b->busy) {
        backup_probe_close(b);
        buf_drop(&b->headers.files);
        buf_drop(&b->seen_headers.files);
        free(b);
    }
}

void backups_close(struct backups *b)
{
    if (b != NULL) {
        atomic_store(&b->stop, true);
        executor_thread_close(b->thread);
        executor_thread_close(b->directory);
        uv_close((uv_handle_t *)&b->timer, on_closed);
    }
}

bool backups_busy(const struct backups *b)
{
    return b != NULL && b->busy;
}
