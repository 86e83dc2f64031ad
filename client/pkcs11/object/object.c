/* SPDX-License-Identifier: Apache-2.0 */
/* Object management (PKCS#11 2.40, 5.7). */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "client/base/limits.h"
#include "client/link/catalogue.h"
#include "client/pkcs11/object/copies.h"
#include "client/pkcs11/object/issuers.h"
#include "client/pkcs11/object/key_check.h"
#include "client/pkcs11/object/narrowing.h"
#include "client/pkcs11/object/public_key.h"
#include "client/pkcs11/object/rule.h"
#include "client/pkcs11/refusal.h"
#include "client/route.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/search.h"
#include "proto/key/template.h"

/* -- helpers ---------------------------------------------------------------- */

bool p11_flag_of(const CK_ATTRIBUTE *attributes,
                 CK_ULONG count,
                 CK_ATTRIBUTE_TYPE type,
                 bool fallback)
{
    const CK_ATTRIBUTE *a = p11_attr_find(attributes, count, type);
    if (a == NULL || a->pValue == NULL || a->ulValueLen != 1) {
        return fallback;
    }
    return *(const CK_BBOOL *)a->pValue != 0;
}

CK_ULONG p11_ulong_of(const CK_ATTRIBUTE *attributes, CK_ULONG count, CK_ATTRIBUTE_TYPE type)
{
    CK_ULONG number = CK_UNAVAILABLE_INFORMATION;
    const CK_ATTRIBUTE *a = p11_attr_find(attributes, count, type);
    if (a != NULL && a->pValue != NULL && a->ulValueLen == sizeof(number)) {
        memcpy(&number, a->pValue, sizeof(number));
    }
    return number;
}

static CK_ULONG class_of(const CK_ATTRIBUTE *attributes, CK_ULONG count)
{
    return p11_ulong_of(attributes, count, CKA_CLASS);
}

CK_RV p11_write_allowed(const struct p11_session *s, bool token)
{
    if (!s->slot->logged_in) {
        return p11_refuse(CKR_USER_NOT_LOGGED_IN,
                          "no login: call C_Login first. Only public session objects can be "
                          "created or changed without one");
    }
    if (token && (s->flags & CKF_RW_SESSION) == 0) {
        return p11_refuse(CKR_SESSION_READ_ONLY, "a token object needs a read-write session");
    }
    return CKR_OK;
}

static bool keep_object(void *arg, const struct ringkeep_object *object)
{
    struct p11_made *m = arg;
    if (m->count == 2) {
        m->rv = CKR_DEVICE_ERROR;
        return false;
    }
    if (m->token && object->handle >= P11_PROFILE_OBJECT) { /* it would name another object */
        m->rv = CKR_DEVICE_MEMORY;
        return false;
    }
    p11_lock();
    m->rv = p11_object_store(m->session->slot, object, m->token ? 0 : m->session->handle,
                             &m->handles[m->count]);
    p11_unlock();
    m->count++;
    return m->rv == CKR_OK;
}

bool p11_on_made(void *arg, const struct ringkeep_object *object)
{
    const struct p11_made *m = arg;
    p11_narrowing_report(bytes_of(object->attributes, object->attributes_size), m->token);
    return keep_object(arg, object);
}

CK_RV p11_made_result(const struct p11_made *m, int error, size_t wanted)
{
    if (error == (int)ERR_TOO_LARGE) {
        return CKR_DEVICE_MEMORY; /* the object exceeds the size limit */
    }
    if (error != 0) {
        return p11_session_rv(m->session, error);
    }
    if (m->rv != CKR_OK) {
        return m->rv;
    }
    if (m->count != wanted) {
        return CKR_DEVICE_ERROR;
    }
    return CKR_OK;
}

/* -- create, destroy, attributes ---------------------------------------------- */

static CK_RV create_public(struct p11_session *s,
                           const CK_ATTRIBUTE *attributes,
                           CK_ULONG count,
                           struct p11_made *m)
{
    BUF_SCOPED tlv = { 0 };
    CK_RV rv = p11_attr_to_tlv(attributes, count, NULL, &tlv);
    if (rv == CKR_OK) {
        rv = rv_from_err((int)p11_rule_narrow(&tlv));
    }
    P11_TRY(rv);
    return p11_made_result(m,
                           ringkeep_create_public(p11_client(), s->slot->info.keyring_id, tlv.data,
                                                  tlv.size, p11_on_made, m),
                           1);
}

