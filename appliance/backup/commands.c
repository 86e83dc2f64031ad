/* SPDX-License-Identifier: Apache-2.0 */
/* Administrative commands for backups: the recovery key, creation, listing, deletion, and chunked
 * upload and download. Loop thread. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/command/access.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/command/request.h"
#include "appliance/backup/internal.h"
#include "appliance/listener/server.h"
#include "appliance/task/membership.h"
#include "base/file.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "keyring/store/rows.h"

#include <command.pb-c.h>

#include "proto/state.h"
#include "proto/wire.h"

static bool require_backups(struct admin_request *r)
{
    if (r->a->backups == NULL) {
        admin_fail(r, ERR_UNSUPPORTED, NULL);
        return false;
    }
    return true;
}

/* Parses a decimal argument. Returns UINT64_MAX if it is absent or invalid. */
static uint64_t number_of(const struct admin_request *r, const char *name)
{
    const char *text = admin_argument(r, name);
    if (text == NULL) {
        return UINT64_MAX;
    }
    return decimal_or(text, UINT64_MAX, UINT64_MAX);
}

/* -- backup key --------------------------------------------------------------------------- */

struct key_state {
    uint64_t needed;
    size_t count;
    uint8_t holders[LIMIT_SHARES][LIMIT_LABEL];
    uint8_t request_id[ID_SIZE];
    struct buf sealed;
};

static void drop_key(void *state)
{
    buf_drop(&((struct key_state *)state)->sealed);
}

static void give_key(struct admin_request *r)
{
    const struct key_state *k = r->state;
    if (r->a->backups != NULL) {
        r->a->backups->schedule.retry_at_ms =
            0; /* the last backup may have failed for lack of this key */
        backup_directory_scan(r->a->backups); /* starts the first backup */
    }
    admin_data(r, "shares", buf_bytes(&k->sealed));
    admin_data(r, "request", bytes_of(k->request_id, ID_SIZE));
    admin_done(r);
}

/* The key is committed, so its shares are released even if the core must learn of it later. */
static void on_core_informed(void *arg, enum err e, const struct core_reply *core)
{
    (void)e;
    (void)core;
    give_key(arg);
}

/* Otherwise the next command could still find the old recovery key in this member's core. */
static void inform_core(struct admin_request *r)
{
    if (!task_show_membership(&r->task, 0, on_core_informed)) {
        give_key(r);
    }
}

static void on_committed(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, inform_core);
}

/* Commits the new recovery key before releasing its shares, so that every member will know it. */
static void on_key(struct admin_request *r, const struct core_reply *core)
{
    struct key_state *k = r->state;
    Ringkeep__MembershipPut put = RINGKEEP__MEMBERSHIP_PUT__INIT;
    if (buf_append(&k->sealed, core->section[CORE_OUT(RECOVERY_KEY, shares)], LIMIT_KEYMGR_FRAME) !=
        ERR_OK) {
        admin_fail(r, ERR_NOMEM, NULL);
        return;
    }
    put.membership = wire_data(core->section[CORE_OUT(RECOVERY_KEY, membership)]);
    put.version = core->number;
    put.has_recovery = 1;
    put.recovery = wire_data(core->section[CORE_OUT(RECOVERY_KEY, share_manifest)]);
    admin_propose(r, RINGKEEP__COMMAND__OP_MEMBERSHIP_PUT, &put, "saving the recovery key",
                  on_committed);
}

static void make_key(struct admin_request *r)
{
    struct key_state *k = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!admin_view(r, &view, &row)) {
        return;
    }
    struct core_request q = { .command = CORE_RECOVERY_KEY,
                              .handle = r->handle,
                              .number = k->needed,
                              .section = { wire_bytes(row->membership),
                                           bytes_of(k->holders, k->count * LIMIT_LABEL) } };
    random_fill(r->a->random, k->request_id, ID_SIZE);
    memcpy(q.request_id, k->request_id, ID_SIZE);
    admin_core(r, &q, "generating the recovery key", on_key);
}

