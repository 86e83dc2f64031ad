/* SPDX-License-Identifier: Apache-2.0 */
/* Luna's functions for externally stored key blobs and for cloning
 * (client/include/ringkeep_pkcs11.h). */
#include <stdlib.h>

#include "client/pkcs11/refusal.h"
#include "client/include/ringkeep_blobs.h"
#include "client/include/ringkeep_pkcs11.h"
#include "proto/key/template.h"

#define MAX_OBJECTS LIMIT_CONTAINER_OBJECTS
#define SIGNATURES_AT_ONCE 256u

static CK_RV take_passwords(CK_ULONG form,
                            CK_ULONG count,
                            const CK_ULONG *sizes,
                            CK_BYTE *const *secrets,
                            struct ringkeep_password out[LIMIT_SHARES])
{
    if (form != (count == 0 ? CKA_SIM_NO_AUTHORIZATION : CKA_SIM_PASSWORD) ||
        count > LIMIT_SHARES || (count > 0 && (sizes == NULL || secrets == NULL))) {
        return p11_refuse(CKR_ARGUMENTS_BAD,
                          "use form 0 without passwords, or form 1 with 1 to 16 passwords");
    }
    for (CK_ULONG i = 0; i < count; i++) {
        out[i] = (struct ringkeep_password){ secrets[i], sizes[i] };
    }
    return CKR_OK;
}

/* -- extract -- */

struct selection {
    size_t count;
    CK_OBJECT_HANDLE handle[MAX_OBJECTS];
    struct p11_object object[MAX_OBJECTS];
    struct ringkeep_key key[MAX_OBJECTS];
};

static void selection_drop(struct selection *x)
{
    for (size_t i = 0; i < x->count; i++) {
        p11_object_clear(&x->object[i]);
    }
}

static CK_RV select_one(struct selection *x, CK_OBJECT_HANDLE handle)
{
    if (x->count == MAX_OBJECTS) {
        return p11_refuse(CKR_DATA_LEN_RANGE, "a blob holds at most 128 objects: extract fewer");
    }
    x->handle[x->count++] = handle;
    return CKR_OK;
}

/* Profiles, and a session's public data objects and certificates, exist only in this module, so no
 * core can extract them. */
static bool can_extract(const struct p11_object *o)
{
    return !p11_object_is_profile(o) && (!p11_object_is_local(o) || p11_object_is_unsealed_key(o));
}

static CK_RV select_all(struct p11_session *s, struct selection *x)
{
    CK_RV rv = p11_objects_refresh(s);
    p11_lock();
    for (size_t i = 0; rv == CKR_OK && i < s->slot->count; i++) {
        const struct p11_object *o = &s->slot->objects[i];
        if (!o->gone && can_extract(o)) {
            rv = select_one(x, o->handle);
        } else {
            rv = CKR_OK;
        }
    }
    p11_unlock();
    return rv;
}

static CK_RV load(struct p11_session *s,
                  CK_OBJECT_HANDLE handle,
                  bool destroy,
                  struct p11_object *o)
{
    CK_RV rv = p11_object_get(s, handle, o);
    if (rv == CKR_OK && !can_extract(o)) {
        rv = p11_refuse(CKR_ACTION_PROHIBITED, "this object exists only in the module: create it "
                                               "with CKA_PRIVATE or CKA_TOKEN to extract it");
    }
    if (rv == CKR_OK && destroy) {
        if (template_bool_or(buf_bytes(&o->attributes), CKA_DESTROYABLE, true)) {
            rv = p11_write_allowed(s, o->session == 0);
        } else {
            rv = p11_refuse(CKR_ACTION_PROHIBITED, "an object has CKA_DESTROYABLE false");
        }
    }
    if (rv != CKR_OK) {
        return rv;
    }
    return p11_local_prepare(s, o, true);
}

/* Once an object may be gone, the blob is its only copy. The call must then succeed, because an
 * application discards the output of one that fails. */
