/* SPDX-License-Identifier: Apache-2.0 */
/* Opens an uploaded backup with its shares, to inspect it, restore a cluster or restore one
 * keyring. The whole file is read before anything is written, and a core receives the SMK only
 * after all rows are stored. The job's thread reads the file; the loop thread calls the core and
 * the Raft log. */
#include "appliance/backup/restore.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "appliance/command/handlers.h"
#include "appliance/command/find.h"
#include "appliance/backup/order.h"
#include "appliance/state/sessions.h"
#include "base/file.h"
#include "keyring/store/query.h"
#include "proto/version.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* -- completion and cleanup -- */

static void drop(struct restore *x)
{
    backup_rows_close(x->rows);
    secret_drop(&x->key);
    for (unsigned i = 0; i < RESTORE_PARTS; i++) {
        buf_drop(&x->part[i]);
    }
    rows_drop(x->cluster);
    rows_drop(x->keyring);
    for (unsigned i = 0; i < 2; i++) {
        if (x->consent.handle[i] != 0) {
            sessions_close_handle(x->b->a->sessions, x->consent.handle[i]);
        }
    }
    buf_drop(&x->reseal.blob);
    buf_drop(&x->reseal.state);
    copy_writes_drop(&x->reseal.writes);
    free(x->reseal.commit);
    restore_plan_drop(&x->plan);
    free(x->batch);
    free(x->destroyed);
    free(x);
}

static void run_unlink(void *arg)
{
    const struct backups *b = arg;
    char path[BACKUP_PATH];
    backup_path(b->a->settings, b->upload, path);
    (void)unlink(path);
}

/* Ends the job and queues the upload's deletion, which the directory thread runs before any later
 * upload. If its queue is full, a later sweep deletes the file. */
void restore_end(struct restore *x, enum err e, const char *text)
{
    struct backups *b = x->b;
    const bool has_own_text = text == NULL && x->text[0] != '\0';
    if (b->upload[0] != '\0') {
        (void)!backup_directory_post(b, run_unlink, NULL, b);
    }
    backup_job_end(b, e, has_own_text ? x->text : text);
    if (e != ERR_OK && x->kind == RESTORE_CLUSTER && b->a->restoring) {
        partial_restore_abandon(b);
    }
    drop(x);
}

/* The request's state. If the request ends before restore_detach_request, the job ends with it. */
struct holder {
    struct admin_keyring_login login; /* for consent.c */
    struct restore *x;
};

static void drop_holder(void *state)
{
    struct holder *h = state;
    if (h->x != NULL) {
        h->x->request = NULL;
        restore_end(h->x, ERR_REFUSED, NULL);
    }
}

void restore_fail(struct restore *x, enum err e, const char *text)
{
    char copy[sizeof x->text];
    (void)snprintf(copy, sizeof copy, "%s",
                   text != NULL         ? text
                   : x->text[0] != '\0' ? x->text
                                        : err_text(e));
    (void)snprintf(x->text, sizeof x->text, "%s", copy);
    if (x->request != NULL) {
        admin_fail(x->request, e, copy);
    } else {
        restore_end(x, e, NULL);
    }
}

struct restore *restore_of(const struct admin_request *r)
{
    return ((struct holder *)r->state)->x;
}

void restore_detach_request(struct restore *x)
{
    struct admin_request *r = x->request;
    ((struct holder *)r->state)->x = NULL;
    x->request = NULL;
    backup_job_record(r);
    admin_done(r);
}

/* -- the whole file is read before anything is written ------------------------------------ */

static enum err note_row(struct restore *x, const struct backup_row *row)
{
    if (row->table == EXPORT_CLUSTER && x->cluster == NULL) {
        return rows_unpack(STORE_CLUSTER, row->value, &x->cluster);
    }
    if (row->table == EXPORT_REVOKED && row->key.size >= sizeof(uint64_t)) {
        x->last_revocation = rows_get_be64(row->key.data);
    }
    if (row->table == EXPORT_KEYRING) {
        x->keyrings++;
    }
    if (x->kind == RESTORE_MIGRATION && x->keyring == NULL) {
        REQUIRE(row->table == EXPORT_KEYRING, ERR_DATA_INVALID);
        return rows_unpack(STORE_KEYRINGS, row->value, &x->keyring);
    }
    if (x->kind != RESTORE_KEYRING) {
        return ERR_OK;
    }
    return restore_keyring_choose(x, row);
}

