/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which objects of a backup were destroyed after it was made. Timestamps are unreliable,
 * because a partitioned member dates old data as new. Instead, every tombstone counts that this
 * cluster has and the file lacks. The job's thread loads the list and cancels entries. */
#include "appliance/backup/restore.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "command.pb-c.h"
#include "keyring/store/purged.h"
#include "keyring/store/query.h"
#include "keyring/store/tombstones.h"
#include "proto/stored/destroys.h"
#include "proto/stored/kmip_state.h"
#include "proto/module.h"
#include "sks/blob.h"

enum tombstone_kind { OF_OBJECT, OF_CREDENTIAL, OF_SIZE, OF_PURGE };

/* The zero id stands for every object that the keyring had (C_InitToken). */
struct tombstone {
    uint8_t kind, object_id[ID_SIZE], stamp[8];
    bool cancelled;
    bool unclassified; /* the object may have been a credential */
    uint64_t handle;   /* OF_SIZE: the position of the last dropped tombstone */
};

static int order(const void *a, const void *b)
{
    return memcmp(a, b, offsetof(struct tombstone, cancelled));
}

/* Parses a tombstone's key. Returns false if it is malformed or belongs to another keyring. */
static bool parse(const struct restore *x, struct bytes key, struct tombstone *out)
{
    if (key.size != TOMBSTONE_KEY || memcmp(key.data + 8, x->source_id, ID_SIZE) != 0) {
        return false;
    }
    memcpy(out->stamp, key.data, 8);
    memcpy(out->object_id, key.data + 8 + ID_SIZE, ID_SIZE);
    return true;
}

static enum err load_object(const struct store_view *view,
                            struct bytes key,
                            struct bytes value,
                            struct tombstone *t)
{
    struct tombstone_index index;
    TRY(tombstones_find(view, tombstones_object(key), &index));
    t->cancelled = index.returned && index.position == rows_get_be64(t->stamp);
    t->unclassified = value.size < TOMBSTONE_VALUE || value.data[0] == DESTROYS_DAMAGED;
    if (t->unclassified) {
        t->handle = UINT64_MAX;
    } else {
        t->handle = get_u64(value.data + 1);
    }
    return ERR_OK;
}

static enum err load_credential(struct restore *x, struct bytes value, struct tombstone *t)
{
    if (value.size != TOMBSTONE_REVOKED_VALUE) {
        return ERR_CORRUPT;
    }
    t->kind = rows_get_be64(t->stamp) == 0 ? OF_SIZE : OF_CREDENTIAL;
    t->handle = get_u64(value.data);
    if (t->kind == OF_CREDENTIAL && t->handle > x->max_used_handle) {
        x->max_used_handle = t->handle;
    }
    return ERR_OK;
}

