/* SPDX-License-Identifier: Apache-2.0 */
/* Create, CreateKeyPair and Register. */
#include <string.h>

#include "base/log.h"
#include "client/base/key_id.h"
#include "gateway/kmip/unreadable.h"
#include "gateway/limits.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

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

/* -- publishing ---------------------------------------------------------------------------- */

static enum err claim_names(struct kmip_call *c, const struct kmip_object *o)
{
    char name[RINGKEEP_NAME_MAX + 1];
    struct bytes rest = buf_bytes(&o->list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        TRY(kmip_unique_name(&a, name) ? kmip_claim(c, name, o) : ERR_OK);
    }
    return ERR_OK;
}

/* Sets the label, which makes the key findable through PKCS#11 and transit, once creation can no
 * longer be undone. Both keys of a pair get the label and CKA_ID of the private key. If the keyring
 * forbids the change, they keep the random CKA_ID of their template. */
static void set_label(struct kmip_call *c, struct kmip_object *o, const struct kmip_object *first)
{
    BUF_SCOPED list = { 0 };
    char name[RINGKEEP_NAME_MAX + 1];
    const struct kmip_attribute a = { .kind = ATTR_NAME,
                                      .value = kmip_value(&first->list, ATTR_NAME) };
    if (o->class == CKO_DATA) {
        return;
    }
    enum err e = template_put(&list, CKA_ID, bytes_of(first->id, ID_SIZE));
    e = e == ERR_OK && kmip_unique_name(&a, name)
            ? template_put(&list, CKA_LABEL, bytes_of_text(name))
            : e;
    if (e == ERR_OK) {
        e = (enum err)ringkeep_set_attributes(c->client, c->keyring, o->id, list.data, list.size,
                                              kmip_take, o);
    }
    if (e != ERR_OK) {
        log_warn("kmip: cannot label key %s, so only KMIP finds it by name: %s", o->uid,
                 err_text(e));
    }
}

/* Saves, names and labels one new object, or a private and a public key. */
static enum err publish(struct kmip_call *c, struct kmip_object **objects, size_t count)
{
    enum err e = ERR_OK;
    memcpy(c->current->uid, objects[0]->uid, KMIP_UID);
    for (size_t i = 0; i < count && e == ERR_OK; i++) {
        kmip_describe(objects[i]);
        kmip_set_number(&objects[i]->list, ATTR_CREATED, c->now_s);
        e = kmip_save(c, objects[i]);
    }
    for (size_t i = 0; i < count && e == ERR_OK; i++) {
        e = claim_names(c, objects[i]);
    }
    /* Roll back only after a definite refusal. Otherwise another client may already use the key. */
    const bool refused = err_class_of(e) == ERR_CLASS_CALLER && e != ERR_TOO_OLD;
    for (size_t i = 0; i < count; i++) {
        if (e == ERR_OK) {
            set_label(c, objects[i], objects[0]);
        } else if (!refused || kmip_erase(c, objects[i]) != ERR_OK) {
            log_warn("kmip: a failed creation may have left object %s behind", objects[i]->uid);
        }
    }
    memcpy(c->placeholder, objects[0]->uid, KMIP_UID);
    return e;
}

static enum err finish(struct kmip_call *c, struct kmip_object *o)
{
    ttlv_put_text(&c->out, TAG_ID, o->uid);
    return publish(c, &o, 1);
}

/* -- symmetric keys ------------------------------------------------------------------------ */

/* Returns the key type, or 0 if the core has none for this algorithm and length. */
static uint64_t symmetric_type(const struct kmip_object *o)
{
    const uint64_t algorithm = kmip_number(&o->list, ATTR_ALGORITHM),
                   bits = kmip_number(&o->list, ATTR_LENGTH);
    if (algorithm == KMIP_AES) {
        return bits == 128 || bits == 192 || bits == 256 ? CKK_AES : bits == 512 ? CKK_AES_XTS : 0;
    }
    const bool hmac = algorithm >= KMIP_HMAC_SHA1 && algorithm <= KMIP_HMAC_SHA512;
    return hmac && bits % 8 == 0 && bits >= 128 && bits <= 4096 ? CKK_GENERIC_SECRET : 0;
}

