/* SPDX-License-Identifier: Apache-2.0 */
/* Operations that create an object from another (derive, encapsulate, decapsulate, copy), and two
 * that inspect one: revealing its value, and checking whether it may be destroyed. */
#include <assert.h>
#include <string.h>

#include "hsm-sim/core/object/bounds.h"
#include "hsm-sim/core/worker/crypto_user.h"
#include "hsm-sim/core/worker/deleted.h"
#include "hsm-sim/core/worker/events.h"
#include "hsm-sim/core/worker/policy.h"
#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/restrict.h"
#include "hsm-sim/core/worker/secrecy.h"
#include "hsm-sim/core/worker/session_copy.h"
#include "proto/stored/destroys.h"
#include "proto/stored/kind.h"
#include "proto/envelope.h"
#include "proto/key/derived_from.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/kmip_state.h"
#include "sks/attributes.h"

/* -- derive --------------------------------------------------------------------------- */

/* Merges the requested template with the one that the base key carries for this operation. */
static enum err derived_template(const struct key_use *use,
                                 enum mech_op op,
                                 struct bytes requested,
                                 struct buf *out)
{
    static const uint32_t lists[MECH_OPS] = {
        [MECH_DERIVE] = ATTRIBUTES_DERIVE_TEMPLATE,
        [MECH_ENCAPSULATE] = ATTRIBUTES_ENCAPSULATE_TEMPLATE,
        [MECH_DECAPSULATE] = ATTRIBUTES_DECAPSULATE_TEMPLATE,
    };
    struct bytes list = { 0 };
    uint64_t type;
    if ((use->info->flags & SEAL_HAS_TEMPLATE) != 0 || !use->opened.has_info) {
        (void)attributes_find(use->opened.a, lists[op], &list);
    }
    TRY(object_bounds_merge(requested, list, out));
    if (template_get_u64(buf_bytes(out), CKA_KEY_TYPE, &type) == ERR_NOTFOUND) {
        TRY(template_put_u64(out, CKA_KEY_TYPE, SEAL_KEY_GENERIC));
    }
    return ERR_OK;
}

/* A derived key is a secret key, except that transit's derivation also seeds Ed25519 keys. */
static enum err derived_class(const struct core_request *r, uint64_t *class)
{
    const struct bytes requested = r->section[CORE_IN(DERIVE, template)];
    const bool seeds = r->mechanism == CKM_RINGKEEP_TRANSIT_DERIVE &&
                       template_u64_or_zero(requested, CKA_KEY_TYPE) == SEAL_KEY_EDWARDS;
    uint64_t named = *class = seeds ? SEAL_CLASS_PRIVATE : SEAL_CLASS_SECRET;
    const enum err e = template_get_u64(requested, CKA_CLASS, &named);
    REQUIRE((e == ERR_OK || e == ERR_NOTFOUND) && named == *class, ERR_TEMPLATE);
    return ERR_OK;
}

/* Reads CKA_VALUE_LEN. Very short keys are refused: they could be brute-forced byte by byte. */
static enum err wanted_size(const struct object *o, size_t *out)
{
    uint64_t size = 0;
    const enum err e = template_get_u64(o->template, CKA_VALUE_LEN, &size);
    *out = 0;
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    TRY(worker_secret_size(o->type, size));
    *out = (size_t)size;
    REQUIRE(size >= MECH_DERIVE_MIN, ERR_KEY_SIZE);
    return ERR_OK;
}

/* The ciphertext of an encapsulation. */
struct sent {
    size_t size;
    uint8_t bytes[PQC_CIPHERTEXT_MAX];
};

static enum err run_derive(struct key_use *use,
                           const struct key_act *act,
                           struct bytes data,
                           struct object *o,
                           struct sent *sent,
                           size_t *size)
{
    struct mech_call call;
    key_use_call(use, act, &call);
    TRY(wanted_size(o, &call.wanted));
    call.data = data;
    call.sent = sent->bytes;
    call.out = use->worker->material.data;
    call.capacity = use->worker->material.size;
    TRY(mech_run(&use->worker->mech, act->op, &call));
    sent->size = call.sent_size;
    *size = call.size;
    return ERR_OK;
}

static enum err inherit_guards(const struct key_use *base,
                               const struct core_request *r,
                               struct object *o)
{
    const struct restriction own = { .flags = restrict_guards(base->info) };
    const struct restriction state = way_inherit(restrict_way_of_derived(o->class), own);
    uint8_t id[ID_SIZE];
    if ((state.flags & RESTRICTION_RECORDED) != 0) {
        audit_object_of(r->section[CORE_IN(DERIVE, blob)], id);
        TRY(template_put(&o->a, DERIVED_FROM_ATTRIBUTE, bytes_of(id, ID_SIZE)));
    }
    return restriction_put(&o->a, state);
}

