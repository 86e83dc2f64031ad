/* SPDX-License-Identifier: Apache-2.0 */
/* Packs and unpacks the protobuf rows of the store's tables, and builds two-part keys.
 * Stateless. */
#include "keyring/store/rows.h"

#include <assert.h>
#include <string.h>

#include "base/limits.h"
#include "command.pb-c.h"
#include "proto/frame.h"

static const ProtobufCMessageDescriptor *const row_types[STORE_TABLES] = {
#define RECORDS(id, name, backup, owner, sealed, word, type)                                       \
    [STORE_##id] = &ringkeep__##word##_row__descriptor,
#define RAW(...)
#include "keyring/store/tables.def"
};

bool rows_are_messages(enum store_table table)
{
    assert(table < STORE_TABLES);
    return row_types[table] != NULL;
}

void rows_drop(void *message)
{
    if (message != NULL) {
        protobuf_c_message_free_unpacked(message, NULL);
    }
}

void rows_scope(void *pointer)
{
    void *message = NULL;
    memcpy(&message, pointer, sizeof(message));
    rows_drop(message);
}

enum err rows_unpack(enum store_table table, struct bytes value, void *out)
{
    assert(table < STORE_TABLES && row_types[table] != NULL);
    ProtobufCMessage *message =
        protobuf_c_message_unpack(row_types[table], NULL, value.size, value.data);
    if (message == NULL) {
        return ERR_CORRUPT;
    }
    if (message->n_unknown_fields > 0) {
        rows_drop(message);
        return ERR_CORRUPT; /* must be damage, since store_open refuses newer stores */
    }
    memcpy(out, &message, sizeof(void *));
    return ERR_OK;
}

static enum err get(const struct store_view *v, enum store_table table, struct bytes key, void *out)
{
    struct bytes value;
    TRY(store_get(v, table, key, &value));
    return rows_unpack(table, value, out);
}

#define RECORDS(id, name, backup, owner, sealed, word, type)                                       \
    enum err rows_get_##word(const struct store_view *v, struct bytes key, Ringkeep__##type **out) \
    {                                                                                              \
        return get(v, STORE_##id, key, out);                                                       \
    }
#define RAW(...)
#include "keyring/store/tables.def"

enum err rows_put(struct store_txn *t,
                  enum store_table table,
                  struct bytes key,
                  const void *message)
{
    BUF_SCOPED packed = { 0 };
    assert(((const ProtobufCMessage *)message)->descriptor == row_types[table]);
    TRY(message_pack(&packed, message, LIMIT_COMMAND));
    return store_txn_put(t, table, key, buf_bytes(&packed));
}

enum err rows_exist(const struct store_view *v, enum store_table table, struct bytes key)
{
    struct bytes value;
    return store_get(v, table, key, &value);
}

/* -- keys ---------------------------------------------------------------------------- */

static void append(struct rows_key *key, struct bytes part)
{
    assert(part.size <= sizeof(key->data) - key->size);
    bytes_copy(key->data + key->size, part);
    key->size += part.size;
}

struct rows_key rows_key_pair(struct bytes first, struct bytes second)
{
    struct rows_key key = { { 0 }, 0 };
    append(&key, first);
    append(&key, second);
    return key;
}

struct rows_key rows_key_number(struct bytes first, uint64_t big_endian)
{
    uint8_t number[8];
    rows_put_be64(number, big_endian);
    return rows_key_pair(first, bytes_of(number, sizeof(number)));
}

struct rows_key rows_key_order(uint64_t big_endian, struct bytes second)
{
    uint8_t number[8];
    rows_put_be64(number, big_endian);
    return rows_key_pair(bytes_of(number, sizeof(number)), second);
}

struct rows_key rows_key_login(struct bytes keyring_id, unsigned role)
{
    const uint8_t byte = (uint8_t)role;
    assert(role <= UINT8_MAX);
    return rows_key_pair(keyring_id, bytes_of(&byte, 1));
}

void rows_put_be64(uint8_t at[8], uint64_t v)
{
    put_u64(at, __builtin_bswap64(v));
}

uint64_t rows_get_be64(const uint8_t at[8])
{
    return __builtin_bswap64(get_u64(at));
}