/* Parses distinct, comma-separated holder names, and checks k->needed against their number. */
static enum err read_holders(struct key_state *k, const char *names)
{
    while (names != NULL && k->count < LIMIT_SHARES) {
        const size_t size = strcspn(names, ",");
        if (size == 0 || size > LIMIT_LABEL) {
            return ERR_USAGE;
        }
        memcpy(k->holders[k->count], names, size);
        for (size_t i = 0; i < k->count; i++) {
            if (memcmp(k->holders[i], k->holders[k->count], LIMIT_LABEL) == 0) {
                return ERR_USAGE;
            }
        }
        k->count++;
        names = names[size] == '\0' ? NULL : names + size + 1;
    }
    REQUIRE(names == NULL && k->needed >= 1 && k->needed <= LIMIT_SHARES_NEEDED &&
                k->needed <= k->count,
            ERR_USAGE);
    return ERR_OK;
}

void admin_backup_key(struct admin_request *r)
{
    struct key_state *k = admin_state(r, sizeof *k, drop_key);
    if (k == NULL) {
        return;
    }
    k->needed = number_of(r, "needed");
    if (read_holders(k, admin_argument(r, "holders")) != ERR_OK) {
        admin_fail(
            r, ERR_USAGE,
            "give the number of shares required to open a backup (1 to 7) and their holders (at "
            "most 16 distinct names of 1 to 32 bytes): ringkeep backup key 2 alice,bob,carol");
        return;
    }
    admin_act(r, "po", ROLE_PO, make_key);
}

/* -- backup create and backup progress -- */

static void on_begun(void *arg, enum err e, const char *text)
{
    struct admin_request *r = arg;
    if (e != ERR_OK) {
        admin_fail(r, e, text);
        return;
    }
    backup_job_record(r);
    admin_done(r);
}

void admin_backup_create(struct admin_request *r)
{
    if (!require_backups(r) || backup_schedule_defers(r, admin_backup_create)) {
        return;
    }
    struct backups *b = r->a->backups;
    const bool busy = b->busy;
    const enum err e = backup_make(b, on_begun, r);
    if (e != ERR_OK) {
        admin_fail(r, e,
                   busy ? "another backup or restore is in progress: see ringkeep backup list"
                        : b->text);
        return;
    }
    admin_text(r, "job_id", b->job_id);
    struct admin_who *who = server_user(r->conn);
    (void)snprintf(who->backup_job, sizeof who->backup_job, "%s", b->job_id);
}

void admin_backup_progress(struct admin_request *r)
{
    if (!require_backups(r)) {
        return;
    }
    struct backup_job j;
    if (!backup_job_find(r->a->backups, admin_argument(r, "job_id"), &j)) {
        admin_fail(r, ERR_NOTFOUND,
                   "this member knows no job with this id: it has restarted, or "
                   "many jobs have run since; see ringkeep backup list");
        return;
    }
    struct admin_who *who = server_user(r->conn);
    if (strcmp(j.id, who->backup_job) == 0) {
        (void)snprintf(who->own_backup, sizeof who->own_backup, "%s", j.name);
    }
    enum state_job state = j.error == ERR_OK ? STATE_JOB_DONE : STATE_JOB_FAILED;
    if (j.busy) {
        state = STATE_JOB_RUNNING;
    } else if (j.what[0] == '\0') {
        state = STATE_JOB_NONE;
    }
    admin_text(r, "state", state_job_text(state));
    admin_text(r, "job", j.what);
    admin_text(r, "job_id", j.id);
    admin_number(r, "done", j.done);
    admin_number(r, "total", j.total);
    admin_number(r, "error", j.busy ? 0 : (uint64_t)j.error);
    admin_text(r, "text", j.busy ? "" : j.text);
    admin_text(r, "backup", j.name);
    admin_done(r);
}

/* -- directory operations: the request waits for the directory thread --------------------- */

