/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the store's rows as protobuf messages. A row that cannot be unpacked, or has
 * unknown fields, yields ERR_CORRUPT, which is a local failure. Only .c files that include
 * command.pb-c.h see the fields. */
#ifndef RINGKEEP_KEYRING_STORE_ROWS_H
#define RINGKEEP_KEYRING_STORE_ROWS_H

#include "keyring/store/store.h"

/* Whether the table's values are messages (RECORDS in tables.def). */
bool rows_are_messages(enum store_table table);

/* Frees a row at the end of its scope: ROW_SCOPED Ringkeep__KeyringRow *row = NULL; */
#define ROW_SCOPED __attribute__((cleanup(rows_scope)))
void rows_scope(void *pointer);
void rows_drop(void *message); /* NULL is fine; no wiping, since the data is sealed */

/* Unpacks a row into a heap-allocated message. `out` is the address of a pointer to the table's
 * message type, declared void * so that callers need no cast. */
enum err rows_unpack(enum store_table table, struct bytes value, void *out) MUST_USE;
/* Declares rows_get_<word>, which sets *out to a heap-allocated row or returns ERR_NOTFOUND. */
#define RECORDS(id, name, backup, owner, sealed, word, type)                                       \
    struct Ringkeep__##type;                                                                       \
    enum err rows_get_##word(const struct store_view *v, struct bytes key,                         \
                             struct Ringkeep__##type **out) MUST_USE;
#define RAW(...)
#include "keyring/store/tables.def"
enum err rows_put(struct store_txn *t,
                  enum store_table table,
                  struct bytes key,
                  const void *message) MUST_USE;
/* Returns ERR_OK if the row exists, and otherwise ERR_NOTFOUND. Does not unpack it. */
enum err rows_exist(const struct store_view *v, enum store_table table, struct bytes key) MUST_USE;

/* A row key made of two concatenated parts, built on the stack. */
struct rows_key {
    uint8_t data[STORE_KEY_MAX];
    size_t size;
};
struct rows_key rows_key_pair(struct bytes first, struct bytes second);
struct rows_key rows_key_number(struct bytes first, uint64_t big_endian);
struct rows_key rows_key_order(uint64_t big_endian, struct bytes second);
struct rows_key rows_key_login(struct bytes keyring_id, unsigned role);
static inline struct bytes rows_key_bytes(const struct rows_key *key)
{
    return bytes_of(key->data, key->size);
}
void rows_put_be64(uint8_t at[8], uint64_t v);
uint64_t rows_get_be64(const uint8_t at[8]);

#endif
