/* SPDX-License-Identifier: Apache-2.0 */
/* Loads and saves this member's identifiers in the store's local table. Layout, 73 bytes: u8
 * version 1, cluster id, recovery epoch, member id, data uuid, u64 Raft id. */
#include "cluster/link/local_state.h"

#include <string.h>

#include "command.pb-c.h"

#define STATE_NAME "cluster.self"
#define SEEDS_NAME "cluster.seeds"
#define STATE_VERSION 1u
#define STATE_SIZE (1u + 4u * ID_SIZE + 8u)
#define AT(n) (1u + (size_t)(n)*ID_SIZE)

static void encode(const struct local_state *f, uint8_t out[STATE_SIZE])
{
    out[0] = STATE_VERSION;
    memcpy(out + AT(0), f->cluster_id, ID_SIZE);
    memcpy(out + AT(1), f->recovery_epoch, ID_SIZE);
    memcpy(out + AT(2), f->member_id, ID_SIZE);
    memcpy(out + AT(3), f->data_uuid, ID_SIZE);
    put_u64(out + AT(4), f->raft_id);
}

static enum err decode(struct bytes b, struct local_state *f)
{
    if (b.size != STATE_SIZE) {
        return ERR_CORRUPT;
    }
    if (b.data[0] != STATE_VERSION) {
        return ERR_VERSION;
    }
    memcpy(f->cluster_id, b.data + AT(0), ID_SIZE);
    memcpy(f->recovery_epoch, b.data + AT(1), ID_SIZE);
    memcpy(f->member_id, b.data + AT(2), ID_SIZE);
    memcpy(f->data_uuid, b.data + AT(3), ID_SIZE);
    f->raft_id = get_u64(b.data + AT(4));
    REQUIRE(f->raft_id != 0, ERR_CORRUPT);
    return ERR_OK;
}

static enum err visit_row(struct bytes key, struct bytes value, query_each_member_cb cb, void *arg)
{
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    TRY(rows_unpack(STORE_MEMBERS, value, &row));
    return cb(arg, key, row);
}

enum err local_state_each_member(struct store *store,
                                 const struct store_view *view,
                                 query_each_member_cb cb,
                                 void *arg)
{
    STORE_CURSOR_SCOPED *c = NULL;
    struct bytes key, value;
    const struct bytes none = bytes_of(NULL, 0);
    if (!store_is_damaged(store)) {
        return query_each_member(view, none, cb, arg);
    }
    TRY(store_cursor_open(view, STORE_MEMBERS, none, none, &c));
    while (store_cursor_next(c, &key, &value) == ERR_OK) {
        const enum err e = visit_row(key, value, cb, arg);
        (void)e; /* an unreadable row is skipped */
    }
    return ERR_OK;
}

/* Takes the member id from the row with our Raft id. It differs from the saved id if the SMK was
 * restored into another core (SmkRestored). */
static enum err find_own_row(void *arg, struct bytes key, const Ringkeep__MemberRow *m)
{
    struct local_state *f = arg;
    if (m->raft_id == f->raft_id && key.size == ID_SIZE) {
        memcpy(f->member_id, key.data, ID_SIZE);
    }
    return ERR_OK;
}

enum err local_state_load(struct store *store, struct local_state *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct bytes value;
    TRY(store_view_open(store, &view));
    TRY(store_local_get(view, STATE_NAME, &value));
    TRY(decode(value, out));
    return local_state_each_member(store, view, find_own_row, out);
}

static enum err put_both(struct store_txn *t,
                         const struct local_state *local_state,
                         struct bytes seeds)
{
    uint8_t value[STATE_SIZE];
    encode(local_state, value);
    TRY(store_txn_local_put(t, STATE_NAME, bytes_of(value, sizeof value)));
    if (seeds.size == 0) {
        return ERR_OK;
    }
    return store_txn_local_put(t, SEEDS_NAME, seeds);
}

enum err local_state_save(struct store *store,
                          const struct local_state *local_state,
                          struct bytes seeds)
{
    struct store_txn *t = NULL;
    TRY(store_begin(store, &t));
    const enum err e = put_both(t, local_state, seeds);
    if (e != ERR_OK) {
        store_abort(&t);
        return e;
    }
    return store_commit(&t);
}

enum err local_state_seeds(const struct store_view *view, struct bytes *out)
{
    return store_local_get(view, SEEDS_NAME, out);
}
