/* SPDX-License-Identifier: Apache-2.0 */
/* Create, ReKey, CreateKeyPair and Register. */
#include "gateway/kmip/create.h"

#include <string.h>

#include "base/log.h"
#include "client/base/key_id.h"
#include "client/guard.h"
#include "client/link/virtual.h"
#include "gateway/kmip/material.h"
#include "gateway/kmip/unreadable.h"
#include "gateway/limits.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define RNG_DRBG 3u
#define RSA_MIN_BITS 2048u

/* Adds a template's attributes. A pair's common template is applied last, and does not override. */
static enum err take_template(struct kmip_call *c, uint32_t tag, struct kmip_object *o)
{
    struct ttlv given = ttlv_find(c->in, tag);
    TRY(kmip_only(c, given, (const uint32_t[]){ TAG_ATTRIBUTE, 0 }));
    for (struct kmip_attribute a; kmip_attribute_next(&given.value, &a);) {
        TRY(kmip_attribute_check(c, &a, KMIP_AT_CREATION));
        if (tag == TAG_COMMON_TEMPLATE && (a.rules & KMIP_MULTIPLE) == 0 &&
            kmip_value(&o->list, a.kind).tag != 0) {
            continue;
        }
        TRY(kmip_attribute_add(c, &o->list, &a));
    }
    return ERR_OK;
}

static void mark_generated(const struct kmip_call *c, struct kmip_object *o)
{
    TTLV_SCOPED generator = { 0 };
    ttlv_put_number(&generator, TAG_RNG_ALGORITHM, RNG_DRBG);
    kmip_set_fields(&o->list, ATTR_GENERATOR, &generator);
    if (!client_is_virtual(c->client, c->keyring)) { /* there Get must not wait for a write */
        kmip_set_number(&o->list, ATTR_FRESH, true);
    }
    if (kmip_value(&o->list, ATTR_ORIGIN).tag == 0) {
        kmip_set_number(&o->list, ATTR_ORIGIN, c->now_s);
    }
}

/* -- publishing ---------------------------------------------------------------------------- */

/* Sets the label, which makes the key findable through PKCS#11 and transit, once creation can no
 * longer be undone. Both keys of a pair get the label and CKA_ID of the private key. If the keyring
 * forbids the change, they keep the random CKA_ID of their template. */
static void set_label(struct kmip_call *c,
                      struct kmip_object *o,
                      const struct kmip_object *first,
                      const char *name)
{
    BUF_SCOPED list = { 0 };
    enum err e = template_put(&list, CKA_ID, bytes_of(first->id, ID_SIZE));
    if (e == ERR_OK && name != NULL) {
        e = template_put(&list, CKA_LABEL, bytes_of_text(name));
    }
    if (e == ERR_OK) {
        e = (enum err)ringkeep_set_attributes(c->client, c->keyring, o->id, list.data, list.size,
                                              kmip_take, o);
    }
    if (e != ERR_OK) {
        log_warn("kmip: cannot label key %s, so only KMIP finds it by name: %s", o->uid,
                 err_text(e));
    }
}

void kmip_label(struct kmip_call *c, struct kmip_object **objects, size_t count)
{
    char name[RINGKEEP_NAME_MAX + 1];
    struct ringkeep_named *other = NULL;
    const struct kmip_attribute a =
        kmip_attribute_make(ATTR_NAME, kmip_value(&objects[0]->list, ATTR_NAME).value);
    if (objects[0]->class == CKO_DATA) {
        return;
    }
    const bool is_free =
        kmip_unique_name(&a, name) &&
        ringkeep_named_get(c->client, c->keyring, name, 0, &other) == RINGKEEP_ERR_NOTFOUND;
    ringkeep_named_free(other);
    for (size_t i = 0; i < count; i++) {
        set_label(c, objects[i], objects[0], is_free ? name : NULL);
    }
}

