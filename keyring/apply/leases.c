/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the leases of state transfers. While a lease is valid, no member truncates its log
 * (docs/internals/replication.md 21). A lease is limited in time by its expiry, and in size by its
 * last index, which a renewal does not extend. A transfer that is too slow therefore fails, and
 * writes continue. */
#include "keyring/apply/internal.h"

#include "command.pb-c.h"

static bool is_expired(const struct apply *a, const Ringkeep__LeaseRow *row)
{
    return a->stamp >= row->expiry_s;
}

/* Counts another member's valid lease, and deletes an expired one if `drop` is set. */
static enum err visit(struct apply *a,
                      struct bytes key,
                      struct bytes value,
                      struct bytes own,
                      bool drop,
                      unsigned *live)
{
    ROW_SCOPED Ringkeep__LeaseRow *row = NULL;
    TRY(rows_unpack(STORE_LEASES, value, &row));
    if (bytes_equal(key, own)) {
        return ERR_OK;
    }
    if (!is_expired(a, row)) {
        (*live)++;
        return ERR_OK;
    }
    if (!drop) {
        return ERR_OK;
    }
    return store_txn_delete(a->t, STORE_LEASES, key);
}

static enum err walk(struct apply *a, struct bytes own, bool drop, unsigned *live)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    *live = 0;
    TRY(store_cursor_open(a->v, STORE_LEASES, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        TRY(visit(a, key, value, own, drop, live));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err release(struct apply *a, struct bytes member)
{
    TRY(rows_exist(a->v, STORE_LEASES, member));
    return store_txn_delete(a->t, STORE_LEASES, member);
}

/* Computes the new or renewed lease. Returns ERR_FULL if the log has passed the current lease's
 * last index; the member may then retry once that lease has expired. */
static enum err renew(struct apply *a,
                      struct bytes member,
                      const Ringkeep__TransferLease *lease,
                      Ringkeep__LeaseRow *out)
{
    ROW_SCOPED Ringkeep__LeaseRow *old = NULL;
    const enum err e = rows_get_lease(a->v, member, &old);
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        return e;
    }
    out->expiry_s = a->stamp + lease->seconds;
    out->begun_index = a->index;
    out->until_index = a->index + lease->entries;
    if (old == NULL || is_expired(a, old)) {
        return ERR_OK;
    }
    out->begun_index = old->begun_index;
    out->until_index = old->until_index;
    if (old->expiry_s > out->expiry_s) {
        out->expiry_s = old->expiry_s;
    }
    REQUIRE(a->index <= old->until_index, ERR_FULL);
    return ERR_OK;
}

enum err apply_transfer_lease(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__TransferLease *lease = c->transfer_lease;
    const struct bytes member = wire_bytes(lease->member_id);
    Ringkeep__LeaseRow row = RINGKEEP__LEASE_ROW__INIT;
    unsigned live = 0;
    if (!apply_sized(lease->member_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    if (lease->seconds == 0) {
        return release(a, member);
    }
    if (lease->seconds > LIMIT_LEASE_S || lease->entries == 0 ||
        lease->entries > LIMIT_LEASE_ENTRIES) {
        return ERR_REFUSED;
    }
    TRY(rows_exist(a->v, STORE_MEMBERS, member));
    TRY(renew(a, member, lease, &row));
    TRY(walk(a, member, false, &live));
    if (live >= LIMIT_TRANSFER_LEASES) {
        return ERR_FULL;
    }
    TRY(walk(a, member, true, &live));
    a->out->number = row.until_index;
    return rows_put(a->t, STORE_LEASES, member, &row);
}