/* Imports a data object, certificate or public key for the core to seal, which makes it private.
 * CKA_VALUE travels in an encrypted envelope, except for a public key. */
static CK_RV create_private(struct p11_session *s,
                            const CK_ATTRIBUTE *attributes,
                            CK_ULONG count,
                            struct p11_made *m)
{
    BUF_SCOPED tlv = { 0 };
    const bool is_public_key = class_of(attributes, count) == CKO_PUBLIC_KEY;
    const CK_ATTRIBUTE *value = NULL;
    if (!is_public_key) {
        value = p11_attr_find(attributes, count, CKA_VALUE);
    }
    CK_RV rv =
        p11_attr_to_tlv(attributes, count, is_public_key ? NULL : p11_material_attribute, &tlv);
    if (rv == CKR_OK && value != NULL && value->pValue == NULL && value->ulValueLen > 0) {
        rv = CKR_ATTRIBUTE_VALUE_INVALID;
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)p11_narrow_private(&tlv));
    }
    if (rv == CKR_OK) {
        rv = rv_from_err((int)p11_rule_narrow(&tlv));
    }
    P11_TRY(rv);
    return p11_made_result(m,
                           ringkeep_import(p11_client(), s->slot->info.keyring_id, tlv.data,
                                           tlv.size, value == NULL ? NULL : value->pValue,
                                           value == NULL ? 0 : value->ulValueLen, m->token,
                                           p11_on_made, m),
                           1);
}

static CK_RV import_key(struct p11_session *s,
                        const CK_ATTRIBUTE *attributes,
                        CK_ULONG count,
                        struct p11_made *m)
{
    BUF_SCOPED tlv = { 0 };
    BUF_SCOPED material = { 0 };
    CK_RV rv = p11_attr_key_to_tlv(attributes, count, p11_material_attribute, &tlv);
    if (rv == CKR_OK) {
        rv = rv_from_err((int)p11_rule_narrow(&tlv));
    }
    if (rv == CKR_OK) {
        rv = p11_material_encode(attributes, count, &material);
    }
    P11_TRY(rv);
    return p11_made_result(m,
                           ringkeep_import(p11_client(), s->slot->info.keyring_id, tlv.data,
                                           tlv.size, material.data, material.size, m->token,
                                           p11_on_made, m),
                           1);
}

static CK_RV check_template(const CK_ATTRIBUTE *attributes, CK_ULONG count)
{
    const struct p11_key_template t = { attributes, count, NULL };
    CK_RV rv = p11_rule_create(class_of(attributes, count), attributes, count);
    if (rv == CKR_OK) {
        rv = p11_key_check(&t, CKA_PARAMETER_SET);
    }
    if (rv != CKR_OK) {
        return rv;
    }
    return p11_public_key_info_check(attributes, count);
}

CK_RV p11_create(struct p11_session *s,
                 const CK_ATTRIBUTE *attributes,
                 CK_ULONG count,
                 CK_OBJECT_HANDLE_PTR object)
{
    struct p11_made m = { .session = s, .token = p11_flag_of(attributes, count, CKA_TOKEN, false) };
    const bool wraps = p11_rule_wraps(attributes, count);
    const CK_OBJECT_CLASS class_number = class_of(attributes, count);
    if (p11_attr_find(attributes, count, CKA_CLASS) == NULL) {
        return CKR_TEMPLATE_INCOMPLETE;
    }
    const bool needs_no_core = class_number == CKO_DATA || class_number == CKO_CERTIFICATE ||
                               (class_number == CKO_PUBLIC_KEY && !s->slot->logged_in);
    const bool local =
        needs_no_core && !m.token && !p11_flag_of(attributes, count, CKA_PRIVATE, false);
    CK_RV rv = CKR_OK;
    if (!local) {
        rv = p11_write_allowed(s, m.token);
    }
    if (rv == CKR_OK && class_number <= CKO_SECRET_KEY) {
        rv = check_template(attributes, count);
    }
    if (rv != CKR_OK || local) {
        if (rv != CKR_OK) {
            return rv;
        }
        return p11_local_create(s, class_number, attributes, count, object);
    }
    switch (class_number) {
        case CKO_DATA:
        case CKO_CERTIFICATE:
        case CKO_PUBLIC_KEY:
            if (!m.token || p11_flag_of(attributes, count, CKA_PRIVATE, wraps)) {
                rv = create_private(s, attributes, count, &m);
            } else {
                rv = create_public(s, attributes, count, &m);
            }
            break;
        case CKO_PRIVATE_KEY:
        case CKO_SECRET_KEY: rv = import_key(s, attributes, count, &m); break;
        default: rv = CKR_ATTRIBUTE_VALUE_INVALID; break;
    }
    if (rv == CKR_OK) {
        *object = m.handles[0];
    }
    return rv;
}

