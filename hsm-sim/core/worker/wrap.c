/* SPDX-License-Identifier: Apache-2.0 */
/* Wraps and unwraps keys (docs/reference/objects.md). A standard format carries only a secret's
 * bytes, or a private key and its usage. It is therefore refused for keys with further properties
 * to preserve, a secret must be unwrapped as what it was wrapped as, and an unwrapped key is never
 * readable. It is extractable only under the policy key_exchange. CKM_RINGKEEP_KEY_WRAP carries all
 * of section K. */
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "hsm-sim/core/object/bounds.h"
#include "hsm-sim/core/worker/crypto_user.h"
#include "hsm-sim/core/object/rules.h"
#include "hsm-sim/core/worker/policy.h"
#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/restrict.h"
#include "hsm-sim/core/worker/signing.h"
#include "hsm-sim/core/worker/trust.h"
#include "hsm-sim/core/object/wrapping.h"
#include "proto/key/curve.h"
#include "proto/key/derive_template.h"
#include "proto/key/mechanism.h"
#include "proto/key/narrowing.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "sks/attributes.h"

#define EXCHANGE_RSA_BITS 2048u

/* Returns the mechanism's row, or NULL if the mechanism does not support this operation. */
static const struct mech_row *find_row(uint64_t mechanism, enum mech_op op)
{
    const struct mech_row *row = mech_find(mechanism);
    if (row != NULL && row->op[op] != NULL) {
        return row;
    }
    return NULL;
}

/* Returns the default usages of a secret key of this type. */
static uint32_t default_usage(unsigned type)
{
    if (mech_key_family(type) == SEAL_KEY_GENERIC) {
        return (uint32_t)(SEAL_SIGN | SEAL_VERIFY);
    }
    return (uint32_t)(SEAL_ENCRYPT | SEAL_DECRYPT);
}

/* A wrapped secret carries no type, so each wrapping key is limited to one key type. That is AES,
 * unless its template names another. */
static bool is_type_of(const struct key_use *use, uint32_t list_type, unsigned type)
{
    struct bytes list;
    uint64_t named = SEAL_KEY_AES;
    if ((use->info->flags & SEAL_HAS_TEMPLATE) != 0 &&
        attributes_find(use->opened.a, list_type, &list)) {
        (void)attributes_find_u64(list, CKA_KEY_TYPE, &named);
    }
    return named == type;
}

static bool allows_exchange(const struct key_use *use)
{
    return policy_on(use->keys->session_info.policies, POLICY_KEY_EXCHANGE);
}

/* -- wrap: the key to be wrapped -- */

struct leaving {
    struct key_info info; /* without material */
    struct buf a;
    size_t size; /* size of the encoded key in w->material */
};
static void leaving_drop(struct leaving *l)
{
    buf_drop(&l->a);
    bytes_wipe(&l->info, sizeof l->info);
}
#define LEAVING_SCOPED __attribute__((cleanup(leaving_drop))) struct leaving

static enum err may_leave(const struct key_info *k, bool native)
{
    const uint32_t blocking_flags = SEAL_PKA_ASSIGNED | SEAL_HAS_TEMPLATE;
    if (k->class != SEAL_CLASS_SECRET && k->class != SEAL_CLASS_PRIVATE) {
        return ERR_KEY_TYPE;
    }
    if ((k->flags & SEAL_EXTRACTABLE) == 0) {
        return ERR_UNEXTRACTABLE;
    }
    if ((k->flags & blocking_flags) != 0 || object_bounds_wraps(k->usage)) {
        return ERR_NOT_WRAPPABLE;
    }
    if (native) {
        return ERR_OK;
    }
    if (k->mech_count > 0 || k->not_before != 0 || k->not_after != 0 ||
        (k->flags & SEAL_ALWAYS_AUTHENTICATE) != 0) {
        return ERR_NOT_WRAPPABLE;
    }
    if (k->class == SEAL_CLASS_SECRET && (default_usage(k->type) & ~k->usage) != 0) {
        return ERR_NOT_WRAPPABLE;
    }
    return ERR_OK;
}