struct job {
    struct admin_request *r;
    char path[BACKUP_PATH];
    uint64_t offset;
    struct bytes data; /* the uploaded chunk; borrowed from the request */
    const char *after; /* the last name of the previous page, or NULL; likewise */
    enum err error;
    char text[256];
    /* Results from the directory thread. */
    struct backup_file *files;
    size_t count;
    uint8_t *chunk;
    struct backups_known known;
    struct backup_owner owner;
    const char *sign; /* why its deletion may be a mistake, or NULL */
    bool moved;       /* the caller has just created and downloaded the file, so it is no loss */
};

static void drop_job(void *state)
{
    struct job *x = state;
    free(x->files);
    free(x->chunk);
}

/* Allocates the request's job state. Returns NULL if the request has failed. */
static struct job *begin_job(struct admin_request *r)
{
    struct job *x = NULL;
    if (require_backups(r)) {
        x = admin_state(r, sizeof *x, drop_job);
    }
    if (x != NULL) {
        x->r = r;
    }
    return x;
}

static void run_job(struct job *x, executor_work_cb work, executor_done_cb done)
{
    const enum err e = backup_directory_post(x->r->a->backups, work, done, x);
    if (e != ERR_OK) {
        admin_fail(x->r, e, e == ERR_BUSY ? BACKUP_SILENT : NULL);
    }
}

/* Ends a request that changed the directory, updating the cache so that `status` shows the
 * change. */
static void end_change(struct job *x, const char *text)
{
    struct backups *b = x->r->a->backups; /* NULL during shutdown */
    if (x->error != ERR_OK) {
        admin_fail(x->r, x->error, text);
        return;
    }
    if (b != NULL) {
        b->known = x->known;
        backup_announce_now(b);
        backup_directory_scan(b); /* for the headers */
    }
    admin_done(x->r);
}

/* Collects one page and one more backup, which shows that another page follows. */
static bool add_to_page(void *arg, struct backup_file *f)
{
    struct job *x = arg;
    if ((x->after == NULL || strcmp(f->name, x->after) < 0) &&
        backup_file_verify(x->r->a->settings, f)) {
        x->files[x->count++] = *f;
    }
    return x->count <= ADMIN_ROWS;
}

static void run_list(void *arg)
{
    struct job *x = arg;
    backup_owner_read(x->r->a, &x->owner);
    backup_each(x->r->a->settings, add_to_page, x);
}

static const char *kind_of(const struct backup_file *f, const struct backup_owner *owner)
{
    if (owner->known && !backup_is_own(&f->head, owner)) {
        return "other cluster";
    }
    if (backup_is_scheduled(f, owner)) {
        return "scheduled";
    }
    return "kept";
}

static void on_listed(void *arg)
{
    const struct job *x = arg;
    struct admin_request *r = x->r;
    for (size_t i = 0; i < x->count && i < ADMIN_ROWS; i++) {
        admin_row_begin(r);
        admin_text(r, "backup", x->files[i].name);
        admin_number(r, "time", x->files[i].head.time);
        admin_number(r, "index", x->files[i].head.index);
        admin_number(r, "objects", x->files[i].end.objects);
        admin_number(r, "bytes", x->files[i].size);
        admin_text(r, "majority", backup_is_unconfirmed(&x->files[i].head) ? "no" : "");
        admin_text(r, "cluster", x->files[i].head.label);
        admin_text(r, "kind", kind_of(&x->files[i], &x->owner));
        admin_row_end(r);
    }
    if (x->count > ADMIN_ROWS) {
        admin_number(r, "more", 1);
    }
    admin_done(r);
}

void admin_backup_list(struct admin_request *r)
{
    struct job *x = begin_job(r);
    if (x == NULL) {
        return;
    }
    x->after = admin_argument(r, "after");
    x->files = calloc(ADMIN_ROWS + 1, sizeof *x->files);
    if (admin_require(r, x->files == NULL ? ERR_NOMEM : ERR_OK)) {
        run_job(x, run_list, on_listed);
    }
}