CK_RV p11_CreateObject(CK_SESSION_HANDLE session,
                       CK_ATTRIBUTE_PTR attributes,
                       CK_ULONG count,
                       CK_OBJECT_HANDLE_PTR object)
{
    P11_ENTER(s, session);
    if (object == NULL || (attributes == NULL && count > 0)) {
        return CKR_ARGUMENTS_BAD;
    }
    return p11_create(s, attributes, count, object);
}

static CK_RV destroy_stored(struct p11_session *s, const struct p11_object *o)
{
    const struct ringkeep_key key = p11_key_of(o);
    P11_TRY(p11_write_allowed(s, true));
    P11_TRY(p11_copies_reseal(s, o->object_id));
    P11_TRY(p11_session_rv(s, ringkeep_destroy_key(p11_client(), s->slot->info.keyring_id, &key)));
    /* If this fails, the copies still work, because the cluster remembers who destroyed the key. */
    (void)p11_copies_reseal(s, o->object_id);
    return CKR_OK;
}

CK_RV p11_destroy(struct p11_session *s, CK_OBJECT_HANDLE handle)
{
    struct p11_object o = { 0 };
    CK_RV rv = p11_object_get(s, handle, &o);
    P11_TRY(rv);
    if (p11_object_is_profile(&o) ||
        (o.session != 0 && !template_bool_or(buf_bytes(&o.attributes), CKA_DESTROYABLE, true))) {
        rv = CKR_ACTION_PROHIBITED;
    } else if (o.session == 0) {
        rv = destroy_stored(s, &o);
    }
    if (rv == CKR_OK || rv == CKR_OBJECT_HANDLE_INVALID) {
        p11_lock();
        p11_object_drop(s->slot, handle);
        p11_unlock();
    }
    p11_object_clear(&o);
    return rv;
}

CK_RV p11_DestroyObject(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
    P11_ENTER(s, session);
    return p11_destroy(s, object);
}

CK_RV p11_GetObjectSize(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ULONG_PTR size)
{
    struct p11_object o = { 0 };
    P11_ENTER(s, session);
    CK_RV rv = CKR_ARGUMENTS_BAD;
    if (size != NULL) {
        rv = p11_object_get(s, object, &o);
    }
    if (rv == CKR_OK) {
        *size = p11_ulong(o.attributes.size + o.blob.size);
    }
    p11_object_clear(&o);
    return rv;
}

static bool object_is_key(const struct p11_object *o)
{
    const uint64_t class_number = template_u64_or_zero(buf_bytes(&o->attributes), CKA_CLASS);
    return class_number == CKO_PRIVATE_KEY || class_number == CKO_SECRET_KEY;
}

/* The list from which an application reads this attribute. A key that is protected or denies its
 * deletion reads as not destroyable, but keeps its own value for when that is lifted. */
static struct bytes shown_list(const struct p11_object *o,
                               CK_ATTRIBUTE_TYPE type,
                               struct buf *scratch)
{
    const struct bytes own = buf_bytes(&o->attributes);
    if (type != CKA_DESTROYABLE || o->session != 0 ||
        (restriction_of(own).flags & (RESTRICTION_PROTECTED | RESTRICTION_DENIED)) == 0) {
        return own;
    }
    if (template_put_bool(scratch, CKA_DESTROYABLE, false) != ERR_OK) {
        return bytes_of(NULL, 0);
    }
    return buf_bytes(scratch);
}

