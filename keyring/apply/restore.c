/* SPDX-License-Identifier: Apache-2.0 */
/* Applies rows from a backup: all rows of a restored cluster, or the objects of one keyring, which
 * stay invisible until the keyring's row arrives. */
#include "keyring/apply/internal.h"

#include "command.pb-c.h"
#include "keyring/store/changes.h"
#include "keyring/store/export.h"
#include "keyring/store/tombstones.h"
#include "proto/key/way.h"
#include "proto/stored/destroys.h"
#include "proto/version.h"
#include "sks/blob.h"

#define STAGING_SIZE 16u /* u64 expiry time, u64 number of staged objects */

/* -- rows of each table ------------------------------------------------------------------------ */

static enum err restore_client(struct apply *a, struct bytes key, struct bytes value, bool write)
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    TRY(rows_unpack(STORE_CLIENTS, value, &row));
    if (!apply_text(row->name, LIMIT_NAME)) {
        return ERR_MALFORMED;
    }
    if (write && !row->revoked) {
        TRY(store_txn_put(a->t, STORE_NAMES, bytes_of_text(row->name), key));
    }
    if (!write) {
        return ERR_OK;
    }
    return store_txn_put(a->t, STORE_CLIENTS, key, value);
}

static enum err restore_object(struct apply *a, struct bytes key, struct bytes value, bool write)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct blob_header h;
    const struct bytes keyring = bytes_of(key.data, ID_SIZE);
    const struct bytes object = bytes_of(key.data + ID_SIZE, ID_SIZE);
    TRY(rows_unpack(STORE_OBJECTS, value, &row));
    TRY(blob_parse(wire_bytes(row->blob), &h));
    if (!bytes_equal(bytes_of(h.keyring_id, ID_SIZE), keyring) ||
        !bytes_equal(bytes_of(h.object_id, ID_SIZE), object)) {
        return ERR_REFUSED;
    }
    WAY_ASSERT_INHERITS_ALL(ELSEWHERE); /* the sealed object is stored unchanged */
    const struct rows_key handle = rows_key_number(keyring, row->handle);
    if (write) {
        TRY(store_txn_put(a->t, STORE_HANDLES, rows_key_bytes(&handle), object));
        TRY(store_txn_put(a->t, STORE_OBJECTS, key, value));
    }
    return ERR_OK;
}

/* Writes a restored keyring's row and label, and invalidates its change history. */
static enum err write_keyring(struct apply *a, const Ringkeep__KeyringRow *old)
{
    const struct bytes id = wire_bytes(old->keyring_id);
    Ringkeep__KeyringRow row = *old;
    row.changed_index = a->index;
    row.census = NULL;
    TRY(rows_put(a->t, STORE_KEYRINGS, id, &row));
    TRY(store_txn_put(a->t, STORE_LABELS, bytes_of_text(row.label), id));
    return changes_invalidate(a->t, id, a->index);
}

static enum err check_keyring(const Ringkeep__KeyringRow *row)
{
    struct blob_record_header h;
    TRY(blob_record_parse(wire_bytes(row->record), BLOB_RECORD, &h));
    const bool valid = apply_sized(row->keyring_id, ID_SIZE) &&
                       apply_is_id(row->keyring_id, h.owner_id) && h.version == row->version &&
                       h.epoch == row->epoch && apply_text(row->label, LIMIT_LABEL);
    REQUIRE(valid, ERR_REFUSED);
    return ERR_OK;
}

static enum err restore_keyring_row(struct apply *a,
                                    struct bytes key,
                                    struct bytes value,
                                    bool write)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    TRY(rows_unpack(STORE_KEYRINGS, value, &row));
    TRY(check_keyring(row));
    if (!bytes_equal(wire_bytes(row->keyring_id), key)) {
        return ERR_REFUSED;
    }
    if (!write) {
        return ERR_OK;
    }
    return write_keyring(a, row);
}

static enum err restore_soft_deleted(struct apply *a,
                                     struct bytes key,
                                     struct bytes value,
                                     bool write)
{
    ROW_SCOPED Ringkeep__SoftDeletedRow *row = NULL;
    TRY(rows_unpack(STORE_SOFT_DELETED, value, &row));
    TRY(check_keyring(row->keyring));
    if (!bytes_equal(wire_bytes(row->keyring->keyring_id), key) || row->keyring->census != NULL) {
        return ERR_REFUSED;
    }
    row->keyring->changed_index = a->index;
    if (write) {
        TRY(changes_invalidate(a->t, key, a->index));
    }
    if (!write) {
        return ERR_OK;
    }
    return rows_put(a->t, STORE_SOFT_DELETED, key, row);
}

