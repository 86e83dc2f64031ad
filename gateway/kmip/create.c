/* SPDX-License-Identifier: Apache-2.0 */
/* Create, ReKey, CreateKeyPair and Register. */
#include "gateway/kmip/create.h"

#include "client/base/key_id.h"
#include "client/base/narrowing.h"
#include "client/guard.h"
#include "client/link/virtual.h"
#include "client/use_notes.h"
#include "gateway/kmip/material.h"
#include "gateway/kmip/names.h"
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

/* Notes all that the client asks for. The core keeps the part that the key does not get. */
static enum err note_narrowing(const struct kmip_object *o, struct buf *out)
{
    enum { WRAPS = 0x10, UNWRAPS = 0x20, AGREES = 0x800, DERIVES = 0x200 };
    static const struct {
        uint32_t mask, type;
    } usages[] = {
        { KMIP_SIGNS | KMIP_MAKES_MAC, CKA_SIGN },
        { KMIP_VERIFIES | KMIP_VERIFIES_MAC, CKA_VERIFY },
        { KMIP_ENCRYPTS, CKA_ENCRYPT },
        { KMIP_DECRYPTS, CKA_DECRYPT },
        { WRAPS, CKA_WRAP },
        { UNWRAPS, CKA_UNWRAP },
        { AGREES | DERIVES, CKA_DERIVE },
    };
    const uint64_t mask = kmip_number(&o->list, ATTR_USAGE);
    for (size_t i = 0; i < sizeof usages / sizeof usages[0]; i++) {
        if ((mask & usages[i].mask) != 0) {
            TRY(client_narrowing_add(out, usages[i].type, NARROWING_KMIP_USAGE));
        }
    }
    if (kmip_number(&o->list, ATTR_EXTRACTABLE) == 0) {
        return ERR_OK;
    }
    return client_narrowing_add(out, CKA_EXTRACTABLE, NARROWING_KMIP_EXPORT);
}

static enum err finish(struct kmip_call *c, struct kmip_draft *d)
{
    TRY(kmip_publish(c, d, NULL));
    ttlv_put_text(&c->out, TAG_ID, d->made.uid);
    return ERR_OK;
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
    return (c->config->export_keys || c->fetches) && !kmip_is_guarded(o);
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
    TRY(note_narrowing(o, out));
    TRY(template_put_bool(out, CKA_SENSITIVE, !readable));
    return template_put_bool(out, CKA_EXTRACTABLE, readable);
}

static enum err prepare_symmetric(struct kmip_call *c, uint64_t type, struct kmip_draft *d)
{
    struct kmip_object *o = &d->object;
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
    TRY(symmetric_template(c, o, &d->list));
    TRY(template_put_u64(&d->list, CKA_VALUE_LEN, kmip_number(&o->list, ATTR_LENGTH) / 8));
    d->generated = true;
    d->mechanism = row->number;
    mark_generated(c, o);
    return ERR_OK;
}

enum err kmip_create(struct kmip_call *c)
{
    KMIP_DRAFT_SCOPED d = { 0 };
    TRY(take_template(c, TAG_TEMPLATE, &d.object));
    TRY(prepare_symmetric(c, ttlv_number_in(c->in, TAG_OBJECT_TYPE), &d));
    ttlv_put_number(&c->out, TAG_OBJECT_TYPE, KMIP_SYMMETRIC);
    return finish(c, &d);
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

static void drop_if_passed(struct ttlv_writer *list, enum kmip_kind date, uint64_t now_s)
{
    if (kmip_passed(list, date, now_s)) {
        kmip_unset(list, date);
    }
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
    /* The date of a revocation marks no planned lifetime, so an Offset must not move it. */
    if (kmip_value(&old->list, ATTR_REVOCATION).tag != 0) {
        drop_if_passed(&o->list, ATTR_DEACTIVATION, c->now_s);
    }
    if (offset.tag != 0) {
        shift_dates(&o->list, c->now_s + ttlv_number(offset));
    }
    drop_if_passed(&o->list, ATTR_PROTECT_STOP, c->now_s);
    drop_if_passed(&o->list, ATTR_DEACTIVATION, c->now_s);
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

enum err kmip_rekey(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED old = { 0 };
    KMIP_DRAFT_SCOPED d = { 0 };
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
    TRY(find_replacement(c, &old, &d.made));
    if (d.made.revision == 0) {
        TRY(inherit(c, &old, &d.object));
        TRY(prepare_symmetric(c, kmip_number(&old.list, ATTR_TYPE), &d));
    }
    TRY(kmip_publish_replacement(c, &d, &old));
    ttlv_put_text(&c->out, TAG_ID, d.made.uid);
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
    TRY(note_narrowing(o, out));
    return template_put_bool(out, CKA_PRIVATE, true);
}

static enum err prepare_in_core(struct kmip_call *c,
                                struct kmip_draft *own,
                                struct kmip_draft *other)
{
    const bool rsa = kmip_number(&own->object.list, ATTR_ALGORITHM) == KMIP_RSA;
    own->generated = true;
    own->mechanism = rsa ? CKM_RSA_PKCS_KEY_PAIR_GEN : CKM_EC_KEY_PAIR_GEN;
    TRY(kmip_unreadable_may_create(c, &own->object));
    TRY(put_usages(&own->object, false, &own->list));
    TRY(put_usages(&other->object, true, &other->list));
    return client_key_id_default(&own->list, &other->list);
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
    return prepare_half(c, &key, other);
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
    if ((c->config->export_private_keys || c->fetches) && !kmip_is_guarded(halves[0])) {
        TRY(generate_readable(c, &own, &other));
    } else {
        TRY(prepare_in_core(c, &own, &other));
    }
    TRY(kmip_publish(c, &own, &other));
    ttlv_put_text(&c->out, TAG_PRIVATE_ID, own.made.uid);
    ttlv_put_text(&c->out, TAG_PUBLIC_ID, other.made.uid);
    return ERR_OK;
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

enum err kmip_register(struct kmip_call *c)
{
    KMIP_DRAFT_SCOPED d = { 0 };
    const struct ttlv object =
        ttlv_find(c->in, kmip_tag_of_type(ttlv_number_in(c->in, TAG_OBJECT_TYPE)));
    TRY(take_template(c, TAG_TEMPLATE, &d.object));
    TRY(kmip_draft_prepare(c, object, &d));
    TRY(kmip_only(c, c->in, (const uint32_t[]){ TAG_OBJECT_TYPE, TAG_TEMPLATE, object.tag, 0 }));
    TRY(finish(c, &d));
    if (d.made.class == CKO_SECRET_KEY || d.made.class == CKO_PRIVATE_KEY) {
        use_notes_send(c->client, c->keyring, d.made.id, USE_NOTE_FETCHED);
    }
    return ERR_OK;
}