static enum err take_leaving(struct worker *w, const struct core_request *r, struct leaving *l)
{
    KEY_USE_SCOPED use = { 0 };
    const bool native = r->mechanism == CKM_RINGKEEP_KEY_WRAP;
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(WRAP, key)], SEAL_A | SEAL_K));
    TRY(may_leave(use.info, native));
    TRY(restrict_check_way(use.info, WAY_WRAP));
    if (signing_is_recorded(use.info)) {
        TRY(signing_note(&use, SIGNING_EXPORTED));
    }
    use.opened.info.flags &= ~(uint32_t)SEAL_STATE; /* no wrapping format carries the state */
    TRY(buf_append(&l->a, use.opened.a, LIMIT_BLOB));
    l->info = *use.info;
    l->info.material = bytes_of(NULL, 0);
    return (native ? wrapping_encode_native : wrapping_encode)(use.info, w->material.data,
                                                               w->material.size, &l->size);
}

/* -- wrap: the wrapping key -- */

/* Without key_exchange, refuses with `error` and names that policy. */
static enum err require_exchange(const struct key_use *use, enum err error, bool *exchanges)
{
    if (!allows_exchange(use)) {
        use->worker->denial = policy_denial(POLICY_OF_KEYRING, POLICY_KEY_EXCHANGE);
        return error;
    }
    *exchanges = true;
    return ERR_OK;
}

/* Returns the wrapping strength. In RSA-AES wrapping, the temporary AES key limits it too. */
static unsigned strength_of(const struct key_info *k, const struct core_request *r)
{
    const unsigned own = object_bounds_strength(k->type, k->bits);
    struct mechanism_rsa_aes p;
    const bool has_aes_key =
        r->mechanism == CKM_RSA_AES_KEY_WRAP &&
        mechanism_rsa_aes_parse(r->section[CORE_IN(WRAP, parameter)], &p) == ERR_OK;
    if (has_aes_key && p.bits < own) {
        return p.bits;
    }
    return own;
}

/* Under key_exchange, an RSA key may be the weakest link, but the temporary AES key may not. */
static enum err check_strength(const struct key_use *use,
                               const struct core_request *r,
                               const struct leaving *l,
                               bool *exchanges)
{
    const struct key_info *k = use->info;
    if (strength_of(k, r) < object_bounds_strength(l->info.type, l->info.bits)) {
        REQUIRE(k->class == SEAL_CLASS_PUBLIC && k->type == SEAL_KEY_RSA &&
                    k->bits >= EXCHANGE_RSA_BITS,
                ERR_KEY_SIZE);
        REQUIRE(strength_of(k, r) == object_bounds_strength(k->type, k->bits), ERR_KEY_SIZE);
        return require_exchange(use, ERR_KEY_SIZE, exchanges);
    }
    return ERR_OK;
}

/* Under key_exchange, an imported key wraps secrets of every type: its owner reads them anyway. */
static enum err check_type(const struct key_use *use,
                           const struct core_request *r,
                           const struct leaving *l,
                           bool *exchanges)
{
    if (r->mechanism != CKM_RINGKEEP_KEY_WRAP && l->info.class == SEAL_CLASS_SECRET &&
        !is_type_of(use, ATTRIBUTES_WRAP_TEMPLATE, l->info.type)) {
        REQUIRE((use->info->flags & SEAL_LOCAL) == 0, ERR_NOT_WRAPPABLE);
        return require_exchange(use, ERR_NOT_WRAPPABLE, exchanges);
    }
    return ERR_OK;
}

static enum err may_wrap(struct key_use *use, const struct core_request *r, const struct leaving *l)
{
    const struct key_info *k = use->info;
    struct bytes list;
    bool exchanges = false;
    TRY(check_strength(use, r, l, &exchanges));
    if ((k->flags & SEAL_IMPORTED_KEK) != 0) {
        TRY(require_exchange(use, ERR_POLICY, &exchanges));
    }
    TRY(check_type(use, r, l, &exchanges));
    if ((k->flags & SEAL_HAS_TEMPLATE) != 0 &&
        attributes_find(use->opened.a, ATTRIBUTES_WRAP_TEMPLATE, &list) &&
        !object_bounds_match(buf_bytes(&l->a), list)) {
        return ERR_NOT_WRAPPABLE;
    }
    const bool trusted_only =
        k->class == SEAL_CLASS_PUBLIC || (l->info.flags & SEAL_WRAP_WITH_TRUSTED) != 0;
    if (!trusted_only && !exchanges) {
        return ERR_OK;
    }
    return worker_trust_check(use, r->section[CORE_IN(WRAP, record)]);
}

