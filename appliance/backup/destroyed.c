/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which objects of a backup were destroyed after it was made. Times cannot tell: a member
 * that is cut off dates old data as new. So every tombstone that this cluster has and the file
 * lacks counts. The job's thread loads the list and cancels entries. */
#include "appliance/backup/restore.h"

#include <stdlib.h>
#include <string.h>

#define KEY_SIZE (8u + 2u * ID_SIZE) /* stamp, keyring, object */

/* The zero id stands for every object that the keyring had (C_InitToken). */
struct tombstone {
    uint8_t object_id[ID_SIZE], stamp[8];
    bool cancelled;
};

static int order(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(struct tombstone, cancelled));
}

/* False: the key is of another keyring. */
static bool parse(const struct restore *x, struct bytes key, struct tombstone *out)
{
    if (key.size != KEY_SIZE || memcmp(key.data + 8, x->source_id, ID_SIZE) != 0) {
        return false;
    }
    memcpy(out->stamp, key.data, 8);
    memcpy(out->object_id, key.data + 8 + ID_SIZE, ID_SIZE);
    return true;
}

enum err restore_destroyed_load(struct restore *x)
{
    STORE_VIEW_SCOPED *view = NULL;
    STORE_CURSOR_SCOPED *cursor = NULL;
    const struct bytes none = bytes_of(NULL, 0);
    struct bytes key, value;
    TRY(store_view_open(x->b->a->store, &view));
    x->destroyed = calloc((size_t)store_count(view, STORE_DESTROYED) + 1, sizeof *x->destroyed);
    if (x->destroyed == NULL) {
        return ERR_NOMEM;
    }
    enum err e = store_cursor_open(view, STORE_DESTROYED, none, none, &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        x->destroyed_count += parse(x, key, &x->destroyed[x->destroyed_count]) ? 1 : 0;
    }
    qsort(x->destroyed, x->destroyed_count, sizeof *x->destroyed, order);
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

void restore_destroyed_cancel(struct restore *x, struct bytes key)
{
    struct tombstone wanted = { .cancelled = false };
    if (!parse(x, key, &wanted)) {
        return;
    }
    struct tombstone *found =
        bsearch(&wanted, x->destroyed, x->destroyed_count, sizeof wanted, order);
    if (found != NULL) {
        found->cancelled = true;
    }
}

/* The newest tombstone of this id that is not cancelled, or NULL. */
static const struct tombstone *find(const struct restore *x, const uint8_t id[ID_SIZE])
{
    size_t low = 0, high = x->destroyed_count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (memcmp(x->destroyed[middle].object_id, id, ID_SIZE) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    for (; low > 0 && memcmp(x->destroyed[low - 1].object_id, id, ID_SIZE) == 0; low--) {
        if (!x->destroyed[low - 1].cancelled) {
            return &x->destroyed[low - 1];
        }
    }
    return NULL;
}

bool restore_is_destroyed(const struct restore *x, const uint8_t object_id[ID_SIZE])
{
    static const uint8_t all[ID_SIZE];
    /* An exported keyring has no tombstones that could place it before or after a reset. */
    return find(x, object_id) != NULL || (x->kind != RESTORE_MIGRATION && find(x, all) != NULL);
}

bool restore_destroyed_at(const struct restore *x, const uint8_t object_id[ID_SIZE], uint64_t *out)
{
    const struct tombstone *t = find(x, object_id);
    *out = t != NULL ? rows_get_be64(t->stamp) : 0;
    return t != NULL;
}