/* Starts a job on the file in the `backup` argument. Returns NULL if the request has failed. */
static struct job *begin_at_file(struct admin_request *r)
{
    const char *name = admin_argument(r, "backup");
    if (name == NULL || (!backup_is_name(name) && !backup_is_migration(name))) {
        admin_fail(r, ERR_NOTFOUND, "no such backup: see ringkeep backup list");
        return NULL;
    }
    struct job *x = begin_job(r);
    if (x != NULL) {
        backup_path(r->a->settings, name, x->path);
    }
    return x;
}

static void run_read(void *arg)
{
    struct job *x = arg;
    x->chunk = malloc(LIMIT_BACKUP_READ);
    int fd = -1;
    if (x->chunk != NULL) {
        fd = open(x->path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    }
    ssize_t n = -1;
    if (fd >= 0 && x->offset <= INT64_MAX) {
        n = pread(fd, x->chunk, LIMIT_BACKUP_READ, (off_t)x->offset);
    }
    file_close(&fd);
    if (n < 0) {
        x->error = ERR_NOTFOUND;
    } else {
        x->error = ERR_OK;
    }
    x->count = n < 0 ? 0 : (size_t)n;
}

static void on_read(void *arg)
{
    const struct job *x = arg;
    if (x->error != ERR_OK) {
        admin_fail(x->r, x->error, "no such backup: see ringkeep backup list");
        return;
    }
    struct admin_who *who = server_user(x->r->conn);
    if (x->count == 0 && strcmp(admin_argument(x->r, "backup"), who->own_backup) == 0) {
        memcpy(who->downloaded, who->own_backup, sizeof who->downloaded);
    }
    admin_data(x->r, "data", bytes_of(x->chunk, x->count));
    admin_done(x->r);
}

void admin_backup_read(struct admin_request *r)
{
    const char *name = admin_argument(r, "backup");
    if (name != NULL && !backup_is_migration(name) && !access_reads_backups(r->a->store, r->who)) {
        admin_fail(r, ERR_ROLE,
                   "your role may read only exported keyrings: reading a backup requires a role "
                   "that may run 'backup create'");
        return;
    }
    struct job *x = begin_at_file(r);
    if (x != NULL) {
        x->offset = number_of(r, "offset");
        run_job(x, run_read, on_read);
    }
}

#define FOREIGN "this backup belongs to another cluster: delete it there, or as root on this member"

/* Limits an account to this cluster's backups, since the directory may be shared. Root is
 * exempt. */
static void restrict_account(struct job *x)
{
    if (x->r->who->kind != ADMIN_LOCAL) {
        backup_owner_read(x->r->a, &x->owner);
    }
}

static bool is_forbidden(const struct job *x)
{
    struct backup_file f = { .size = 0 };
    (void)snprintf(f.name, sizeof f.name, "%s", strrchr(x->path, '/') + 1);
    return x->owner.known && backup_file_verify(x->r->a->settings, &f) &&
           !backup_is_own(&f.head, &x->owner);
}

static void run_delete(void *arg)
{
    struct job *x = arg;
    const int why = unlink(x->path) == 0 ? 0 : errno;
    if (why == 0) {
        x->error = ERR_OK;
    } else if (why == ENOENT) {
        x->error = ERR_NOTFOUND;
    } else {
        x->error = ERR_REFUSED;
    }
    (void)snprintf(x->text, sizeof x->text, "cannot delete %.180s: %s", x->path, strerror(why));
    backups_scan(x->r->a, &x->known);
}

static void on_deleted(void *arg)
{
    struct job *x = arg;
    struct backups *b = x->r->a->backups;
    if (x->error == ERR_OK && b != NULL && x->moved) {
        b->downloaded = true;
    }
    end_change(x, x->error == ERR_NOTFOUND ? "no such backup: see ringkeep backup list" : x->text);
}

struct rivals {
    const struct settings *s;
    struct backup_file own;
    bool any, newer; /* the directory has another intact backup of that cluster */
    bool replaced;   /* the same shares open a newer one */
};

/* The order has no ties, so that two deletions at once cannot each rely on the other's file. */
static bool is_newer(const struct backup_file *f, const struct backup_file *than)
{
    if (f->head.time != than->head.time) {
        return f->head.time > than->head.time;
    }
    if (f->head.index != than->head.index) {
        return f->head.index > than->head.index;
    }
    return strcmp(f->name, than->name) > 0;
}

static bool note_rival(void *arg, struct backup_file *f)
{
    struct rivals *v = arg;
    const bool newer = is_newer(f, &v->own);
    const bool replaces = newer && memcmp(f->head.recovery_pub, v->own.head.recovery_pub,
                                          sizeof f->head.recovery_pub) == 0;
    const bool is_news = !v->any || (newer && !v->newer) || replaces;
    if (strcmp(f->name, v->own.name) != 0 && is_news &&
        memcmp(f->head.cluster_id, v->own.head.cluster_id, ID_SIZE) == 0 &&
        backup_file_verify(v->s, f)) {
        v->any = true;
        v->newer |= newer;
        v->replaced = replaces;
    }
    return !v->replaced;
}

static const char *find_sign(const struct job *x)
{
    struct rivals v = { .s = x->r->a->settings };
    (void)snprintf(v.own.name, sizeof v.own.name, "%s", strrchr(x->path, '/') + 1);
    if (!backup_is_name(v.own.name) || !backup_file_verify(v.s, &v.own)) {
        return NULL;
    }
    backup_each(v.s, note_rival, &v);
    if (v.replaced) {
        return NULL;
    }
    if (v.newer) {
        return "this is the newest backup in this member's directory that the earlier shares open";
    }
    return v.any ? "this is the newest backup of its cluster in this member's directory"
                 : "this is the last backup of its cluster in this member's directory";
}

static void run_examine(void *arg)
{
    struct job *x = arg;
    struct stat st;
    if (lstat(x->path, &st) != 0 && errno == ENOENT) {
        x->error = ERR_NOTFOUND;
    } else if (is_forbidden(x)) {
        x->error = ERR_REFUSED;
    } else {
        x->error = ERR_OK;
        x->sign = x->moved ? NULL : find_sign(x);
    }
}

static void on_examined(void *arg)
{
    struct job *x = arg;
    const struct admin_loss loss = { .kind = "backup",
                                     .name = admin_argument(x->r, "backup"),
                                     .signs = x->sign };
    if (x->error != ERR_OK) {
        admin_fail(x->r, x->error,
                   x->error == ERR_REFUSED ? FOREIGN : "no such backup: see ringkeep backup list");
    } else if (!admin_loss_proceeds(x->r, &loss)) {
        return;
    } else if (x->r->dry_run) {
        admin_preview(x->r, "delete the backup %s", x->path);
    } else if (require_backups(x->r)) {
        run_job(x, run_delete, on_deleted);
    }
}

void admin_backup_delete(struct admin_request *r)
{
    struct job *x = begin_at_file(r);
    if (x != NULL) {
        x->moved = strcmp(admin_argument(r, "backup"), r->who->downloaded) == 0;
        restrict_account(x);
        run_job(x, run_examine, on_examined);
    }
}

void admin_backup_delete_preview(struct admin_request *r)
{
    admin_backup_delete(r);
}

/* Chunks arrive in order from offset 0. A new upload replaces the previous one, and one that does
 * not fit is deleted. */
static enum err take_chunk(const char *path, uint64_t offset, struct bytes data)
{
    struct stat st = { 0 };
    const int fd =
        open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | (offset == 0 ? O_TRUNC : 0), 0600);
    if (fd < 0 || fstat(fd, &st) != 0 || (uint64_t)st.st_size != offset) {
        (void)syserr_code(fd < 0 ? errno : ESPIPE, "write the uploaded backup to %s", path);
        (void)(fd < 0 ? 0 : close(fd));
        return ERR_REFUSED;
    }
    errno = ENOSPC; /* a short write does not set errno */
    const bool fits = pwrite(fd, data.data, data.size, (off_t)offset) == (ssize_t)data.size;
    if (close(fd) != 0 || !fits) {
        (void)syserr("write the uploaded backup to %s", path);
        (void)unlink(path);
        return ERR_FULL;
    }
    return ERR_OK;
}

