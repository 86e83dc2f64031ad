/* SPDX-License-Identifier: Apache-2.0 */
/* Typed queries on a snapshot of the replicated state. Any thread may query through its own
 * view. */
#include "keyring/store/query.h"

#include <assert.h>
#include <string.h>

#include "base/limits.h"
#include "command.pb-c.h"
#include "keyring/store/internal.h"
#include "keyring/store/rollover.h"
#include "proto/account.h"
#include "proto/key/pqc.h"
#include "proto/role.h"
#include "proto/wire.h"
#include "sks/blob.h"

static struct bytes id_of(const uint8_t *id)
{
    return bytes_of(id, ID_SIZE);
}

/* A view belongs to one thread at a time. The writer's changes, so it remembers nothing. */
static void remember_keyring(const struct store_view *v, const uint8_t keyring_id[ID_SIZE])
{
    struct store_view *own = (struct store_view *)(uintptr_t)v;
    own->has_keyring = v->cursors == NULL;
    memcpy(own->keyring, keyring_id, ID_SIZE);
}

/* Checks that a keyring exists. Each use of a key asks, so a snapshot remembers the last answer. */
static enum err keyring_exists(const struct store_view *v, const uint8_t keyring_id[ID_SIZE])
{
    if (v->has_keyring && memcmp(v->keyring, keyring_id, ID_SIZE) == 0) {
        return ERR_OK;
    }
    TRY(rows_exist(v, STORE_KEYRINGS, id_of(keyring_id)));
    remember_keyring(v, keyring_id);
    return ERR_OK;
}

enum err query_cluster(const struct store_view *v, struct Ringkeep__ClusterRow **out)
{
    return rows_get_cluster(v, bytes_of(NULL, 0), out);
}

enum err query_member(const struct store_view *v,
                      const uint8_t member_id[ID_SIZE],
                      struct Ringkeep__MemberRow **out)
{
    return rows_get_member(v, id_of(member_id), out);
}

enum err query_keyring(const struct store_view *v,
                       const uint8_t keyring_id[ID_SIZE],
                       struct Ringkeep__KeyringRow **out)
{
    return rows_get_keyring(v, id_of(keyring_id), out);
}

/* -- reading fields without unpacking the row -- */

#define RECORD_FIELD 3u   /* KeyringRow.record */
#define STRICT_FIELD 60u  /* KeyringRow.strict */
#define STALE_FIELD 85u   /* KeyringRow.max_stale */
#define COUNT_FIELD 451u  /* KeyringRow.count_uses */
#define ORDER_FIELD 11u   /* KeyringRow.order */
#define QUOTA_FIELD 656u  /* KeyringRow.quota */
#define RATE_FIELD 658u   /* KeyringRow.rate */
#define VERSION_FIELD 11u /* ClusterRow.cluster_version */

static bool take_varint(struct bytes *b, uint64_t *out)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && b->size > 0; shift += 7) {
        const uint8_t byte = b->data[0];
        *b = bytes_of(b->data + 1, b->size - 1);
        value |= (uint64_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0) {
            *out = value;
            return true;
        }
    }
    return false;
}

/* Skips a length-delimited field, the only wire type besides varint that the rows use. */
static bool skip_bytes(struct bytes *b)
{
    uint64_t size = 0;
    if (!take_varint(b, &size) || size > b->size) {
        return false;
    }
    *b = bytes_of(b->data + size, b->size - (size_t)size);
    return true;
}

/* Reads the next field's number and, for a varint, its value. Other fields yield the value 0. */
static enum err take_field(struct bytes *row, uint64_t *field, uint64_t *value)
{
    uint64_t tag = 0;
    *value = 0;
    if (!take_varint(row, &tag) || ((tag & 7) != 0 && (tag & 7) != 2)) {
        return ERR_CORRUPT;
    }
    *field = tag >> 3;
    REQUIRE((tag & 7) == 0 ? take_varint(row, value) : skip_bytes(row), ERR_CORRUPT);
    return ERR_OK;
}

enum err query_keyring_record(const struct store_view *v,
                              const uint8_t keyring_id[ID_SIZE],
                              struct bytes *out)
{
    struct bytes row;
    uint64_t field = 0, value = 0;
    TRY(store_get(v, STORE_KEYRINGS, id_of(keyring_id), &row));
    while (field != RECORD_FIELD) {
        *out = row;
        TRY(take_field(&row, &field, &value));
    }
    out->size -= row.size;
    REQUIRE(take_varint(out, &field) && take_varint(out, &value), ERR_CORRUPT); /* tag and size */
    return ERR_OK;
}

