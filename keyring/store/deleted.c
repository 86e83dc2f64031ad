/* SPDX-License-Identifier: Apache-2.0 */
/* Queries deleted objects. Any thread may query through its own view. */
#include "keyring/store/deleted.h"

#include "command.pb-c.h"
#include "proto/version.h"

uint64_t deleted_and_live(const struct Ringkeep__KeyringRow *k)
{
    return k->object_count + k->deleted_count;
}

uint32_t deleted_grace_days(const struct Ringkeep__KeyringRow *k, uint64_t cluster_version)
{
    const bool chosen = k->key_grace_days != 0 || k->no_key_grace;
    return chosen || cluster_version < COMMAND_WITH_DEFAULT_GRACE ? k->key_grace_days
                                                                  : LIMIT_GRACE_DAYS;
}

uint64_t deleted_order_of(const struct Ringkeep__ObjectRow *object)
{
    return object->has_returned ? object->returned : object->handle;
}

struct rows_key deleted_key_after(const uint8_t keyring_id[ID_SIZE])
{
    struct rows_key key = rows_key_number(bytes_of(keyring_id, ID_SIZE), UINT64_MAX);
    key.data[key.size++] = 0;
    return key;
}

enum err deleted_get(const struct store_view *v,
                     const uint8_t keyring_id[ID_SIZE],
                     uint64_t number,
                     struct Ringkeep__DeletedObjectRow **out)
{
    const struct rows_key key = rows_key_number(bytes_of(keyring_id, ID_SIZE), number);
    return rows_get_deleted_object(v, rows_key_bytes(&key), out);
}

enum err deleted_each(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      uint64_t *cursor,
                      deleted_cb cb,
                      void *arg)
{
    STORE_CURSOR_SCOPED *c = NULL;
    const struct bytes keyring = bytes_of(keyring_id, ID_SIZE);
    const struct rows_key from = rows_key_number(keyring, *cursor);
    struct bytes key, value;
    enum err e = store_cursor_open(v, STORE_DELETED_OBJECTS, keyring, rows_key_bytes(&from), &c);
    while (e == ERR_OK && (e = store_cursor_next(c, &key, &value)) == ERR_OK) {
        ROW_SCOPED Ringkeep__DeletedObjectRow *row = NULL;
        REQUIRE(key.size == DELETED_KEY, ERR_CORRUPT);
        TRY(rows_unpack(STORE_DELETED_OBJECTS, value, &row));
        *cursor = rows_get_be64(key.data + ID_SIZE);
        TRY(cb(arg, row));
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    return ERR_OK;
}
