/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the values of objects, and converts keys between KMIP's formats. */
#include "gateway/kmip/material.h"

#include "client/base/public_key.h"
#include "gateway/kmip/unreadable.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define RSA_E 8u /* bytes of the exponent in a key's material */

static struct ttlv field(struct bytes fields, uint32_t tag)
{
    return ttlv_find((struct ttlv){ .type = TTLV_STRUCTURE, .value = fields }, tag);
}

uint64_t kmip_format(struct bytes fields)
{
    return ttlv_number_in(field(fields, TAG_KEY_BLOCK), TAG_KEY_FORMAT);
}

struct ttlv kmip_material(struct bytes fields)
{
    const struct ttlv block = field(fields, TAG_KEY_BLOCK),
                      opaque = field(fields, TAG_OPAQUE_VALUE);
    if (block.tag == 0) {
        if (opaque.tag != 0) {
            return opaque;
        }
        return field(fields, TAG_CERTIFICATE_VALUE);
    }
    const struct ttlv material = ttlv_find(ttlv_find(block, TAG_KEY_VALUE), TAG_KEY_MATERIAL);
    if (kmip_format(fields) != KMIP_TRANSPARENT) {
        return material;
    }
    return ttlv_find(material, TAG_KEY);
}

static const uint32_t rsa_tags[KEY_DER_RSA_NUMBERS] = {
    TAG_MODULUS, TAG_PUBLIC_EXPONENT, TAG_PRIVATE_EXPONENT, TAG_P,
    TAG_Q,       TAG_EXPONENT_P,      TAG_EXPONENT_Q,       TAG_COEFFICIENT
};

enum err kmip_parse_key(struct kmip_call *c,
                        uint64_t type,
                        struct bytes fields,
                        struct key_der *out)
{
    const struct ttlv material = kmip_material(fields);
    enum keyfile_kind kind = KEYFILE_PRIVATE;
    if (type != KMIP_PRIVATE) {
        if (type == KMIP_PUBLIC) {
            kind = KEYFILE_PUBLIC;
        } else {
            kind = KEYFILE_CERTIFICATE;
        }
    }
    struct bytes numbers[KEY_DER_RSA_NUMBERS];
    for (size_t i = 0; i < KEY_DER_RSA_NUMBERS; i++) {
        numbers[i] = ttlv_find(material, rsa_tags[i]).value;
    }
    enum err e;
    if (material.type == TTLV_STRUCTURE) {
        e = key_der_from_rsa(numbers, type == KMIP_PRIVATE ? KEY_DER_RSA_NUMBERS : 2, out);
    } else {
        e = key_der_read(material.value, kind, out);
    }
    if (e == ERR_OK || e == ERR_NOMEM) {
        return e;
    }
    return KMIP_FAIL(c, KMIP_NO_FORMAT,
                     "the object must hold an RSA or EC key in DER, or a transparent RSA key "
                     "with all its fields");
}

void kmip_put_block(struct ttlv_writer *w,
                    const struct kmip_object *o,
                    uint64_t format,
                    struct ttlv material)
{
    const size_t block = ttlv_begin(w, TAG_KEY_BLOCK);
    ttlv_put_number(w, TAG_KEY_FORMAT, format);
    const size_t value = ttlv_begin(w, TAG_KEY_VALUE);
    if (format == KMIP_TRANSPARENT) {
        const size_t begin = ttlv_begin(w, TAG_KEY_MATERIAL);
        ttlv_put(w, TAG_KEY, TTLV_BYTES, material.value);
        ttlv_end(w, begin);
    } else {
        ttlv_put(w, TAG_KEY_MATERIAL, material.type, material.value);
    }
    ttlv_end(w, value);
    ttlv_put_number(w, TAG_ALGORITHM, kmip_number(&o->list, ATTR_ALGORITHM));
    ttlv_put_number(w, TAG_LENGTH, kmip_number(&o->list, ATTR_LENGTH));
    ttlv_end(w, block);
}

/* A Big Integer is signed, and a multiple of eight bytes long. */
static enum err put_big(struct ttlv_writer *w, uint32_t tag, struct bytes number)
{
    SECRET_SCOPED padded = { 0 };
    TRY(secret_alloc(&padded, number.size / 8 * 8 + 8));
    bytes_copy(padded.data + padded.size - number.size, number);
    ttlv_put(w, tag, TTLV_BIG, secret_bytes(&padded));
    return w->error;
}