enum err query_uses(const struct store_view *v,
                    const uint8_t keyring_id[ID_SIZE],
                    struct query_uses *out)
{
    struct bytes row;
    uint64_t field = 0, value = 0;
    *out = (struct query_uses){ .max_stale_h = LIMIT_MAX_STALE_H };
    TRY(store_get(v, STORE_KEYRINGS, id_of(keyring_id), &row));
    remember_keyring(v, keyring_id);
    while (row.size > 0) {
        TRY(take_field(&row, &field, &value));
        if (field == STRICT_FIELD) {
            out->strict = (uint32_t)value;
        }
        if (field == STALE_FIELD) {
            out->max_stale_h = (uint32_t)value;
        }
        if (field == COUNT_FIELD) {
            out->counts = value != 0;
        }
        if (field == ORDER_FIELD) {
            out->order = value;
        }
        out->partition = out->partition || field == QUOTA_FIELD;
        if (field == RATE_FIELD) {
            out->rate = (uint32_t)value;
        }
    }
    return ERR_OK;
}

bool rollover_is_batch(struct bytes command)
{
    uint64_t field = 0, value = 0;
    while (command.size > 0 && take_field(&command, &field, &value) == ERR_OK) {
        if (field == RINGKEEP__COMMAND__OP_SMK_OBJECTS) {
            return true;
        }
    }
    return false;
}

/* Must also work on a row from a newer release, because store_open calls it. */
enum err query_cluster_now(struct store *s, struct Ringkeep__ClusterRow **out)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(s, &view));
    return query_cluster(view, out);
}

enum err query_keyring_now(struct store *s,
                           const uint8_t keyring_id[ID_SIZE],
                           struct Ringkeep__KeyringRow **out)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(s, &view));
    return query_keyring(view, keyring_id, out);
}

enum err query_version(const struct store_view *v, uint32_t *out)
{
    struct bytes row;
    uint64_t field = 0, value = 0;
    *out = 1;
    const enum err e = store_get(v, STORE_CLUSTER, bytes_of(NULL, 0), &row);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    while (row.size > 0) {
        TRY(take_field(&row, &field, &value));
        if (field == VERSION_FIELD) {
            *out = value > UINT32_MAX ? UINT32_MAX : (uint32_t)value;
        }
    }
    return ERR_OK;
}

/* Looks up a name in an index table, and copies its fixed-size value to `out`. */
static enum err lookup_index(const struct store_view *v,
                             enum store_table table,
                             const char *name,
                             size_t max_length,
                             uint8_t *out,
                             size_t size)
{
    struct bytes value;
    const size_t length = strnlen(name, max_length + 1);
    if (length == 0 || length > max_length) {
        return ERR_NOTFOUND;
    }
    TRY(store_get(v, table, bytes_of(name, length), &value));
    if (value.size != size) {
        return ERR_CORRUPT;
    }
    memcpy(out, value.data, size);
    return ERR_OK;
}

enum err query_keyring_by_label(const struct store_view *v,
                                const char *label,
                                uint8_t keyring_id[ID_SIZE])
{
    return lookup_index(v, STORE_LABELS, label, LIMIT_LABEL, keyring_id, ID_SIZE);
}

enum err query_object(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      const uint8_t object_id[ID_SIZE],
                      struct Ringkeep__ObjectRow **out)
{
    /* A deleted keyring's objects are purged gradually, but must not be visible. */
    TRY(keyring_exists(v, keyring_id));
    const struct rows_key key = rows_key_pair(id_of(keyring_id), id_of(object_id));
    return rows_get_object(v, rows_key_bytes(&key), out);
}

enum err query_check_unprotected(const struct store_view *v,
                                 struct bytes keyring_id,
                                 uint64_t limit)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    TRY(store_cursor_open(v, STORE_OBJECTS, keyring_id, bytes_of(NULL, 0), &cursor));
    for (uint64_t n = 0; (e = store_cursor_next(cursor, &key, &value)) == ERR_OK; n++) {
        ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
        REQUIRE(n < limit, ERR_TOO_LARGE);
        TRY(rows_get_object(v, key, &row));
        REQUIRE(blob_mark(wire_bytes(row->blob)) != BLOB_PROTECTED, ERR_KEY_PROTECTED);
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    return ERR_OK;
}

enum err query_client(const struct store_view *v,
                      const uint8_t spki_hash[32],
                      struct Ringkeep__ClientRow **out)
{
    return rows_get_client(v, bytes_of(spki_hash, 32), out);
}

bool query_previous_works(const struct store_view *v, const struct Ringkeep__ClientRow *client)
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    return client->previous.len == 32 && query_client(v, client->previous.data, &row) == ERR_OK &&
           !row->revoked;
}