static enum err begin_derived(struct key_use *use,
                              const struct core_request *r,
                              enum mech_op op,
                              struct bytes template,
                              struct object *o)
{
    TRY(worker_kind_of(use->keys, r, &o->kind));
    o->template = template;
    TRY(worker_make_kind(o));
    /* A public key has no secrecy flags to inherit, so it counts as a sensitive base key. */
    if (use->info->class == SEAL_CLASS_PUBLIC) {
        o->base_flags = (uint32_t)SEAL_SENSITIVE;
    } else {
        o->base_flags = use->info->flags;
    }
    if (op == MECH_DECAPSULATE) { /* the sender knows the secret, too */
        o->base_flags &= ~(uint32_t)(SEAL_ALWAYS_SENSITIVE | SEAL_NEVER_EXTRACTABLE);
    }
    if (secrecy_is_computable(use)) { /* the key opens existing data, and protects no more */
        o->usage_withheld = ~(uint32_t)(SEAL_DECRYPT | SEAL_VERIFY);
        o->base_flags &= ~(uint32_t)(SEAL_ALWAYS_SENSITIVE | SEAL_NEVER_EXTRACTABLE);
    }
    o->readable = o->kind == BLOB_SESSION &&
                  policy_on(use->keys->session_info.policies, POLICY_READABLE_DERIVED);
    TRY(object_begin(o, r->section[CORE_IN(DERIVE, object_id)]));
    if (op != MECH_DERIVE) {
        return ERR_OK;
    }
    return inherit_guards(use, r, o);
}

static enum err derive(struct worker *w,
                       const struct core_request *r,
                       enum mech_op op,
                       struct answer *a)
{
    MATERIAL_SCOPED *wiped = w;
    KEY_USE_SCOPED use = { 0 };
    BUF_SCOPED template = { 0 };
    OBJECT_SCOPED o = { .origin = OBJECT_DERIVED, .mechanism = OBJECT_NO_MECHANISM };
    struct key_info made;
    struct sent sent = { 0 };
    uint64_t class = 0;
    size_t size = 0;
    struct key_act act = { .op = op,
                           .mechanism = r->mechanism,
                           .row = mech_find(r->mechanism),
                           .parameter = r->section[CORE_IN(DERIVE, parameter)],
                           .authorization = r->section[CORE_IN(DERIVE, authorization)],
                           .other = &made };
    if (act.row == NULL || act.row->op[op] == NULL) {
        return ERR_MECHANISM;
    }
    TRY(derived_class(r, &class));
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(DERIVE, blob)], SEAL_K));
    TRY(worker_may_make(use.keys));
    TRY(derived_template(&use, op, r->section[CORE_IN(DERIVE, template)], &template));
    TRY(template_put_u64(&template, CKA_CLASS, class));
    TRY(secrecy_restrict_derived(&use, &act, &template));
    TRY(begin_derived(&use, r, op, buf_bytes(&template), &o));
    object_info(&o, 0, &made);
    TRY(key_use_check(&use, &act));
    TRY(run_derive(&use, &act, r->section[CORE_IN(DECAPSULATE, ciphertext)], &o, &sent, &size));
    TRY(worker_make_from(w, use.keys, &o, size, a));
    if (op != MECH_ENCAPSULATE) {
        return ERR_OK;
    }
    return answer_copy(a, bytes_of(sent.bytes, sent.size));
}

enum err worker_derive(struct worker *w, const struct core_request *r, struct answer *a)
{
    return derive(w, r, MECH_DERIVE, a);
}

/* Creates only session objects, which the client may copy. A retry gives a new ciphertext, which
 * would not match a secret that the first attempt had stored. */
enum err worker_encapsulate(struct worker *w, const struct core_request *r, struct answer *a)
{
    REQUIRE(r->number == BLOB_SESSION, ERR_USAGE);
    return derive(w, r, MECH_ENCAPSULATE, a);
}

enum err worker_decapsulate(struct worker *w, const struct core_request *r, struct answer *a)
{
    return derive(w, r, MECH_DECAPSULATE, a);
}

/* -- copy ------------------------------------------------------------------------------- */

