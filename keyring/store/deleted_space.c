/* SPDX-License-Identifier: Apache-2.0 */
/* Maintains and queries the index of deleted objects. The applier's thread writes it, and any view
 * can read it. Each change takes a constant number of lookups. */
#include "keyring/store/deleted_space.h"

#include <string.h>
#include <sys/param.h>

#include "command.pb-c.h"
#include "proto/stored/destroys.h"
#include "proto/version.h"
#include "proto/wire.h"
#include "sks/blob.h"

enum row_kind {
    ROW_GROUP = 'g',
    ROW_ID = 'i',
    ROW_LIFETIME = 'l',
    ROW_MEMBER = 'm',
    ROW_SPACE = 's',
    ROW_TIE = 't'
};

static const struct bytes empty;

bool deleted_space_exists(const Ringkeep__ClusterRow *cluster)
{
    return cluster->cluster_version >= COMMAND_WITH_DELETED_SPACE &&
           !(cluster->has_restoring && cluster->restoring);
}

/* -- keys and values -- */

static struct rows_key key_of(struct bytes keyring_id, enum row_kind kind, struct bytes rest)
{
    const uint8_t letter = (uint8_t)kind;
    const struct rows_key prefix = rows_key_pair(keyring_id, bytes_of(&letter, 1));
    return rows_key_pair(rows_key_bytes(&prefix), rest);
}

static struct rows_key followed_by(struct rows_key key, uint64_t number)
{
    return rows_key_number(rows_key_bytes(&key), number);
}

static struct rows_key key_at(struct bytes keyring_id, enum row_kind kind, uint64_t number)
{
    return followed_by(key_of(keyring_id, kind, empty), number);
}

/* The core can let a damaged object be superseded, which is then indexed under a zero id. */
static struct rows_key id_key(struct bytes keyring_id,
                              uint64_t number,
                              const Ringkeep__DeletedObjectRow *row)
{
    struct blob_header h;
    if (blob_parse(wire_bytes(row->object->blob), &h) != ERR_OK) {
        memset(h.object_id, 0, ID_SIZE);
    }
    return followed_by(key_of(keyring_id, ROW_ID, bytes_of(h.object_id, ID_SIZE)), number);
}

/* Reads a value that consists of u64 fields, or zeros if the row is absent. */
static enum err get(const struct store_view *v, struct rows_key key, void *out, size_t size)
{
    struct bytes value;
    memset(out, 0, size);
    const enum err e = store_get(v, STORE_DELETED_SPACE, rows_key_bytes(&key), &value);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    REQUIRE(value.size == size, ERR_CORRUPT);
    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        const uint64_t field = rows_get_be64(value.data + at);
        memcpy((uint8_t *)out + at, &field, sizeof field);
    }
    return ERR_OK;
}

static enum err put(struct store_txn *t, struct rows_key key, const void *fields, size_t size)
{
    uint8_t value[sizeof(struct deleted_space)] = { 0 };
    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t field = 0;
        memcpy(&field, (const uint8_t *)fields + at, sizeof field);
        rows_put_be64(value + at, field);
    }
    return store_txn_put(t, STORE_DELETED_SPACE, rows_key_bytes(&key), bytes_of(value, size));
}

static enum err erase(struct store_txn *t, struct rows_key key)
{
    const enum err e = store_txn_delete(t, STORE_DELETED_SPACE, rows_key_bytes(&key));
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
    return e;
}

static enum err open_rows(const struct store_view *v,
                          struct rows_key prefix,
                          struct store_cursor **out)
{
    return store_cursor_open(v, STORE_DELETED_SPACE, rows_key_bytes(&prefix), empty, out);
}

/* Reads the number with which the next row's key ends. */
static enum err next_number(struct store_cursor *c, uint64_t *out)
{
    struct bytes key, value;
    TRY(store_cursor_next(c, &key, &value));
    *out = rows_get_be64(key.data + key.size - sizeof *out);
    return ERR_OK;
}

/* -- readers -- */

enum err deleted_space_get(const struct store_view *v,
                           struct bytes keyring_id,
                           struct deleted_space *out)
{
    return get(v, key_of(keyring_id, ROW_SPACE, empty), out, sizeof *out);
}

enum err deleted_group_get(const struct store_view *v,
                           struct bytes keyring_id,
                           uint64_t group,
                           struct deleted_group *out)
{
    return get(v, key_at(keyring_id, ROW_GROUP, group), out, sizeof *out);
}

