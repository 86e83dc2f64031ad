/* SPDX-License-Identifier: Apache-2.0 */
/* Creates a backup from one view of the store while writes continue. The core seals what a new core
 * would need, and signs the trailer. Rows are encrypted under a per-job key, which the core also
 * seals. The job's thread owns the file and the view; the loop thread calls the core. */
#include "appliance/backup/internal.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "keyring/store/backups.h"
#include "keyring/store/export.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/state.h"
#include "proto/wire.h"
#include "keyring/store/rollover.h"

struct make {
    struct backups *b;
    struct store_view *view;
    struct secret key;
    struct buf front;
    bool first_of_smk; /* this is the first backup since an SMK rollover */
    uint8_t smk_id[ID_SIZE];
    struct backup_head head;
    uint8_t keyring_id[ID_SIZE]; /* set only for a keyring export */
    bool scheduled, rotate;
    uint64_t kept; /* scheduled backups that the rotation leaves */
    uint64_t proved_key;
    struct backup_owner owner;
    char part[BACKUP_PATH]; /* empty once the file has its final name */
    char name[BACKUP_NAME];
    int fd;
    uint64_t size;         /* estimated upper bound of the file size */
    backup_begun_cb begun; /* may be NULL */
    void *begun_arg;
    bool unconfirmed; /* no majority confirmed that the view is current */
    enum err error;
    char text[256];
    /* Owned by the job's thread. */
    uint8_t *plain, *sealed;
    size_t used;
    struct digest *hash, *rows;
    struct backup_end end;
    uint8_t trailer[BACKUP_END]; /* the file's trailer, including its signature */
};

/* Closes the file and deletes it if unfinished. Runs on the job's thread, except at shutdown. */
static void close_file(void *arg)
{
    struct make *m = arg;
    if (m->fd >= 0) {
        if (m->part[0] != '\0') {
            (void)unlink(
                m->part); /* before close unlocks it and another daemon can reuse the name */
        }
        (void)close(m->fd);
        m->fd = -1;
    }
}

static void drop(void *arg)
{
    struct make *m = arg;
    store_view_close(m->view);
    secret_drop(&m->key);
    buf_drop(&m->front);
    digest_drop(m->hash);
    digest_drop(m->rows);
    free(m->plain);
    free(m->sealed);
    free(m);
}

static void on_announced(void *arg, enum err e, const struct outcome *outcome)
{
    (void)arg, (void)e, (void)outcome; /* if it failed, `status` asks for another backup */
}

static void announce_smk(struct make *m)
{
    Ringkeep__BackupMade made = RINGKEEP__BACKUP_MADE__INIT;
    made.has_smk_id = 1;
    made.smk_id = wire_array(m->smk_id, ID_SIZE);
    task_extend(&m->b->task, LIMIT_REQUEST_MS);
    (void)!task_send(&m->b->task, NULL, RINGKEEP__COMMAND__OP_BACKUP_MADE, &made, on_announced,
                     NULL);
}

static const char *with_remedy(enum err e, const char *text)
{
    if (e == ERR_CORRUPT) {
        return "this member's store is damaged, so nothing was written: use another member, or "
               "repeat this once ringkeep status shows the member repaired; without another "
               "member, restore the latest backup";
    }
    return text;
}

static void finish(struct make *m, enum err e, const char *text)
{
    text = with_remedy(e, text);
    if (e == ERR_OK && m->first_of_smk) {
        announce_smk(m);
    }
    if (m->scheduled) {
        backup_schedule_ended(m->b, e, text);
    } else if (e == ERR_OK) {
        m->b->schedule.retry_at_ms = 0; /* whatever made the schedule fail is gone */
    }
    backup_job_end(m->b, e, text);
    if (m->fd < 0 || backup_job_post(m->b, close_file, drop, m) != ERR_OK) {
        close_file(m); /* the file is still open only during shutdown */
        drop(m);
    }
}

static void fail_step(struct make *m, enum err e, const char *step)
{
    char text[sizeof m->text];
    (void)snprintf(text, sizeof text, "the core did not %s the backup: %s", step, err_text(e));
    finish(m, e, text);
}

/* -- the job's thread: packs rows into chunks --------------------------------------------- */

static enum err set_error(struct make *m, enum err e, const char *text)
{
    (void)snprintf(m->text, sizeof m->text, "%s", text);
    return e;
}

