/* SPDX-License-Identifier: Apache-2.0 */
/* Exports the replicated state as backup rows. Data that matters only to the running cluster (log
 * indexes, logins in progress, members) is omitted. Any thread may export through its own view. */
#include "keyring/store/export.h"

#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/deleted_space.h"
#include "keyring/store/query.h"
#include "keyring/store/rows.h"
#include "proto/frame.h"

struct walk {
    const struct store_view *v;
    export_cb cb;
    void *arg;
    uint8_t keyring_id[ID_SIZE]; /* keyring of the last object visited */
    bool keyring_exists;         /* true for a soft-deleted keyring too */
};

static enum err emit(const struct walk *w, unsigned table, struct bytes key, const void *message)
{
    BUF_SCOPED packed = { 0 };
    TRY(message_pack(&packed, message, LIMIT_COMMAND));
    return w->cb(w->arg, table, key, buf_bytes(&packed));
}

static const struct export_kind kinds[] = {
#define BACKUP(kind, number, min, max) [number] = { .key_min = (min), .key_max = (max), IN_TABLE
#define IN_TABLE(id)                                                                               \
    .table = (id)                                                                                  \
    }                                                                                              \
    ,
#define NO_BACKUP(id)
#define RECORDS(id, name, backup, ...) backup(STORE_##id)
#define RAW(id, name, backup, owner, sealed, digest) backup(STORE_##id)
#include "keyring/store/tables.def"
};
#define KINDS (sizeof kinds / sizeof kinds[0])

const struct export_kind *export_kind_of(unsigned number)
{
    if (number < KINDS && kinds[number].table != STORE_META) {
        return &kinds[number];
    }
    return NULL;
}

/* -- filters that remove transient fields -- */

static enum err emit_login(struct walk *w, struct bytes key, const void *message)
{
    const Ringkeep__LoginRow *old = message;
    Ringkeep__LoginRow row = *old;
    row.n_pending = 0;
    row.has_wrong = 0;
    if (row.failed == 0 && !row.has_wait_until_s) {
        return ERR_OK;
    }
    return emit(w, EXPORT_LOGIN, key, &row);
}

static enum err emit_assignment(struct walk *w, struct bytes key, const void *message)
{
    const Ringkeep__AssignmentRow *old = message;
    Ringkeep__AssignmentRow row = *old;
    row.n_logins = 0;
    return emit(w, EXPORT_ASSIGNMENT, key, &row);
}

static enum err emit_affinity(struct walk *w, struct bytes key, const void *message)
{
    const Ringkeep__AffinityRow *old = message;
    Ringkeep__AffinityRow row = *old;
    row.n_members = 0;
    return emit(w, EXPORT_AFFINITY, key, &row);
}

static enum err emit_purged(struct walk *w, struct bytes key, const void *message)
{
    Ringkeep__PurgedRow row = *(const Ringkeep__PurgedRow *)message;
    row.has_index = 0;
    return emit(w, EXPORT_PURGED, key, &row);
}

/* Notes whether the object's keyring exists, since objects that await purging are not exported. */
static enum err find_keyring(struct walk *w, struct bytes object_key)
{
    const struct bytes id = bytes_of(object_key.data, ID_SIZE);
    if (bytes_equal(bytes_of(w->keyring_id, ID_SIZE), id)) {
        return ERR_OK;
    }
    memcpy(w->keyring_id, id.data, ID_SIZE);
    enum err e = rows_exist(w->v, STORE_KEYRINGS, id);
    if (e == ERR_NOTFOUND) {
        e = rows_exist(w->v, STORE_SOFT_DELETED, id);
    }
    w->keyring_exists = e == ERR_OK;
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err emit_object(struct walk *w, struct bytes key, const void *message)
{
    const Ringkeep__ObjectRow *old = message;
    Ringkeep__ObjectRow row = *old;
    row.pending = NULL;
    row.n_refused = 0;
    row.has_failed_s = 0;
    TRY(find_keyring(w, key));
    if (!w->keyring_exists) {
        return ERR_OK;
    }
    return emit(w, EXPORT_OBJECT, key, &row);
}

static enum err emit_deleted_object(struct walk *w, struct bytes key, const void *message)
{
    TRY(find_keyring(w, key));
    if (!w->keyring_exists) {
        return ERR_OK;
    }
    return emit(w, EXPORT_DELETED_OBJECT, key, message);
}

static enum err filter_keyring(const struct walk *w, struct bytes id, Ringkeep__KeyringRow *row)
{
    struct deleted_space space;
    TRY(deleted_space_get(w->v, id, &space));
    row->used += space.released;
    row->changed_index = 0;
    row->census = NULL;
    return ERR_OK;
}

static enum err emit_soft_deleted(struct walk *w, struct bytes key, const void *message)
{
    const Ringkeep__SoftDeletedRow *old = message;
    Ringkeep__SoftDeletedRow row = *old;
    Ringkeep__KeyringRow keyring = *old->keyring;
    TRY(filter_keyring(w, key, &keyring));
    row.keyring = &keyring;
    return emit(w, EXPORT_SOFT_DELETED, key, &row);
}

static enum err emit_keyring(struct walk *w, struct bytes key, const void *message)
{
    const Ringkeep__KeyringRow *old = message;
    Ringkeep__KeyringRow row = *old;
    TRY(filter_keyring(w, key, &row));
    return emit(w, EXPORT_KEYRING, key, &row);
}

/* Tables without a filter are exported as they are stored. */
static enum err (*const filters[KINDS])(struct walk *w, struct bytes key, const void *message) = {
    [EXPORT_LOGIN] = emit_login,
    [EXPORT_AFFINITY] = emit_affinity,
    [EXPORT_OBJECT] = emit_object,
    [EXPORT_SOFT_DELETED] = emit_soft_deleted,
    [EXPORT_KEYRING] = emit_keyring,
    [EXPORT_ASSIGNMENT] = emit_assignment,
    [EXPORT_DELETED_OBJECT] = emit_deleted_object,
    [EXPORT_PURGED] = emit_purged,
};

static enum err export_row(struct walk *w, unsigned number, struct bytes key, struct bytes value)
{
    ROW_SCOPED ProtobufCMessage *row = NULL;
    if (filters[number] == NULL) {
        return w->cb(w->arg, number, key, value);
    }
    TRY(rows_unpack(kinds[number].table, value, &row));
    return filters[number](w, key, row);
}

static enum err export_table(struct walk *w, unsigned number, struct bytes prefix)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = store_cursor_open(w->v, kinds[number].table, prefix, bytes_of(NULL, 0), &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        TRY(export_row(w, number, key, value));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err export_rows(const struct store_view *v, export_cb cb, void *arg)
{
    struct walk w = { .v = v, .cb = cb, .arg = arg };
    for (unsigned number = 0; number < KINDS; number++) {
        if (export_kind_of(number) == NULL) {
            continue;
        }
        TRY(export_table(&w, number, bytes_of(NULL, 0)));
    }
    return ERR_OK;
}

enum err export_keyring(const struct store_view *v,
                        const uint8_t keyring_id[ID_SIZE],
                        export_cb cb,
                        void *arg)
{
    struct walk w = { .v = v, .cb = cb, .arg = arg };
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    const struct bytes id = bytes_of(keyring_id, ID_SIZE);
    TRY(query_keyring(v, keyring_id, &row));
    row->has_deleted_count = 0;
    TRY(emit_keyring(&w, id, row));
    return export_table(&w, EXPORT_OBJECT, id);
}
