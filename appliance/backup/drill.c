/* SPDX-License-Identifier: Apache-2.0 */
/* The member's side of a restore drill: checks that the core can open the restored data. Without a
 * password it opens the cluster's CA key, every keyring record and all public objects. Private
 * objects are also encrypted under their keyring's key, so those of one keyring are opened with its
 * password.
 *
 * Only the core counts this login; unlike an application's, it is not counted in the Raft log. It
 * is therefore allowed only on a member restored for a drill: anyone with the shares for that could
 * guess passwords without a core. Loop thread. */
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/backup/internal.h"
#include "appliance/periodic/periodic.h"
#include "appliance/state/sessions.h"
#include "keyring/store/backups.h"
#include "proto/key/template.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define BUSY_MS 50u

static const uint8_t no_client[32]; /* client key hash: zero for the local listener */

struct trial {
    struct backups *b;
    /* The position of the scan. */
    enum store_table table; /* STORE_KEYRINGS, then STORE_SOFT_DELETED */
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    bool begun, in_keyring; /* whether keyring_id and object_id, respectively, are valid */
    char label[LIMIT_LABEL + 1];
    uint64_t handle; /* core handle of the current keyring, without a login */
    /* Core handle and id of the keyring whose password was given. */
    uint64_t login;
    uint8_t login_id[ID_SIZE];
    /* Objects that could not be decrypted. */
    uint64_t failures;
    char first_failure[160]; /* message about the first one */
};

static void next_keyring(struct trial *t);
static void next_object(struct trial *t);

/* -- completion -- */

static void finish(struct trial *t, enum err e, const char *text)
{
    struct backups *b = t->b;
    if (t->login != 0) {
        sessions_close_handle(b->a->sessions, t->login);
    }
    free(t);
    backup_job_end(b, e, text);
}

static void finish_all(struct trial *t)
{
    char text[256];
    if (t->failures > 0) {
        (void)snprintf(text, sizeof text, "%s%s", t->first_failure,
                       t->failures > 1 ? ", and neither can others" : "");
        finish(t, ERR_BAD_CONTENT, text);
        return;
    }
    finish(t, ERR_OK, "");
}

/* Calls the core. If the call cannot be sent, the drill ends with that error. */
static void ask(struct trial *t, const struct core_request *q, core_reply_cb cb)
{
    const enum err e = core_call(t->b->a->core, q, LIMIT_CALL_MS, cb, t);
    if (e != ERR_OK) {
        finish(t, e, NULL);
    }
}

/* -- objects ------------------------------------------------------------------------------ */

static bool is_login(const struct trial *t)
{
    return t->login != 0 && memcmp(t->login_id, t->keyring_id, ID_SIZE) == 0;
}

static void note_failure(struct trial *t, const char *label, int size)
{
    char hex[2 * ID_SIZE + 1];
    if (t->failures++ == 0) {
        (void)snprintf(t->first_failure, sizeof t->first_failure,
                       "keyring %s: the object %.*s%s%s cannot be decrypted", t->label, size, label,
                       size > 0 ? ", " : "", hex_from(bytes_of(t->object_id, ID_SIZE), hex));
    }
}

/* Records an object that failed to open, with its label if the attributes are still readable. */
static void on_attributes(void *arg, enum err e, const struct core_reply *reply)
{
    struct trial *t = arg;
    struct bytes label = { NULL, 0 };
    if (e == ERR_OK && reply != NULL &&
        template_get(reply->section[CORE_OUT(ATTRIBUTES, attributes)], CKA_LABEL, &label) !=
            ERR_OK) {
        label.size = 0;
    }
    note_failure(t, (const char *)label.data, label.size > 64 ? 64 : (int)label.size);
    next_object(t);
}

static void on_object(void *arg, enum err e, const struct core_reply *reply)
{
    struct trial *t = arg;
    (void)reply;
    if (e == ERR_OK) {
        atomic_fetch_add(&t->b->done, 1u);
        next_object(t);
        return;
    }
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    if (store_view_open(t->b->a->store, &view) != ERR_OK ||
        query_object(view, t->keyring_id, t->object_id, &row) != ERR_OK) {
        on_attributes(t, ERR_NOTFOUND, NULL);
        return;
    }
    const struct core_request q = { .command = CORE_ATTRIBUTES,
                                    .handle = is_login(t) ? t->login : t->handle,
                                    .section = { wire_bytes(row->blob) } };
    ask(t, &q, on_attributes);
}