static enum err save_new(struct kmip_call *c, struct kmip_object *o)
{
    const struct ttlv limits = kmip_value(&o->list, ATTR_LIMITS);
    if (kmip_value(&o->list, ATTR_IMPORTED_ID).tag == 0 ||
        ttlv_find(limits, TAG_LIMIT_COUNT).tag == 0) {
        kmip_set_allowance(&o->list, ttlv_number_in(limits, TAG_LIMIT_TOTAL));
    }
    kmip_describe(o);
    if (kmip_value(&o->list, ATTR_CREATED).tag == 0) {
        kmip_set_number(&o->list, ATTR_CREATED, c->now_s);
    }
    if (kmip_value(&o->list, ATTR_OWNER).tag == 0) {
        kmip_set(&o->list, ATTR_OWNER, bytes_of_text(c->owner));
    }
    if (kmip_value(&o->list, ATTR_NAME).tag != 0 ||
        kmip_value(&o->list, ATTR_IMPORTED_ID).tag != 0) {
        kmip_set_number(&o->list, ATTR_PENDING, true);
    }
    return kmip_save(c, o);
}

static enum err end_pending(struct kmip_call *c, struct kmip_object *o)
{
    (void)c;
    kmip_unset(&o->list, ATTR_PENDING);
    return ERR_OK;
}

enum err kmip_settle(struct kmip_call *c, struct kmip_object *o)
{
    if (kmip_value(&o->list, ATTR_PENDING).tag == 0) {
        return ERR_OK;
    }
    return kmip_update(c, o, end_pending);
}

/* Rolls back only after a definite refusal. Otherwise another client may already use the key. */
static enum err roll_back(struct kmip_call *c, const struct kmip_object *o, enum err e)
{
    kmip_explain_error(c, e);
    if (err_class_of(e) != ERR_CLASS_CALLER || e == ERR_TOO_OLD || kmip_erase(c, o) != ERR_OK) {
        log_warn("kmip: a failed creation may have left object %s behind", o->uid);
    }
    return e;
}

enum err kmip_publish(struct kmip_call *c, struct kmip_object **objects, size_t count)
{
    enum err e = ERR_OK;
    memcpy(c->current->uid, objects[0]->uid, KMIP_UID);
    memcpy(c->placeholder, objects[0]->uid, KMIP_UID);
    for (size_t i = 0; i < count && e == ERR_OK; i++) {
        e = save_new(c, objects[i]);
    }
    for (size_t i = 0; i < count && e == ERR_OK; i++) {
        e = kmip_claim_all(c, objects[i], NULL);
    }
    for (size_t i = 0; i < count && e != ERR_OK; i++) {
        (void)roll_back(c, objects[i], e);
    }
    TRY(e);
    for (size_t i = 0; i < count; i++) {
        TRY(kmip_settle(c, objects[i]));
    }
    kmip_label(c, objects, count);
    return ERR_OK;
}

static enum err finish(struct kmip_call *c, struct kmip_object *o)
{
    ttlv_put_text(&c->out, TAG_ID, o->uid);
    return kmip_publish(c, &o, 1);
}

/* -- symmetric keys ------------------------------------------------------------------------ */

/* Returns the key type, or 0 if the core has none for this algorithm and length. */
static uint64_t symmetric_type(const struct kmip_object *o)
{
    const uint64_t algorithm = kmip_number(&o->list, ATTR_ALGORITHM),
                   bits = kmip_number(&o->list, ATTR_LENGTH);
    if (algorithm == KMIP_AES) {
        if (bits == 128 || bits == 192 || bits == 256) {
            return CKK_AES;
        }
        if (bits == 512) {
            return CKK_AES_XTS;
        }
        return 0;
    }
    const bool hmac = algorithm >= KMIP_HMAC_SHA1 && algorithm <= KMIP_HMAC_SHA512;
    if (hmac && bits % 8 == 0 && bits >= 128 && bits <= 4096) {
        return CKK_GENERIC_SECRET;
    }
    return 0;
}

static bool is_readable(const struct kmip_call *c, const struct kmip_object *o)
{
    return c->config->export_keys && !kmip_is_guarded(o);
}

static enum err symmetric_template(struct kmip_call *c,
                                   const struct kmip_object *o,
                                   struct buf *out)
{
    const bool readable = is_readable(c, o);
    if (readable) {
        TRY(kmip_may_export(c, o));
    }
    TRY(template_put_u64(out, CKA_CLASS, CKO_SECRET_KEY));
    TRY(template_put_u64(out, CKA_KEY_TYPE, symmetric_type(o)));
    TRY(client_key_id_default(out, NULL));
    TRY(template_put_bool(out, CKA_SENSITIVE, !readable));
    return template_put_bool(out, CKA_EXTRACTABLE, readable);
}