static enum err seal_copy(struct key_use *use,
                          const struct core_request *r,
                          struct bytes attributes,
                          struct answer *a)
{
    const struct seal_opened *from = &use->opened;
    struct seal_draft draft = { .kind = (uint8_t)r->number, .generation = 1, .a = attributes };
    size_t size = 0;
    enum err e;
    if (from->has_info) {
        draft.info = &from->info;
    } else if (r->number == BLOB_SESSION) {
        answer_add(a, 0); /* a public session object has no blob */
        return ERR_OK;
    } else {
        draft.kind = BLOB_PUBLIC;
    }
    TRY(object_bounds_size(attributes, draft.info, 0));
    memcpy(draft.object_id, r->section[CORE_IN(COPY, object_id)].data, ID_SIZE);
    if (draft.kind == BLOB_SESSION) {
        memcpy(draft.bind, use->keys->session_info.family, ID_SIZE);
        if (r->section[CORE_IN(COPY, follow)].size > 0) {
            TRY(worker_copy_begin(use));
        }
        draft.follows = use->follows;
    }
    e = seal_make(&use->keys->ring, &draft, a->at, a->left, &size);
    REQUIRE(e != ERR_BAD_CONTENT, ERR_TEMPLATE);
    TRY(e);
    if (draft.follows) {
        TRY(worker_copy_link(use->keys, &use->origin, attributes, a->at, a->left, &size));
    }
    answer_add(a, size);
    return ERR_OK;
}

/* A stored copy of a protected key is protected, so it cannot obey a template that asks for a
 * destroyable object. */
static enum err check_copy_guards(const struct key_use *use, unsigned kind, struct bytes template)
{
    const enum way way = kind == BLOB_TOKEN ? WAY_STORED_COPY : WAY_SESSION_COPY;
    const struct restriction state = way_inherit(way, restriction_of(use->opened.a));
    bool destroyable = false;
    TRY(restrict_check_way(use->info, way));
    (void)!template_get_bool(template, CKA_DESTROYABLE, &destroyable);
    REQUIRE(!destroyable || kind != BLOB_TOKEN || (state.flags & RESTRICTION_PROTECTED) == 0,
            ERR_KEY_PROTECTED);
    return ERR_OK;
}

static enum err may_copy(struct key_use *use)
{
    const struct worker_policy_query asked = {
        .act = WORKER_COPY,
        .mechanism = WORKER_NO_MECHANISM,
        .other = use->info,
    };
    if ((use->info->flags & SEAL_PKA_ASSIGNED) != 0) {
        return ERR_PROHIBITED; /* the owner's authorization covers only the original */
    }
    return worker_policy_check(use->keys->session_info.policies, &asked,
                               worker_now_s(use->worker, use->keys), &use->worker->denial);
}

enum err worker_copy(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    BUF_SCOPED changed = { 0 };
    unsigned kind = 0;
    struct bytes id = r->section[CORE_IN(COPY, object_id)];
    TRY(worker_keys_get(w, r->handle, &use.keys));
    TRY(worker_kind_of(use.keys, r, &kind));
    TRY(crypto_user_may_change(use.keys, r->section[CORE_IN(COPY, blob)]));
    if (id.size != ID_SIZE || bytes_all_zero(id)) {
        return ERR_ATTRIBUTE;
    }
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(COPY, blob)], SEAL_A | SEAL_K));
    TRY(worker_may_make(use.keys));
    TRY(check_copy_guards(&use, kind, r->section[CORE_IN(COPY, template)]));
    TRY(may_copy(&use));
    /* The state is among the attributes that the copy takes over. */
    WAY_ASSERT(STORED_COPY, PROTECTED, INHERITED);
    WAY_ASSERT(STORED_COPY, DECRYPT_ONLY, INHERITED);
    WAY_ASSERT(STORED_COPY, RECORDED, INHERITED);
    WAY_ASSERT(SESSION_COPY, PROTECTED, INHERITED);
    WAY_ASSERT(SESSION_COPY, DECRYPT_ONLY, INHERITED);
    WAY_ASSERT(SESSION_COPY, RECORDED, INHERITED);
    TRY(buf_append(&changed, use.opened.a, LIMIT_BLOB));
    const uint32_t usage = use.info->usage;
    struct key_info *info = use.opened.has_info ? &use.opened.info : NULL;
    TRY(object_copy(r->section[CORE_IN(COPY, template)], id.data, kind == BLOB_TOKEN, &changed,
                    info));
    TRY(secrecy_check_copy(&use, usage));
    TRY(seal_copy(&use, r, buf_bytes(&changed), a));
    return answer_copy(a, buf_bytes(&changed));
}

/* -- reveal ------------------------------------------------------------------------------- */

/* A key's value is revealed only if it was created to be readable and a policy allows it. Private
 * objects other than keys are readable by any login, unless they are disabled. */