static enum err scan(struct restore *x)
{
    struct backup_row row;
    const char *why = NULL;
    enum err e = backup_rows_open(x->path, x->key.data, &x->rows, &why);
    while (e == ERR_OK && (e = backup_rows_next(x->rows, &row, &why)) == ERR_OK) {
        TRY(backup_job_stopped(x->b));
        REQUIRE(note_row(x, &row) == ERR_OK, ERR_DATA_INVALID);
        atomic_fetch_add(&x->b->done, 1u);
    }
    backup_rows_close(x->rows);
    x->rows = NULL;
    if (e == ERR_NOTFOUND &&
        (x->kind == RESTORE_MIGRATION ? x->keyring != NULL : x->cluster != NULL)) {
        return ERR_OK;
    }
    (void)snprintf(x->text, sizeof x->text, "the %s was rejected: %s",
                   x->kind == RESTORE_MIGRATION ? "keyring" : "backup",
                   why != NULL ? why : "it was modified");
    if (e == ERR_NOTFOUND || e == ERR_OK) {
        return ERR_DATA_INVALID;
    }
    return e;
}

static void run_scan(void *arg)
{
    struct restore *x = arg;
    x->error = scan(x);
}

static void on_scanned(void *arg)
{
    struct restore *x = arg;
    struct admin_request *r = x->request;
    if (x->error != ERR_OK) {
        restore_fail(x, x->error, NULL);
        return;
    }
    admin_number(r, "rows", atomic_load(&x->b->done));
    admin_number(r, "keyrings", x->keyrings);
    if (x->kind == RESTORE_INSPECT) {
        restore_detach_request(x);
        restore_end(x, ERR_OK, "the backup was decrypted and verified");
    } else if (x->kind == RESTORE_KEYRING) {
        restore_keyring_begin(x);
    } else if (x->kind == RESTORE_MIGRATION) {
        restore_migration_begin(x);
    } else {
        restore_detach_request(x);
        restore_cluster_begin(x);
    }
}

/* The store would refuse such a record only after all objects, and with a migration's request
 * spent. */
enum err restore_check_fast_rows(struct restore *x)
{
    struct blob_record_header h;
    if (x->kind == RESTORE_KEYS || cluster_version(x->b->a->cluster) >= COMMAND_WITH_FAST_ROWS ||
        blob_record_parse(wire_bytes(x->keyring->record), BLOB_RECORD, &h) != ERR_OK ||
        h.fast == 0) {
        return ERR_OK;
    }
    (void)snprintf(x->text, sizeof x->text,
                   "the keyring's generated passwords need cluster version %d: upgrade all "
                   "members, end any hold with ringkeep cluster finalize, and repeat the command",
                   COMMAND_WITH_FAST_ROWS);
    return ERR_RELEASE;
}

enum err restore_scan(struct restore *x)
{
    return backup_job_post(x->b, run_scan, on_scanned, x);
}

/* -- the shares --------------------------------------------------------------------------- */

/* Writes an error message that names the holder of the rejected share; `number` counts from 1. */
static void name_holder(struct restore *x, uint64_t number)
{
    const unsigned i = (unsigned)number - 1;
    (void)snprintf(x->text, sizeof x->text,
                   "the share of %s does not belong to this backup's recovery key, or its PIN is "
                   "wrong; nothing was changed",
                   i < x->share_manifest.count ? x->share_manifest.row[i].holder : "nobody");
}

static const char *open_text(enum err e)
{
    static const struct {
        enum err error;
        const char *text;
    } rows[] = {
        { ERR_DATA_LENGTH,
          "wrong number of shares: ringkeep backup verify shows how many this backup requires" },
        { ERR_WRONG_KEY,
          "the shares do not open the backup: it belongs to another cluster, or was modified" },
        { ERR_BAD_TAG,
          "the shares do not open the backup: it belongs to another cluster, or was modified" },
        { ERR_EXISTS, "this core was a member of that cluster and needs a new identity: run "
                      "ringkeep hsm zeroize zeroize, then ringkeep init" },
        { ERR_POLICY,
          "importing the SMK is denied by HSM policy 7 (cloning) or 16 (network_replication)" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].error == e) {
            return rows[i].text;
        }
    }
    return NULL;
}

