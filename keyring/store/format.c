/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the row `format` of the meta table, which is outside the digest. */
#include "keyring/store/format.h"

#include "keyring/store/internal.h"
#include "proto/version.h"

#define FIRST_FORMAT 1u

static const char format_key[] = "format";

uint32_t store_format_of(uint32_t cluster_version)
{
    return cluster_version >= COMMAND_WITH_FORMAT ? cluster_version : FIRST_FORMAT;
}

bool store_format_is_valid(uint32_t format)
{
    return store_format_of(format) == format;
}

bool store_format_misleads(uint32_t cluster_version)
{
    return cluster_version >= COMMAND_WITH_LAST_USE && cluster_version < COMMAND_WITH_FORMAT;
}

uint32_t store_view_format(const struct store_view *v)
{
    struct bytes value;
    if (store_get(v, STORE_META, bytes_of_text(format_key), &value) != ERR_OK || value.size != 4) {
        return 0;
    }
    return get_u32(value.data);
}

static enum err put_format(const struct store_env *v, MDB_txn *txn, uint32_t format)
{
    uint8_t row[4];
    put_u32(row, format);
    MDB_val key = store_key_in(bytes_of_text(format_key));
    MDB_val value = { sizeof(row), row };
    return store_err(mdb_put(txn, v->tables[STORE_META], &key, &value, 0));
}

enum err store_txn_follow_version(struct store_txn *t, uint32_t cluster_version)
{
    return put_format(t->view.env, t->view.txn, store_format_of(cluster_version));
}

enum err store_env_check_format(const struct store_env *v, MDB_txn *txn, bool is_new)
{
    MDB_val key = store_key_in(bytes_of_text(format_key));
    MDB_val value;
    const enum err e = store_err(mdb_get(txn, v->tables[STORE_META], &key, &value));
    if (e == ERR_NOTFOUND) {
        REQUIRE(is_new, ERR_CORRUPT);
        return put_format(v, txn, FIRST_FORMAT);
    }
    TRY(e);
    REQUIRE(value.mv_size == 4 && store_format_is_valid(get_u32(value.mv_data)), ERR_CORRUPT);
    REQUIRE(get_u32(value.mv_data) <= store_format_of(v->store->max_version), ERR_VERSION);
    return ERR_OK;
}
