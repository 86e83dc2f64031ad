/* SPDX-License-Identifier: Apache-2.0 */
/* Recovers from a clock that was set to the future (docs/internals/replication.md 15). The
 * replicated timestamp normally only increases, so it would bind all members until their clocks
 * caught up. This command sets it back, and moves each stored future time to where the same action
 * would have put it at the new timestamp, so no wait becomes shorter than its full length. Attempts
 * at keys are corrected when read instead (keyring/apply/attempts.c), since there may be a million
 * rows. */
#include "keyring/apply/internal.h"

#include <string.h>
#include <sys/param.h>

#include "command.pb-c.h"
#include "proto/role.h"
#include "proto/use_clients.h"

/* Returns a role's delay after this many failures, computed as in keyring/apply/logins.c. */
static enum err login_delay(const struct apply *a,
                            struct bytes key,
                            const Ringkeep__LoginRow *row,
                            uint64_t *out)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    if (key.size <= ID_SIZE) {
        return ERR_CORRUPT;
    }
    const enum err e = rows_get_keyring(a->v, bytes_of(key.data, ID_SIZE), &keyring);
    if (e != ERR_OK) {
        REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
        return e;
    }
    const uint32_t max_fail = keyring->max_fail;
    *out = role_delay_s(row->failed > max_fail ? row->failed - max_fail : 0);
    return ERR_OK;
}

static enum err rewind_login(struct apply *a, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    uint64_t wait_s = 0;
    TRY(rows_unpack(STORE_LOGINS, value, &row));
    TRY(login_delay(a, key, row, &wait_s));
    for (size_t i = 0; i < row->n_pending; i++) {
        row->pending[i]->stamp_s = MIN(row->pending[i]->stamp_s, a->stamp);
    }
    row->wait_until_s = MIN(row->wait_until_s, a->stamp + wait_s);
    return rows_put(a->t, STORE_LOGINS, key, row);
}

static enum err rewind_invite(struct apply *a, struct bytes key, struct bytes value)
{
    const uint32_t longest_s = LIMIT_INVITE_S;
    ROW_SCOPED Ringkeep__InviteRow *row = NULL;
    TRY(rows_unpack(STORE_INVITES, value, &row));
    row->expiry = MIN(row->expiry, a->stamp + longest_s);
    return rows_put(a->t, STORE_INVITES, key, row);
}

static enum err rewind_lease(struct apply *a, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__LeaseRow *row = NULL;
    TRY(rows_unpack(STORE_LEASES, value, &row));
    row->expiry_s = MIN(row->expiry_s, a->stamp + LIMIT_LEASE_S);
    return rows_put(a->t, STORE_LEASES, key, row);
}

static enum err rewind_soft_deleted(struct apply *a, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__SoftDeletedRow *row = NULL;
    TRY(rows_unpack(STORE_SOFT_DELETED, value, &row));
    row->until_s = MIN(row->until_s, a->stamp + apply_grace_s(row->keyring));
    return rows_put(a->t, STORE_SOFT_DELETED, key, row);
}

static enum err rewind_deleted_object(struct apply *a, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__DeletedObjectRow *row = NULL;
    TRY(rows_unpack(STORE_DELETED_OBJECTS, value, &row));
    if (row->deleted_s <= a->stamp) {
        return ERR_OK;
    }
    row->until_s -= row->deleted_s - a->stamp;
    row->deleted_s = a->stamp;
    return rows_put(a->t, STORE_DELETED_OBJECTS, key, row);
}

static enum err rewind_last_use(struct apply *a, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__LastUseRow *row = NULL;
    struct use_clients clients = { 0 };
    uint8_t encoded[USE_CLIENTS_SIZE];
    TRY(rows_unpack(STORE_LAST_USES, value, &row));
    if (MAX(MAX(row->since_s, row->last_s), MAX(row->refused_s, row->fetched_s)) <= a->stamp) {
        return ERR_OK;
    }
    REQUIRE(use_clients_decode(wire_bytes(row->clients), &clients), ERR_CORRUPT);
    use_clients_rewind(&clients, a->stamp);
    if (row->clients.len > 0) {
        row->clients.len = use_clients_encode(&clients, encoded).size;
        memcpy(row->clients.data, encoded, row->clients.len);
    }
    row->since_s = MIN(row->since_s, a->stamp);
    row->last_s = MIN(row->last_s, a->stamp);
    row->refused_s = MIN(row->refused_s, a->stamp);
    row->fetched_s = MIN(row->fetched_s, a->stamp);
    return rows_put(a->t, STORE_LAST_USES, key, row);
}

static enum err rewind_rows(struct apply *a,
                            enum store_table table,
                            enum err (*rewind_row)(struct apply *, struct bytes, struct bytes))
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    const struct bytes none = bytes_of(NULL, 0);
    TRY(store_cursor_open(a->v, table, none, none, &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        const struct rows_key own = rows_key_pair(key, none); /* copy: LMDB may move the key */
        TRY(rewind_row(a, rows_key_bytes(&own), value));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err apply_cluster_clock(struct apply *a, const struct Ringkeep__Command *c)
{
    const uint64_t to_s = c->cluster_clock->to_s;
    if (to_s == 0 || to_s >= store_txn_stamp(a->t)) {
        return ERR_REFUSED; /* the timestamp is not ahead of to_s */
    }
    a->out->number = store_txn_stamp(a->t) - to_s;
    store_txn_rewind_stamp(a->t, to_s);
    a->stamp = to_s;
    TRY(rewind_rows(a, STORE_LOGINS, rewind_login));
    TRY(rewind_rows(a, STORE_INVITES, rewind_invite));
    TRY(rewind_rows(a, STORE_SOFT_DELETED, rewind_soft_deleted));
    TRY(rewind_rows(a, STORE_DELETED_OBJECTS, rewind_deleted_object));
    TRY(rewind_rows(a, STORE_LAST_USES, rewind_last_use));
    TRY(apply_uses_lost(a));
    return rewind_rows(a, STORE_LEASES, rewind_lease);
}
