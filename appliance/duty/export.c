/* SPDX-License-Identifier: Apache-2.0 */
/* From the core's audit log to files (export.h). A round asks the core how its log is, reads what is
 * there, has it written and synced by a thread of the loop's pool, and tells the core to let go. */
#include "appliance/duty/export.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "appliance/task/task.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"

#define PIECES ((size_t)1024 * 1024) /* written and synced at once */
#define ENDING ".log"

struct audit_export {
    struct appliance *a;
    struct task task;
    struct audit_export_facts facts;
    int fd;             /* -1: no file */
    uint64_t begins;    /* where this file does, in the log */
    uint64_t began_s;
    uint64_t next_at;   /* the next file begins there; 0: not decided */
    bool busy, closing, rotate, started;
    struct buf text;
    uv_work_t work;
    enum err written;
    int write_errno;
};

/* -- files ------------------------------------------------------------------------------------- */

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static bool is_export(const char *name)
{
    int size = 0; /* the date and the position, as begin_file writes them; others are not ours */
    (void)sscanf(name, "%*[0-9]T%*[0-9]Z-%*[0-9]%n", &size);
    return size > 0 && strcmp(name + size, ENDING) == 0;
}

enum err audit_export_list(const char *folder, char ***names, size_t *count)
{
    DIR *dir = opendir(folder);
    struct dirent *entry;
    char **list = NULL;
    size_t n = 0;
    if (dir == NULL) {
        return ERR_NOTFOUND;
    }
    while ((entry = readdir(dir)) != NULL) { // NOLINT(concurrency-mt-unsafe): this folder is one thread's
        char **more = is_export(entry->d_name) ? realloc(list, (n + 1) * sizeof *list) : NULL;
        if (more != NULL) {
            list = more;
            list[n] = strdup(entry->d_name);
            n += list[n] != NULL ? 1 : 0;
        }
    }
    (void)closedir(dir);
    if (n > 1) {
        qsort(list, n, sizeof *list, by_name);
    }
    *names = list;
    *count = n;
    return ERR_OK;
}

static void free_list(char **names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(names[i]);
    }
    free(names);
}

/* 20261221T101502Z-000000123456.log */
static enum err begin_file(struct audit_export *x, uint64_t at)
{
    const char *folder = x->a->settings->audit;
    const time_t now = (time_t)clock_wall_s(x->a->clock);
    char date[32] = "";
    struct tm utc;
    if (gmtime_r(&now, &utc) != NULL) {
        (void)strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", &utc);
    }
    (void)snprintf(x->facts.file, sizeof x->facts.file, "%s/%s-%012llu" ENDING, folder, date, (unsigned long long)at);
    if (x->fd >= 0) {
        (void)close(x->fd);
    }
    x->fd = open(x->facts.file, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0640);
    if (x->fd < 0) {
        return syserr("create %s", x->facts.file);
    }
    (void)!file_sync_folder(folder);
    x->begins = at;
    x->began_s = (uint64_t)now;
    x->facts.position = at;
    x->facts.whole = 0;
    x->next_at = 0;
    return ERR_OK;
}

/* After a start: the last file goes on. What it has beyond what the core was told may not have
 * reached the disk; the core still has that. */