static enum err load_table(struct restore *x, const struct store_view *view, enum store_table table)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    const struct bytes none = bytes_of(NULL, 0);
    struct bytes key, value;
    enum err e = store_cursor_open(view, table, none, none, &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        struct tombstone *t = &x->destroyed[x->destroyed_count];
        if (parse(x, key, t)) {
            if (table == STORE_DESTROYED) {
                e = load_object(view, key, value, t);
                x->max_used_handle = MAX(x->max_used_handle, tombstones_decode(value).number);
            } else {
                e = load_credential(x, value, t);
            }
            x->destroyed_count++;
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err load_purge(void *arg, struct bytes key, const Ringkeep__PurgedRow *row)
{
    struct restore *x = arg;
    struct tombstone *t = &x->destroyed[x->destroyed_count++];
    REQUIRE(key.size == 2 * (size_t)ID_SIZE, ERR_CORRUPT);
    *t = (struct tombstone){ .kind = OF_PURGE, .handle = row->number };
    memcpy(t->object_id, key.data + ID_SIZE, ID_SIZE);
    x->max_used_handle = MAX(x->max_used_handle, row->number);
    return ERR_OK;
}

enum err restore_destroyed_load(struct restore *x)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(x->b->a->store, &view));
    const uint64_t count = store_count(view, STORE_DESTROYED) + store_count(view, STORE_REVOKED) +
                           store_count(view, STORE_PURGED);
    x->destroyed = calloc((size_t)count + 1, sizeof *x->destroyed);
    if (x->destroyed == NULL) {
        return ERR_NOMEM;
    }
    TRY(load_table(x, view, STORE_DESTROYED));
    TRY(load_table(x, view, STORE_REVOKED));
    TRY(query_each_purged(view, bytes_of(x->source_id, ID_SIZE), load_purge, x));
    qsort(x->destroyed, x->destroyed_count, sizeof *x->destroyed, order);
    return ERR_OK;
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
static const struct tombstone *find(const struct restore *x,
                                    enum tombstone_kind kind,
                                    const uint8_t id[ID_SIZE])
{
    uint8_t wanted[offsetof(struct tombstone, stamp)] = { (uint8_t)kind };
    memcpy(wanted + 1, id, ID_SIZE);
    size_t low = 0, high = x->destroyed_count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (memcmp(&x->destroyed[middle], wanted, sizeof wanted) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    for (; low > 0 && memcmp(&x->destroyed[low - 1], wanted, sizeof wanted) == 0; low--) {
        if (!x->destroyed[low - 1].cancelled) {
            return &x->destroyed[low - 1];
        }
    }
    return NULL;
}

bool restore_is_destroyed(const struct restore *x, const uint8_t object_id[ID_SIZE])
{
    static const uint8_t all[ID_SIZE];
    /* An export has no tombstones to show whether it predates a C_InitToken, so ignore those. */
    return find(x, OF_OBJECT, object_id) != NULL ||
           (x->kind != RESTORE_MIGRATION && find(x, OF_OBJECT, all) != NULL);
}

bool restore_is_purged(const struct restore *x, const struct blob_header *h, uint64_t order)
{
    const struct tombstone *t = find(x, OF_PURGE, purged_id_of(h));
    return t != NULL && order < t->handle;
}

bool restore_has_tombstone(const void *restore, const uint8_t object_id[ID_SIZE])
{
    return find(restore, OF_OBJECT, object_id) != NULL;
}

enum kmip_revocation restore_revocation_of(const struct restore *x, const uint8_t state_id[ID_SIZE])
{
    return kmip_revocation_find(state_id, restore_has_tombstone, x);
}

uint32_t restore_use_of(const struct restore *x, const uint8_t object_id[ID_SIZE])
{
    return use_tombstone_find(object_id, restore_has_tombstone, x);
}

static enum restore_omission kmip_omission_of(const struct restore *x, const uint8_t id[ID_SIZE])
{
    uint8_t state_id[ID_SIZE];
    kmip_state_id(id, state_id);
    if (restore_revocation_of(x, state_id) != REVOKED_NEVER) {
        return OMIT_KMIP;
    }
    if (restore_revocation_of(x, id) != REVOKED_NEVER) {
        return OMIT_KMIP_STATE;
    }
    return OMIT_NOTHING;
}

/* Whether the object may be a revoked credential: its tombstone is unclassified (as before cluster
 * version 7), or tombstones for credentials of its size were dropped since the backup. */
static bool may_be_revoked(const struct restore *x, const struct blob_header *h)
{
    uint8_t size[ID_SIZE] = { 0 };
    put_u32(size, h->len_a);
    const struct tombstone *own = find(x, OF_OBJECT, h->object_id),
                           *dropped = find(x, OF_SIZE, size);
    return h->kind == BLOB_TOKEN && ((own != NULL && own->unclassified) ||
                                     (dropped != NULL && dropped->handle > x->last_revocation));
}

enum restore_omission restore_omission_of(const struct restore *x,
                                          const struct blob_header *h,
                                          uint64_t handle)
{
    /* The restored record lists the modules of the backup, which need their code and state. */
    if (module_owns_id(h->object_id)) {
        return OMIT_NOTHING;
    }
    const struct tombstone *revoked = find(x, OF_CREDENTIAL, h->object_id);
    if (revoked != NULL && handle <= revoked->handle) { /* a higher handle was created later */
        return OMIT_REVOKED;
    }
    if (!x->with_purged && restore_is_purged(x, h, handle)) {
        return OMIT_PURGED;
    }
    /* In a migration, a higher handle means that the other cluster created the object again. */
    const struct tombstone *own = find(x, OF_OBJECT, h->object_id);
    const bool newer = x->kind == RESTORE_MIGRATION && own != NULL && handle > own->handle;
    if (!x->with_destroyed && !newer && restore_is_destroyed(x, h->object_id)) {
        return OMIT_DESTROYED;
    }
    if (x->kind != RESTORE_COPY && may_be_revoked(x, h)) {
        return OMIT_UNCERTAIN;
    }
    if (x->kind == RESTORE_KEYRING && x->destroyed_count > 0) {
        const enum restore_omission why = kmip_omission_of(x, h->object_id);
        const bool is_milder = !restriction_covers(h->use, restore_use_of(x, h->object_id));
        return why == OMIT_NOTHING && is_milder ? OMIT_DISABLED : why;
    }
    return OMIT_NOTHING;
}

bool restore_destroyed_at(const struct restore *x, const uint8_t object_id[ID_SIZE], uint64_t *out)
{
    const struct tombstone *t = find(x, OF_OBJECT, object_id);
    if (t != NULL) {
        *out = rows_get_be64(t->stamp);
    } else {
        *out = 0;
    }
    return t != NULL;
}