static bool is_readable(const struct kmip_call *c, const struct kmip_object *o)
{
    return c->exports && !kmip_is_guarded(o);
}

static enum err symmetric_template(struct kmip_call *c,
                                   const struct kmip_object *o,
                                   struct buf *out)
{
    const bool readable = is_readable(c, o);
    TRY(readable ? kmip_may_export(c) : ERR_OK);
    TRY(template_put_u64(out, CKA_CLASS, CKO_SECRET_KEY));
    TRY(template_put_u64(out, CKA_KEY_TYPE, symmetric_type(o)));
    TRY(client_key_id_default(out, NULL));
    TRY(template_put_bool(out, CKA_SENSITIVE, !readable));
    return template_put_bool(out, CKA_EXTRACTABLE, readable);
}

enum err kmip_create(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    BUF_SCOPED list = { 0 };
    TRY(take_template(c, TAG_TEMPLATE, &o));
    const struct mechanism_row *row =
        symmetric_type(&o) == 0 ? NULL : mechanism_generator(symmetric_type(&o));
    if (ttlv_number_in(c->in, TAG_OBJECT_TYPE) != KMIP_SYMMETRIC || row == NULL) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "Create makes a Symmetric Key: AES of 128, 192, 256 or 512 bits, or HMAC "
                         "of 128 to 4096");
    }
    TRY(is_readable(c, &o) ? ERR_OK : kmip_unreadable_may_create(c, &o));
    TRY(symmetric_template(c, &o, &list));
    TRY(template_put_u64(&list, CKA_VALUE_LEN, kmip_number(&o.list, ATTR_LENGTH) / 8));
    TRY((enum err)ringkeep_generate(c->client, c->keyring, row->number, list.data, list.size, NULL,
                                    0, true, kmip_take, &o));
    ttlv_put_number(&c->out, TAG_OBJECT_TYPE, KMIP_SYMMETRIC);
    return finish(c, &o);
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
        TRY(template_put_bool(out, is_public ? CKA_VERIFY : CKA_SIGN, true));
    }
    if ((mask & (is_public ? KMIP_ENCRYPTS : KMIP_DECRYPTS)) != 0 &&
        kmip_number(&o->list, ATTR_ALGORITHM) == KMIP_RSA) {
        TRY(template_put_bool(out, is_public ? CKA_ENCRYPT : CKA_DECRYPT, true));
    }
    return template_put_bool(out, CKA_PRIVATE, true);
}

static bool take_half(void *arg, const struct ringkeep_object *found)
{
    struct kmip_object **halves = arg;
    return kmip_take(halves[halves[0]->uid[0] != '\0'], found);
}

enum err kmip_create_pair(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED private_key = { 0 };
    KMIP_OBJECT_SCOPED public_key = { 0 };
    BUF_SCOPED private_list = { 0 };
    BUF_SCOPED public_list = { 0 };
    struct kmip_object *halves[] = { &private_key, &public_key };
    for (size_t i = 0; i < 2; i++) {
        TRY(take_template(c, i == 0 ? TAG_PRIVATE_TEMPLATE : TAG_PUBLIC_TEMPLATE, halves[i]));
        TRY(take_template(c, TAG_COMMON_TEMPLATE, halves[i]));
        TRY(put_size(c, halves[i], i == 0 ? &private_list : &public_list));
    }
    if (!bytes_equal(buf_bytes(&private_list), buf_bytes(&public_list))) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the two keys differ in algorithm or length");
    }
    TRY(kmip_unreadable_may_create(c, &private_key));
    TRY(put_usages(&private_key, false, &private_list));
    TRY(put_usages(&public_key, true, &public_list));
    TRY(client_key_id_default(&private_list, &public_list));
    const bool rsa = kmip_number(&private_key.list, ATTR_ALGORITHM) == KMIP_RSA;
    TRY((enum err)ringkeep_generate(c->client, c->keyring,
                                    rsa ? CKM_RSA_PKCS_KEY_PAIR_GEN : CKM_EC_KEY_PAIR_GEN,
                                    private_list.data, private_list.size, public_list.data,
                                    public_list.size, true, take_half, halves));
    kmip_link(&private_key, public_key.id);
    kmip_link(&public_key, private_key.id);
    ttlv_put_text(&c->out, TAG_PRIVATE_ID, private_key.uid);
    ttlv_put_text(&c->out, TAG_PUBLIC_ID, public_key.uid);
    return publish(c, halves, 2);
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