static enum err generate(struct kmip_call *c, uint64_t type, struct kmip_object *o)
{
    BUF_SCOPED list = { 0 };
    const struct mechanism_row *row = NULL;
    if (symmetric_type(o) != 0) {
        row = mechanism_generator(symmetric_type(o));
    }
    if (type != KMIP_SYMMETRIC || row == NULL) {
        return KMIP_FAIL(
            c, KMIP_INVALID_FIELD,
            "the object must be a Symmetric Key: AES of 128, 192, 256 or 512 bits, or HMAC "
            "of 128 to 4096");
    }
    if (!is_readable(c, o)) {
        TRY(kmip_unreadable_may_create(c, o));
    }
    TRY(symmetric_template(c, o, &list));
    TRY(template_put_u64(&list, CKA_VALUE_LEN, kmip_number(&o->list, ATTR_LENGTH) / 8));
    TRY((enum err)ringkeep_generate(c->client, c->keyring, row->number, list.data, list.size, NULL,
                                    0, true, kmip_take, o));
    mark_generated(c, o);
    return ERR_OK;
}

enum err kmip_create(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(take_template(c, TAG_TEMPLATE, &o));
    TRY(generate(c, ttlv_number_in(c->in, TAG_OBJECT_TYPE), &o));
    ttlv_put_number(&c->out, TAG_OBJECT_TYPE, KMIP_SYMMETRIC);
    return finish(c, &o);
}

/* -- ReKey --------------------------------------------------------------------------------- */

static bool is_inherited(const struct kmip_attribute *a)
{
    return a->kind == ATTR_OWNER || ((a->rules & KMIP_AT_CREATION) != 0 && a->kind != ATTR_LINK &&
                                     a->kind != ATTR_ORIGIN && a->kind != ATTR_FRESH);
}

/* Sets the Activation Date, and moves the later dates by as much. */
static void shift_dates(struct ttlv_writer *list, uint64_t activation_s)
{
    static const enum kmip_kind later[] = { ATTR_PROCESS_START, ATTR_PROTECT_STOP,
                                            ATTR_DEACTIVATION };
    const bool dated = kmip_value(list, ATTR_ACTIVATION).tag != 0;
    const int64_t shift_s = (int64_t)(activation_s - kmip_number(list, ATTR_ACTIVATION));
    for (size_t i = 0; dated && i < sizeof later / sizeof later[0]; i++) {
        int64_t date_s = 0;
        if (kmip_value(list, later[i]).tag != 0 &&
            !__builtin_add_overflow((int64_t)kmip_number(list, later[i]), shift_s, &date_s)) {
            kmip_set_number(list, later[i], (uint64_t)date_s);
        }
    }
    kmip_set_number(list, ATTR_ACTIVATION, activation_s);
}

static enum err inherit(struct kmip_call *c, const struct kmip_object *old, struct kmip_object *o)
{
    KMIP_OBJECT_SCOPED given = { 0 };
    const struct ttlv offset = ttlv_find(c->in, TAG_OFFSET);
    struct bytes rest = buf_bytes(&old->list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (is_inherited(&a)) {
            kmip_attribute_put(&o->list, &a);
        }
    }
    if (kmip_unreadable_is_at_risk(old)) { /* its client expects to get the replacement */
        kmip_set_number(&o->list, ATTR_SENSITIVE, false);
        kmip_set_number(&o->list, ATTR_EXTRACTABLE, true);
    }
    if (offset.tag != 0) {
        shift_dates(&o->list, c->now_s + ttlv_number(offset));
    }
    TRY(take_template(c, TAG_TEMPLATE, &given));
    rest = buf_bytes(&given.list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if ((a.rules & KMIP_MULTIPLE) == 0) {
            kmip_unset(&o->list, a.kind);
        }
        if (!kmip_contains(&o->list, &a)) {
            TRY(kmip_attribute_add(c, &o->list, &a));
        }
    }
    kmip_link(o, KMIP_TO_REPLACED, old->uid);
    return o->list.error;
}