static enum err restore_verbatim(
    struct apply *a, enum store_table table, struct bytes key, struct bytes value, bool write)
{
    if (rows_are_messages(table)) {
        ROW_SCOPED ProtobufCMessage *row = NULL;
        TRY(rows_unpack(table, value, &row));
    }
    if (!write) {
        return ERR_OK;
    }
    return store_txn_put(a->t, table, key, value);
}

static enum err restore_revoked(struct apply *a, struct bytes key, struct bytes value, bool write)
{
    REQUIRE(value.size == TOMBSTONE_REVOKED_VALUE, ERR_MALFORMED);
    return restore_verbatim(a, STORE_REVOKED, key, value, write);
}

static enum err restore_purged(struct apply *a, struct bytes key, struct bytes value, bool write)
{
    ROW_SCOPED Ringkeep__PurgedRow *row = NULL;
    TRY(rows_unpack(STORE_PURGED, value, &row));
    return write ? apply_purged_put(a, key, row) : ERR_OK;
}

/* Restores a row of a table that needs extra validation or derived index rows. */
typedef enum err (*restorer)(struct apply *a, struct bytes key, struct bytes value, bool write);
static const restorer restorers[STORE_TABLES] = {
    [STORE_CLIENTS] = restore_client,
    [STORE_OBJECTS] = restore_object,
    [STORE_SOFT_DELETED] = restore_soft_deleted,
    [STORE_KEYRINGS] = restore_keyring_row,
    [STORE_REVOKED] = restore_revoked,
    [STORE_PURGED] = restore_purged,
};

/* Validates or writes a row. A row that cannot be unpacked is bad input, not a local failure. */
static enum err restore_row(struct apply *a, const Ringkeep__RestoredRow *r, bool write)
{
    const struct bytes key = wire_bytes(r->key), value = wire_bytes(r->value);
    const struct export_kind *kind = export_kind_of(r->table);
    if (kind == NULL || kind->table == STORE_CLUSTER || key.size < kind->key_min ||
        key.size > kind->key_max) {
        return ERR_MALFORMED;
    }
    enum err e;
    if (restorers[kind->table] != NULL) {
        e = restorers[kind->table](a, key, value, write);
    } else {
        e = restore_verbatim(a, kind->table, key, value, write);
    }
    if (!write && (e == ERR_CORRUPT || e == ERR_VERSION)) {
        return ERR_MALFORMED;
    }
    return e;
}

static enum err restore_all(struct apply *a, Ringkeep__RestoredRow *const *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        TRY(restore_row(a, rows[i], false));
    }
    for (size_t i = 0; i < count; i++) {
        TRY(restore_row(a, rows[i], true));
    }
    return ERR_OK;
}

/* -- restoring a cluster -- */