enum err query_client_by_name(const struct store_view *v, const char *name, uint8_t spki_hash[32])
{
    return lookup_index(v, STORE_NAMES, name, LIMIT_NAME, spki_hash, 32);
}

enum err query_assigned(const struct store_view *v,
                        const uint8_t spki_hash[32],
                        const uint8_t keyring_id[ID_SIZE])
{
    const struct rows_key key = rows_key_pair(bytes_of(spki_hash, 32), id_of(keyring_id));
    return rows_exist(v, STORE_ASSIGNMENTS, rows_key_bytes(&key));
}

enum err query_invite(const struct store_view *v,
                      const uint8_t invite_id[ID_SIZE],
                      struct Ringkeep__InviteRow **out)
{
    return rows_get_invite(v, id_of(invite_id), out);
}

enum err query_login(const struct store_view *v,
                     const uint8_t keyring_id[ID_SIZE],
                     unsigned role,
                     struct Ringkeep__LoginRow **out)
{
    const struct rows_key key = rows_key_login(id_of(keyring_id), role);
    return rows_get_login(v, rows_key_bytes(&key), out);
}

unsigned query_counter_role(const struct Ringkeep__KeyringRow *keyring, unsigned role)
{
    if (keyring->one_counter && role == ROLE_KRSO) {
        return ROLE_KRCO;
    }
    return role;
}

enum err query_login_of(const struct store_view *v,
                        const struct Ringkeep__KeyringRow *keyring,
                        unsigned role,
                        struct Ringkeep__LoginRow **out)
{
    uint8_t id[ID_SIZE];
    TRY(wire_copy(keyring->keyring_id, id, ID_SIZE));
    return query_login(v, id, query_counter_role(keyring, role), out);
}

/* -- affinity groups ------------------------------------------------------------------- */

enum err query_affinity(const struct store_view *v,
                        uint64_t affinity,
                        struct Ringkeep__AffinityRow **out)
{
    const struct rows_key key = rows_key_number(bytes_of(NULL, 0), affinity);
    return rows_get_affinity(v, rows_key_bytes(&key), out);
}

struct named {
    const char *name;
    uint64_t number; /* stays 0 if no group has the name */
};

static enum err match_name(void *arg, struct bytes key, const Ringkeep__AffinityRow *row)
{
    struct named *n = arg;
    if (strcmp(row->name, n->name) != 0) {
        return ERR_OK;
    }
    n->number = rows_get_be64(key.data);
    return ERR_NOTFOUND;
}

enum err query_affinity_by_name(const struct store_view *v, const char *name, uint64_t *out)
{
    struct named n = { name, 0 };
    TRY(query_each_affinity(v, bytes_of(NULL, 0), match_name, &n));
    if (n.number == 0) {
        return ERR_NOTFOUND;
    }
    *out = n.number;
    return ERR_OK;
}

enum err query_account(const struct store_view *v,
                       const char *name,
                       struct Ringkeep__AccountRow **out)
{
    REQUIRE(account_name_valid(name), ERR_NOTFOUND);
    return rows_get_account(v, bytes_of_text(name), out);
}

enum err query_account_role(const struct store_view *v,
                            const char *name,
                            struct Ringkeep__AccountRoleRow **out)
{
    REQUIRE(account_name_valid(name), ERR_NOTFOUND);
    return rows_get_account_role(v, bytes_of_text(name), out);
}

/* -- iteration -- */

/* Opens a cursor. Returns ERR_NOTFOUND if the prefix selects the objects of a deleted keyring. */
static enum err open_rows(const struct store_view *v,
                          enum store_table table,
                          struct bytes prefix,
                          struct bytes from,
                          struct store_cursor **out)
{
    if (table == STORE_OBJECTS && prefix.size >= ID_SIZE) {
        TRY(rows_exist(v, STORE_KEYRINGS, bytes_of(prefix.data, ID_SIZE)));
    }
    return store_cursor_open(v, table, prefix, from, out);
}

static enum err next_row(struct store_cursor *c,
                         enum store_table table,
                         struct bytes *key,
                         void *out)
{
    struct bytes value;
    TRY(store_cursor_next(c, key, &value));
    return rows_unpack(table, value, out);
}

