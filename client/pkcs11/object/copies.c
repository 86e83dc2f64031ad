/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and reseals the session copies of a stored key (proto/key/session_copy.h). */
#include "client/pkcs11/object/copies.h"

#include "client/ha/copy.h"

/* Returns the first copy whose handle is above `after`, or 0. */
static CK_OBJECT_HANDLE next_copy(const struct p11_slot *slot,
                                  const uint8_t object_id[ID_SIZE],
                                  CK_OBJECT_HANDLE after)
{
    CK_OBJECT_HANDLE found = 0;
    p11_lock();
    for (size_t i = p11_objects_first_local(slot); i < slot->count && found == 0; i++) {
        const struct p11_object *o = &slot->objects[i];
        const uint8_t *origin = ha_copy_origin(buf_bytes(&o->blob));
        if (o->handle > after && origin != NULL && id_equal(origin, object_id)) {
            found = o->handle;
        }
    }
    p11_unlock();
    return found;
}

static enum err reseal(struct p11_session *s, const struct p11_object *old)
{
    struct p11_object fresh = { 0 };
    const struct ringkeep_key key = p11_key_of(old);
    enum err e = (enum err)ringkeep_change(p11_client(), s->slot->info.keyring_id, &key, NULL, 0,
                                           p11_on_copy, &fresh);
    if (e == ERR_OK && fresh.blob.size == 0) {
        e = ERR_NOMEM;
    }
    p11_lock();
    struct p11_object *o = p11_object_find(s->slot, old->handle);
    /* Another thread may have changed the copy meanwhile. */
    if (e == ERR_OK && o != NULL && bytes_equal(buf_bytes(&o->blob), buf_bytes(&old->blob))) {
        buf_drop(&o->blob);
        o->blob = fresh.blob;
        fresh.blob = (struct buf){ 0 };
    }
    p11_unlock();
    p11_object_clear(&fresh);
    return e;
}

CK_RV p11_copies_reseal(struct p11_session *s, const uint8_t object_id[ID_SIZE])
{
    for (CK_OBJECT_HANDLE handle = next_copy(s->slot, object_id, 0); handle != 0;
         handle = next_copy(s->slot, object_id, handle)) {
        struct p11_object copy = { 0 };
        enum err e = ERR_OK;
        if (p11_object_get(s, handle, &copy) == CKR_OK) {
            e = reseal(s, &copy);
        }
        p11_object_clear(&copy);
        if (e != ERR_OK && e != ERR_NOTFOUND && e != ERR_REFUSED) {
            return p11_session_rv(s, (int)e);
        }
    }
    return CKR_OK;
}