/* The first name that moves decides a race. From then on the new key may be in use, and stays. */
static enum err take_over(struct kmip_call *c, const struct kmip_object *old, struct kmip_object *o)
{
    char name[RINGKEEP_NAME_MAX + 1];
    struct bytes rest = buf_bytes(&old->list.buf);
    bool moved = o->revision != 0;
    enum err e = ERR_OK;
    if (!moved) {
        e = save_new(c, o);
    }
    if (e == ERR_OK) {
        e = kmip_claim_all(c, o, old);
    }
    for (struct kmip_attribute a; e == ERR_OK && kmip_attribute_next(&rest, &a);) {
        if (kmip_unique_name(&a, name)) {
            e = kmip_claim(c, name, o, old);
            moved = moved || e == ERR_OK;
        }
    }
    if (e == ERR_OK || moved) {
        return e;
    }
    return roll_back(c, o, e);
}

/* Loads the key to which an interrupted ReKey has moved a name, or leaves *o empty. */
static enum err find_replacement(struct kmip_call *c,
                                 const struct kmip_object *old,
                                 struct kmip_object *o)
{
    KMIP_OBJECT_SCOPED wanted = { 0 };
    struct bytes rest = buf_bytes(&old->list.buf);
    kmip_link(&wanted, KMIP_TO_REPLACED, old->uid);
    const struct kmip_attribute link =
        kmip_attribute_make(ATTR_LINK, kmip_value(&wanted.list, ATTR_LINK).value);
    const struct kmip_attribute owner =
        kmip_attribute_make(ATTR_OWNER, kmip_value(&old->list, ATTR_OWNER).value);
    for (char name[KMIP_STATE_CLAIM]; kmip_state_next_claim(&rest, name);) {
        const enum err e = kmip_by_name(c, name, false, 0, o);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
        if (e == ERR_OK && !id_equal(o->id, old->id) && kmip_contains(&o->list, &link) &&
            kmip_contains(&o->list, &owner)) {
            return ERR_OK;
        }
    }
    kmip_object_drop(o);
    return wanted.list.error;
}

static enum err mark_replaced(struct kmip_call *c, struct kmip_object *old)
{
    kmip_unset(&old->list, ATTR_NAME);
    kmip_link(old, KMIP_TO_REPLACEMENT, c->placeholder);
    return ERR_OK;
}

enum err kmip_rekey(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED old = { 0 };
    KMIP_OBJECT_SCOPED o = { 0 };
    CLIENT_GUARDS_SCOPED guards = { 0 };
    TRY(kmip_target(c, RINGKEEP_LINEARIZABLE, &old));
    TRY(kmip_check_owner(c, &old));
    TRY(client_guards_read(c->client, c->keyring, &guards));
    if (old.revision == 0 || old.versioned ||
        client_guard_of(&guards, old.id, buf_bytes(&old.native), NULL)) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "the key has versions or a guard, or was not created through KMIP: use "
                         "ringkeep key rotate");
    }
    TRY(find_replacement(c, &old, &o));
    if (o.revision == 0) {
        TRY(inherit(c, &old, &o));
        TRY(generate(c, kmip_number(&old.list, ATTR_TYPE), &o));
    }
    TRY(take_over(c, &old, &o));
    TRY(kmip_settle(c, &o));
    memcpy(c->placeholder, o.uid, KMIP_UID);
    ttlv_put_text(&c->out, TAG_ID, o.uid);
    TRY(kmip_update(c, &old, mark_replaced));
    kmip_label(c, (struct kmip_object *[]){ &o }, 1);
    return ERR_OK;
}

/* -- key pairs ----------------------------------------------------------------------------- */

static enum err put_size(struct kmip_call *c, const struct kmip_object *o, struct buf *out)
{
    static const struct {
        unsigned kmip, bits, number;
    } curves[] = { { 7, 256, 23 }, { 10, 384, 24 }, { 13, 521, 25 } };
    uint8_t params[CURVE_PARAMS_MAX];
    const uint64_t algorithm = kmip_number(&o->list, ATTR_ALGORITHM),
                   bits = kmip_number(&o->list, ATTR_LENGTH);
    const uint64_t curve = ttlv_number_in(kmip_value(&o->list, ATTR_DOMAIN), TAG_CURVE);
    if (algorithm == KMIP_RSA) {
        return template_put_u64(out, CKA_MODULUS_BITS, bits);
    }
    for (size_t i = 0; i < sizeof curves / sizeof curves[0] && curve + bits > 0; i++) {
        if ((algorithm == KMIP_ECDSA || algorithm == KMIP_EC) &&
            (curve == 0 || curve == curves[i].kmip) && (bits == 0 || bits == curves[i].bits)) {
            return template_put(
                out, CKA_EC_PARAMS,
                bytes_of(params, curve_params(curve_find(curves[i].number), params)));
        }
    }
    return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                     "a key pair must be RSA, or EC on P-256, P-384 or P-521");
}