/* Finds the next object, skipping private ones without a login. ERR_NOTFOUND after the last. */
static enum err find_object(struct trial *t,
                            const struct store_view *view,
                            Ringkeep__ObjectRow **out)
{
    struct bytes key, value;
    uint8_t from[2 * ID_SIZE + 1] = { 0 };
    for (;;) {
        struct blob_header h;
        memcpy(from, t->keyring_id, ID_SIZE);
        memcpy(from + ID_SIZE, t->object_id, ID_SIZE);
        const size_t from_size = t->in_keyring ? sizeof from : ID_SIZE;
        TRY(store_seek(view, STORE_OBJECTS, bytes_of(t->keyring_id, ID_SIZE),
                       bytes_of(from, from_size), &key, &value));
        memcpy(t->object_id, key.data + ID_SIZE, ID_SIZE);
        t->in_keyring = true;
        TRY(rows_unpack(STORE_OBJECTS, value, out));
        const enum err e = blob_parse(wire_bytes((*out)->blob), &h);
        if (e != ERR_OK || h.kind == BLOB_PUBLIC || is_login(t)) {
            return ERR_OK;
        }
        rows_drop(*out);
        *out = NULL;
    }
}

static void next_object(struct trial *t)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    enum err e = backup_job_stopped(t->b);
    if (e == ERR_OK) {
        e = store_view_open(t->b->a->store, &view);
    }
    if (e == ERR_OK) {
        e = find_object(t, view, &row);
    }
    if (e == ERR_NOTFOUND) {
        sessions_close_handle(t->b->a->sessions, t->handle);
        next_keyring(t);
        return;
    }
    if (e != ERR_OK) {
        finish(t, e, NULL);
        return;
    }
    const struct core_request q = { .command = CORE_OPEN_CHECK,
                                    .handle = is_login(t) ? t->login : t->handle,
                                    .section = { wire_bytes(row->blob) } };
    ask(t, &q, on_object);
}

/* -- keyrings ----------------------------------------------------------------------------- */

static void on_record(void *arg, enum err e, const struct core_reply *reply)
{
    struct trial *t = arg;
    char text[128];
    if (e != ERR_OK || reply == NULL) {
        (void)snprintf(text, sizeof text, "the record of keyring %s cannot be decrypted", t->label);
        finish(t, e, text);
        return;
    }
    t->handle = reply->number;
    t->in_keyring = false;
    next_object(t);
}

static void open_record(struct trial *t, const Ringkeep__KeyringRow *row)
{
    const struct core_request q = { .command = CORE_OPEN_PUBLIC,
                                    .section = { wire_bytes(row->record),
                                                 bytes_of(no_client, sizeof no_client) } };
    (void)snprintf(t->label, sizeof t->label, "%s", row->label);
    ask(t, &q, on_record);
}

static enum err find_keyring(struct trial *t, const struct store_view *view, struct bytes *value)
{
    const struct bytes none = { NULL, 0 };
    struct bytes key;
    uint8_t from[ID_SIZE + 1] = { 0 };
    memcpy(from, t->keyring_id, ID_SIZE);
    const struct bytes start = t->begun ? bytes_of(from, sizeof from) : none;
    TRY(store_seek(view, t->table, none, start, &key, value));
    memcpy(t->keyring_id, key.data, ID_SIZE);
    t->begun = true;
    return ERR_OK;
}

static enum err begin_keyring(struct trial *t)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct bytes value;
    TRY(store_view_open(t->b->a->store, &view));
    enum err e = find_keyring(t, view, &value);
    if (e == ERR_NOTFOUND && t->table == STORE_KEYRINGS) {
        t->table = STORE_SOFT_DELETED;
        t->begun = false;
        e = find_keyring(t, view, &value);
    }
    TRY(e);
    if (t->table == STORE_SOFT_DELETED) {
        ROW_SCOPED Ringkeep__SoftDeletedRow *row = NULL;
        TRY(rows_unpack(STORE_SOFT_DELETED, value, &row));
        open_record(t, row->keyring);
        return ERR_OK;
    }
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    TRY(rows_unpack(STORE_KEYRINGS, value, &row));
    open_record(t, row);
    return ERR_OK;
}

static void next_keyring(struct trial *t)
{
    const enum err e = begin_keyring(t);
    if (e == ERR_NOTFOUND) {
        finish_all(t);
    } else if (e != ERR_OK) {
        finish(t, e, NULL);
    }
}

