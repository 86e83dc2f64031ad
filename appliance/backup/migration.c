/* SPDX-License-Identifier: Apache-2.0 */
/* Keyring migration between clusters. A core of the destination issues a request, the source
 * exports the keyring like a backup, and the destination imports it like a keyring restore. Loop
 * thread. */
#include <stdio.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/backup/restore.h"
#include "base/shell_word.h"
#include "keyring/store/query.h"
#include "proto/backup/migration.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define OBJECT_SIZE 2048u /* estimated bytes per exported object */

/* -- destination: keyring request -- */

static void on_request(struct admin_request *r, const struct core_reply *core)
{
    admin_data(r, "request", core->section[CORE_OUT(MIGRATION_REQUEST, request)]);
    admin_number(r, "until", core->number);
    admin_done(r);
}

void admin_keyring_request(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!admin_view(r, &view, &row)) {
        return;
    }
    const struct core_request q = { .command = CORE_MIGRATION_REQUEST,
                                    .section = { bytes_of_text(row->label) } };
    admin_core(r, &q, "creating the request", on_request);
}

/* -- source: keyring export -- */

struct export
{
    struct backup_migration migration;
    struct admin_request *r;
    enum err error;
    char text[256];
};

static void drop_export(void *state)
{
    struct backup_migration *h = &((struct export *)state)->migration;
    store_view_close(h->view);
    secret_drop(&h->key);
}

static void on_sealed(struct admin_request *r, const struct core_reply *core)
{
    struct backups *b = r->a->backups; /* NULL during shutdown */
    struct export *x = r->state;
    enum err e = ERR_CANCELLED;
    if (b != NULL) {
        e = backup_make_migration(b, &x->migration, core->section[CORE_OUT(MIGRATION_SEAL, front)]);
    }
    if (e != ERR_OK) {
        admin_fail(r, e,
                   e == ERR_BUSY ? "a backup or restore is in progress: see ringkeep backup list"
                                 : NULL);
        return;
    }
    admin_text(r, "job_id", b->job_id);
    backup_job_record(r);
    admin_done(r);
}

static enum err make_key(struct backup_migration *h)
{
    TRY(secret_alloc(&h->key, CRYPT_KEY));
    return crypt_random(h->key.data, CRYPT_KEY);
}

static void report_deleted(struct admin_request *r, const Ringkeep__KeyringRow *row)
{
    char text[LIMIT_ERROR_TEXT];
    if (row->deleted_count > 0) {
        (void)snprintf(text, sizeof text,
                       "objects in their grace period are not exported: %llu; to move a key that "
                       "'ringkeep key deleted' lists, undelete it and export again",
                       (unsigned long long)row->deleted_count);
        admin_notice(r, text);
    }
}

static void seal_keyring(struct admin_request *r)
{
    struct backup_migration *h = &((struct export *)r->state)->migration;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct core_request q = { .command = CORE_MIGRATION_SEAL, .handle = r->handle };
    if (!admin_view(r, &h->view, &cluster) || !admin_find_keyring(r, h->view, h->keyring_id)) {
        return;
    }
    enum err e = query_keyring(h->view, h->keyring_id, &row);
    if (e == ERR_OK) {
        e = make_key(h);
    }
    if (!admin_require(r, e)) {
        return;
    }
    h->objects = row->object_count;
    report_deleted(r, row);
    if (!admin_argument_data(r, "to", &q.section[CORE_IN(MIGRATION_SEAL, request)]) ||
        !admin_argument_data(r, "proof", &q.section[CORE_IN(MIGRATION_SEAL, proof)])) {
        admin_fail(r, ERR_USAGE,
                   "give the destination cluster's request with --to FILE; 'ringkeep keyring "
                   "request' creates it there");
        return;
    }
    q.number = store_view_index(h->view);
    q.section[CORE_IN(MIGRATION_SEAL, record)] = wire_bytes(row->record);
    q.section[CORE_IN(MIGRATION_SEAL, rows_key)] = secret_bytes(&h->key);
    q.section[CORE_IN(MIGRATION_SEAL, cluster_label)] = bytes_of_text(cluster->label);
    admin_core(r, &q, "sealing the keyring", on_sealed);
}

static void run_space(void *arg)
{
    struct export *x = arg;
    const struct settings *s = x->r->a->settings;
    x->error = backup_free_space(s->backup_directory, x->migration.objects * OBJECT_SIZE,
                                 s->disk_floor, x->text, sizeof x->text);
}

static void on_space(void *arg)
{
    struct export *x = arg;
    const struct backups *b = x->r->a->backups; /* NULL during shutdown */
    enum err stopped = ERR_CANCELLED;
    if (b != NULL) {
        stopped = backup_job_stopped(b);
    }
    const enum err e = stopped != ERR_OK ? stopped : x->error;
    if (e != ERR_OK) {
        admin_fail(x->r, e, x->text[0] != '\0' ? x->text : NULL);
        return;
    }
    seal_keyring(x->r);
}

/* Checks the free disk space. No view stays open meanwhile, since that would grow the store's
 * file. */
static void check_space(struct admin_request *r)
{
    struct export *x = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (r->a->backups == NULL) {
        admin_fail(r, ERR_UNSUPPORTED, NULL);
        return;
    }
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, x->migration.keyring_id)) {
        return;
    }
    enum err e = query_keyring(view, x->migration.keyring_id, &row);
    if (e == ERR_OK) {
        x->r = r;
        x->migration.objects = row->object_count;
        e = backup_directory_post(r->a->backups, run_space, on_space, x);
    }
    if (e != ERR_OK) {
        admin_fail(r, e, e == ERR_BUSY ? BACKUP_SILENT : NULL);
    }
}