static void run_put(void *arg)
{
    struct job *x = arg;
    const struct settings *s = x->r->a->settings;
    if (backup_free_space(s->backup_directory, x->data.size, s->disk_floor, x->text,
                          sizeof x->text) != ERR_OK) {
        (void)unlink(x->path);
        x->error = ERR_FULL;
        return;
    }
    x->error = take_chunk(x->path, x->offset, x->data);
    (void)snprintf(x->text, sizeof x->text, "%s", syserr_text(ERR_IO));
}

static void on_put(void *arg)
{
    const struct job *x = arg;
    if (x->error != ERR_OK) {
        admin_fail(x->r, x->error, x->text);
        return;
    }
    admin_done(x->r);
}

void admin_backup_put(struct admin_request *r)
{
    if (backup_schedule_defers(r, admin_backup_put)) {
        return;
    }
    struct job *x = begin_job(r);
    if (x == NULL) {
        return;
    }
    if (backup_job_waits(r->a->backups) || !admin_argument_data(r, "data", &x->data)) {
        admin_fail(r, ERR_BUSY,
                   "another backup or restore is in progress: see ringkeep backup list");
        return;
    }
    x->offset = number_of(r, "offset");
    backup_upload_path(r->a->backups, x->path);
    run_job(x, run_put, on_put);
}