enum err apply_restore_rows(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__RestoreRows *restore = c->restore_rows;
    if (!a->cluster->restoring) {
        return ERR_WRONG_STATE;
    }
    TRY(restore_all(a, restore->rows, restore->n_rows));
    if (!restore->last) {
        return ERR_OK;
    }
    Ringkeep__ClusterRow row = *a->cluster;
    row.has_restoring = 0;
    TRY(apply_uses_lost(a));
    TRY(apply_deleted_spaces(a, &row));
    if (row.cluster_version >= COMMAND_WITH_REVOKED) {
        TRY(apply_tombstone_index(a));
    }
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

/* restoring a keyring */

bool apply_restore_is_staged(const struct apply *a, struct bytes purging)
{
    return purging.size == STAGING_SIZE && get_u64(purging.data) > a->stamp;
}

/* Returns ERR_EXISTS if a keyring has this id, even a soft-deleted one. */
static enum err check_absent(const struct apply *a, struct bytes keyring_id)
{
    enum err e = rows_exist(a->v, STORE_KEYRINGS, keyring_id);
    if (e == ERR_NOTFOUND) {
        e = rows_exist(a->v, STORE_SOFT_DELETED, keyring_id);
    }
    REQUIRE(e != ERR_OK, ERR_EXISTS);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* Counts the objects that are already staged. Returns ERR_BUSY while an earlier keyring with this
 * id is still being purged. */
static enum err count_staged(struct apply *a, struct bytes keyring_id, uint64_t *out)
{
    struct bytes value;
    *out = 0;
    const enum err e = store_txn_get(a->t, STORE_PURGING, keyring_id, &value);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    if (!apply_restore_is_staged(a, value)) {
        return ERR_BUSY;
    }
    *out = get_u64(value.data + 8);
    return ERR_OK;
}

static enum err check_staged(struct apply *a, const Ringkeep__KeyringStage *stage, uint64_t *added)
{
    *added = 0;
    for (size_t i = 0; i < stage->n_rows; i++) {
        const struct bytes key = wire_bytes(stage->rows[i]->key);
        if (stage->rows[i]->table != EXPORT_OBJECT || key.size != 2 * (size_t)ID_SIZE ||
            !bytes_equal(bytes_of(key.data, ID_SIZE), wire_bytes(stage->keyring_id))) {
            return ERR_REFUSED;
        }
        const enum err e = rows_exist(a->v, STORE_OBJECTS, key);
        if (e != ERR_OK && e != ERR_NOTFOUND) {
            return e;
        }
        if (e == ERR_NOTFOUND) {
            (*added)++;
        }
    }
    return ERR_OK;
}

enum err apply_keyring_stage(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__KeyringStage *stage = c->keyring_stage;
    const struct bytes id = wire_bytes(stage->keyring_id);
    uint64_t staged = 0, added = 0;
    uint8_t value[STAGING_SIZE];
    if (id.size != ID_SIZE) {
        return ERR_MALFORMED;
    }
    TRY(check_absent(a, id));
    TRY(count_staged(a, id, &staged));
    TRY(check_staged(a, stage, &added));
    if (staged + added > LIMIT_OBJECTS_PER_KEYRING) {
        return ERR_FULL;
    }
    TRY(restore_all(a, stage->rows, stage->n_rows));
    put_u64(value, a->stamp + LIMIT_STAGE_S);
    put_u64(value + 8, staged + added);
    a->out->number = staged + added;
    return store_txn_put(a->t, STORE_PURGING, id, bytes_of(value, sizeof(value)));
}

enum err apply_keyring_restore(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__KeyringRow *given = c->keyring_restore->keyring;
    const struct bytes id = wire_bytes(given->keyring_id);
    uint64_t staged = 0;
    TRY(apply_passwords_readable(a, wire_bytes(given->record)));
    TRY(check_keyring(given));
    TRY(apply_rollover_opens(a, blob_smk_id(wire_bytes(given->record))));
    TRY(count_staged(a, id, &staged));
    const enum err taken = rows_exist(a->v, STORE_LABELS, bytes_of_text(given->label));
    if (taken != ERR_NOTFOUND) {
        TRY(taken);
        return ERR_EXISTS;
    }
    TRY(check_absent(a, id));
    if (given->object_count != staged) {
        return ERR_NOTFOUND; /* staging expired or is incomplete */
    }
    TRY(apply_keyrings_check_count(a, STORE_KEYRINGS));
    Ringkeep__ClusterRow cluster = *a->cluster;
    Ringkeep__KeyringRow row = *given;
    row.order = cluster.next_order++;
    Ringkeep__BackupsRow backups;
    if (cluster.backups != NULL && !cluster.restoring) {
        apply_secrets_count(&cluster, &backups); /* the recovery kit may lack its passwords */
    }
    row.has_deleted_count = 0; /* they may have been purged since, so none are staged */
    row.used = 0;              /* below the version of the recount, as at a member of 1.0.0 */
    TRY(write_keyring(a, &row));
    if (row.has_quota && cluster.cluster_version >= COMMAND_WITH_DELETED_SPACE) {
        TRY(apply_partition_recount(a, &row)); /* destroyed objects may have been left out */
        TRY(write_keyring(a, &row));
    }
    TRY(apply_tombstone_cancel_restored(a, id));
    TRY(apply_purged_restored(a, id));
    TRY(apply_uses_restored(a, id));
    if (c->keyring_restore->reassign) {
        TRY(apply_clients_reassign(a, id));
    }
    if (staged > 0) {
        TRY(store_txn_delete(a->t, STORE_PURGING, id));
    }
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &cluster);
}