static void on_open(void *arg, enum err e, const struct core_reply *reply)
{
    struct admin_request *r = arg;
    struct restore *x = restore_of(r);
    if (e == ERR_PIN_INCORRECT && reply != NULL) {
        name_holder(x, reply->number);
    }
    if (e != ERR_OK) {
        restore_fail(x, e == ERR_PIN_INCORRECT ? ERR_KEY_AUTH : e,
                     x->text[0] != '\0' ? NULL : open_text(e));
        return;
    }
    x->run = reply->number;
    if (reply->section[CORE_OUT(RESTORE_OPEN, rows_key)].size == CRYPT_KEY) {
        e = secret_copy(&x->key, reply->section[CORE_OUT(RESTORE_OPEN, rows_key)]);
    } else {
        e = ERR_PROTOCOL;
    }
    for (unsigned i = 0; i < RESTORE_PARTS && e == ERR_OK; i++) {
        e = buf_append(&x->part[i], reply->section[i + 1], LIMIT_KEYMGR_FRAME);
    }
    if (e == ERR_OK) {
        e = restore_scan(x);
    }
    if (e != ERR_OK) {
        restore_fail(x, e, NULL);
    }
}

static void logged_in(struct admin_request *r)
{
    const struct restore *x = restore_of(r);
    uint8_t spki[32];
    struct core_request q = { .command = CORE_RESTORE_OPEN,
                              .handle = r->handle,
                              .number = x->kind == RESTORE_CLUSTER ? 0 : KEYMGR_ROWS_ONLY,
                              .section = { [2] = bytes_of(x->front, x->front_size),
                                           [3] = bytes_of(x->end, BACKUP_END),
                                           [4] = bytes_of(spki, sizeof spki) } };
    enum err e = admin_envelope(r, "shares", &q.section[CORE_IN(RESTORE_OPEN, challenge)],
                                &q.section[CORE_IN(RESTORE_OPEN, envelope)]);
    if (e == ERR_OK) {
        e = admin_find_own_spki(r, spki);
    }
    if (!admin_require(r, e)) {
        return;
    }
    r->doing = "opening the backup";
    task_core(&r->task, &q, on_open);
}

/* -- starting a restore -- */

static enum err read_ends(struct restore *x)
{
    const int fd = open(x->path, O_RDONLY | O_CLOEXEC);
    ssize_t n = -1;
    if (fd >= 0) {
        n = read(fd, x->front, sizeof x->front);
    }
    enum err e = ERR_NOTFOUND;
    if (n > 0) {
        e = backup_head_parse(bytes_of(x->front, (size_t)n), &x->head);
    }
    const size_t size = BACKUP_HEAD + (size_t)x->head.share_manifest_size + x->head.box_size;
    if (e == ERR_OK && (size_t)n < size) {
        e = ERR_MALFORMED;
    }
    if (e == ERR_OK && !x->head.migration) {
        e = backup_share_manifest_parse(
            bytes_of(x->front + BACKUP_HEAD, x->head.share_manifest_size), &x->share_manifest);
    }
    if (e == ERR_OK) {
        e = backup_read_end(fd, x->end);
    }
    x->front_size = size;
    if (fd < 0) {
        x->size = 0;
    } else {
        x->size = (uint64_t)lseek(fd, 0, SEEK_END);
    }
    file_close(&fd);
    return e;
}

static void run_ends(void *arg)
{
    struct restore *x = arg;
    x->error = read_ends(x);
    if (x->error == ERR_OK && x->kind == RESTORE_CLUSTER) {
        backup_find_newer(x->b->a->settings, &x->head, clock_wall_s(x->b->a->clock), x->newer);
    }
}

static void on_ends(void *arg)
{
    struct restore *x = arg;
    const enum err e = backup_job_stopped(x->b);
    if (e != ERR_OK) {
        restore_fail(x, e, NULL);
        return;
    }
    x->next(x);
}

void restore_read_ends(struct restore *x, void (*next)(struct restore *x))
{
    backup_upload_path(x->b, x->path);
    x->next = next;
    const enum err e = backup_directory_post(x->b, run_ends, on_ends, x);
    if (e != ERR_OK) {
        restore_fail(x, e, e == ERR_BUSY ? BACKUP_SILENT : NULL);
    }
}