/* The public key is a private object too, so that a CU cannot replace it. */
static enum err put_usages(const struct kmip_object *o, bool is_public, struct buf *out)
{
    const uint64_t mask = kmip_number(&o->list, ATTR_USAGE);
    if ((mask & (is_public ? KMIP_VERIFIES : KMIP_SIGNS)) != 0) {
        const uint32_t usage = is_public ? CKA_VERIFY : CKA_SIGN;
        TRY(template_put_bool(out, usage, true));
    }
    if ((mask & (is_public ? KMIP_ENCRYPTS : KMIP_DECRYPTS)) != 0 &&
        kmip_number(&o->list, ATTR_ALGORITHM) == KMIP_RSA) {
        const uint32_t usage = is_public ? CKA_ENCRYPT : CKA_DECRYPT;
        TRY(template_put_bool(out, usage, true));
    }
    return template_put_bool(out, CKA_PRIVATE, true);
}

static bool take_half(void *arg, const struct ringkeep_object *found)
{
    struct kmip_object **halves = arg;
    return kmip_take(halves[halves[0]->uid[0] != '\0'], found);
}

static enum err generate_in_core(struct kmip_call *c,
                                 struct kmip_draft *own,
                                 struct kmip_draft *other)
{
    struct kmip_object *halves[] = { &own->object, &other->object };
    TRY(kmip_unreadable_may_create(c, halves[0]));
    TRY(put_usages(halves[0], false, &own->list));
    TRY(put_usages(halves[1], true, &other->list));
    TRY(client_key_id_default(&own->list, &other->list));
    const bool rsa = kmip_number(&own->object.list, ATTR_ALGORITHM) == KMIP_RSA;
    return (enum err)ringkeep_generate(c->client, c->keyring,
                                       rsa ? CKM_RSA_PKCS_KEY_PAIR_GEN : CKM_EC_KEY_PAIR_GEN,
                                       own->list.data, own->list.size, other->list.data,
                                       other->list.size, true, take_half, halves);
}

static enum err prepare_half(struct kmip_call *c, const struct key_der *key, struct kmip_draft *d)
{
    TTLV_SCOPED fields = { 0 };
    const uint32_t tag = kmip_tag_of_type(kmip_number(&d->object.list, ATTR_TYPE));
    buf_clear(&d->list);
    kmip_set_number(&d->object.list, ATTR_LENGTH, key_der_bits(key));
    TRY(kmip_put_key(c, &d->object, key, 0, &fields));
    return kmip_draft_prepare(c, (struct ttlv){ tag, TTLV_STRUCTURE, buf_bytes(&fields.buf) }, d);
}

/* No core ever reveals a private key. A pair for Get is therefore generated here, checked by a core
 * against the keyring's policies, and stored like a registered one. */
static enum err generate_readable(struct kmip_call *c,
                                  struct kmip_draft *own,
                                  struct kmip_draft *other)
{
    KEY_DER_SCOPED key = { 0 };
    BUF_SCOPED list = { 0 };
    BUF_SCOPED blob = { 0 };
    struct bytes params = { 0 };
    const struct curve_row *curve = NULL;
    if (template_get(buf_bytes(&own->list), CKA_EC_PARAMS, &params) == ERR_OK) {
        curve = curve_of_params(params);
    }
    uint64_t bits;
    if (curve != NULL) {
        bits = curve->bits;
    } else {
        bits = kmip_number(&own->object.list, ATTR_LENGTH);
    }
    if (curve == NULL && (bits < RSA_MIN_BITS || bits > LIMIT_KMIP_RSA_BITS || bits % 8 != 0)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "a readable RSA key has %u to %u bits",
                         RSA_MIN_BITS, LIMIT_KMIP_RSA_BITS);
    }
    TRY(kmip_may_export(c, &own->object));
    TRY(kmip_unreadable_check_rules(c, &own->object));
    TRY(key_der_generate(curve == NULL, (unsigned)bits, &key));
    TRY(kmip_key_template(&key, &list));
    TRY(put_usages(&own->object, false, &list));
    TRY(kmip_session_key(c, buf_bytes(&list), secret_bytes(&key.parts.material), &blob));
    TRY(prepare_half(c, &key, own));
    TRY(prepare_half(c, &key, other));
    TRY(kmip_draft_store(c, own));
    const enum err e = kmip_draft_store(c, other);
    if (e == ERR_OK) {
        return e;
    }
    return roll_back(c, &own->object, e);
}

