/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the commands for soft-deleted keyrings, which can be recovered during their grace period.
 * Such a keyring has no row in STORE_KEYRINGS, so lookups do not find it, but its objects and
 * assignments stay in place. The grace period ends by the replicated timestamp, and thus on all
 * members at once. */
#include "base/clock.h"
#include "keyring/apply/internal.h"

#include "command.pb-c.h"
#include "proto/role.h"

#define COUNTERS (ROLE_CU - ROLE_KRSO + 1u)

uint64_t apply_grace_s(const struct Ringkeep__KeyringRow *row)
{
    return (uint64_t)DAY_S * (row->has_grace_days ? row->grace_days : LIMIT_GRACE_DAYS);
}

/* Attempts in progress count as failed, so that deleting and recovering a keyring gains no
 * attempts. */
static enum err read_failures(const struct apply *a,
                              struct bytes keyring_id,
                              uint32_t failed[COUNTERS])
{
    for (unsigned i = 0; i < COUNTERS; i++) {
        ROW_SCOPED Ringkeep__LoginRow *row = NULL;
        const struct rows_key key = rows_key_login(keyring_id, ROLE_KRSO + i);
        const enum err e = rows_get_login(a->v, rows_key_bytes(&key), &row);
        if (e != ERR_OK && e != ERR_NOTFOUND) {
            return e;
        }
        failed[i] = row == NULL ? 0 : row->failed + (uint32_t)row->n_pending;
    }
    return ERR_OK;
}

enum err apply_keyring_soft_delete(struct apply *a, const struct Ringkeep__Command *c)
{
    const struct bytes id = wire_bytes(c->keyring_soft_delete->keyring_id);
    ROW_SCOPED Ringkeep__KeyringRow *old = NULL;
    Ringkeep__SoftDeletedRow row = RINGKEEP__SOFT_DELETED_ROW__INIT;
    uint32_t failed[COUNTERS];
    if (id.size != ID_SIZE) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_keyring(a->v, id, &old));
    if (apply_grace_s(old) == 0) {
        return ERR_POLICY;
    }
    TRY(apply_keyrings_check_count(a, STORE_SOFT_DELETED));
    TRY(read_failures(a, id, failed));
    row.keyring = old;
    row.until_s = a->stamp + apply_grace_s(old);
    row.n_failed = COUNTERS;
    row.failed = failed;
    a->out->number = old->object_count;
    TRY(store_txn_delete(a->t, STORE_KEYRINGS, id));
    TRY(store_txn_delete(a->t, STORE_LABELS, bytes_of_text(old->label)));
    TRY(apply_keyrings_clear_logins(a, id));
    return rows_put(a->t, STORE_SOFT_DELETED, id, &row);
}

/* Returns when a recovered keyring's login delay ends, or 0. The delay restarts in full. */
static uint64_t wait_until(const struct apply *a, const Ringkeep__KeyringRow *k, uint32_t failed)
{
    if (k->delay && failed >= k->max_fail) {
        return a->stamp + role_delay_s(failed - k->max_fail);
    }
    return 0;
}

static enum err put_failures(struct apply *a,
                             struct bytes keyring_id,
                             const Ringkeep__SoftDeletedRow *soft_deleted)
{
    for (unsigned i = 0; i < soft_deleted->n_failed; i++) {
        Ringkeep__LoginRow row = RINGKEEP__LOGIN_ROW__INIT;
        const struct rows_key key = rows_key_login(keyring_id, ROLE_KRSO + i);
        row.failed = soft_deleted->failed[i];
        row.wait_until_s = wait_until(a, soft_deleted->keyring, row.failed);
        row.has_wait_until_s = row.wait_until_s != 0;
        if (row.failed != 0) {
            TRY(rows_put(a->t, STORE_LOGINS, rows_key_bytes(&key), &row));
        }
    }
    return ERR_OK;
}

enum err apply_keyring_return(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__KeyringReturn *recover = c->keyring_return;
    const struct bytes id = wire_bytes(recover->keyring_id);
    ROW_SCOPED Ringkeep__SoftDeletedRow *soft_deleted = NULL;
    if (id.size != ID_SIZE) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_soft_deleted(a->v, id, &soft_deleted));
    TRY(apply_keyrings_admit(a, recover->label));
    Ringkeep__KeyringRow row = *soft_deleted->keyring;
    row.label = recover->label;
    a->out->number = row.object_count;
    TRY(store_txn_delete(a->t, STORE_SOFT_DELETED, id));
    TRY(rows_put(a->t, STORE_KEYRINGS, id, &row));
    TRY(store_txn_put(a->t, STORE_LABELS, bytes_of_text(row.label), id));
    return put_failures(a, id, soft_deleted);
}

enum err apply_keyring_end(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__KeyringEnd *end = c->keyring_end;
    const struct bytes id = wire_bytes(end->keyring_id);
    ROW_SCOPED Ringkeep__SoftDeletedRow *soft_deleted = NULL;
    if (id.size != ID_SIZE) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_soft_deleted(a->v, id, &soft_deleted));
    if (a->stamp < soft_deleted->until_s && !(end->has_now && end->now)) {
        return ERR_REFUSED;
    }
    a->out->number = soft_deleted->keyring->object_count;
    TRY(store_txn_delete(a->t, STORE_SOFT_DELETED, id));
    return apply_keyrings_purge(a, id, end->keep_slots);
}