enum err worker_wrap(struct worker *w, const struct core_request *r, struct answer *a)
{
    MATERIAL_SCOPED *wiped = w;
    LEAVING_SCOPED leaving = { 0 };
    KEY_USE_SCOPED use = { 0 };
    struct mech_call call;
    const struct key_act act = { .op = MECH_WRAP,
                                 .mechanism = r->mechanism,
                                 .row = find_row(r->mechanism, MECH_WRAP),
                                 .parameter = r->section[CORE_IN(WRAP, parameter)],
                                 .authorization = r->section[CORE_IN(WRAP, authorization)],
                                 .other = &leaving.info };
    if (act.row == NULL) {
        return ERR_MECHANISM;
    }
    TRY(take_leaving(w, r, &leaving));
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(WRAP, blob)], SEAL_K));
    TRY(may_wrap(&use, r, &leaving));
    TRY(key_use_check(&use, &act));
    key_use_call(&use, &act, &call);
    call.data = bytes_of(w->material.data, leaving.size);
    call.out = a->at;
    call.capacity = a->left;
    const enum err e = mech_run(&w->mech, MECH_WRAP, &call);
    if (e == ERR_DATA_LENGTH || e == ERR_DATA_INVALID) {
        return ERR_KEY_SIZE;
    }
    TRY(e);
    answer_add(a, call.size);
    return ERR_OK;
}

/* -- unwrap ------------------------------------------------------------------------------------ */

struct arriving {
    struct object object;
    struct buf template; /* the request's template, plus the limits from both keys */
    size_t size;         /* size of the key in w->material */
};
static void arriving_drop(struct arriving *v)
{
    object_drop(&v->object);
    buf_drop(&v->template);
}
#define ARRIVING_SCOPED __attribute__((cleanup(arriving_drop))) struct arriving

/* Refuses a template that enables a usage outside `usage`. A template that enables none gets all of
 * those that it has not disabled. */
static enum err restrict_usage(struct buf *template, unsigned class, uint32_t usage)
{
    const uint32_t possible = object_class_usages(class);
    uint32_t asked = 0, named = 0;
    for (unsigned i = 0; i < ATTRIBUTES_USAGES; i++) {
        bool on = false;
        if (attributes_find_bool(buf_bytes(template), attributes_usage_type(i), &on)) {
            named |= 1u << i;
        }
        if (on) {
            asked |= 1u << i;
        }
    }
    if ((asked & ~usage) != 0) {
        return ERR_TEMPLATE;
    }
    const uint32_t gets = asked == 0 ? usage & possible & ~named : 0;
    for (unsigned i = 0; i < ATTRIBUTES_USAGES; i++) {
        if ((gets & 1u << i) != 0) {
            TRY(template_put_bool(template, attributes_usage_type(i), true));
        }
    }
    return ERR_OK;
}

/* Adds the key's parameter set to the template. A set that is already there must be the same. */
static enum err require_set(struct buf *template, unsigned set)
{
    uint64_t named = set;
    const enum err e = template_get_u64(buf_bytes(template), CKA_PARAMETER_SET, &named);
    if (e == ERR_NOTFOUND) {
        TRY(template_put_u64(template, CKA_PARAMETER_SET, set));
    } else {
        TRY(e);
    }
    REQUIRE(named == set, ERR_TEMPLATE);
    return ERR_OK;
}