/* Fills every attribute that it can, then returns the first error. */
CK_RV p11_GetAttributeValue(CK_SESSION_HANDLE session,
                            CK_OBJECT_HANDLE object,
                            CK_ATTRIBUTE_PTR attributes,
                            CK_ULONG count)
{
    struct p11_object o = { 0 };
    P11_VALUE_SCOPED value = { 0 };
    P11_ENTER(s, session);
    CK_RV rv = CKR_ARGUMENTS_BAD;
    if (attributes != NULL || count <= 0) {
        rv = p11_object_get(s, object, &o);
    }
    const bool is_key = rv == CKR_OK && object_is_key(&o);
    const bool found = rv == CKR_OK;
    for (CK_ULONG i = 0; found && i < count; i++) {
        CK_RV one;
        if (attributes[i].type == CKA_VALUE && p11_value_reveal(s, &o, &value)) {
            one = p11_attr_fill(buf_bytes(&value.tlv), false, &attributes[i]);
        } else {
            BUF_SCOPED scratch = { 0 };
            one =
                p11_attr_fill(shown_list(&o, attributes[i].type, &scratch), is_key, &attributes[i]);
        }
        if (rv == CKR_OK) {
            rv = one;
        }
    }
    p11_object_clear(&o);
    return rv;
}

/* Context of on_changed, which replaces a session object with its new version. */
struct change {
    struct p11_slot *slot;
    CK_OBJECT_HANDLE handle;
    CK_RV rv;
};

static bool on_changed(void *arg, const struct ringkeep_object *object)
{
    struct change *c = arg;
    p11_lock();
    c->rv = p11_object_refill(c->slot, c->handle, object);
    p11_unlock();
    return c->rv == CKR_OK;
}

static CK_RV change_session_object(struct p11_session *s,
                                   const struct p11_object *o,
                                   const struct buf *tlv)
{
    const struct ringkeep_key key = p11_key_of(o);
    struct change c = { s->slot, o->handle, CKR_DEVICE_ERROR };
    if (o->blob.size == 0) {
        return CKR_ATTRIBUTE_READ_ONLY;
    }
    const int error = ringkeep_change(p11_client(), s->slot->info.keyring_id, &key, tlv->data,
                                      tlv->size, on_changed, &c);
    if (error != 0) {
        return p11_session_rv(s, error);
    }
    return c.rv;
}

static CK_RV change_stored(struct p11_session *s, const struct p11_object *o, const struct buf *tlv)
{
    const struct ringkeep_key key = p11_key_of(o);
    struct p11_made m = { .session = s, .token = true };
    return p11_made_result(&m,
                           ringkeep_change(p11_client(), s->slot->info.keyring_id, &key, tlv->data,
                                           tlv->size, keep_object, &m),
                           1);
}

static CK_RV set_attributes(struct p11_session *s,
                            CK_OBJECT_HANDLE handle,
                            const CK_ATTRIBUTE *attributes,
                            CK_ULONG count)
{
    struct p11_object o = { 0 };
    BUF_SCOPED tlv = { 0 };
    CK_RV rv = p11_object_get(s, handle, &o);
    const bool local = rv == CKR_OK && p11_object_is_local(&o);
    if (rv == CKR_OK) {
        if (p11_object_is_profile(&o)) {
            rv = CKR_ACTION_PROHIBITED;
        } else if (local) {
            rv = CKR_OK;
        } else {
            rv = p11_write_allowed(s, o.session == 0);
        }
    }
    if (rv == CKR_OK) {
        rv = p11_rule_change(buf_bytes(&o.attributes), attributes, count);
    }
    if (rv == CKR_OK) {
        rv = p11_attr_to_tlv(attributes, count, NULL, &tlv);
    }
    if (rv == CKR_OK && local) {
        rv = p11_local_change(s, &o, attributes, count);
    } else if (rv == CKR_OK) {
        if (o.session != 0) {
            rv = change_session_object(s, &o, &tlv);
        } else {
            rv = change_stored(s, &o, &tlv);
        }
    }
    p11_object_clear(&o);
    return rv;
}

CK_RV p11_SetAttributeValue(CK_SESSION_HANDLE session,
                            CK_OBJECT_HANDLE object,
                            CK_ATTRIBUTE_PTR attributes,
                            CK_ULONG count)
{
    P11_ENTER(s, session);
    if (attributes == NULL || count == 0) {
        return CKR_ARGUMENTS_BAD;
    }
    return set_attributes(s, object, attributes, count);
}