enum err kmip_create_pair(struct kmip_call *c)
{
    KMIP_DRAFT_SCOPED own = { 0 };
    KMIP_DRAFT_SCOPED other = { 0 };
    struct kmip_object *halves[] = { &own.object, &other.object };
    for (size_t i = 0; i < 2; i++) {
        const uint32_t tag = i == 0 ? TAG_PRIVATE_TEMPLATE : TAG_PUBLIC_TEMPLATE;
        TRY(take_template(c, tag, halves[i]));
        TRY(take_template(c, TAG_COMMON_TEMPLATE, halves[i]));
        struct buf *list = i == 0 ? &own.list : &other.list;
        TRY(put_size(c, halves[i], list));
        kmip_set_number(&halves[i]->list, ATTR_TYPE, i == 0 ? KMIP_PRIVATE : KMIP_PUBLIC);
        mark_generated(c, halves[i]);
    }
    if (!bytes_equal(buf_bytes(&own.list), buf_bytes(&other.list))) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the two keys differ in algorithm or length");
    }
    if (c->config->export_private_keys && !kmip_is_guarded(halves[0])) {
        TRY(generate_readable(c, &own, &other));
    } else {
        TRY(generate_in_core(c, &own, &other));
    }
    kmip_link(halves[0], KMIP_TO_PUBLIC, halves[1]->uid);
    kmip_link(halves[1], KMIP_TO_PRIVATE, halves[0]->uid);
    ttlv_put_text(&c->out, TAG_PRIVATE_ID, halves[0]->uid);
    ttlv_put_text(&c->out, TAG_PUBLIC_ID, halves[1]->uid);
    return kmip_publish(c, halves, 2);
}

/* -- Register ------------------------------------------------------------------------------ */

static enum err take_field(struct kmip_call *c,
                           struct kmip_object *o,
                           enum kmip_kind kind,
                           uint64_t number)
{
    const uint64_t given = kmip_number(&o->list, kind);
    if (number != 0 && given != 0 && given != number) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the algorithm or length does not match the key");
    }
    if (number != 0) {
        kmip_set_number(&o->list, kind, number);
    }
    return ERR_OK;
}

/* Any other object is stored unchanged, as a private data object. */
static enum err value_template(struct kmip_call *c,
                               const struct kmip_object *o,
                               size_t size,
                               struct buf *out)
{
    const uint64_t type = kmip_number(&o->list, ATTR_TYPE);
    if (size > LIMIT_KMIP_VALUE || kmip_is_guarded(o)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "such an object must be extractable, not sensitive, and at most %u bytes",
                         LIMIT_KMIP_VALUE);
    }
    if (type != KMIP_PUBLIC && type != KMIP_CERTIFICATE) {
        TRY(kmip_may_export(c, o));
    }
    TRY(template_put_u64(out, CKA_CLASS, CKO_DATA));
    TRY(template_put(out, CKA_APPLICATION, bytes_of_text(KMIP_APPLICATION)));
    TRY(template_put_bool(out, CKA_MODIFIABLE, false));
    return template_put_bool(out, CKA_PRIVATE, true);
}