enum err deleted_group_of_tie(const struct store_view *v,
                              struct bytes keyring_id,
                              struct bytes tie,
                              uint64_t *group)
{
    TRY(get(v, key_of(keyring_id, ROW_TIE, tie), group, sizeof *group));
    REQUIRE(*group != 0, ERR_NOTFOUND);
    return ERR_OK;
}

enum err deleted_group_to_drop(const struct store_view *v,
                               struct bytes keyring_id,
                               uint64_t except,
                               uint64_t *group)
{
    STORE_CURSOR_SCOPED *c = NULL;
    TRY(open_rows(v, key_of(keyring_id, ROW_LIFETIME, empty), &c));
    do {
        TRY(next_number(c, group));
    } while (*group == except);
    return ERR_OK;
}

enum err deleted_group_first(const struct store_view *v,
                             struct bytes keyring_id,
                             uint64_t group,
                             uint64_t *number)
{
    STORE_CURSOR_SCOPED *c = NULL;
    TRY(open_rows(v, key_at(keyring_id, ROW_MEMBER, group), &c));
    return next_number(c, number);
}

enum err deleted_each_with_id(const struct store_view *v,
                              const uint8_t keyring_id[ID_SIZE],
                              const uint8_t object_id[ID_SIZE],
                              deleted_cb cb,
                              void *arg)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    STORE_CURSOR_SCOPED *c = NULL;
    uint64_t number = 0;
    TRY(query_cluster(v, &cluster));
    REQUIRE(deleted_space_exists(cluster), ERR_RELEASE);
    enum err e = open_rows(
        v, key_of(bytes_of(keyring_id, ID_SIZE), ROW_ID, bytes_of(object_id, ID_SIZE)), &c);
    while (e == ERR_OK && (e = next_number(c, &number)) == ERR_OK) {
        ROW_SCOPED Ringkeep__DeletedObjectRow *row = NULL;
        TRY(deleted_get(v, keyring_id, number, &row));
        TRY(cb(arg, row));
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    return ERR_OK;
}

/* -- writer -- */

enum err deleted_space_put(struct store_txn *t,
                           struct bytes keyring_id,
                           const struct deleted_space *space)
{
    return put(t, key_of(keyring_id, ROW_SPACE, empty), space, sizeof *space);
}

/* Replaces a group, and its share of the totals. A group without objects has no rows. */
static enum err change_group(struct store_txn *t,
                             struct bytes keyring_id,
                             uint64_t group,
                             const struct deleted_group *now,
                             struct deleted_space *space)
{
    struct deleted_group old;
    TRY(deleted_group_get(store_txn_view(t), keyring_id, group, &old));
    space->objects = space->objects - old.objects + now->objects;
    space->bytes = space->bytes - old.bytes + now->bytes;
    if (old.spared != 0) {
        space->spared_objects -= old.objects;
        space->spared_bytes -= old.bytes;
    } else if (old.objects > 0) {
        TRY(erase(t, followed_by(key_at(keyring_id, ROW_LIFETIME, old.lifetime_s), group)));
    }
    if (now->objects == 0) {
        return erase(t, key_at(keyring_id, ROW_GROUP, group));
    }
    if (now->spared != 0) {
        space->spared_objects += now->objects;
        space->spared_bytes += now->bytes;
    } else {
        TRY(put(t, followed_by(key_at(keyring_id, ROW_LIFETIME, now->lifetime_s), group), NULL, 0));
    }
    return put(t, key_at(keyring_id, ROW_GROUP, group), now, sizeof *now);
}

static enum err join_group(struct store_txn *t,
                           struct bytes keyring_id,
                           uint64_t number,
                           const Ringkeep__DeletedObjectRow *row,
                           struct deleted_space *space)
{
    struct deleted_group g;
    const uint64_t size = row->object->blob.len;
    TRY(deleted_group_get(store_txn_view(t), keyring_id, row->group, &g));
    g.objects++;
    g.bytes += size;
    g.lifetime_s = MAX(g.lifetime_s, row->lifetime_s);
    g.spared = g.spared != 0 || row->spared;
    TRY(change_group(t, keyring_id, row->group, &g, space));
    for (size_t at = 0; at + DESTROY_TIE <= row->ties.len; at += DESTROY_TIE) {
        TRY(put(t, key_of(keyring_id, ROW_TIE, bytes_of(row->ties.data + at, DESTROY_TIE)),
                &row->group, sizeof row->group));
    }
    return put(t, followed_by(key_at(keyring_id, ROW_MEMBER, row->group), number), &size,
               sizeof size);
}