/* -- search ----------------------------------------------------------------- */

struct search {
    struct p11_slot *slot;
    const CK_ATTRIBUTE *attributes;
    CK_ULONG count;
    CK_OBJECT_HANDLE *found;
    size_t found_count;
};

static void add_if_matching(struct search *q, const struct p11_object *o)
{
    if (o == NULL || o->gone || (o->is_private && !q->slot->logged_in)) {
        return;
    }
    for (CK_ULONG i = 0; i < q->count; i++) {
        BUF_SCOPED scratch = { 0 };
        if (!p11_attr_match(shown_list(o, q->attributes[i].type, &scratch), &q->attributes[i])) {
            return;
        }
    }
    q->found[q->found_count++] = o->handle;
}

static bool on_candidate(void *arg, const struct ringkeep_object *object)
{
    struct search *q = arg;
    if (object->handle < P11_PROFILE_OBJECT) {
        add_if_matching(q, p11_object_find(q->slot, (CK_OBJECT_HANDLE)object->handle));
    }
    return true;
}

/* With the lock: stores the matching handles in the session. Searches `candidates` and the profile
 * and session objects, or the entire table if `candidates` is NULL. */
static CK_RV collect(struct p11_session *s,
                     struct search *q,
                     const struct client_catalogue *candidates)
{
    const struct p11_slot *slot = s->slot;
    size_t first = 0;
    if (candidates != NULL) {
        first = p11_objects_first_local(slot);
    }
    const size_t max = slot->count - first + (candidates == NULL ? 0 : candidates->count);
    q->found = calloc(max + 1, sizeof(*q->found));
    if (q->found == NULL) {
        return CKR_HOST_MEMORY;
    }
    if (candidates != NULL) {
        client_catalogue_each(candidates, on_candidate, q);
    }
    for (size_t i = first; i < slot->count; i++) {
        add_if_matching(q, &slot->objects[i]);
    }
    free(s->found);
    s->found = q->found;
    s->found_count = q->found_count;
    s->found_next = 0;
    s->finding = true;
    return CKR_OK;
}

/* Builds a filter from the template's indexed attributes. Unusable ones are left to the local
 * match. */
static enum err filter_of(const struct search *q, struct buf *out)
{
    const CK_ULONG class_number = class_of(q->attributes, q->count);
    if (class_number != CK_UNAVAILABLE_INFORMATION) {
        TRY(template_put_u64(out, CKA_CLASS, class_number));
    }
    for (unsigned i = SEARCH_LABEL; i < SEARCH_ATTRIBUTES; i++) {
        const CK_ATTRIBUTE *a = p11_attr_find(q->attributes, q->count, search_type(i));
        if (a == NULL || a->pValue == NULL || a->ulValueLen > LIMIT_SEARCH_VALUE) {
            continue;
        }
        TRY(template_put(out, search_type(i), bytes_of(a->pValue, a->ulValueLen)));
    }
    return ERR_OK;
}

#define NSS_ROOT_LIST 0xce534354UL /* CKO_NSS_BUILTIN_ROOT_LIST */

/* NSS searches every token for two classes while it loads. A keyring has neither. */
static bool needs_cluster(const struct search *q)
{
    const CK_ULONG class_number = class_of(q->attributes, q->count);
    return class_number != CKO_PROFILE && class_number != NSS_ROOT_LIST;
}

static bool seeks_issuer(const struct search *q)
{
    return class_of(q->attributes, q->count) == CKO_CERTIFICATE &&
           p11_attr_find(q->attributes, q->count, CKA_SUBJECT) != NULL &&
           p11_attr_find(q->attributes, q->count, CKA_LABEL) == NULL &&
           p11_attr_find(q->attributes, q->count, CKA_ID) == NULL;
}

/* A program may search every token many times to find another token's object. If it started in an
 * outage, one search waits for the cluster, and those soon after it fail at once. */