/* A private key that Get is not to return becomes a sensitive key of the core. */
static enum err prepare_private(struct kmip_call *c, struct bytes fields, struct kmip_draft *d)
{
    KEY_DER_SCOPED key = { 0 };
    TRY(kmip_unreadable_may_register(c, &d->object));
    TRY(kmip_parse_key(c, KMIP_PRIVATE, fields, &key));
    TRY(take_field(c, &d->object, ATTR_LENGTH, key_der_bits(&key)));
    const uint32_t algorithm = key.parts.pub.modulus.size > 0 ? KMIP_RSA : 0;
    TRY(take_field(c, &d->object, ATTR_ALGORITHM, algorithm));
    TRY(kmip_key_template(&key, &d->list));
    TRY(put_usages(&d->object, false, &d->list));
    TRY(client_key_id_default(&d->list, NULL));
    return buf_append(&d->material, secret_bytes(&key.parts.material), LIMIT_KMIP_VALUE);
}

void kmip_draft_drop(struct kmip_draft *d)
{
    kmip_object_drop(&d->object);
    buf_drop(&d->list);
    buf_drop(&d->material);
}

enum err kmip_draft_prepare(struct kmip_call *c, struct ttlv object, struct kmip_draft *d)
{
    struct kmip_object *o = &d->object;
    const struct ttlv block = ttlv_find(object, TAG_KEY_BLOCK), value = kmip_material(object.value);
    const uint64_t format = kmip_format(object.value);
    uint64_t type = KMIP_OPAQUE;
    while (type > 0 && kmip_tag_of_type(type) != object.tag) {
        type--;
    }
    if (ttlv_find(block, TAG_WRAPPING_DATA).tag != 0) {
        return KMIP_FAIL(c, KMIP_NO_FEATURE, "wrapped keys are not supported");
    }
    if (value.tag == 0 || type == 0 ||
        (type == KMIP_CERTIFICATE) != (value.tag == TAG_CERTIFICATE_VALUE) ||
        (type == KMIP_OPAQUE) != (value.tag == TAG_OPAQUE_VALUE)) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "the object is missing, or its type is not supported");
    }
    TRY(take_field(c, o, ATTR_TYPE, type));
    TRY(take_field(c, o, ATTR_CERTIFICATE_TYPE, ttlv_number_in(object, TAG_CERTIFICATE_TYPE)));
    TRY(take_field(c, o, ATTR_ALGORITHM, ttlv_number_in(block, TAG_ALGORITHM)));
    TRY(take_field(c, o, ATTR_LENGTH, ttlv_number_in(block, TAG_LENGTH)));
    if (type == KMIP_SYMMETRIC && symmetric_type(o) != 0 && value.type == TTLV_BYTES &&
        (format == KMIP_RAW || format == KMIP_TRANSPARENT)) {
        TRY(kmip_only(c, ttlv_find(block, TAG_KEY_VALUE),
                      (const uint32_t[]){ TAG_KEY_MATERIAL, 0 }));
        TRY(take_field(c, o, ATTR_LENGTH, 8 * value.value.size));
        if (is_readable(c, o)) {
            TRY(kmip_unreadable_check_rules(c, o));
        } else {
            TRY(kmip_unreadable_may_register(c, o));
        }
        TRY(symmetric_template(c, o, &d->list));
        return buf_append(&d->material, value.value, LIMIT_KMIP_VALUE);
    }
    if (type == KMIP_PRIVATE && !is_readable(c, o) &&
        kmip_value(&o->list, ATTR_GENERATOR).tag == 0) {
        return prepare_private(c, object.value, d);
    }
    TRY(value_template(c, o, object.value.size, &d->list));
    return buf_append(&d->material, object.value, LIMIT_KMIP_VALUE);
}

enum err kmip_draft_store(struct kmip_call *c, struct kmip_draft *d)
{
    return (enum err)ringkeep_import(c->client, c->keyring, d->list.data, d->list.size,
                                     d->material.data, d->material.size, true, kmip_take,
                                     &d->object);
}

enum err kmip_register(struct kmip_call *c)
{
    KMIP_DRAFT_SCOPED d = { 0 };
    const struct ttlv object =
        ttlv_find(c->in, kmip_tag_of_type(ttlv_number_in(c->in, TAG_OBJECT_TYPE)));
    TRY(take_template(c, TAG_TEMPLATE, &d.object));
    TRY(kmip_draft_prepare(c, object, &d));
    TRY(kmip_only(c, c->in, (const uint32_t[]){ TAG_OBJECT_TYPE, TAG_TEMPLATE, object.tag, 0 }));
    TRY(kmip_draft_store(c, &d));
    return finish(c, &d.object);
}