static enum err require_curve(struct buf *template, unsigned type, unsigned curve)
{
    if (pqc_is_type(type)) {
        return require_set(template, curve);
    }
    const struct curve_row *row = curve_find(curve);
    uint8_t params[CURVE_PARAMS_MAX];
    unsigned named = curve;
    struct bytes given;
    if (row == NULL) {
        return ERR_OK; /* RSA has no curve */
    }
    if (template_get(buf_bytes(template), CKA_EC_PARAMS, &given) != ERR_OK) {
        return template_put(template, CKA_EC_PARAMS, bytes_of(params, curve_params(row, params)));
    }
    TRY(object_curve_of(buf_bytes(template), &named));
    REQUIRE(named == curve, ERR_TEMPLATE);
    return ERR_OK;
}

/* Whether the key was generated to receive foreign keys of every type. Only an RSA key can be: it
 * never wraps, and its public key does so only with the KRSO's trust. */
static bool unwraps_any(const struct key_use *use)
{
    return use->info->class == SEAL_CLASS_PRIVATE &&
           is_type_of(use, ATTRIBUTES_UNWRAP_TEMPLATE, CKK_RINGKEEP_ANY);
}

/* Whether the template asks for a base key whose derived keys can never be read. */
static bool derives_secretly(struct bytes template)
{
    const struct derive_demand d = derive_template_demand(template);
    bool derives = false;
    return attributes_find_bool(template, CKA_DERIVE, &derives) && derives && d.sensitive &&
           d.unextractable;
}

/* A foreign AES key may also have the MAC usages that its template asks for. They give nothing
 * that its encryption could not compute. */
static uint32_t foreign_mac_usage(const struct key_use *use, const struct arriving *v)
{
    bool signs = false, verifies = false;
    if (unwraps_any(use) && v->object.type == SEAL_KEY_AES) {
        (void)attributes_find_bool(buf_bytes(&v->template), CKA_SIGN, &signs);
        (void)attributes_find_bool(buf_bytes(&v->template), CKA_VERIFY, &verifies);
    }
    return (signs ? SEAL_SIGN : 0u) | (verifies ? SEAL_VERIFY : 0u);
}

/* Accepts a raw secret key. It encrypts, computes MACs or derives, so it can never wrap. */
static enum err decode_secret(struct worker *w,
                              const struct key_use *use,
                              struct bytes plain,
                              struct arriving *v)
{
    const bool can_derive = v->object.type == SEAL_KEY_GENERIC || v->object.type == SEAL_KEY_AES;
    const bool derives =
        unwraps_any(use) && can_derive && derives_secretly(buf_bytes(&v->template));
    const uint32_t usage = default_usage(v->object.type) | foreign_mac_usage(use, v);
    const bool any_type = unwraps_any(use) || ((use->info->flags & SEAL_IMPORTED_KEK) != 0 &&
                                               !crypto_user_is(use->keys));
    if (!any_type && !is_type_of(use, ATTRIBUTES_UNWRAP_TEMPLATE, v->object.type)) {
        return ERR_TEMPLATE;
    }
    if (plain.size > w->material.size || worker_secret_size(v->object.type, plain.size) != ERR_OK) {
        return ERR_WRAPPED_KEY;
    }
    memcpy(w->material.data, plain.data, plain.size);
    v->size = plain.size;
    return restrict_usage(&v->template, v->object.class, derives ? (uint32_t)SEAL_DERIVE : usage);
}

static enum err decode_private(struct worker *w, struct bytes plain, struct arriving *v)
{
    struct wrapping_private found;
    TRY(wrapping_decode_private(plain, w->material.data, w->material.size, &v->size, &found));
    if (found.type != v->object.type) {
        return ERR_WRAPPED_KEY;
    }
    TRY(require_curve(&v->template, found.type, found.curve));
    if (!found.has_usage) {
        return ERR_OK;
    }
    return restrict_usage(&v->template, v->object.class, found.usage);
}

