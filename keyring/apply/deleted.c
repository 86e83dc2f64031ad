/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps destroyed objects for their grace period, and purges them. They go on counting toward the
 * keyring's limits, so a destruction never fails for lack of space and never evicts another. */
#include "base/clock.h"
#include "keyring/store/deleted.h"

#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "proto/stored/destroys.h"

enum err apply_deleted_dispose(struct apply *a,
                               Ringkeep__KeyringRow *k,
                               const Ringkeep__ObjectDestroy *m,
                               const Ringkeep__ObjectRow *object)
{
    Ringkeep__DeletedObjectRow row = RINGKEEP__DELETED_OBJECT_ROW__INIT;
    Ringkeep__ObjectRow kept = *object;
    const uint32_t days = deleted_grace_days(k, a->cluster->cluster_version);
    if (days == 0 || !m->has_destroys ||
        (m->destroys != DESTROYS_OBJECT && m->destroys != DESTROYS_RECORD)) {
        apply_rollover_forget(a, k, wire_bytes(object->blob));
        TRY(apply_uses_forget(a, wire_bytes(k->keyring_id), object->handle));
        return apply_partition_charge(k, 0, object->blob.len);
    }
    /* An attempt in progress counts as failed, or destroying and undeleting would gain a guess. */
    if (kept.pending != NULL && kept.failed < UINT32_MAX) {
        kept.has_failed = 1;
        kept.failed++;
    }
    kept.pending = NULL;
    kept.n_refused = 0;
    row.object = &kept;
    row.deleted_s = a->stamp;
    row.has_together = a->together != 0;
    row.together = a->together;
    row.until_s = a->stamp + (uint64_t)DAY_S * days;
    const struct rows_key key = rows_key_number(wire_bytes(k->keyring_id), k->next_handle++);
    k->has_deleted_count = 1;
    k->deleted_count++;
    apply_rollover_keep(a, k, wire_bytes(object->blob));
    return rows_put(a->t, STORE_DELETED_OBJECTS, rows_key_bytes(&key), &row);
}

enum err apply_deleted_remove(struct apply *a,
                              Ringkeep__KeyringRow *k,
                              uint64_t number,
                              const Ringkeep__ObjectRow *object)
{
    const struct rows_key key = rows_key_number(wire_bytes(k->keyring_id), number);
    REQUIRE(k->deleted_count > 0, ERR_CORRUPT);
    k->has_deleted_count = --k->deleted_count > 0;
    apply_rollover_forget_deleted(a, k, number, wire_bytes(object->blob));
    return store_txn_delete(a->t, STORE_DELETED_OBJECTS, rows_key_bytes(&key));
}

/* The outcome's number counts the purged objects. ERR_NOTFOUND if there is none. */
enum err apply_objects_purge(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectsPurge *m = c->objects_purge;
    ROW_SCOPED Ringkeep__KeyringRow *k = NULL;
    REQUIRE(apply_sized(m->keyring_id, ID_SIZE) && m->n_numbers <= LIMIT_PURGE_BATCH,
            ERR_MALFORMED);
    TRY(rows_get_keyring(a->v, wire_bytes(m->keyring_id), &k));
    for (size_t i = 0; i < m->n_numbers; i++) {
        ROW_SCOPED Ringkeep__DeletedObjectRow *row = NULL;
        const enum err e = deleted_get(a->v, m->keyring_id.data, m->numbers[i], &row);
        if (e == ERR_NOTFOUND || (e == ERR_OK && !m->now && a->stamp < row->until_s)) {
            continue;
        }
        TRY(e);
        TRY(apply_partition_charge(k, 0, row->object->blob.len));
        TRY(apply_deleted_remove(a, k, m->numbers[i], row->object));
        TRY(apply_uses_forget(a, wire_bytes(m->keyring_id), row->object->handle));
        a->out->number++;
    }
    REQUIRE(a->out->number > 0, ERR_NOTFOUND);
    return rows_put(a->t, STORE_KEYRINGS, wire_bytes(m->keyring_id), k);
}