static const char *const kinds[] = {
    [RESTORE_INSPECT] = "look", [RESTORE_CLUSTER] = "cluster", [RESTORE_KEYRING] = "keyring"
};

/* A cluster restore requires an empty member that has no newer backup of that cluster. */
static enum err check_cluster(struct restore *x)
{
    const struct appliance *a = x->b->a;
    if (cluster_is_member(a->cluster) || appliance_state(a) >= CORE_MEMBER) {
        (void)snprintf(x->text, sizeof x->text,
                       "this member belongs to a cluster: a full restore requires an empty member; "
                       "to restore one keyring, use --keyring");
        return ERR_WRONG_STATE;
    }
    if (x->newer[0] != '\0') {
        (void)snprintf(x->text, sizeof x->text,
                       "this member has a newer backup of the cluster, %s: restore that one, or "
                       "delete it first with ringkeep backup delete",
                       x->newer);
        return ERR_REFUSED;
    }
    return ERR_OK;
}

static enum err check_keyring(struct restore *x)
{
    uint8_t id[ID_SIZE];
    cluster_id(x->b->a->cluster, id);
    if (memcmp(id, x->head.cluster_id, ID_SIZE) != 0) {
        (void)snprintf(
            x->text, sizeof x->text,
            "the backup belongs to another cluster, %s: its keyrings can be restored only there",
            x->head.label);
        return ERR_REFUSED;
    }
    return restore_keyring_find_live(x);
}

static enum err prepare(struct restore *x)
{
    static enum err (*const checks[])(struct restore *) = {
        [RESTORE_CLUSTER] = check_cluster, [RESTORE_KEYRING] = check_keyring
    };
    const struct appliance *a = x->b->a;
    if (x->error != ERR_OK || x->head.migration) {
        (void)snprintf(x->text, sizeof x->text, "no backup was uploaded");
        return ERR_USAGE;
    }
    struct bytes id;
    if (admin_argument_data(x->request, "backup_id", &id) &&
        !bytes_equal(id, bytes_of(x->head.backup_id, ID_SIZE))) {
        (void)snprintf(x->text, sizeof x->text,
                       "another command replaced the uploaded backup; "
                       "nothing was changed: try again");
        return ERR_BUSY;
    }
    if (x->kind == RESTORE_INSPECT) {
        return ERR_OK;
    }
    x->drill = x->kind == RESTORE_CLUSTER && admin_argument(x->request, "drill") != NULL;
    TRY(checks[x->kind](x));
    return backup_free_space(a->settings->store, RESTORE_SPACE_FACTOR * x->size,
                             a->settings->disk_floor, x->text, sizeof x->text);
}

static void begin_login(struct restore *x)
{
    const enum err e = prepare(x);
    if (e != ERR_OK) {
        restore_fail(x, e, NULL);
        return;
    }
    admin_login(x->request, "so", ROLE_HSM_SO, logged_in);
}

static void refreshed(struct admin_request *r)
{
    struct restore *x = restore_of(r);
    const char *kind = admin_argument(r, "kind");
    for (unsigned i = 0; kind != NULL && i < 3; i++) {
        if (strcmp(kind, kinds[i]) == 0) {
            x->kind = (enum restore_kind)i;
        }
    }
    restore_read_ends(x, begin_login);
}

struct restore *restore_begin(struct admin_request *r, const char *what)
{
    struct backups *b = r->a->backups;
    struct holder *h = admin_state(r, sizeof *h, drop_holder);
    if (h == NULL) {
        return NULL;
    }
    enum err e = ERR_UNSUPPORTED;
    if (b != NULL) {
        e = backup_job_begin(b, what);
    }
    if (e != ERR_OK) {
        admin_fail(r, e,
                   e == ERR_BUSY
                       ? "another backup or restore is in progress: see ringkeep backup list"
                       : NULL);
        return NULL;
    }
    struct restore *x = calloc(1, sizeof *x);
    if (x == NULL) {
        backup_job_end(b, ERR_NOMEM, NULL);
        admin_fail(r, ERR_NOMEM, NULL);
        return NULL;
    }
    x->b = b;
    x->request = r;
    h->x = x;
    admin_text(r, "job_id", b->job_id);
    return x;
}

void admin_backup_open(struct admin_request *r)
{
    if (!backup_schedule_defers(r, admin_backup_open) && restore_begin(r, "restore") != NULL) {
        admin_refresh(r, refreshed);
    }
}
