/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the replicated last uses of keys. */
#include "keyring/store/last_use.h"

#include <sys/param.h>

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

static enum err get_time(const struct store_view *v, struct bytes key, uint64_t *out)
{
    struct bytes value;
    TRY(store_get(v, STORE_USES_SINCE, key, &value));
    REQUIRE(value.size == sizeof *out, ERR_CORRUPT);
    *out = get_u64(value.data);
    return ERR_OK;
}

enum err last_use_since(const struct store_view *v,
                        const uint8_t keyring_id[ID_SIZE],
                        struct last_use_period *out)
{
    ROW_SCOPED Ringkeep__LastUseRow *keyring = NULL;
    TRY(get_time(v, bytes_of_text(LAST_USE_BEGUN), &out->begun_s));
    TRY(get_time(v, bytes_of_text(LAST_USE_SINCE), &out->since_s));
    TRY(last_use_get(v, keyring_id, LAST_USE_OF_KEYRING, &keyring));
    if (keyring != NULL) {
        out->begun_s = MAX(out->begun_s, keyring->since_s);
        out->since_s = MAX(out->since_s, keyring->since_s);
    }
    return ERR_OK;
}

enum err last_use_refusals_since(const struct store_view *v, uint64_t *out)
{
    return get_time(v, bytes_of_text(LAST_USE_REFUSALS), out);
}

enum err last_use_reported(const struct store_view *v, struct bytes member_id, uint64_t *out)
{
    *out = 0;
    const enum err e = get_time(v, member_id, out);
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

enum err last_use_gaps(const struct store_view *v, struct use_gaps *out)
{
    struct bytes value;
    const enum err e = store_get(v, STORE_USES_SINCE, bytes_of_text(LAST_USE_GAPS), &value);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    REQUIRE(use_gaps_decode(value, out), ERR_CORRUPT);
    return ERR_OK;
}