static CK_RV destroy_all(struct p11_session *s, const struct selection *x)
{
    for (size_t i = 0; i < x->count; i++) {
        const CK_RV rv = p11_destroy(s, x->handle[i]);
        if (i == 0 && rv == CKR_ACTION_PROHIBITED) {
            return rv;
        }
        if (rv != CKR_OK && rv != CKR_OBJECT_HANDLE_INVALID) {
            p11_complain("CA_SIMExtract: the blob is complete, but not all of its objects could be "
                         "destroyed: call C_DestroyObject for them");
            break;
        }
    }
    return CKR_OK;
}

/* NOLINTNEXTLINE(readability-function-size): Luna's parameters */
CK_RV p11_SIMExtract(CK_SESSION_HANDLE session,
                     CK_ULONG count,
                     CK_OBJECT_HANDLE *handles,
                     CK_ULONG n,
                     CK_ULONG m,
                     CK_ULONG form,
                     CK_ULONG *sizes,
                     CK_BYTE **secrets,
                     CK_BBOOL destroy,
                     CK_ULONG *size,
                     CK_BYTE *blob)
{
    __attribute__((cleanup(selection_drop))) struct selection x = { 0 };
    struct ringkeep_password passwords[LIMIT_SHARES];
    P11_ENTER(s, session);
    if (size == NULL || (count > 0 && handles == NULL) || m > n) {
        return CKR_ARGUMENTS_BAD;
    }
    CK_RV rv = take_passwords(form, n, sizes, secrets, passwords);
    if (rv == CKR_OK) {
        rv = p11_write_allowed(s, false);
    }
    if (rv == CKR_OK && count == 0) {
        rv = select_all(s, &x);
    }
    for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++) {
        rv = select_one(&x, handles[i]);
    }
    for (size_t i = 0; rv == CKR_OK && i < x.count; i++) {
        rv = load(s, x.handle[i], destroy != CK_FALSE, &x.object[i]);
        x.key[i] = p11_key_of(&x.object[i]);
    }
    P11_TRY(rv);
    const struct ringkeep_extraction request = { x.key, x.count, passwords, n, (unsigned)m };
    size_t made = blob == NULL ? 0 : *size;
    const int e = ringkeep_extract(p11_client(), s->slot->info.keyring_id, &request, blob, &made);
    if (e != ERR_OK && e != ERR_TOO_LARGE) {
        rv = p11_session_rv(s, e);
        if (e == ERR_USAGE) {
            return CKR_ARGUMENTS_BAD;
        }
        return rv;
    }
    *size = p11_ulong(made);
    if (e == ERR_TOO_LARGE) {
        if (blob != NULL) {
            return CKR_BUFFER_TOO_SMALL;
        }
        return CKR_OK;
    }
    if (destroy == CK_FALSE) {
        return CKR_OK;
    }
    return destroy_all(s, &x);
}

/* -- insert -- */

struct insertion {
    struct p11_session *session;
    CK_OBJECT_HANDLE *next;
    CK_RV rv;
};

static bool on_inserted(void *arg, const struct ringkeep_object *object)
{
    struct insertion *a = arg;
    if (object->handle >= P11_PROFILE_OBJECT) { /* it would name another object */
        a->rv = CKR_DEVICE_MEMORY;
        return false;
    }
    p11_lock();
    a->rv = p11_object_store(a->session->slot, object, object->handle != 0 ? 0 : a->session->handle,
                             a->next++);
    p11_unlock();
    return a->rv == CKR_OK;
}

