/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the table of the logins that destroyed keys. */
#include "keyring/store/destroyers.h"

#include <string.h>

#include "keyring/store/rows.h"

struct row {
    struct copy_destroyer destroyer;
    uint8_t number[8];
};

static enum err get(const struct store_view *v, struct bytes key, void *out, size_t size)
{
    struct bytes value;
    TRY(store_get(v, STORE_DESTROYERS, key, &value));
    REQUIRE(value.size == size, ERR_CORRUPT);
    memcpy(out, value.data, size);
    return ERR_OK;
}

enum err destroyers_find(const struct store_view *v,
                         struct bytes keyring_id,
                         const uint8_t fingerprint[ID_SIZE],
                         struct copy_destroyer *out)
{
    struct row row;
    const struct rows_key key = rows_key_pair(keyring_id, bytes_of(fingerprint, ID_SIZE));
    TRY(get(v, rows_key_bytes(&key), &row, sizeof row));
    *out = row.destroyer;
    return ERR_OK;
}

static enum err forget(struct store_txn *t, struct bytes keyring_id, uint64_t number)
{
    uint8_t fingerprint[ID_SIZE];
    struct row row;
    const struct rows_key order = rows_key_number(keyring_id, number);
    TRY(get(store_txn_view(t), rows_key_bytes(&order), fingerprint, sizeof fingerprint));
    TRY(store_txn_delete(t, STORE_DESTROYERS, rows_key_bytes(&order)));
    const struct rows_key key = rows_key_pair(keyring_id, bytes_of(fingerprint, ID_SIZE));
    TRY(get(store_txn_view(t), rows_key_bytes(&key), &row, sizeof row));
    if (rows_get_be64(row.number) != number) {
        return ERR_OK; /* the key has returned, and was destroyed again */
    }
    return store_txn_delete(t, STORE_DESTROYERS, rows_key_bytes(&key));
}

enum err destroyers_put(struct store_txn *t,
                        struct bytes keyring_id,
                        const struct copy_destroyer *destroyer)
{
    struct row row = { .destroyer = *destroyer };
    uint8_t next[sizeof row.number];
    enum err e = get(store_txn_view(t), keyring_id, row.number, sizeof row.number);
    const uint64_t number = rows_get_be64(row.number);
    if (number >= LIMIT_DESTROYERS) {
        e = forget(t, keyring_id, number - LIMIT_DESTROYERS);
    }
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    const struct bytes fingerprint = bytes_of(destroyer->fingerprint, ID_SIZE);
    const struct rows_key order = rows_key_number(keyring_id, number),
                          key = rows_key_pair(keyring_id, fingerprint);
    rows_put_be64(next, number + 1);
    TRY(store_txn_put(t, STORE_DESTROYERS, rows_key_bytes(&order), fingerprint));
    TRY(store_txn_put(t, STORE_DESTROYERS, rows_key_bytes(&key), bytes_of(&row, sizeof row)));
    return store_txn_put(t, STORE_DESTROYERS, keyring_id, bytes_of(next, sizeof next));
}
