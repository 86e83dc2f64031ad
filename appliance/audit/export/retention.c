/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the three steps of a deletion: choose the file, record the deletion, and remove the file. */
#include "appliance/audit/export/retention.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "appliance/audit/export/receipt.h"
#include "appliance/task/task.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"

#define PAUSE_MS                                                                                   \
    600000u /* between attempts, unless a file was deleted or the directory changed                \
             */

struct export_retention {
    struct appliance *a;
    struct task task;
    uv_work_t work;
    struct export_choice choice; /* belongs to the other thread while that works */
    int unlink_errno;
    char obstacle[EXPORT_OBSTACLE];
    uint64_t next_ms, changed_ns;
    bool busy, closing;
};

static void finish(struct export_retention *r, const char *obstacle)
{
    if (obstacle[0] != '\0' && strcmp(obstacle, r->obstacle) != 0) {
        log_warn("audit retention waits: %s", obstacle);
    }
    (void)snprintf(r->obstacle, sizeof r->obstacle, "%s", obstacle);
    r->busy = false;
    if (r->closing) {
        free(r);
    }
}

static void remove_file(uv_work_t *work)
{
    struct export_retention *r = work->data;
    r->unlink_errno = unlink(r->choice.path) == 0 ? 0 : errno;
    (void)!file_sync_name(r->choice.path); /* a file that returns is deleted again */
}

static void on_removed(uv_work_t *work, int status)
{
    struct export_retention *r = work->data;
    char obstacle[EXPORT_OBSTACLE] = "";
    if (status == 0 && r->unlink_errno == 0) {
        log_info("audit retention deleted %s", r->choice.path);
        r->next_ms = 0;
    } else {
        (void)snprintf(obstacle, sizeof obstacle, "cannot delete %.160s: %s", r->choice.path,
                       strerror(r->unlink_errno));
    }
    finish(r, obstacle);
}

static void on_recorded(void *arg, enum err e, const struct core_reply *reply)
{
    struct export_retention *r = arg;
    (void)reply;
    if (e != ERR_OK || r->closing ||
        uv_queue_work(r->a->loop, &r->work, remove_file, on_removed) != 0) {
        finish(r, "the core did not record the deletion; it is tried again");
    }
}

static void choose(uv_work_t *work)
{
    struct export_retention *r = work->data;
    export_choose_deletion(&r->choice);
}

static void on_chosen(uv_work_t *work, int status)
{
    struct export_retention *r = work->data;
    char note[LIMIT_AUDIT_TEXT];
    if (status != 0 || r->closing || r->choice.path[0] == '\0') {
        finish(r, r->choice.obstacle);
        return;
    }
    struct core_request q = { .command = CORE_AUDIT_OUTCOME };
    const char *name = strrchr(r->choice.path, '/') + 1;
    q.section[CORE_IN(AUDIT_OUTCOME, command)] = bytes_of_text(AUDIT_RETENTION_COMMAND);
    q.section[CORE_IN(AUDIT_OUTCOME, arguments)] =
        bytes_of(note, audit_deletion_note(&r->choice.deletion, name, note));
    task_extend(&r->task, LIMIT_REQUEST_MS);
    const enum err e = task_ask(&r->task, &q, on_recorded, r);
    if (e != ERR_OK) {
        on_recorded(r, e, NULL);
    }
}

static uint64_t changed_ns(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0) {
        return 0;
    }
    return (uint64_t)st.st_ctim.tv_sec * 1000000000u + (uint64_t)st.st_ctim.tv_nsec;
}

/* An attempt may read a whole file, so it is repeated early only if something has changed. */
static bool is_due(struct export_retention *r)
{
    char receipt[EXPORT_PATH];
    const char *directory = r->a->settings->audit;
    const uint64_t now_ms = clock_mono_ms(r->a->clock);
    (void)snprintf(receipt, sizeof receipt, "%s/" EXPORT_RECEIPT, directory);
    const uint64_t changed = changed_ns(receipt) + changed_ns(directory);
    if (changed == r->changed_ns && now_ms < r->next_ms) {
        return false;
    }
    r->changed_ns = changed;
    r->next_ms = now_ms + PAUSE_MS;
    return true;
}

void export_retention_round(struct export_retention *r, const char *current)
{
    const uint64_t keep_s = r->a->settings->audit_keep_days * DAY_S;
    const uint64_t now_s = clock_wall_s(r->a->clock);
    if (keep_s == 0 || now_s <= keep_s || r->busy || !is_due(r)) {
        return;
    }
    r->choice.directory = r->a->settings->audit;
    r->choice.before_s = now_s - keep_s;
    (void)snprintf(r->choice.current, sizeof r->choice.current, "%s", current);
    r->busy = uv_queue_work(r->a->loop, &r->work, choose, on_chosen) == 0;
}

const char *export_retention_obstacle(const struct export_retention *r)
{
    return r->obstacle;
}

enum err export_retention_open(struct appliance *a, struct export_retention **out)
{
    struct export_retention *r = calloc(1, sizeof *r);
    REQUIRE(r != NULL, ERR_NOMEM);
    r->a = a;
    r->work.data = r;
    task_begin(&r->task, a, LIMIT_REQUEST_MS, r);
    *out = r;
    return ERR_OK;
}

void export_retention_close(struct export_retention *r)
{
    r->closing = true;
    if (!r->busy) {
        free(r);
    }
}
