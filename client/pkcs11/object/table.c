/* SPDX-License-Identifier: Apache-2.0 */
/* Each slot's object cache. Attributes are read from it, and the cluster is queried when a search
 * begins or a handle is unknown. It holds only the results of indexed lookups until a search needs
 * a full listing. From then on it mirrors the keyring. */
#include "client/pkcs11/p11.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/limits.h"
#include "client/link/catalogue.h"
#include "client/link/internal.h"
#include "client/pkcs11/object/issuers.h"
#include "client/pkcs11/object/reuse.h"
#include "client/route.h"
#include "proto/key/search.h"

#define OBJECTS_MAX LIMIT_OBJECTS_PER_KEYRING

/* The first index whose handle is not below `handle`. */
static size_t lower_bound(const struct p11_slot *slot, CK_OBJECT_HANDLE handle)
{
    size_t low = 0;
    size_t high = slot->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (slot->objects[middle].handle < handle) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct p11_object *p11_object_find(struct p11_slot *slot, CK_OBJECT_HANDLE handle)
{
    const size_t at = lower_bound(slot, handle);
    struct p11_object *o = at < slot->count ? &slot->objects[at] : NULL;
    if (o != NULL && o->handle == handle && !o->gone) {
        return o;
    }
    return NULL;
}

size_t p11_objects_first_local(const struct p11_slot *slot)
{
    return lower_bound(slot, P11_PROFILE_OBJECT);
}

void p11_object_clear(struct p11_object *o)
{
    buf_drop(&o->attributes);
    buf_drop(&o->blob);
}

static void remove_at(struct p11_slot *slot, size_t at)
{
    p11_object_clear(&slot->objects[at]);
    memmove(&slot->objects[at], &slot->objects[at + 1],
            (slot->count - at - 1) * sizeof(slot->objects[0]));
    slot->count--;
}

/* Only a refresh with a higher number than `seen` can show that the object was undeleted. */
static void mark_gone(struct p11_slot *slot, struct p11_object *o, uint64_t seen)
{
    o->gone = slot->some_gone = true;
    o->authorized = false;
    o->seen = seen;
}

void p11_object_drop(struct p11_slot *slot, CK_OBJECT_HANDLE handle)
{
    struct p11_object *o = p11_object_find(slot, handle);
    struct ringkeep_object listed;
    if (o != NULL &&
        (slot->refreshing > 0 || client_catalogue_find(slot->snapshot, handle, &listed))) {
        mark_gone(slot, o, slot->refreshes);
    } else if (o != NULL) {
        remove_at(slot, (size_t)(o - slot->objects));
    }
}

typedef bool (*drop_cb)(const struct p11_object *o, uint64_t number);

/* Removes the objects at or after index `from` for which `should_drop` returns true. */
static void drop_where(struct p11_slot *slot, size_t from, drop_cb should_drop, uint64_t number)
{
    size_t kept = from;
    for (size_t i = from; i < slot->count; i++) {
        if (should_drop(&slot->objects[i], number)) {
            p11_object_clear(&slot->objects[i]);
        } else {
            slot->objects[kept++] = slot->objects[i];
        }
    }
    slot->count = kept;
}

static bool is_any(const struct p11_object *o, uint64_t ignored)
{
    (void)ignored;
    return !p11_object_is_profile(o);
}

static bool is_private(const struct p11_object *o, uint64_t ignored)
{
    (void)ignored;
    return o->is_private;
}

static bool is_of_session(const struct p11_object *o, uint64_t session)
{
    return o->session == session && session != 0;
}

/* Returns true for a token object added before this refresh that no full listing has contained,
 * which means that another client destroyed it. */
static bool is_lost(const struct p11_object *o, uint64_t refresh)
{
    return o->made_here && o->session == 0 && o->seen < refresh && !p11_object_is_profile(o);
}

static bool is_stale(const struct p11_object *o, uint64_t refresh)
{
    return o->session == 0 && o->seen < refresh && !p11_object_is_profile(o);
}

void p11_objects_clear(struct p11_slot *slot, bool private_only)
{
    drop_where(slot, 0, private_only ? is_private : is_any, 0);
    p11_spares_drop(slot);
    p11_issuers_drop(slot);
    p11_reuse_drop(slot);
    ringkeep_check_end(slot->snapshot);
    slot->snapshot = NULL;
}

void p11_objects_free(struct p11_slot *slot)
{
    for (size_t i = 0; i < slot->count; i++) {
        p11_object_clear(&slot->objects[i]);
    }
    free(slot->objects);
    p11_spares_drop(slot);
    p11_issuers_drop(slot);
    p11_reuse_drop(slot);
    ringkeep_check_end(slot->snapshot);
    slot->snapshot = NULL;
    slot->objects = NULL;
    slot->count = slot->capacity = 0;
}

void p11_objects_end_session(struct p11_slot *slot, CK_SESSION_HANDLE session)
{
    drop_where(slot, lower_bound(slot, P11_SESSION_OBJECT), is_of_session, session);
}

static CK_RV make_space(struct p11_slot *slot, size_t at)
{
    if (slot->count == OBJECTS_MAX) {
        return CKR_HOST_MEMORY;
    }
    if (slot->count == slot->capacity) {
        const size_t capacity = slot->capacity == 0 ? 16 : slot->capacity * 2;
        struct p11_object *more = realloc(slot->objects, capacity * sizeof(*more));
        if (more == NULL) {
            return CKR_HOST_MEMORY;
        }
        slot->objects = more;
        slot->capacity = capacity;
    }
    memmove(&slot->objects[at + 1], &slot->objects[at],
            (slot->count - at) * sizeof(slot->objects[0]));
    memset(&slot->objects[at], 0, sizeof(slot->objects[at]));
    slot->count++;
    return CKR_OK;
}

CK_RV p11_object_fill(struct p11_object *o, const struct ringkeep_object *from)
{
    buf_clear(&o->attributes);
    buf_clear(&o->blob);
    memcpy(o->object_id, from->object_id, ID_SIZE);
    o->is_private = from->is_private;
    if (buf_append(&o->attributes, bytes_of(from->attributes, from->attributes_size), LIMIT_BLOB) !=
            ERR_OK ||
        buf_append(&o->blob, bytes_of(from->blob, from->blob_size), LIMIT_BLOB) != ERR_OK) {
        return CKR_HOST_MEMORY;
    }
    return CKR_OK;
}

/* Inserts or updates an object. `seen` is the number of the refresh that supplied it. */
static CK_RV store(struct p11_slot *slot,
                   CK_OBJECT_HANDLE handle,
                   const struct ringkeep_object *object,
                   CK_SESSION_HANDLE session,
                   uint64_t seen)
{
    const size_t at = lower_bound(slot, handle);
    if (at == slot->count || slot->objects[at].handle != handle) {
        P11_TRY(make_space(slot, at));
        slot->objects[at].handle = handle;
        slot->objects[at].session = session;
        slot->objects[at].made_here = true;
    }
    if (slot->objects[at].seen > seen) {
        return CKR_OK; /* the cached version is newer */
    }
    if (slot->objects[at].seen < seen) {
        slot->objects[at].gone = false;
    }
    slot->objects[at].seen = seen;
    return p11_object_fill(&slot->objects[at], object);
}

/* A busy application exhausts 32-bit handles within days, so they wrap and skip those in use. */
static CK_OBJECT_HANDLE next_session_object(struct p11_slot *slot)
{
    static CK_OBJECT_HANDLE last;
    do {
        last = (last + 1) | P11_SESSION_OBJECT;
    } while (last == P11_SESSION_OBJECT || p11_object_find(slot, last) != NULL);
    return last;
}

CK_RV p11_object_store(struct p11_slot *slot,
                       const struct ringkeep_object *object,
                       CK_SESSION_HANDLE session,
                       CK_OBJECT_HANDLE *handle)
{
    CK_OBJECT_HANDLE own;
    if (session != 0) {
        own = next_session_object(slot);
    } else {
        own = p11_ulong(object->handle);
    }
    if (handle != NULL) {
        *handle = own;
    }
    slot->some_made = slot->some_made || own < P11_PROFILE_OBJECT;
    return store(slot, own, object, session, slot->refreshes);
}

CK_RV p11_object_refill(struct p11_slot *slot,
                        CK_OBJECT_HANDLE handle,
                        const struct ringkeep_object *object)
{
    struct p11_object *o = p11_object_find(slot, handle);
    if (o == NULL) {
        return CKR_OBJECT_HANDLE_INVALID;
    }
    return p11_object_fill(o, object);
}

struct ringkeep_key p11_key_of(const struct p11_object *o)
{
    const struct ringkeep_key key = { .object_id = o->object_id,
                                      .blob = o->blob.size > 0 ? o->blob.data : NULL,
                                      .blob_size = o->blob.size,
                                      .authorization = o->authorized ? o->authorization : NULL };
    return key;
}

/* -- refresh ------------------------------------------------------------------ */

/* Refreshes are numbered because threads run them concurrently. One that finishes after a newer one
 * is discarded, so that it cannot restore an object destroyed meanwhile. */
struct refresh {
    struct p11_slot *slot;
    uint64_t number;
    CK_RV rv;
};

static bool on_changed(void *arg, const struct ringkeep_object *object)
{
    struct refresh *r = arg;
    if (object->handle >= P11_PROFILE_OBJECT) {
        return true; /* a 32-bit application sees only handles below 2^30 */
    }
    const CK_OBJECT_HANDLE handle = (CK_OBJECT_HANDLE)object->handle;
    r->rv = store(r->slot, handle, object, 0, r->number);
    if (r->rv == CKR_OK) {
        r->slot->objects[lower_bound(r->slot, handle)].made_here = false;
    }
    return r->rv == CKR_OK;
}

static void on_gone(void *arg, uint64_t handle)
{
    struct refresh *r = arg;
    struct p11_object *o = NULL;
    if (handle < P11_PROFILE_OBJECT) {
        o = p11_object_find(r->slot, (CK_OBJECT_HANDLE)handle);
    }
    if (o != NULL) {
        mark_gone(r->slot, o, o->seen > r->number ? o->seen : r->number);
    }
}

/* An object that was destroyed here and then undeleted is the same in both listings. */
static void restore_undeleted(struct refresh *r, const struct client_catalogue *now)
{
    const struct p11_slot *slot = r->slot;
    struct ringkeep_object listed;
    for (size_t i = 0; slot->some_gone && r->rv == CKR_OK && i < slot->count; i++) {
        if (slot->objects[i].gone && client_catalogue_find(now, slot->objects[i].handle, &listed)) {
            (void)on_changed(r, &listed);
        }
    }
}

/* Updates the table from a full listing, applying only the differences if there is a previous one.
 * On success, takes ownership of *now and sets it to NULL. */
static void apply_listing(struct refresh *r, struct client_catalogue **now)
{
    struct p11_slot *slot = r->slot;
    struct client_catalogue *before = slot->snapshot;
    const struct ringkeep_news news = { on_changed, on_gone, r };
    restore_undeleted(r, *now);
    if (r->rv == CKR_OK) {
        ringkeep_compare(before, *now, &news);
    }
    if (r->rv != CKR_OK) {
        slot->snapshot = NULL; /* the listing was only partly applied */
    } else {
        slot->snapshot = *now;
        slot->refreshed = r->number;
        *now = NULL;
        if (before == NULL || slot->some_made) {
            drop_where(slot, 0, before == NULL ? is_stale : is_lost, r->number);
        }
    }
    ringkeep_check_end(before);
}

/* Removes the destroyed objects, except those that restore_undeleted still has to check. */
static void drop_gone(struct p11_slot *slot)
{
    struct ringkeep_object listed;
    size_t kept = 0;
    slot->some_gone = false;
    for (size_t i = 0; i < slot->count; i++) {
        struct p11_object *o = &slot->objects[i];
        if (o->gone && !client_catalogue_find(slot->snapshot, o->handle, &listed)) {
            p11_object_clear(o);
        } else {
            slot->some_gone = slot->some_gone || o->gone;
            slot->objects[kept++] = *o;
        }
    }
    slot->count = kept;
}

/* begin_refresh and end_refresh require the lock. */
static struct refresh begin_refresh(struct p11_slot *slot)
{
    slot->refreshing++;
    return (struct refresh){ .slot = slot, .number = ++slot->refreshes };
}

static void end_refresh(struct p11_slot *slot)
{
    if (--slot->refreshing == 0 && slot->some_gone) {
        drop_gone(slot);
    }
}

/* Concurrent searches may be answered by different members, in any order. */
static bool is_older(const struct client_catalogue *k, const struct client_catalogue *than)
{
    return than != NULL && k->serial == than->serial && k->index < than->index &&
           id_equal(k->recovery_epoch, than->recovery_epoch);
}

static CK_RV refresh_once(struct p11_session *s, bool confirm, bool *overtaken)
{
    struct client_catalogue *now = NULL;
    p11_lock();
    struct refresh r = begin_refresh(s->slot);
    p11_unlock();
    const int error = client_find_all(p11_client(), s->slot->info.keyring_id, false, confirm, &now);
    p11_lock();
    *overtaken = r.number <= s->slot->refreshed && now != s->slot->snapshot;
    if (error == 0 && r.number > s->slot->refreshed && !is_older(now, s->slot->snapshot)) {
        apply_listing(&r, &now);
    }
    end_refresh(s->slot);
    p11_unlock();
    ringkeep_check_end(now);
    if (error != 0) {
        return p11_session_rv(s, error);
    }
    return r.rv;
}

CK_RV p11_objects_refresh(struct p11_session *s)
{
    bool overtaken = false;
    return refresh_once(s, false, &overtaken);
}

/* A refresh that overtakes this one is not confirmed, but any that begins after it is as new. */
static CK_RV refresh_confirmed(struct p11_session *s)
{
    bool overtaken = false;
    const CK_RV rv = refresh_once(s, true, &overtaken);
    if (rv == CKR_OK && overtaken) {
        return p11_objects_refresh(s);
    }
    return rv;
}

/* -- look-ups ----------------------------------------------------------------- */

static bool on_found(void *arg, const struct ringkeep_object *object)
{
    struct refresh *r = arg;
    if (object->handle < P11_PROFILE_OBJECT) {
        r->rv = store(r->slot, (CK_OBJECT_HANDLE)object->handle, object, 0, r->number);
    }
    return r->rv == CKR_OK;
}

/* Stores a lookup's results. If the keyring has changed, all other objects become outdated, so that
 * after any search an application sees what it would after a full refresh. */
static void apply_lookup(struct refresh *r, const struct client_catalogue *found, uint64_t handle)
{
    struct p11_slot *slot = r->slot;
    if (found->changed != slot->changed_index || found->record != slot->record_version) {
        slot->changed_index = found->changed;
        slot->record_version = found->record;
        if (r->number > slot->outdated) {
            slot->outdated = r->number;
        }
    }
    slot->some_made = true; /* no full listing has confirmed these objects */
    client_catalogue_each(found, on_found, r);
    const struct p11_object *o = p11_object_find(slot, (CK_OBJECT_HANDLE)handle);
    if (r->rv == CKR_OK && o != NULL && o->seen < r->number) {
        on_gone(r, handle);
    }
}

CK_RV p11_objects_lookup(struct p11_session *s,
                         const struct ringkeep_filter *filter,
                         struct client_catalogue **found)
{
    struct p11_slot *slot = s->slot;
    const bool named = search_names_a_key(bytes_of(filter->attributes, filter->attributes_size));
    *found = NULL;
    p11_lock();
    /* A full mirror is cheap to refresh, so it needs the index only to avoid a long local scan. */
    const bool use_index = slot->snapshot == NULL || (named && slot->count > LIMIT_SEARCH_LOCAL);
    struct refresh r = begin_refresh(slot);
    p11_unlock();
    int error;
    if (use_index) {
        error = p11_reuse_look_up(slot, filter, found);
    } else {
        error = (int)ERR_UNSUPPORTED;
    }
    p11_lock();
    const bool partial = error == 0 && slot->snapshot == NULL && r.number > slot->refreshed;
    if (partial) {
        apply_lookup(&r, *found, filter->handle);
    }
    end_refresh(slot);
    p11_unlock();
    if (error != 0 && error != (int)ERR_UNSUPPORTED) {
        return p11_session_rv(s, error);
    }
    if (partial) {
        return r.rv;
    }
    if (filter->confirm || filter->handle != 0) { /* the table lacks that handle */
        return refresh_confirmed(s);
    }
    return p11_objects_refresh(s);
}

static bool is_outdated(const struct p11_slot *slot, const struct p11_object *o)
{
    return slot->snapshot == NULL && o->handle < P11_PROFILE_OBJECT && o->seen < slot->outdated;
}

static bool copy_object(struct p11_slot *slot,
                        CK_OBJECT_HANDLE handle,
                        bool just_read,
                        struct p11_object *copy)
{
    p11_lock();
    const struct p11_object *o = p11_object_find(slot, handle);
    const bool visible = o != NULL && (!o->is_private || slot->logged_in);
    bool done = false;
    if (visible && (just_read || !is_outdated(slot, o))) {
        *copy = *o;
        memset(&copy->attributes, 0, sizeof(copy->attributes));
        memset(&copy->blob, 0, sizeof(copy->blob));
        done = buf_append(&copy->attributes, buf_bytes(&o->attributes), LIMIT_BLOB) == ERR_OK &&
               buf_append(&copy->blob, buf_bytes(&o->blob), LIMIT_BLOB) == ERR_OK;
    }
    p11_unlock();
    return done;
}

CK_RV p11_object_get(struct p11_session *s, CK_OBJECT_HANDLE handle, struct p11_object *copy)
{
    const struct ringkeep_filter filter = { .handle = handle };
    struct client_catalogue *found = NULL;
    if (copy_object(s->slot, handle, false, copy)) {
        return CKR_OK;
    }
    p11_object_clear(copy);
    if (handle >= P11_PROFILE_OBJECT || handle == 0) {
        return CKR_OBJECT_HANDLE_INVALID;
    }
    const CK_RV rv = p11_objects_lookup(s, &filter, &found);
    ringkeep_check_end(found);
    P11_TRY(rv);
    if (!copy_object(s->slot, handle, true, copy)) {
        return CKR_OBJECT_HANDLE_INVALID;
    }
    return CKR_OK;
}

bool p11_on_copy(void *arg, const struct ringkeep_object *object)
{
    return p11_object_fill(arg, object) == CKR_OK;
}