static enum err leave_group(struct store_txn *t,
                            struct bytes keyring_id,
                            uint64_t number,
                            const Ringkeep__DeletedObjectRow *row,
                            struct deleted_space *space)
{
    const struct store_view *v = store_txn_view(t);
    const struct rows_key member = followed_by(key_at(keyring_id, ROW_MEMBER, row->group), number);
    struct deleted_group g;
    uint64_t size = 0, tied = 0;
    TRY(get(v, member, &size, sizeof size));
    TRY(erase(t, member));
    TRY(deleted_group_get(v, keyring_id, row->group, &g));
    g.objects--;
    g.bytes -= size;
    for (size_t at = 0; at + DESTROY_TIE <= row->ties.len; at += DESTROY_TIE) {
        const struct rows_key tie =
            key_of(keyring_id, ROW_TIE, bytes_of(row->ties.data + at, DESTROY_TIE));
        TRY(get(v, tie, &tied, sizeof tied));
        if (tied == row->group) {
            TRY(erase(t, tie));
        }
    }
    return change_group(t, keyring_id, row->group, &g, space);
}

enum err deleted_space_add(struct store_txn *t,
                           struct bytes keyring_id,
                           uint64_t number,
                           const Ringkeep__DeletedObjectRow *row)
{
    struct deleted_space space;
    const uint64_t period_s = row->until_s - row->deleted_s;
    TRY(deleted_space_get(store_txn_view(t), keyring_id, &space));
    space.period_s = space.indexed == 0 ? period_s : MIN(space.period_s, period_s);
    space.indexed++;
    TRY(put(t, id_key(keyring_id, number, row), NULL, 0));
    if (row->has_group) {
        TRY(join_group(t, keyring_id, number, row, &space));
    } else {
        space.released += row->object->blob.len;
    }
    return deleted_space_put(t, keyring_id, &space);
}

enum err deleted_space_remove(struct store_txn *t,
                              struct bytes keyring_id,
                              uint64_t number,
                              const Ringkeep__DeletedObjectRow *row)
{
    struct deleted_space space;
    TRY(deleted_space_get(store_txn_view(t), keyring_id, &space));
    space.indexed--;
    TRY(erase(t, id_key(keyring_id, number, row)));
    if (row->has_group) {
        TRY(leave_group(t, keyring_id, number, row, &space));
    } else {
        space.released -= MIN(space.released, row->object->blob.len);
    }
    return deleted_space_put(t, keyring_id, &space);
}

/* -- checking -- */

struct tally {
    const struct store_view *v;
    struct bytes keyring_id;
    uint64_t number;
    struct deleted_space left; /* the totals, less the objects that were visited */
};

static enum err require_row(const struct store_view *v, struct rows_key key)
{
    const enum err e = rows_exist(v, STORE_DELETED_SPACE, rows_key_bytes(&key));
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
    return e;
}

static enum err check_object(void *arg, const Ringkeep__DeletedObjectRow *row)
{
    struct tally *x = arg;
    struct deleted_group g;
    uint64_t size = 0;
    x->left.indexed--;
    TRY(require_row(x->v, id_key(x->keyring_id, x->number, row)));
    if (!row->has_group) {
        return ERR_OK;
    }
    TRY(get(x->v, followed_by(key_at(x->keyring_id, ROW_MEMBER, row->group), x->number), &size,
            sizeof size));
    TRY(deleted_group_get(x->v, x->keyring_id, row->group, &g));
    REQUIRE(size > 0 && g.objects > 0 && g.lifetime_s >= row->lifetime_s, ERR_CORRUPT);
    x->left.objects--;
    x->left.bytes -= size;
    if (g.spared != 0) {
        x->left.spared_objects--;
        x->left.spared_bytes -= size;
        return ERR_OK;
    }
    REQUIRE(!row->spared, ERR_CORRUPT);
    return require_row(x->v,
                       followed_by(key_at(x->keyring_id, ROW_LIFETIME, g.lifetime_s), row->group));
}

enum err deleted_space_check(const struct store_view *v, struct bytes keyring_id)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    struct tally x = { .v = v, .keyring_id = keyring_id };
    TRY(query_cluster(v, &cluster));
    TRY(deleted_space_get(v, keyring_id, &x.left));
    if (deleted_space_exists(cluster)) {
        TRY(deleted_each(v, keyring_id.data, &x.number, check_object, &x));
    }
    const struct deleted_space *s = &x.left;
    REQUIRE((s->indexed | s->objects | s->bytes | s->spared_objects | s->spared_bytes) == 0,
            ERR_CORRUPT);
    return ERR_OK;
}
