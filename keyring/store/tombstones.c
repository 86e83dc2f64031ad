/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the index of tombstones. Any thread may read through its own view. */
#include "keyring/store/tombstones.h"

enum err tombstones_find(const struct store_view *v,
                         struct bytes object,
                         struct tombstone_index *out)
{
    struct bytes value;
    *out = (struct tombstone_index){ 0 };
    const enum err e = store_get(v, STORE_DESTROYED_IDS, object, &value);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    if (value.size != TOMBSTONE_INDEX_VALUE) {
        return ERR_CORRUPT;
    }
    out->position = get_u64(value.data);
    out->returned = value.data[8] != 0;
    return ERR_OK;
}