static void run_drilled(void *arg)
{
    struct job *x = arg;
    x->error = backup_drill_write(x->r->a, &x->known);
    backups_scan(x->r->a, &x->known);
}

static void on_drilled(void *arg)
{
    end_change(arg, "cannot write to the backup directory");
}

/* Returns why a drill report is refused, or NULL. The member cannot verify a drill, so it trusts
 * only local root, who could write the result file anyway. */
static const char *drill_refusal(const struct admin_request *r)
{
    struct bytes id = { NULL, 0 };
    struct backup_owner owner;
    backup_owner_read(r->a, &owner);
    if (r->who->kind != ADMIN_LOCAL) {
        return "only root on this member can record a drill: run ringkeep backup drill there";
    }
    if (admin_argument_data(r, "cluster_id", &id) && owner.known &&
        !bytes_equal(id, bytes_of(owner.cluster_id, ID_SIZE))) {
        return "the drill used a backup of another cluster";
    }
    return NULL;
}

/* Commits the result, so that it outlives this member. */
static void commit_drill(struct admin_request *r, const struct backups_known *result)
{
    Ringkeep__BackupNote note = RINGKEEP__BACKUP_NOTE__INIT;
    Ringkeep__BackupDrill drill = backup_drill_note(result);
    const uint64_t version = number_of(r, "secrets_version");
    if (version != UINT64_MAX) { /* given only if the drill tried the kit */
        drill.secrets_version = version;
    }
    drill.kit = admin_argument(r, "kit") != NULL;
    note.drill = &drill;
    const uint64_t key = number_of(r, "recovery_version");
    if (drill.succeeded && key != UINT64_MAX) {
        note.has_proved_key = 1;
        note.proved_key = key;
    }
    admin_propose(r, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &note, "saving the drill's result",
                  admin_done_when_visible);
}

void admin_backup_drilled(struct admin_request *r)
{
    const char *refusal = drill_refusal(r);
    if (refusal != NULL) {
        admin_fail(r, ERR_POLICY, refusal);
        return;
    }
    const char *ok = admin_argument(r, "well");
    const uint64_t opened = number_of(r, "opened"), objects = number_of(r, "objects");
    struct job *x = begin_job(r);
    if (x == NULL) {
        return;
    }
    x->known = (struct backups_known){
        .drill_s = clock_wall_s(r->a->clock),
        .drill_succeeded = ok != NULL && strcmp(ok, "yes") == 0,
        .drill_opened = opened == UINT64_MAX ? 0 : opened,
        .drill_objects = objects == UINT64_MAX ? 0 : objects,
    };
    if (cluster_is_member(r->a->cluster)) {
        commit_drill(r, &x->known);
    } else {
        run_job(x, run_drilled, on_drilled);
    }
}
