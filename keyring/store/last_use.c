/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the replicated last uses of keys. */
#include "keyring/store/last_use.h"

#include "command.pb-c.h"

enum err last_use_get(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      uint64_t handle,
                      Ringkeep__LastUseRow **out)
{
    const struct rows_key key = rows_key_number(bytes_of(keyring_id, ID_SIZE), handle);
    const enum err e = rows_get_last_use(v, rows_key_bytes(&key), out);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    return ERR_OK;
}

enum err last_use_since(const struct store_view *v,
                        const uint8_t keyring_id[ID_SIZE],
                        uint64_t *out)
{
    struct bytes cluster;
    ROW_SCOPED Ringkeep__LastUseRow *keyring = NULL;
    TRY(store_get(v, STORE_USES_SINCE, bytes_of_text(LAST_USE_OF_CLUSTER), &cluster));
    REQUIRE(cluster.size == sizeof *out, ERR_CORRUPT);
    TRY(last_use_get(v, keyring_id, LAST_USE_OF_KEYRING, &keyring));
    *out = get_u64(cluster.data);
    if (keyring != NULL && keyring->since_s > *out) {
        *out = keyring->since_s;
    }
    return ERR_OK;
}