/* An object that the core cannot use is stored unchanged, as a private data object. */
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
    TRY(type == KMIP_PUBLIC || type == KMIP_CERTIFICATE ? ERR_OK : kmip_may_export(c));
    TRY(template_put_u64(out, CKA_CLASS, CKO_DATA));
    TRY(template_put(out, CKA_APPLICATION, bytes_of_text(KMIP_APPLICATION)));
    TRY(template_put_bool(out, CKA_MODIFIABLE, false));
    return template_put_bool(out, CKA_PRIVATE, true);
}

enum err kmip_register(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    BUF_SCOPED list = { 0 };
    const uint64_t type = ttlv_number_in(c->in, TAG_OBJECT_TYPE);
    const struct ttlv object = ttlv_find(c->in, kmip_tag_of_type(type));
    const struct ttlv block = ttlv_find(object, TAG_KEY_BLOCK);
    const uint64_t format = ttlv_number_in(block, TAG_KEY_FORMAT);
    struct ttlv value = ttlv_find(ttlv_find(block, TAG_KEY_VALUE), TAG_KEY_MATERIAL);
    if (type == KMIP_CERTIFICATE || type == KMIP_OPAQUE) {
        value = ttlv_find(object, type == KMIP_OPAQUE ? TAG_OPAQUE_VALUE : TAG_CERTIFICATE_VALUE);
    } else if (format == KMIP_TRANSPARENT) {
        value = ttlv_find(value, TAG_KEY);
    }
    if (ttlv_find(block, TAG_WRAPPING_DATA).tag != 0) {
        return KMIP_FAIL(c, KMIP_NO_FEATURE, "wrapped keys are not supported");
    }
    if (value.tag == 0) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "the object is missing, or its type is not supported");
    }
    TRY(kmip_only(c, c->in, (const uint32_t[]){ TAG_OBJECT_TYPE, TAG_TEMPLATE, object.tag, 0 }));
    TRY(take_template(c, TAG_TEMPLATE, &o));
    TRY(take_field(c, &o, ATTR_TYPE, type));
    TRY(take_field(c, &o, ATTR_CERTIFICATE_TYPE, ttlv_number_in(object, TAG_CERTIFICATE_TYPE)));
    TRY(take_field(c, &o, ATTR_ALGORITHM, ttlv_number_in(block, TAG_ALGORITHM)));
    TRY(take_field(c, &o, ATTR_LENGTH, ttlv_number_in(block, TAG_LENGTH)));
    if (type == KMIP_SYMMETRIC && symmetric_type(&o) != 0 && value.type == TTLV_BYTES &&
        (format == KMIP_RAW || format == KMIP_TRANSPARENT)) {
        TRY(kmip_only(c, ttlv_find(block, TAG_KEY_VALUE),
                      (const uint32_t[]){ TAG_KEY_MATERIAL, 0 }));
        TRY(take_field(c, &o, ATTR_LENGTH, 8 * value.value.size));
        TRY(is_readable(c, &o) ? kmip_unreadable_check_rules(c, &o)
                               : kmip_unreadable_may_register(c, &o));
        TRY(symmetric_template(c, &o, &list));
    } else {
        value = object;
        TRY(value_template(c, &o, value.value.size, &list));
    }
    TRY((enum err)ringkeep_import(c->client, c->keyring, list.data, list.size, value.value.data,
                                  value.value.size, true, kmip_take, &o));
    return finish(c, &o);
}