static enum err put_rsa_numbers(const struct keyfile_item *k,
                                bool is_private,
                                struct ttlv_writer *w)
{
    const size_t size = k->pub.modulus.size, half = (size + 1) / 2;
    TRY(put_big(w, TAG_MODULUS, buf_bytes(&k->pub.modulus)));
    if (is_private) {
        TRY(put_big(w, TAG_PRIVATE_EXPONENT, bytes_of(k->material.data + size + RSA_E, size)));
    }
    TRY(put_big(w, TAG_PUBLIC_EXPONENT, buf_bytes(&k->pub.exponent)));
    for (size_t i = 3, at = 2 * size + RSA_E; is_private && i < KEY_DER_RSA_NUMBERS;
         i++, at += half) {
        TRY(put_big(w, rsa_tags[i], bytes_of(k->material.data + at, half)));
    }
    return ERR_OK;
}

static enum err wrong_format(struct kmip_call *c)
{
    return KMIP_FAIL(c, KMIP_NO_FORMAT,
                     "the object is not available in this Key Format Type: omit it");
}

enum err kmip_put_key(struct kmip_call *c,
                      const struct kmip_object *o,
                      const struct key_der *k,
                      uint64_t format,
                      struct ttlv_writer *out)
{
    TTLV_SCOPED material = { 0 };
    const bool rsa = k->parts.pub.modulus.size > 0,
               is_private = kmip_number(&o->list, ATTR_TYPE) == KMIP_PRIVATE;
    const uint64_t general = is_private ? KMIP_PKCS8 : KMIP_X509;
    const bool transparent = rsa && format == (is_private ? KMIP_RSA_PRIVATE : KMIP_RSA_PUBLIC);
    if (format == 0) {
        if (rsa) {
            format = KMIP_PKCS1;
        } else {
            format = general;
        }
    }
    if (transparent) {
        TRY(put_rsa_numbers(&k->parts, is_private, &material));
    } else if (format == general) {
        const enum key_der_form form = is_private ? KEY_DER_PKCS8 : KEY_DER_SPKI;
        TRY(key_der_write(k, form, &material.buf));
    } else if (rsa ? format == KMIP_PKCS1 : is_private && format == KMIP_SEC1) {
        const enum key_der_form form = is_private ? KEY_DER_PRIVATE : KEY_DER_RSA_PUBLIC;
        TRY(key_der_write(k, form, &material.buf));
    } else {
        return wrong_format(c);
    }
    kmip_put_block(
        out, o, format,
        (struct ttlv){ 0, transparent ? TTLV_STRUCTURE : TTLV_BYTES, buf_bytes(&material.buf) });
    return out->error;
}

enum err kmip_key_template(const struct key_der *k, struct buf *out)
{
    const struct keyfile_public *pub = &k->parts.pub;
    const bool is_private = k->parts.kind == KEYFILE_PRIVATE, rsa = pub->modulus.size > 0;
    const uint64_t class = is_private ? CKO_PRIVATE_KEY : CKO_PUBLIC_KEY;
    TRY(template_put_u64(out, CKA_CLASS, class));
    const uint64_t key_type = rsa ? CKK_RSA : CKK_EC;
    TRY(template_put_u64(out, CKA_KEY_TYPE, key_type));
    TRY(template_put_bool(out, CKA_PRIVATE, true));
    if (!rsa) {
        TRY(template_put(out, CKA_EC_PARAMS, buf_bytes(&pub->params)));
        if (is_private) {
            return ERR_OK;
        }
        return template_put(out, CKA_EC_POINT, buf_bytes(&pub->point));
    }
    if (!is_private) {
        TRY(template_put(out, CKA_MODULUS, buf_bytes(&pub->modulus)));
    }
    if (is_private) {
        return ERR_OK;
    }
    return template_put(out, CKA_PUBLIC_EXPONENT, buf_bytes(&pub->exponent));
}

/* -- stored values ------------------------------------------------------------------------- */