static enum err may_reveal(struct key_use *use)
{
    const struct key_info *k = use->info;
    const struct worker_policy_query asked = {
        .act = WORKER_READ,
        .mechanism = WORKER_NO_MECHANISM,
        .other = k,
    };
    if (k->class == SEAL_CLASS_PRIVATE || k->class == SEAL_CLASS_PUBLIC) {
        return ERR_SENSITIVE;
    }
    if (k->class != SEAL_CLASS_SECRET) { /* the record of a disabled key stays readable */
        REQUIRE(!way_refuses(WAY_READ, restrict_guards(k)) || !kmip_is_value(use->opened.a),
                ERR_KEY_DISABLED);
        return ERR_OK;
    }
    if ((k->flags & SEAL_SENSITIVE) != 0 || (k->flags & SEAL_EXTRACTABLE) == 0 ||
        worker_policy_check(use->keys->session_info.policies, &asked,
                            worker_now_s(use->worker, use->keys), &use->worker->denial) != ERR_OK) {
        return ERR_SENSITIVE;
    }
    return restrict_check_way(k, WAY_READ);
}

/* Returns the object's value. A public object stores it as its CKA_VALUE attribute. */
static struct bytes value_of(const struct key_use *use)
{
    struct bytes value = { 0 };
    if (use->opened.has_info) {
        return use->info->material;
    }
    if (template_get(use->opened.a, CKA_VALUE, &value) == ERR_OK) {
        return value;
    }
    return bytes_of(NULL, 0);
}

static bool is_record(const struct key_use *use)
{
    struct stored_name name;
    return stored_is_record(stored_kind_of(use->opened.header.object_id, use->opened.a, &name));
}

enum err worker_reveal(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    struct core_request q = { .command = CORE_REVEAL_KEY, .handle = r->handle };
    struct core_reply reply;
    size_t size;
    enum err e;
    if (r->number != CKA_VALUE || bytes_all_zero(bytes_of(r->request_id, ID_SIZE))) {
        return ERR_USAGE;
    }
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(REVEAL, blob)], SEAL_A | SEAL_K));
    worker_event_read(&use);
    TRY(may_reveal(&use));
    TRY(worker_auth_use(&use, r->section[CORE_IN(REVEAL, authorization)]));
    const bool record = is_record(&use);
    size = value_of(&use).size + ENVELOPE_REVEAL_OVERHEAD;
    if (size > a->left) {
        return ERR_TOO_LARGE;
    }
    q.section[CORE_IN(REVEAL_KEY, request_id)] = bytes_of(r->request_id, ID_SIZE);
    e = worker_ask(w, &q, &reply);
    if (e == ERR_OK && reply.section[CORE_OUT(REVEAL_KEY, key)].size != CRYPT_KEY) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        e = envelope_reveal_seal_key(reply.section[CORE_OUT(REVEAL_KEY, key)].data, r->request_id,
                                     value_of(&use), a->at);
    }
    worker_scratch_wipe(w);
    TRY(e);
    a->reply->number = record;
    answer_add(a, size);
    return ERR_OK;
}

/* -- destroy -------------------------------------------------------------------------------- */

/* Checks whether the login may destroy the object. This restrains only clients, since a daemon can
 * delete without asking. An LCO needs a key's authorization, while a KRCO may even destroy an
 * object that no longer unseals. */
enum err worker_destroy_check(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    bool destroyable = true;
    enum err e =
        key_use_open(&use, w, r->handle, r->section[CORE_IN(DESTROY_CHECK, blob)], SEAL_A | SEAL_K);
    const bool limited = use.keys != NULL && use.keys->session_info.role == ROLE_LCO;
    if (e == ERR_REFUSED && !limited && r->section[CORE_IN(DESTROY_CHECK, blob)].size > 0) {
        a->reply->number = DESTROYS_DAMAGED;
        return ERR_OK;
    }
    TRY(e);
    assert(use.keys != NULL); /* key_use_open has succeeded */
    worker_event_destroyed(&use);
    TRY(restrict_check_destroy(&use, r));
    (void)attributes_find_bool(use.opened.a, CKA_DESTROYABLE, &destroyable);
    if (!destroyable) {
        return ERR_PROHIBITED;
    }
    const struct worker_policy_query asked = {
        .act = WORKER_DESTROY,
        .mechanism = WORKER_NO_MECHANISM,
        .other = use.info,
    };
    TRY(worker_policy_check(use.keys->session_info.policies, &asked, worker_now_s(w, use.keys),
                            &w->denial));
    a->reply->number = destroys_of(stored_kind_of(use.opened.header.object_id, use.opened.a, NULL));
    TRY(worker_copy_destroyer(&use, a));
    TRY(worker_deleted_ties(&use, a));
    if (!limited || use.info->class < SEAL_CLASS_PRIVATE) {
        return ERR_OK;
    }
    REQUIRE((use.info->flags & SEAL_PKA_ASSIGNED) != 0, ERR_KEY_AUTH);
    return worker_auth_owner(&use, r->section[CORE_IN(DESTROY_CHECK, authorization)]);
}