/* Turns the key's mechanisms, dates and ALWAYS_AUTHENTICATE into a template, to preserve them. */
static enum err restrictions_of(const struct key_info *k, struct buf *list)
{
    uint8_t mechanisms[8 * SEAL_MECHANISMS], digits[8];
    for (unsigned i = 0; i < k->mech_count; i++) {
        put_u64(mechanisms + (size_t)8 * i, k->mech[i]);
    }
    if (k->mech_count > 0) {
        TRY(template_put(list, CKA_ALLOWED_MECHANISMS,
                         bytes_of(mechanisms, (size_t)8 * k->mech_count)));
    }
    if (k->not_before != 0) {
        object_rule_format_date(k->not_before, digits);
        TRY(template_put(list, CKA_START_DATE, bytes_of(digits, sizeof digits)));
    }
    if (k->not_after != 0) {
        object_rule_format_date(k->not_after, digits);
        TRY(template_put(list, CKA_END_DATE, bytes_of(digits, sizeof digits)));
    }
    if ((k->flags & SEAL_ALWAYS_AUTHENTICATE) != 0) {
        TRY(template_put_bool(list, CKA_ALWAYS_AUTHENTICATE, true));
    }
    return ERR_OK;
}

static enum err decode_native(struct worker *w, struct bytes plain, struct arriving *v)
{
    struct key_info k;
    BUF_SCOPED list = { 0 };
    BUF_SCOPED merged = { 0 };
    const bool asymmetric = v->object.class == SEAL_CLASS_PRIVATE;
    TRY(wrapping_decode_native(plain, &k));
    if (k.class != v->object.class || k.type != v->object.type ||
        k.material.size > w->material.size) {
        return ERR_WRAPPED_KEY;
    }
    TRY(restrictions_of(&k, &list));
    TRY(object_bounds_merge(buf_bytes(&v->template), buf_bytes(&list), &merged));
    buf_clear(&v->template);
    TRY(buf_append(&v->template, buf_bytes(&merged), LIMIT_BLOB));
    if (asymmetric && k.type != SEAL_KEY_RSA) {
        TRY(require_curve(&v->template, k.type, k.bits));
    }
    memcpy(w->material.data, k.material.data, k.material.size);
    v->size = k.material.size;
    return restrict_usage(&v->template, k.class, k.usage);
}

/* Decrypts and decodes the key. The plaintext in w->scratch is wiped before this returns. */
static enum err unwrap_bytes(struct key_use *use,
                             const struct key_act *act,
                             struct bytes wrapped,
                             struct arriving *v)
{
    struct worker *w = use->worker;
    struct mech_call call;
    struct bytes plain;
    enum err e;
    key_use_call(use, act, &call);
    call.data = wrapped;
    call.out = w->scratch.data;
    call.capacity = w->scratch.size;
    e = mech_run(&w->mech, MECH_UNWRAP, &call);
    if (e == ERR_DATA_INVALID || e == ERR_DATA_LENGTH) {
        e = ERR_WRAPPED_KEY;
    }
    plain = bytes_of(w->scratch.data, call.size);
    if (e != ERR_OK) {
        /* there is no plaintext to decode */
    } else if (act->mechanism == CKM_RINGKEEP_KEY_WRAP) {
        e = decode_native(w, plain, v);
    } else if (v->object.class == SEAL_CLASS_SECRET) {
        e = decode_secret(w, use, plain, v);
    } else {
        e = decode_private(w, plain, v);
    }
    worker_scratch_wipe(w);
    if (e != ERR_WRAPPED_KEY) {
        return e;
    }
    return worker_guess_failed(use, ERR_WRAPPED_KEY);
}

/* A key that asks to stay extractable can leave again only under a trusted key, or not at all. */
static enum err narrow_extractable(const struct key_use *use, struct buf *template)
{
    bool asked = false;
    if (template_get_bool(buf_bytes(template), CKA_EXTRACTABLE, &asked) != ERR_OK || !asked) {
        return ERR_OK;
    }
    if (allows_exchange(use) && !crypto_user_is(use->keys)) {
        if (attributes_find_bool(buf_bytes(template), CKA_WRAP_WITH_TRUSTED, &asked) && asked) {
            return ERR_OK;
        }
        TRY(narrowing_add(template, narrowing_note(CKA_WRAP_WITH_TRUSTED, NARROWING_EXCHANGED)));
        return template_put_bool(template, CKA_WRAP_WITH_TRUSTED, true);
    }
    TRY(narrowing_add(template, narrowing_note(CKA_EXTRACTABLE, NARROWING_UNWRAPPED)));
    return template_put_bool(template, CKA_EXTRACTABLE, false);
}