static enum err fail_writing(struct make *m)
{
    if (syserr_is_full(errno)) {
        return set_error(m, ERR_FULL, "the backup disk is full: free up space");
    }
    return set_error(m, ERR_REFUSED, syserr_text(syserr("write %s", m->part)));
}

static enum err put(struct make *m, struct bytes data)
{
    if (file_write(m->fd, data) != ERR_OK) {
        return fail_writing(m);
    }
    digest_add(m->hash, data);
    return ERR_OK;
}

static enum err flush(struct make *m, bool last)
{
    TRY(backup_job_stopped(m->b));
    TRY(backup_chunk_seal(m->key.data, m->head.backup_id, m->end.chunks++, last,
                          bytes_of(m->plain, m->used), m->sealed));
    const size_t size = m->used + BACKUP_CHUNK_OVERHEAD;
    m->used = 0;
    return put(m, bytes_of(m->sealed, size));
}

/* A full chunk is held until another byte arrives, because the last chunk must be marked. */
static enum err append(struct make *m, struct bytes data)
{
    while (data.size > 0) {
        if (m->used == LIMIT_BACKUP_CHUNK) {
            TRY(flush(m, false));
        }
        const size_t available = LIMIT_BACKUP_CHUNK - m->used;
        const size_t n = data.size < available ? data.size : available;
        memcpy(m->plain + m->used, data.data, n);
        m->used += n;
        data = bytes_of(data.data + n, data.size - n);
    }
    return ERR_OK;
}

static enum err take_row(void *arg, unsigned table, struct bytes key, struct bytes value)
{
    struct make *m = arg;
    uint8_t head[BACKUP_ROW_HEAD] = { 0 };
    const struct bytes row[] = { bytes_of(head, sizeof head), key, value };
    backup_row_head(table, key, value, head);
    for (unsigned i = 0; i < 3; i++) {
        TRY(append(m, row[i]));
        if (m->end.rows > 0 && row[i].size > 0) {
            digest_add(m->rows, row[i]);
        }
    }
    m->end.rows++;
    if (table == EXPORT_OBJECT) {
        m->end.objects++;
    }
    atomic_fetch_add(&m->b->done, 1u);
    return ERR_OK;
}

static enum err write_all(struct make *m)
{
    REQUIRE(!store_is_damaged(m->b->a->store), ERR_CORRUPT);
    TRY(scrub_check_view(m->view));
    m->plain = malloc(LIMIT_BACKUP_CHUNK);
    m->sealed = malloc(LIMIT_BACKUP_CHUNK + BACKUP_CHUNK_OVERHEAD);
    m->hash = digest_begin();
    m->rows = digest_begin();
    if (m->plain == NULL || m->sealed == NULL) {
        return ERR_NOMEM;
    }
    m->fd = backup_part_open(m->b->a->settings, &m->head, m->part);
    if (m->fd < 0) {
        return fail_writing(m);
    }
    TRY(put(m, buf_bytes(&m->front)));
    if (m->head.migration) {
        TRY(export_keyring(m->view, m->keyring_id, take_row, m));
    } else {
        TRY(export_rows(m->view, take_row, m));
    }
    TRY(flush(m, true));
    digest_end(m->hash, m->end.hash);
    digest_end(m->rows, m->end.digest);
    m->hash = m->rows = NULL;
    return ERR_OK;
}

static void run_write(void *arg)
{
    struct make *m = arg;
    m->error = write_all(m);
    if (m->error != ERR_OK) {
        close_file(m);
    }
    store_view_close(m->view); /* an open view makes the store's file grow */
    m->view = NULL;
}

/* -- the job's thread: completes the file -- */

static enum err complete(struct make *m)
{
    char final_path[BACKUP_PATH];
    const struct settings *s = m->b->a->settings;
    m->hash = digest_begin();
    TRY(put(m, bytes_of(m->trailer, sizeof m->trailer)));
    if (m->scheduled) {
        backup_scheduled_name(&m->head, &m->owner, m->name);
    } else {
        backup_name_of(&m->head, m->name);
    }
    backup_path(s, m->name, final_path);
    if (fsync(m->fd) != 0 || rename(m->part, final_path) != 0) {
        return fail_writing(m);
    }
    m->part[0] = '\0';
    /* Make the new name durable before deleting old backups. EINVAL means no directory sync. */
    if (file_sync_directory(s->backup_directory) != ERR_OK && errno != EINVAL) {
        return fail_writing(m);
    }
    if (m->rotate) {
        backup_rotate(s, m->kept, m->proved_key, &m->owner, &m->head);
    }
    return ERR_OK;
}