/* -- the CA's key ------------------------------------------------------------------------- */

static void open_ca(void *arg);

/* Renewing this member's certificate proves that the core can open the CA's key. */
static void on_certificate(void *arg, enum err e)
{
    struct trial *t = arg;
    if (e == ERR_BUSY && appliance_later(t->b->a, BUSY_MS, open_ca, t) == ERR_OK) {
        return;
    }
    if (e != ERR_OK) {
        finish(t, e, "the key of the cluster's CA cannot be decrypted");
        return;
    }
    next_keyring(t);
}

static void open_ca(void *arg)
{
    struct trial *t = arg;
    certificate_renew(periodic_certificate(t->b->a->periodic), on_certificate, t);
}

/* -- the request -------------------------------------------------------------------------- */

static struct trial *trial_of(const struct admin_request *r)
{
    return *(struct trial **)r->state;
}

static void drop_trial(void *state)
{
    struct trial *t = *(struct trial **)state; /* NULL once the job has taken ownership */
    if (t != NULL && t->login != 0) {
        sessions_close_handle(t->b->a->sessions, t->login);
    }
    free(t);
}

static void begin(struct admin_request *r)
{
    struct trial *t = trial_of(r);
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    if (!admin_view(r, &view, &cluster)) {
        return;
    }
    if (!admin_require(r, backup_job_begin(t->b, "drill"))) {
        return;
    }
    atomic_store(&t->b->total, store_count(view, STORE_OBJECTS));
    *(struct trial **)r->state = NULL;
    admin_text(r, "job_id", t->b->job_id);
    admin_number(r, "secrets_version", backups_of(cluster)->secrets_version);
    backup_job_record(r);
    admin_done(r);
    open_ca(t);
}

static void on_open(struct admin_request *r, const struct core_reply *core)
{
    trial_of(r)->login = core->number;
    begin(r);
}

/* Loads the row of the keyring whose password was given, or fails the request. */
static bool find_record(struct admin_request *r, struct Ringkeep__KeyringRow **out)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct trial *t = trial_of(r);
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, t->login_id)) {
        return false;
    }
    return admin_require(r, query_keyring(view, t->login_id, out));
}

static void on_login(struct admin_request *r, const struct core_reply *core)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (!find_record(r, &row)) {
        return;
    }
    const struct core_request q = { .command = CORE_OPEN,
                                    .section = { core->section[CORE_OUT(LOGIN, ticket)],
                                                 wire_bytes(row->record),
                                                 bytes_of(no_client, sizeof no_client) } };
    admin_core(r, &q, "opening the keyring", on_open);
}

static void log_in(struct admin_request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    uint8_t now[8], id[ID_SIZE];
    struct core_request q = { .command = CORE_LOGIN, .number = ROLE_KRCO };
    if (!find_record(r, &row)) {
        return;
    }
    if (admin_envelope(r, "password", &q.section[CORE_IN(LOGIN, challenge)],
                       &q.section[CORE_IN(LOGIN, envelope)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE, "a password envelope is missing");
        return;
    }
    put_u64(now, clock_boot_ms(r->a->clock));
    random_fill(r->a->random, id, sizeof id);
    q.section[CORE_IN(LOGIN, record)] = wire_bytes(row->record);
    q.section[CORE_IN(LOGIN, client)] = bytes_of(no_client, sizeof no_client);
    q.section[CORE_IN(LOGIN, request_id)] = bytes_of(id, sizeof id);
    q.section[CORE_IN(LOGIN, reserved_at)] = bytes_of(now, sizeof now);
    admin_core(r, &q, "the login to the keyring", on_login);
}

void admin_backup_try(struct admin_request *r)
{
    if (r->a->backups == NULL || !r->a->backups->drill) {
        admin_fail(
            r, ERR_REFUSED,
            "this command runs only on the temporary member that ringkeep backup drill starts");
        return;
    }
    const char *role = admin_argument(r, "role");
    if (role != NULL) {
        backup_try_secret(r, role);
        return;
    }
    struct trial **t = admin_state(r, sizeof *t, drop_trial);
    if (t == NULL) {
        return;
    }
    *t = calloc(1, sizeof **t);
    if (*t == NULL) {
        admin_fail(r, ERR_NOMEM, NULL);
        return;
    }
    (*t)->b = r->a->backups;
    (*t)->table = STORE_KEYRINGS;
    if (admin_argument(r, "keyring") != NULL) {
        log_in(r);
    } else {
        begin(r);
    }
}