#define RECORDS(id, name, backup, owner, sealed, word, type)                                       \
    enum err query_each_##word##_from(const struct store_view *v, struct bytes prefix,             \
                                      struct bytes from, query_each_##word##_cb cb, void *arg)     \
    {                                                                                              \
        STORE_CURSOR_SCOPED *c = NULL;                                                             \
        struct bytes key;                                                                          \
        enum err e = open_rows(v, STORE_##id, prefix, from, &c);                                   \
        while (e == ERR_OK) {                                                                      \
            ROW_SCOPED Ringkeep__##type *row = NULL;                                               \
            e = next_row(c, STORE_##id, &key, &row);                                               \
            if (e == ERR_OK) {                                                                     \
                e = cb(arg, key, row);                                                             \
            }                                                                                      \
        }                                                                                          \
        return e == ERR_NOTFOUND ? ERR_OK : e;                                                     \
    }                                                                                              \
    enum err query_each_##word(const struct store_view *v, struct bytes prefix,                    \
                               query_each_##word##_cb cb, void *arg)                               \
    {                                                                                              \
        return query_each_##word##_from(v, prefix, bytes_of(NULL, 0), cb, arg);                    \
    }
#define RAW(...)
#include "keyring/store/tables.def"

static enum err visit_partition(struct bytes key,
                                struct bytes value,
                                query_each_keyring_cb cb,
                                void *arg)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    uint64_t field = 0, number = 0;
    for (struct bytes left = value; left.size > 0 && field != QUOTA_FIELD;) {
        TRY(take_field(&left, &field, &number));
    }
    if (field != QUOTA_FIELD) {
        return ERR_OK;
    }
    TRY(rows_unpack(STORE_KEYRINGS, value, &row));
    return cb(arg, key, row);
}

enum err query_each_partition(const struct store_view *v,
                              struct bytes from,
                              query_each_keyring_cb cb,
                              void *arg)
{
    STORE_CURSOR_SCOPED *c = NULL;
    struct bytes key, value;
    enum err e = store_cursor_open(v, STORE_KEYRINGS, bytes_of(NULL, 0), from, &c);
    while (e == ERR_OK) {
        e = store_cursor_next(c, &key, &value);
        if (e == ERR_OK) {
            e = visit_partition(key, value, cb, arg);
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err visit_object(const struct store_view *v,
                             const uint8_t keyring_id[ID_SIZE],
                             struct bytes handle_key,
                             struct bytes object_id,
                             query_object_cb cb,
                             void *arg)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    if (handle_key.size != ID_SIZE + 8 || object_id.size != ID_SIZE) {
        return ERR_CORRUPT;
    }
    const struct rows_key key = rows_key_pair(id_of(keyring_id), object_id);
    const enum err e = rows_get_object(v, rows_key_bytes(&key), &row);
    if (e != ERR_OK) {
        REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
        return e;
    }
    return cb(arg, object_id.data, row->handle, bytes_of(row->blob.data, row->blob.len));
}

enum err query_objects_by_handle(const struct store_view *v,
                                 const uint8_t keyring_id[ID_SIZE],
                                 uint64_t after_handle,
                                 unsigned limit,
                                 query_object_cb cb,
                                 void *arg)
{
    STORE_CURSOR_SCOPED *c = NULL;
    struct bytes key, object_id;
    enum err e = ERR_OK;
    TRY(keyring_exists(v, keyring_id));
    if (after_handle == UINT64_MAX) {
        return ERR_OK;
    }
    const struct rows_key from = rows_key_number(id_of(keyring_id), after_handle + 1);
    TRY(store_cursor_open(v, STORE_HANDLES, id_of(keyring_id), rows_key_bytes(&from), &c));
    for (unsigned i = 0; i < limit && e == ERR_OK; i++) {
        e = store_cursor_next(c, &key, &object_id);
        if (e == ERR_OK) {
            e = visit_object(v, keyring_id, key, object_id, cb, arg);
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* -- leases --------------------------------------------------------------------------- */

struct leased {
    uint64_t now_s, next_index;
    bool live;
};

static enum err find_live_lease(void *arg, struct bytes key, const Ringkeep__LeaseRow *row)
{
    struct leased *l = arg;
    (void)key;
    l->live = l->live || (row->expiry_s > l->now_s && row->until_index >= l->next_index);
    REQUIRE(!l->live, ERR_NOTFOUND);
    return ERR_OK;
}

enum err query_leased(const struct store_view *v, uint64_t now_s, uint64_t next_index, bool *out)
{
    struct leased l = { .now_s = now_s, .next_index = next_index };
    TRY(query_each_lease(v, bytes_of(NULL, 0), find_live_lease, &l));
    *out = l.live;
    return ERR_OK;
}

/* -- algorithms that all members support -- */

static enum err intersect_abilities(void *arg, struct bytes key, const Ringkeep__MemberRow *row)
{
    unsigned *all = arg;
    (void)key;
    if (row->has_abilities) {
        *all &= row->abilities;
    } else {
        *all &= 0;
    }
    return ERR_OK;
}

enum err query_abilities(const struct store_view *v, unsigned *out)
{
    *out = PQC_ALL;
    return query_each_member(v, bytes_of(NULL, 0), intersect_abilities, out);
}