static void run_complete(void *arg)
{
    struct make *m = arg;
    m->error = complete(m);
    if (m->error == ERR_OK && m->unconfirmed) {
        (void)snprintf(m->text, sizeof m->text, "%s", state_backup_text(STATE_BACKUP_UNCONFIRMED));
    }
    close_file(m);
}

static void on_complete(void *arg)
{
    struct make *m = arg;
    if (m->error == ERR_OK) {
        (void)snprintf(m->b->name, sizeof m->b->name, "%s", m->name);
    }
    if (m->error == ERR_OK && !m->head.migration) {
        m->b->made = true;
        m->b->known.last_s = m->head.time;
        if (m->scheduled) {
            m->b->known.scheduled_s = m->head.time;
        }
    }
    finish(m, m->error, m->text[0] != '\0' ? m->text : NULL);
}

/* -- the loop thread ---------------------------------------------------------------------- */

static void on_signed(void *arg, enum err e, const struct core_reply *reply)
{
    struct make *m = arg;
    if (e == ERR_OK &&
        reply->section[CORE_OUT(BACKUP_SIGN, signature)].size != BACKUP_END - BACKUP_END_FIELDS) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        memcpy(m->trailer + BACKUP_END_FIELDS,
               reply->section[CORE_OUT(BACKUP_SIGN, signature)].data,
               BACKUP_END - BACKUP_END_FIELDS);
        e = backup_job_post(m->b, run_complete, on_complete, m);
    }
    if (e != ERR_OK) {
        fail_step(m, e, "sign");
    }
}

static void on_written(void *arg)
{
    struct make *m = arg;
    backup_end_write(&m->end, m->trailer);
    const struct core_request q = { .command = CORE_BACKUP_SIGN,
                                    .section = { bytes_of(m->head.backup_id, ID_SIZE),
                                                 bytes_of(m->trailer, BACKUP_END_FIELDS) } };
    task_extend(&m->b->task, LIMIT_REQUEST_MS);
    enum err e;
    if (m->error == ERR_OK) {
        e = task_ask(&m->b->task, &q, on_signed, m);
    } else {
        e = m->error;
    }
    if (e != ERR_OK) {
        finish(m, e, m->text[0] != '\0' ? m->text : NULL);
    }
}

/* Starts writing the file, beginning with the core's sealed `front`. Needs m->view and m->key. */
static enum err begin_writing(struct make *m, struct bytes front)
{
    TRY(backup_head_parse(front, &m->head));
    TRY(buf_append(&m->front, front, LIMIT_BACKUP_FRONT));
    return backup_job_post(m->b, run_write, on_written, m);
}

static void on_front(void *arg, enum err e, const struct core_reply *reply)
{
    struct make *m = arg;
    if (e == ERR_OK) {
        e = begin_writing(m, reply->section[CORE_OUT(BACKUP_BEGIN, front)]);
    }
    if (e == ERR_POLICY) {
        finish(m, e,
               "exporting the SMK is denied by HSM policy 7 (cloning) or 16 (network_replication)");
    } else if (e != ERR_OK) {
        fail_step(m, e, "start");
    }
}

/* Asks the core to seal the file's front to the recovery key. Fails if the cluster has none. */
static enum err ask_core(struct make *m)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct backups *b = m->b;
    TRY(query_cluster(m->view, &row));
    if (!row->has_recovery) {
        return set_error(
            m, ERR_NOTFOUND,
            "there is no recovery key, so a backup could not be opened: create one first "
            "with ringkeep backup key");
    }
    const struct core_request q = {
        .command = CORE_BACKUP_BEGIN,
        .number = store_view_index(m->view),
        .mechanism = m->unconfirmed ? KEYMGR_BACKUP_UNCONFIRMED : 0u,
        .section = { wire_bytes(row->membership), wire_bytes(row->cluster_record),
                     wire_bytes(row->recovery), secret_bytes(&m->key), bytes_of_text(row->label),
                     wire_bytes(rollover_of(row)->recovery_smk_id) }
    };
    m->proved_key = backups_of(row)->proved_key;
    m->first_of_smk = rollover_of(row)->has_previous && !rollover_of(row)->backed_up;
    memcpy(m->smk_id, rollover_smk(row), ID_SIZE);
    task_extend(&b->task, LIMIT_REQUEST_MS);
    return task_ask(&b->task, &q, on_front, m);
}