static CK_RV look_up(struct p11_session *s,
                     const struct search *q,
                     const struct ringkeep_filter *filter,
                     struct client_catalogue **found)
{
    static _Atomic uint64_t retry_at_ms[LIMIT_CLUSTERS];
    if (!client_slot_is_unconfirmed(p11_client(), s->slot->info.slot)) {
        if (seeks_issuer(q)) {
            return p11_issuers_look_up(s, filter, found);
        }
        return p11_objects_lookup(s, filter, found);
    }
    const size_t cluster = s->slot->info.slot / LIMIT_CLUSTER_SLOTS;
    if (!s->slot->logged_in && clock_boot_ms(clock_system()) < retry_at_ms[cluster]) {
        return p11_refuse(CKR_DEVICE_ERROR,
                          "the cluster did not answer the last search; try again in a few seconds");
    }
    const CK_RV rv = p11_objects_lookup(s, filter, found);
    if (rv == CKR_DEVICE_ERROR) {
        retry_at_ms[cluster] = clock_boot_ms(clock_system()) + LIMIT_SLOT_EVENT_MS;
    }
    return rv;
}

/* Whether the template describes a kind of object, rather than a particular one. The application
 * then decides what is missing from the result. */
static bool is_listing(const struct search *q)
{
    static const CK_ATTRIBUTE_TYPE names[] = { CKA_LABEL,         CKA_ID,
                                               CKA_UNIQUE_ID,     CKA_SUBJECT,
                                               CKA_SERIAL_NUMBER, CKA_VALUE,
                                               CKA_MODULUS,       CKA_EC_POINT };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (p11_attr_find(q->attributes, q->count, names[i]) != NULL) {
            return false;
        }
    }
    return true;
}

/* *confirmed says whether an empty result may be reported. */
static CK_RV search_once(struct p11_session *s,
                         struct search *q,
                         const struct ringkeep_filter *filter,
                         bool *confirmed)
{
    struct client_catalogue *candidates = NULL;
    CK_RV rv = CKR_OK;
    *confirmed = true;
    if (needs_cluster(q)) {
        rv = look_up(s, q, filter, &candidates);
        /* The list of issuers may be that of an earlier search. */
        *confirmed =
            filter->confirm || (candidates != NULL && candidates->confirmed && !seeks_issuer(q));
    }
    if (rv == CKR_OK) {
        p11_lock();
        rv = collect(s, q, candidates);
        p11_unlock();
    }
    ringkeep_check_end(candidates);
    return rv;
}

static CK_RV search(struct p11_session *s, struct search *q)
{
    BUF_SCOPED indexed = { 0 };
    bool confirmed = false;
    P11_TRY(rv_from_err((int)filter_of(q, &indexed)));
    struct ringkeep_filter filter = { .attributes = indexed.data,
                                      .attributes_size = indexed.size,
                                      .confirm = is_listing(q) };
    P11_TRY(search_once(s, q, &filter, &confirmed));
    if (q->found_count > 0 || confirmed) {
        return CKR_OK;
    }
    s->finding = false;
    filter.confirm = true;
    return search_once(s, q, &filter, &confirmed);
}

CK_RV p11_FindObjectsInit(CK_SESSION_HANDLE session, CK_ATTRIBUTE_PTR attributes, CK_ULONG count)
{
    P11_ENTER(s, session);
    struct search q = { .slot = s->slot, .attributes = attributes, .count = count };
    if (attributes == NULL && count > 0) {
        return CKR_ARGUMENTS_BAD;
    }
    if (s->finding) {
        return CKR_OPERATION_ACTIVE;
    }
    P11_TRY(p11_login_check(s)); /* or private objects would seem to be gone */
    const CK_RV rv = search(s, &q);
    /* A search names no object, so what is missing is the keyring. */
    return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_DEVICE_REMOVED : rv;
}

CK_RV p11_FindObjects(CK_SESSION_HANDLE session,
                      CK_OBJECT_HANDLE_PTR objects,
                      CK_ULONG max,
                      CK_ULONG_PTR count)
{
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    if (objects == NULL || count == NULL) {
        rv = CKR_ARGUMENTS_BAD;
    } else if (!s->finding) {
        rv = CKR_OPERATION_NOT_INITIALIZED;
    } else {
        for (*count = 0; *count < max && s->found_next < s->found_count; (*count)++) {
            objects[*count] = s->found[s->found_next++];
        }
    }
    return rv;
}

CK_RV p11_FindObjectsFinal(CK_SESSION_HANDLE session)
{
    P11_ENTER(s, session);
    const bool found = s->finding;
    s->finding = false;
    if (!found) {
        return CKR_OPERATION_NOT_INITIALIZED;
    }
    return CKR_OK;
}