static bool go_on(struct audit_export *x, const char *name)
{
    const struct audit_status *core = &x->facts.core;
    const char *dash = strrchr(name, '-');
    struct stat st;
    x->begins = strtoull(dash + 1, NULL, 10);
    (void)snprintf(x->facts.file, sizeof x->facts.file, "%s/%s", x->a->settings->audit, name);
    x->fd = open(x->facts.file, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    if (x->fd < 0 || fstat(x->fd, &st) != 0) {
        return false;
    }
    const uint64_t sure = core->from > x->begins ? core->from : x->begins;
    const bool fits = sure <= core->to && sure - x->begins <= (uint64_t)st.st_size &&
                      ftruncate(x->fd, (off_t)(sure - x->begins)) == 0 && lseek(x->fd, 0, SEEK_END) >= 0;
    x->facts.position = sure;
    x->facts.whole = sure - x->begins;
    x->began_s = (uint64_t)st.st_mtime;
    return fits;
}

static enum err start(struct audit_export *x)
{
    char **names = NULL;
    size_t count = 0;
    if (x->fd >= 0) {
        (void)close(x->fd);
        x->fd = -1;
    }
    (void)mkdir(x->a->settings->audit, 0750);
    const enum err e = audit_export_list(x->a->settings->audit, &names, &count);
    const bool goes_on = e == ERR_OK && count > 0 && go_on(x, names[count - 1]);
    free_list(names, count);
    if (!goes_on) {
        /* Perhaps in the middle: another file follows at once, which can be read alone. */
        TRY(begin_file(x, x->facts.core.from));
        x->rotate = x->facts.core.from > 0;
    }
    x->started = true;
    return ERR_OK;
}

/* -- a round -------------------------------------------------------------------------------------- */

static void next_piece(struct audit_export *x);

static void end_round(struct audit_export *x, enum err e)
{
    if (e != ERR_OK && e != x->facts.trouble) {
        log_error("the audit log is not written to %s: %s", x->a->settings->audit, syserr_text(e));
    }
    x->facts.trouble = e;
    x->busy = false;
    buf_clear(&x->text);
    if (x->closing) {
        audit_export_close(x);
    }
}

static bool ask(struct audit_export *x, unsigned verb, uint64_t number, core_reply_cb cb)
{
    const struct core_request q = { .verb = verb, .number = number };
    task_extend(&x->task, LIMIT_REQUEST_MS);
    return !x->closing && task_ask(&x->task, &q, cb, x) == ERR_OK;
}

/* Up to where this file goes. */
static uint64_t end_of(const struct audit_export *x)
{
    return x->next_at != 0 ? x->next_at : x->facts.core.to;
}

static void on_released(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_export *x = arg;
    (void)e; /* held by the Auditor, or another second */
    (void)reply;
    const bool ends = x->next_at != 0 && x->facts.position == x->next_at;
    x->facts.whole = x->facts.position >= end_of(x) ? x->facts.position - x->begins : x->facts.whole;
    const enum err begun = ends ? begin_file(x, x->next_at) : ERR_OK;
    if (begun != ERR_OK || x->closing || x->facts.position >= end_of(x)) {
        end_round(x, begun);
    } else {
        next_piece(x);
    }
}

static void write_text(uv_work_t *work)
{
    struct audit_export *x = work->data;
    size_t done = 0;
    x->written = ERR_OK;
    while (done < x->text.size && x->written == ERR_OK) {
        const ssize_t n = write(x->fd, x->text.data + done, x->text.size - done);
        done += n > 0 ? (size_t)n : 0;
        x->written = n < 0 && errno != EINTR ? ERR_IO : ERR_OK;
    }
    if (x->written == ERR_OK && fdatasync(x->fd) != 0) {
        x->written = ERR_IO;
    }
    x->write_errno = errno;
}

static void on_written(uv_work_t *work, int status)
{
    struct audit_export *x = work->data;
    if (status != 0 || x->written != ERR_OK) {
        x->started = false; /* what is there of it is looked at anew */
        end_round(x, syserr_code(status != 0 ? status : x->write_errno, "write %s", x->facts.file));
        return;
    }
    x->facts.position += x->text.size;
    buf_clear(&x->text);
    if (!ask(x, CORE_AUDIT_RELEASE, x->facts.position, on_released)) {
        end_round(x, ERR_OK);
    }
}

static void on_piece(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_export *x = arg;
    if (e == ERR_OK) {
        const uint64_t left = end_of(x) - x->facts.position - x->text.size;
        struct bytes piece = reply->section[0];
        piece.size = piece.size < left ? piece.size : (size_t)left;
        e = piece.size == 0 ? ERR_PROTOCOL : buf_append(&x->text, piece, 2 * PIECES);
    }
    if (e != ERR_OK || x->closing) {
        x->started = x->started && e != ERR_NOTFOUND;
        end_round(x, e == ERR_NOTFOUND ? ERR_OK : e);
        return;
    }
    next_piece(x);
}

static void next_piece(struct audit_export *x)
{
    const uint64_t at = x->facts.position + x->text.size;
    if (at < end_of(x) && x->text.size < PIECES) {
        if (!ask(x, CORE_AUDIT_READ, at, on_piece)) {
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
        x->rotate = false;
    }
    if (x->next_at == x->facts.position && x->next_at != 0) {
        e = begin_file(x, x->next_at);
    }
    if (x->facts.position < end_of(x) && !x->closing && e != ERR_IO) {
        next_piece(x);
    } else {
        end_round(x, e == ERR_AUDIT_FULL ? ERR_OK : e);
    }
}

static bool is_due(const struct audit_export *x)
{
    const struct settings *s = x->a->settings;
    const uint64_t size = x->facts.position - x->begins;
    return x->next_at == 0 &&
           (x->rotate || size >= s->audit_rotate_size ||
            (size > 0 && clock_wall_s(x->a->clock) - x->began_s >= s->audit_rotate_hours * 3600));
}

/* The log and the store come first on a disk that is nearly full. */
static bool has_room(const struct audit_export *x)
{
    struct statvfs v;
    return statvfs(x->a->settings->audit, &v) != 0 ||
           (uint64_t)v.f_bavail * v.f_frsize > x->a->settings->disk_floor;
}

/* Once for each bound that it passes. */
static void warn(struct audit_export *x, unsigned before)
{
    const unsigned now = x->facts.percent;
    if ((before < AUDIT_EXPORT_WARN && now >= AUDIT_EXPORT_WARN) ||
        (before < AUDIT_EXPORT_ALARM && now >= AUDIT_EXPORT_ALARM)) {
        log_warn("the core's audit log is %u %% full: is there room in %s?", now, x->a->settings->audit);
    }
}

static void on_status(void *arg, enum err e, const struct core_reply *reply)
{
    struct audit_export *x = arg;
    struct audit_export_facts *f = &x->facts;
    e = e == ERR_OK ? audit_status_decode(reply->section[0], &f->core) : e;
    f->known = e == ERR_OK;
    if (e != ERR_OK || x->closing) {
        end_round(x, ERR_OK); /* the core does not answer: others say so */
        return;
    }
    const unsigned before = f->percent;
    f->percent = (unsigned)(100 * (f->core.to - f->core.from) / f->core.size);
    warn(x, before);
    x->started = x->started && f->position <= f->core.to; /* else it lost its log's file */
    e = x->started ? ERR_OK : start(x);
    e = e == ERR_OK && !has_room(x) ? syserr_code(ENOSPC, "keep [raft] disk_floor free") : e;
    if (e != ERR_OK) {
        end_round(x, e);
    } else if (is_due(x) && ask(x, CORE_AUDIT_MARK, 0, on_marked)) {
        return;
    } else if (f->position < end_of(x)) {
        next_piece(x);
    } else {
        end_round(x, ERR_OK);
    }
}

void audit_export_round(struct audit_export *x)
{
    if (!x->busy && !x->closing) {
        x->busy = ask(x, CORE_AUDIT_STATUS, 0, on_status);
    }
}

void audit_export_rotate(struct audit_export *x)
{
    x->rotate = true;
}

const struct audit_export_facts *audit_export_facts(const struct audit_export *x)
{
    return &x->facts;
}

/* -- life ---------------------------------------------------------------------------------------------- */

enum err audit_export_open(struct appliance *a, struct audit_export **out)
{
    struct audit_export *x = calloc(1, sizeof *x);
    if (x == NULL) {
        return ERR_NOMEM;
    }
    x->a = a;
    x->fd = -1;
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
        if (x->fd >= 0) {
            (void)close(x->fd);
        }
        buf_drop(&x->text);
        free(x);
    }
}