static enum err prepare(struct make *m)
{
    struct appliance *a = m->b->a;
    TRY(backup_job_stopped(m->b));
    TRY(secret_alloc(&m->key, CRYPT_KEY));
    TRY(crypt_random(m->key.data, CRYPT_KEY));
    backup_owner_read(a, &m->owner);
    TRY(store_view_open(a->store, &m->view));
    atomic_store(&m->b->total,
                 store_count(m->view, STORE_OBJECTS) + store_count(m->view, STORE_KEYRINGS) +
                     store_count(m->view, STORE_CLIENTS) + store_count(m->view, STORE_ASSIGNMENTS));
    return ask_core(m);
}

static enum err begin(struct backups *b, const char *what, struct make **out)
{
    TRY(backup_job_begin(b, what));
    struct make *m = calloc(1, sizeof *m);
    if (m == NULL) {
        backup_job_end(b, ERR_NOMEM, NULL);
        return ERR_NOMEM;
    }
    m->b = b;
    m->fd = -1;
    *out = m;
    return ERR_OK;
}

static void run_space(void *arg)
{
    struct make *m = arg;
    const struct settings *s = m->b->a->settings;
    m->error =
        backup_free_space(s->backup_directory, m->size, s->disk_floor, m->text, sizeof m->text);
}

static void on_current(void *arg, enum err confirmation, uint64_t index)
{
    struct make *m = arg;
    (void)index;
    m->unconfirmed = confirmation != ERR_OK;
    enum err e;
    if (m->error == ERR_OK) {
        e = prepare(m);
    } else {
        e = m->error;
    }
    const char *text;
    if (m->text[0] != '\0') {
        text = m->text;
    } else {
        text = err_text(e);
    }
    if (m->begun != NULL) {
        m->begun(m->begun_arg, e, with_remedy(e, text));
    }
    if (e != ERR_OK) {
        finish(m, e, text);
    }
}

static void on_read_index(void *arg, enum err e, uint64_t index)
{
    const struct make *m = arg;
    if (e == ERR_OK) {
        e = backup_job_stopped(m->b);
    }
    if (e == ERR_OK) {
        e = cluster_wait_visible(m->b->a->cluster, index, LIMIT_READ_BARRIER_MS, on_current, arg);
    }
    if (e != ERR_OK) {
        on_current(arg, e, 0);
    }
}

/* A member without a majority still makes its backup, which may be the last copy, but marks it. */
static void on_space(void *arg)
{
    const struct make *m = arg;
    enum err e;
    if (m->error == ERR_OK) {
        e = backup_job_stopped(m->b);
    } else {
        e = m->error;
    }
    if (e == ERR_OK) {
        e = cluster_read_index(m->b->a->cluster, LIMIT_READ_BARRIER_MS, on_read_index, arg);
    }
    if (e != ERR_OK) {
        on_current(arg, e, 0);
    }
}

static enum err check_space(struct make *m)
{
    size_t quota = 0;
    m->size = store_size(m->b->a->store, &quota);
    const enum err e = backup_job_post(m->b, run_space, on_space, m);
    if (e != ERR_OK) {
        finish(m, e, NULL);
    }
    return e;
}

enum err backup_make(struct backups *b, backup_begun_cb begun, void *arg)
{
    struct make *m = NULL;
    TRY(begin(b, "create", &m));
    m->begun = begun;
    m->begun_arg = arg;
    return check_space(m);
}

enum err backup_make_scheduled(struct backups *b, bool rotate)
{
    struct make *m = NULL;
    TRY(begin(b, "create", &m));
    m->scheduled = true;
    m->rotate = rotate;
    m->kept = backups_kept(b->a, b);
    return check_space(m);
}

enum err backup_make_migration(struct backups *b,
                               struct backup_migration *migration,
                               struct bytes front)
{
    struct make *m = NULL;
    TRY(begin(b, "export", &m));
    m->view = migration->view;
    m->key = migration->key;
    migration->view = NULL;
    migration->key = (struct secret){ 0 };
    memcpy(m->keyring_id, migration->keyring_id, ID_SIZE);
    atomic_store(&b->total, migration->objects + 1);
    const enum err e = begin_writing(m, front);
    if (e != ERR_OK) {
        finish(m, e, NULL);
    }
    return e;
}
