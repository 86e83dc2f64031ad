/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the tombstones. Any thread may read through its own view. */
#include "keyring/store/tombstones.h"

#include "command.pb-c.h"
#include "keyring/store/last_use.h"
#include "proto/wire.h"
#include "sks/blob.h"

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

struct destruction tombstones_decode(struct bytes value)
{
    if (value.size != TOMBSTONE_LONG_VALUE) {
        return (struct destruction){ 0 };
    }
    const uint8_t *at = value.data + TOMBSTONE_VALUE;
    return (struct destruction){ .number = get_u64(at), .at_us = get_u64(at + 8), .flags = at[16] };
}

void tombstones_encode(const struct destruction *d, uint8_t value[TOMBSTONE_LONG_VALUE])
{
    uint8_t *at = value + TOMBSTONE_VALUE;
    put_u64(at, d->number);
    put_u64(at + 8, d->at_us);
    at[16] = (uint8_t)d->flags;
}

/* A record, or a new key under an old id, has only the second in which it was stored, and counts
 * from its end. The objects of a restored keyring have no time, and count as old. */
static enum err read_return(const struct store_view *v,
                            const uint8_t *keyring_id,
                            const Ringkeep__ObjectRow *row,
                            uint64_t *out)
{
    ROW_SCOPED Ringkeep__LastUseRow *uses = NULL;
    struct blob_header h;
    if (blob_parse(wire_bytes(row->blob), &h) == ERR_OK &&
        h.generation >= RETURNED_GENERATION_MIN) {
        *out = h.generation;
        return ERR_OK;
    }
    TRY(last_use_get(v, keyring_id, row->handle, &uses));
    if (uses != NULL && uses->since_s != 0) {
        *out = (uses->since_s + 1) * 1000000u - 1;
    }
    return ERR_OK;
}

enum err tombstones_describe(const struct store_view *v,
                             struct bytes object,
                             struct destruction *out)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct tombstone_index index;
    struct bytes value;
    *out = (struct destruction){ 0 };
    TRY(tombstones_find(v, object, &index));
    if (index.position == 0) {
        return ERR_OK;
    }
    enum err e = rows_get_object(v, object, &row);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        return read_return(v, object.data, row, &out->returned_us);
    }
    if (index.returned) {
        return ERR_OK; /* and was then lost with the entire keyring */
    }
    const struct rows_key key = rows_key_order(index.position, object);
    e = store_get(v, STORE_DESTROYED, rows_key_bytes(&key), &value);
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
    TRY(e);
    *out = tombstones_decode(value);
    return ERR_OK;
}