/* NOLINTNEXTLINE(readability-function-size): Luna's parameters */
CK_RV p11_SIMInsert(CK_SESSION_HANDLE session,
                    CK_ULONG m,
                    CK_ULONG form,
                    CK_ULONG *sizes,
                    CK_BYTE **secrets,
                    CK_ULONG size,
                    CK_BYTE *blob,
                    CK_ULONG *count,
                    CK_OBJECT_HANDLE *handles)
{
    struct ringkeep_password passwords[LIMIT_SHARES];
    struct ringkeep_blob_info info = { 0 };
    P11_ENTER(s, session);
    if (blob == NULL || count == NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    CK_RV rv = take_passwords(form, m, sizes, secrets, passwords);
    if (rv == CKR_OK) {
        rv = p11_write_allowed(s, false);
    }
    if (rv == CKR_OK) {
        rv = rv_from_err(ringkeep_blob_info(blob, size, &info));
    }
    P11_TRY(rv);
    const bool fits = handles != NULL && *count >= info.objects;
    *count = info.objects;
    if (!fits) {
        if (handles != NULL) {
            return CKR_BUFFER_TOO_SMALL;
        }
        return CKR_OK;
    }
    const bool read_only = (s->flags & CKF_RW_SESSION) == 0;
    const struct ringkeep_insertion request = { blob, size, passwords, m,
                                                read_only ? RINGKEEP_READ_ONLY : 0 };
    struct insertion a = { s, handles, CKR_OK };
    const int e =
        ringkeep_insert(p11_client(), s->slot->info.keyring_id, &request, on_inserted, &a);
    if (e == ERR_PROHIBITED && read_only) {
        return p11_write_allowed(s, true);
    }
    if (e == ERR_OK) {
        return a.rv;
    }
    return p11_session_rv(s, e);
}

/* -- sign -- */

struct messages {
    CK_ULONG count;
    const CK_ULONG *sizes;
    CK_BYTE *const *data;
    CK_ULONG *signature_sizes;
    CK_BYTE *const *signatures;
};

static bool are_complete(const struct messages *m)
{
    bool complete = m->count > 0 && m->sizes != NULL && m->data != NULL &&
                    m->signature_sizes != NULL && m->signatures != NULL;
    for (CK_ULONG i = 0; complete && i < m->count; i++) {
        complete = m->signatures[i] != NULL && (m->data[i] != NULL || m->sizes[i] == 0);
    }
    return complete;
}

static CK_RV sign_all(struct p11_session *s,
                      const struct ringkeep_use *use,
                      const struct messages *m)
{
    size_t batch_size = SIGNATURES_AT_ONCE;
    if (m->count < SIGNATURES_AT_ONCE) {
        batch_size = m->count;
    }
    struct ringkeep_item *items = calloc(batch_size, sizeof *items);
    bool small = false;
    int e = items == NULL ? ERR_NOMEM : ERR_OK;
    for (size_t at = 0; e == ERR_OK && at < m->count; at += batch_size) {
        const size_t n = m->count - at < batch_size ? m->count - at : batch_size;
        for (size_t i = 0; i < n; i++) {
            items[i] = (struct ringkeep_item){ *use, m->signatures[at + i],
                                               m->signature_sizes[at + i], ERR_OK };
            items[i].use.data = m->data[at + i];
            items[i].use.data_size = m->sizes[at + i];
        }
        e = ringkeep_operate_many(p11_client(), s->slot->info.keyring_id, items, n);
        for (size_t i = 0; i < n && (e == ERR_OK || e == ERR_TOO_LARGE); i++) {
            small = small || items[i].out_size > m->signature_sizes[at + i];
            m->signature_sizes[at + i] = p11_ulong(items[i].out_size);
        }
        if (small && e == ERR_TOO_LARGE) {
            e = ERR_OK;
        }
    }
    free(items);
    if (e == ERR_OK && small) {
        return CKR_BUFFER_TOO_SMALL;
    }
    return p11_session_rv(s, e);
}

/* NOLINTNEXTLINE(readability-function-size): Luna's parameters */
CK_RV p11_SIMMultiSign(CK_SESSION_HANDLE session,
                       CK_MECHANISM *mechanism,
                       CK_ULONG m,
                       CK_ULONG form,
                       CK_ULONG *sizes,
                       CK_BYTE **secrets,
                       CK_ULONG size,
                       CK_BYTE *blob,
                       CK_ULONG count,
                       CK_ULONG *data_sizes,
                       CK_BYTE **data,
                       CK_ULONG *signature_sizes,
                       CK_BYTE **signatures)
{
    const struct messages messages = { count, data_sizes, data, signature_sizes, signatures };
    __attribute__((cleanup(p11_object_clear))) struct p11_object unlocked = { 0 };
    struct ringkeep_password passwords[LIMIT_SHARES];
    struct ringkeep_blob_info info;
    BUF_SCOPED parameter = { 0 };
    P11_ENTER(s, session);
    if (mechanism == NULL || blob == NULL || !are_complete(&messages)) {
        return CKR_ARGUMENTS_BAD;
    }
    if (!p11_mechanism_allowed(s->slot, mechanism->mechanism, CKF_SIGN)) {
        return CKR_MECHANISM_INVALID;
    }
    CK_RV rv = take_passwords(form, m, sizes, secrets, passwords);
    if (rv == CKR_OK) {
        rv = p11_write_allowed(s, false);
    }
    if (rv == CKR_OK) {
        rv = p11_param_encode(mechanism, &parameter);
    }
    if (rv == CKR_OK) {
        rv = rv_from_err(ringkeep_blob_info(blob, size, &info));
    }
    struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                .key = { .blob = blob, .blob_size = size },
                                .mechanism = p11_mechanism_canonical(mechanism->mechanism),
                                .parameter = parameter.data,
                                .parameter_size = parameter.size };
    if (rv == CKR_OK && m > 0) {
        const struct ringkeep_insertion request = { blob, size, passwords, m,
                                                    RINGKEEP_SESSION_KEY };
        rv = p11_session_rv(s, ringkeep_insert(p11_client(), s->slot->info.keyring_id, &request,
                                               p11_on_copy, &unlocked));
        if (rv == CKR_OK && unlocked.blob.size == 0) {
            rv = CKR_HOST_MEMORY;
        }
        use.key = p11_key_of(&unlocked);
    }
    if (rv != CKR_OK) {
        return rv;
    }
    return sign_all(s, &use, &messages);
}