void admin_keyring_export(struct admin_request *r)
{
    if (admin_state(r, sizeof(struct export), drop_export) != NULL) {
        admin_act(r, "co", ROLE_CO, check_space);
    }
}

/* -- destination: keyring import -- */

static const char *open_text(enum err e)
{
    static const struct {
        enum err error;
        const char *text;
    } rows[] = {
        { ERR_WRONG_KEY, "the keyring is sealed to the core of another member: import it on the "
                         "member that created the request" },
        { ERR_EXISTS, "this file was already imported, and can be used only once: create a new "
                      "request and export again" },
        { ERR_TICKET_EXPIRED,
          "the migration request has expired: create a new one, and export the keyring again" },
        { ERR_BAD_TAG, "the file was modified after it was created" },
        { ERR_MALFORMED, "the file was modified after it was created" },
        { ERR_FULL,
          "the keyring already has objects from four other clusters, which is the limit" },
        { ERR_POLICY,
          "importing a keyring is denied by HSM policy 7 (cloning) or 16 (network_replication)" },
        { ERR_REFUSED, "the core received a different file from the one that the CO confirmed: try "
                       "again, and investigate this member if the error persists" },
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
    struct restore *x = restore_of(arg);
    if (e == ERR_OK && reply->section[CORE_OUT(MIGRATION_OPEN, rows_key)].size != CRYPT_KEY) {
        e = ERR_PROTOCOL;
    }
    if (e != ERR_OK) {
        restore_fail(x, e, open_text(e));
        return;
    }
    x->run = reply->number;
    e = secret_copy(&x->key, reply->section[CORE_OUT(MIGRATION_OPEN, rows_key)]);
    if (e == ERR_OK) {
        e = restore_scan(x);
    }
    if (e != ERR_OK) {
        restore_fail(x, e, NULL);
    }
}

static void open_keyring(struct admin_request *r)
{
    const struct restore *x = restore_of(r);
    struct core_request q = { .command = CORE_MIGRATION_OPEN,
                              .handle = r->handle,
                              .section = { bytes_of(x->front, x->front_size),
                                           bytes_of(x->end, BACKUP_END) } };
    if (!admin_argument_data(r, "proof", &q.section[CORE_IN(MIGRATION_OPEN, proof)])) {
        admin_fail(r, ERR_USAGE, NULL);
        return;
    }
    r->doing = "opening the keyring";
    task_core(&r->task, &q, on_open);
}

static void on_ends(struct restore *x)
{
    const struct settings *s = x->b->a->settings;
    if (x->error != ERR_OK || !x->head.migration) {
        restore_fail(x, ERR_USAGE, "no keyring was uploaded");
        return;
    }
    const enum err e = backup_free_space(s->store, RESTORE_SPACE_FACTOR * x->size, s->disk_floor,
                                         x->text, sizeof x->text);
    if (e != ERR_OK) {
        restore_fail(x, e, NULL);
        return;
    }
    admin_act(x->request, "co", ROLE_CO, open_keyring);
}

void admin_keyring_import(struct admin_request *r)
{
    if (backup_schedule_defers(r, admin_keyring_import)) {
        return;
    }
    struct restore *x = restore_begin(r, "import");
    if (x != NULL) {
        x->kind = RESTORE_MIGRATION;
        restore_read_ends(x, on_ends);
    }
}

/* Checks that the keyring's id and label are unused, before the single-use file is consumed. */
static enum err check_free(struct restore *x, const char *label)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t id[ID_SIZE];
    TRY(store_view_open(x->b->a->store, &view));
    enum err e = rows_exist(view, STORE_KEYRINGS, wire_bytes(x->keyring->keyring_id));
    if (e == ERR_NOTFOUND) {
        e = rows_exist(view, STORE_SOFT_DELETED, wire_bytes(x->keyring->keyring_id));
    }
    if (e == ERR_OK) {
        (void)snprintf(
            x->text, sizeof x->text,
            "this cluster already has the keyring; if it is soft-deleted, recover it with ringkeep "
            "keyring undelete, or destroy it with ringkeep keyring delete %s destroy",
            SHELL_WORD(x->keyring->label, "KEYRING"));
        return ERR_EXISTS;
    }
    if (e == ERR_NOTFOUND && admin_find_is_keyring(view, label, id)) {
        (void)snprintf(x->text, sizeof x->text,
                       "another keyring has this label: choose an unused one with --label");
        return ERR_EXISTS;
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

void restore_migration_begin(struct restore *x)
{
    const char *given = admin_argument(x->request, "label");
    const char *label = given != NULL ? given : x->keyring->label;
    enum err e = check_free(x, label);
    if (e == ERR_OK) {
        e = restore_feed(x, label);
    }
    if (e != ERR_OK) {
        restore_fail(x, e, NULL);
    }
}

static void on_taken(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    if (e == ERR_OK) {
        e = restore_take_record(x, reply->section[CORE_OUT(MIGRATION_TAKE, record)]);
    }
    if (e != ERR_OK) {
        restore_end(x, e, "the core rejected the keyring: see its log, and create a new request");
        return;
    }
    restore_put_keyring(x);
}

void restore_migration_take(struct restore *x)
{
    const struct core_request q = { .command = CORE_MIGRATION_TAKE, .number = x->run };
    task_extend(&x->b->task, LIMIT_REQUEST_MS);
    const enum err e = task_ask(&x->b->task, &q, on_taken, x);
    if (e != ERR_OK) {
        restore_end(x, e, NULL);
    }
}