enum err kmip_check_readable(struct kmip_call *c, const struct kmip_object *o)
{
    const uint64_t type = kmip_number(&o->list, ATTR_TYPE);
    if (o->below_decryption) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "this version is below the key's minimum decryption version");
    }
    if (o->class == CKO_PRIVATE_KEY) {
        return KMIP_FAIL(
            c, KMIP_DENIED,
            "the key is sensitive and cannot leave the HSM; [kmip] export_private_keys applies "
            "only to pairs that are generated while it is set");
    }
    if (type != KMIP_PUBLIC && type != KMIP_CERTIFICATE) {
        TRY(kmip_unreadable_explain(c, o));
        TRY(kmip_may_export(c, o));
        if (kmip_is_guarded(o)) {
            return KMIP_FAIL(c, KMIP_DENIED, "the key is sensitive and cannot leave the HSM");
        }
    }
    if (o->class != CKO_DATA && kmip_number(&o->list, ATTR_ALGORITHM) == 0) {
        return KMIP_FAIL(c, KMIP_NO_FEATURE, "keys of this type are not available through KMIP");
    }
    return ERR_OK;
}

static enum err reveal(struct kmip_call *c,
                       const struct kmip_object *o,
                       struct secret *memory,
                       struct bytes *out)
{
    size_t size = LIMIT_KMIP_VALUE;
    TRY(secret_alloc(memory, size));
    TRY((enum err)ringkeep_reveal(
        c->client, c->keyring, &(struct ringkeep_key){ .object_id = o->id }, memory->data, &size));
    *out = bytes_of(memory->data, size);
    REQUIRE(o->class != CKO_DATA || ttlv_check(*out), ERR_BAD_CONTENT);
    return ERR_OK;
}

enum err kmip_read_key(struct kmip_call *c, const struct kmip_object *o, struct key_der *out)
{
    __attribute__((cleanup(x509_keyfile_drop_public))) struct keyfile_public parts = { 0 };
    SECRET_SCOPED memory = { 0 };
    struct bytes fields = { 0 };
    if (o->class == CKO_DATA) {
        TRY(reveal(c, o, &memory, &fields));
        return kmip_parse_key(c, kmip_number(&o->list, ATTR_TYPE), fields, out);
    }
    TRY(client_public_key(buf_bytes(&o->native), &parts));
    return key_der_from_public(&parts, out);
}

enum err kmip_fields(struct kmip_call *c,
                     const struct kmip_object *o,
                     uint64_t format,
                     struct ttlv_writer *out)
{
    KEY_DER_SCOPED key = { 0 };
    SECRET_SCOPED memory = { 0 };
    struct bytes value = { 0 };
    const uint64_t type = kmip_number(&o->list, ATTR_TYPE);
    if (o->class == CKO_PUBLIC_KEY) {
        TRY(kmip_read_key(c, o, &key));
        return kmip_put_key(c, o, &key, format, out);
    }
    TRY(reveal(c, o, &memory, &value));
    if (o->class != CKO_DATA) {
        kmip_put_block(out, o, format == 0 ? KMIP_RAW : format,
                       (struct ttlv){ 0, TTLV_BYTES, value });
        if (format <= KMIP_RAW || format == KMIP_TRANSPARENT) {
            return out->error;
        }
        return wrong_format(c);
    }
    if (format == 0 || kmip_format(value) == 0 || format == kmip_format(value)) {
        return buf_append(&out->buf, value, LIMIT_KMIP_RESPONSE);
    }
    if (type == KMIP_PUBLIC || type == KMIP_PRIVATE) {
        TRY(kmip_parse_key(c, type, value, &key));
    } else {
        TRY(wrong_format(c));
    }
    return kmip_put_key(c, o, &key, format, out);
}

static bool take_blob(void *arg, const struct ringkeep_object *o)
{
    return buf_append(arg, bytes_of(o->blob, o->blob_size), LIMIT_BLOB) == ERR_OK;
}

enum err kmip_session_key(struct kmip_call *c,
                          struct bytes list,
                          struct bytes material,
                          struct buf *blob)
{
    TRY((enum err)ringkeep_import(c->client, c->keyring, list.data, list.size, material.data,
                                  material.size, false, take_blob, blob));
    REQUIRE(blob->size > 0, ERR_NOMEM);
    return ERR_OK;
}