CK_RV p11_SMKRollover(CK_SESSION_HANDLE session, CK_ULONG start)
{
    P11_ENTER(s, session);
    P11_TRY(start > 1 ? CKR_ARGUMENTS_BAD : p11_write_allowed(s, true));
    const int e = ringkeep_masking_rollover(p11_client(), s->slot->info.keyring_id, start == 1);
    if (e == ERR_MASKING_STATE) {
        if (start == 1) {
            return CKR_OPERATION_ACTIVE;
        }
        return CKR_OPERATION_NOT_INITIALIZED;
    }
    return p11_session_rv(s, e);
}

/* -- clone -- */

/* The sessions are entered one after the other, so opposite calls cannot deadlock. */
static CK_RV read_source(CK_SESSION_HANDLE session,
                         CK_OBJECT_HANDLE handle,
                         struct ringkeep_slot *slot,
                         struct p11_object *o)
{
    P11_ENTER(s, session);
    p11_lock();
    *slot = s->slot->info;
    p11_unlock();
    CK_RV rv = p11_write_allowed(s, false);
    if (rv == CKR_OK) {
        rv = p11_object_get(s, handle, o);
    }
    if (rv == CKR_OK && p11_object_is_profile(o)) {
        return CKR_ACTION_PROHIBITED;
    }
    return rv;
}

CK_RV p11_CloneObject(CK_SESSION_HANDLE target,
                      CK_SESSION_HANDLE source,
                      CK_ULONG type,
                      CK_OBJECT_HANDLE handle,
                      CK_OBJECT_HANDLE *copy)
{
    __attribute__((cleanup(p11_object_clear))) struct p11_object o = { 0 };
    struct ringkeep_slot slot = { 0 };
    (void)type;
    CK_RV rv = read_source(source, handle, &slot, &o);
    P11_ENTER(s, target);
    if (rv == CKR_OK) {
        rv = p11_write_allowed(s, o.session == 0);
    }
    if (rv != CKR_OK || copy == NULL) {
        if (rv != CKR_OK) {
            return rv;
        }
        return CKR_ARGUMENTS_BAD;
    }
    if (p11_object_is_local(&o)) {
        return p11_local_copy(s, &o, NULL, 0, copy);
    }
    const struct ringkeep_keyring from = { p11_client(), slot.keyring_id };
    const struct ringkeep_keyring to = { p11_client(), s->slot->info.keyring_id };
    const struct ringkeep_key key = p11_key_of(&o);
    struct insertion a = { s, copy, CKR_OK };
    const int e = ringkeep_clone(&from, &to, &key, 1, on_inserted, &a);
    if (e == ERR_OK) {
        return a.rv;
    }
    return rv_from_err(e);
}
