/* SPDX-License-Identifier: Apache-2.0 */
/* One open-addressing hash table maps both object ids to generations and handles to object ids. */
#include "client/stc/known.h"

#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "client/base/limits.h"

struct stc_known_row {
    uint8_t id[ID_SIZE];
    uint64_t handle;     /* 0 in a row that is keyed by id */
    uint64_t generation; /* 0 in a free row */
};

void stc_known_drop(struct stc_known *k)
{
    free(k->rows);
    *k = (struct stc_known){ 0 };
}

static struct stc_known_row *find(const struct stc_known *k, const uint8_t *id, uint64_t handle)
{
    uint64_t key = handle;
    if (handle == 0) {
        key = get_u64(id) ^ get_u64(id + 8);
    }
    for (size_t at = (size_t)(key * HASH_FACTOR >> 32);; at++) {
        struct stc_known_row *row = &k->rows[at & (k->capacity - 1)];
        if (row->generation == 0 ||
            (row->handle == handle && (handle != 0 || memcmp(row->id, id, ID_SIZE) == 0))) {
            return row;
        }
    }
}

static enum err grow(struct stc_known *k)
{
    struct stc_known more = *k;
    more.capacity = k->capacity == 0 ? 64 : 2 * k->capacity;
    more.rows = calloc(more.capacity, sizeof *more.rows);
    if (more.rows == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < k->capacity; i++) {
        if (k->rows[i].generation != 0) {
            *find(&more, k->rows[i].id, k->rows[i].handle) = k->rows[i];
        }
    }
    free(k->rows);
    *k = more;
    return ERR_OK;
}

uint64_t stc_known_generation(const struct stc_known *k, const uint8_t id[ID_SIZE])
{
    if (k->count == 0) {
        return 0;
    }
    return find(k, id, 0)->generation;
}

static struct stc_known_row *put(struct stc_known *k, const uint8_t *id, uint64_t handle)
{
    struct stc_known_row *row = find(k, id, handle);
    if (row->generation == 0) {
        *row = (struct stc_known_row){ .handle = handle, .generation = 1 };
        memcpy(row->id, id, ID_SIZE);
        k->count++;
        if (handle == 0) {
            k->objects++;
        }
    }
    return row;
}

/* Only objects count toward the limit that clears the table, because a daemon can invent
 * handles. */
enum err stc_known_add(struct stc_known *k,
                       const uint8_t id[ID_SIZE],
                       uint64_t handle,
                       uint64_t generation,
                       bool is_new)
{
    if (k->objects >= LIMIT_STC_OBJECTS) {
        stc_known_drop(k);
    }
    if (4 * (k->count + 2) > 3 * k->capacity) {
        TRY(grow(k));
    }
    const struct stc_known_row *by_handle = find(k, id, handle);
    if (by_handle->generation != 0 && memcmp(by_handle->id, id, ID_SIZE) != 0) {
        return ERR_STC_CHANNEL;
    }
    /* Every object gets its first handle recorded, and later ones while there is space. */
    if (stc_known_generation(k, id) == 0 || k->count < 2 * (size_t)LIMIT_STC_OBJECTS) {
        (void)put(k, id, handle);
    }
    struct stc_known_row *row = put(k, id, 0);
    if (generation > (is_new ? 0 : row->generation)) {
        row->generation = generation;
    }
    return ERR_OK;
}
