/* SPDX-License-Identifier: Apache-2.0 */
/* Gives objects handles and session blobs that are valid whichever member serves. */
#include <stdlib.h>

#include "client/ha/copy.h"
#include "client/ha/group.h"
#include "client/base/limits.h"
#include "proto/key/session_copy.h"

#define HANDLE_RANGE 0x3ffffff0u /* the PKCS#11 module keeps token object handles below 2^30 */
#define BLOB_MAGIC 0x41480000u   /* "HA"; ORed with the member's bit */
#define BLOB_HEAD 8u

bool ha_objects_keep(void *objects, const struct ringkeep_object *o)
{
    struct ha_objects *x = objects;
    const unsigned i = x->count;
    if (i == LIMIT_OBJECTS_PER_COMMAND ||
        buf_append(&x->attributes[i], bytes_of(o->attributes, o->attributes_size), LIMIT_BLOB) !=
            ERR_OK ||
        buf_append(&x->blob[i], bytes_of(o->blob, o->blob_size), LIMIT_BLOB) != ERR_OK) {
        x->error = ERR_NOMEM;
        return false;
    }
    x->object[i] = *o;
    x->object[i].attributes = x->attributes[i].data;
    x->object[i].blob = o->blob_size > 0 ? x->blob[i].data : NULL;
    x->count++;
    return true;
}

void ha_objects_drop(struct ha_objects *x)
{
    for (unsigned i = 0; i < LIMIT_OBJECTS_PER_COMMAND; i++) {
        buf_drop(&x->attributes[i]);
        buf_drop(&x->blob[i]);
    }
}

enum err ha_blob_add(struct buf *all, unsigned bit, struct bytes blob)
{
    uint8_t head[BLOB_HEAD];
    put_u32(head, BLOB_MAGIC | bit);
    put_u32(head + 4, (uint32_t)blob.size);
    TRY(buf_append(all, bytes_of(head, sizeof head), LIMIT_BLOB));
    return buf_append(all, blob, LIMIT_BLOB);
}

bool ha_key_at(const struct ringkeep_key *key, unsigned bit, struct ringkeep_key *out)
{
    if (key == NULL) {
        return true;
    }
    *out = *key;
    if (key->blob == NULL || key->blob_size < BLOB_HEAD ||
        (get_u32(key->blob) & 0xffff0000u) != BLOB_MAGIC) {
        return true;
    }
    for (size_t at = 0; key->blob_size - at >= BLOB_HEAD; at += BLOB_HEAD + out->blob_size) {
        out->blob = key->blob + at + BLOB_HEAD;
        out->blob_size = get_u32(key->blob + at + 4);
        if (out->blob_size > key->blob_size - at - BLOB_HEAD) {
            return false;
        }
        if (get_u32(key->blob + at) == (BLOB_MAGIC | bit)) {
            return true;
        }
    }
    return false;
}

const uint8_t *ha_copy_origin(struct bytes blob)
{
    const struct ringkeep_key key = { .blob = blob.data, .blob_size = blob.size };
    struct ringkeep_key first;
    if (blob.size < BLOB_HEAD || !ha_key_at(&key, get_u16(blob.data), &first)) {
        return NULL;
    }
    return session_copy_origin(bytes_of(first.blob, first.blob_size));
}

struct ha_handle {
    uint32_t handle; /* 0 marks a free entry */
    uint8_t id[ID_SIZE];
};

static struct ha_handle *find_slot(struct ha_handle *table, size_t capacity, uint64_t handle)
{
    size_t at = (size_t)handle & (capacity - 1);
    while (table[at].handle != 0 && table[at].handle != handle) {
        at = (at + 1) & (capacity - 1);
    }
    return &table[at];
}

static enum err grow_handle_table(struct ha_group *g)
{
    if (2 * g->handle_count < g->handle_capacity) {
        return ERR_OK;
    }
    const size_t capacity = g->handle_capacity == 0 ? 64 : 2 * g->handle_capacity;
    struct ha_handle *table = NULL;
    if (g->handle_count < LIMIT_HA_HANDLES) {
        table = calloc(capacity, sizeof *table);
    }
    if (table == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < g->handle_capacity; i++) {
        *find_slot(table, capacity, g->handles[i].handle) = g->handles[i];
    }
    free(g->handles);
    g->handles = table;
    g->handle_capacity = capacity;
    return ERR_OK;
}

/* The handle is derived from the object id, so all processes agree unless two objects collide. */
enum err ha_handle_of(struct ha_group *g, const uint8_t id[ID_SIZE], uint64_t *out)
{
    uint32_t handle = get_u32(id + ID_SIZE - 4);
    client_lock(g->root);
    const enum err e = grow_handle_table(g);
    for (bool found = e != ERR_OK; !found;) {
        handle = handle % HANDLE_RANGE + 1;
        struct ha_handle *h = find_slot(g->handles, g->handle_capacity, handle);
        if (h->handle == 0) {
            h->handle = handle;
            memcpy(h->id, id, ID_SIZE);
            g->handle_count++;
        }
        found = memcmp(h->id, id, ID_SIZE) == 0;
    }
    client_unlock(g->root);
    *out = handle;
    return e;
}

bool ha_handle_find(struct ha_group *g, uint64_t handle, uint8_t id[ID_SIZE])
{
    struct ha_handle h = { 0 };
    client_lock(g->root);
    if (g->handles != NULL) {
        h = *find_slot(g->handles, g->handle_capacity, handle);
    }
    client_unlock(g->root);
    memcpy(id, h.id, ID_SIZE);
    return h.handle != 0;
}