static enum err begin_arriving(struct key_use *use,
                               const struct core_request *r,
                               struct arriving *v)
{
    BUF_SCOPED own = { 0 };
    struct bytes list = { 0 };
    /* Such a key would turn a wrapped base key into the HMAC key that computes its derived keys. */
    REQUIRE(!unwraps_any(use) || !crypto_user_is(use->keys), ERR_ROLE);
    if (unwraps_any(use) && r->mechanism != CKM_RSA_AES_KEY_WRAP) {
        return ERR_MECHANISM; /* OAEP alone would yield the temporary key, which decrypts the rest
                               */
    }
    if ((use->info->flags & SEAL_HAS_TEMPLATE) != 0) {
        (void)attributes_find(use->opened.a, ATTRIBUTES_UNWRAP_TEMPLATE, &list);
    }
    TRY(buf_append(&own, list, LIMIT_BLOB));
    if (unwraps_any(use)) {
        TRY(template_remove(&own, CKA_KEY_TYPE));
    }
    TRY(object_bounds_merge(r->section[CORE_IN(UNWRAP, template)], buf_bytes(&own), &v->template));
    TRY(narrow_extractable(use, &v->template));
    TRY(crypto_user_limit_unwrapped(use, r->mechanism, &v->template));
    v->object.template = buf_bytes(&v->template);
    TRY(worker_make_kind(&v->object));
    REQUIRE(v->object.class >= SEAL_CLASS_PRIVATE, ERR_TEMPLATE);
    return worker_kind_of(use->keys, r, &v->object.kind);
}

/* Checks the policies again, now that the unwrapped key's final attributes are known. */
static enum err may_arrive(struct worker *w, const struct key_use *use, const struct object *o)
{
    struct key_info made;
    const struct worker_policy_query asked = {
        .act = WORKER_UNWRAP,
        .mechanism = WORKER_NO_MECHANISM,
        .not_approved = worker_not_approved(use->keys, o),
        .other = &made,
    };
    object_info(o, 0, &made);
    return worker_policy_check(use->keys->session_info.policies, &asked, worker_now_s(w, use->keys),
                               &w->denial);
}

enum err worker_unwrap(struct worker *w, const struct core_request *r, struct answer *a)
{
    MATERIAL_SCOPED *wiped = w;
    KEY_USE_SCOPED use = { 0 };
    ARRIVING_SCOPED v = { .object = { .origin = OBJECT_UNWRAPPED,
                                      .mechanism = OBJECT_NO_MECHANISM } };
    struct key_info made = { 0 };
    const struct key_act act = { .op = MECH_UNWRAP,
                                 .mechanism = r->mechanism,
                                 .row = find_row(r->mechanism, MECH_UNWRAP),
                                 .parameter = r->section[CORE_IN(UNWRAP, parameter)],
                                 .authorization = r->section[CORE_IN(UNWRAP, authorization)],
                                 .other = &made };
    enum err e;
    if (act.row == NULL) {
        return ERR_MECHANISM;
    }
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(UNWRAP, blob)], SEAL_K));
    TRY(worker_may_make(use.keys));
    TRY(begin_arriving(&use, r, &v));
    TRY(worker_guess_may(&use));
    made.class = v.object.class;
    made.type = v.object.type;
    /* A resumed request has already spent its authorization. */
    if (worker_generator_resumed(w->generator).size > 0) {
        TRY(key_use_rules(&use, &act));
    } else {
        TRY(key_use_check(&use, &act));
    }
    TRY(unwrap_bytes(&use, &act, r->section[CORE_IN(UNWRAP, wrapped)], &v));
    v.object.template = buf_bytes(&v.template);
    TRY(object_begin(&v.object, r->section[CORE_IN(UNWRAP, object_id)]));
    TRY(may_arrive(w, &use, &v.object));
    e = worker_make_from(w, use.keys, &v.object, v.size, a);
    if (e == ERR_ATTRIBUTE || e == ERR_KEY_SIZE) {
        return worker_guess_failed(&use, ERR_WRAPPED_KEY);
    }
    return e;
}
