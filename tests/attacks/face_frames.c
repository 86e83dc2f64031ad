/* SPDX-License-Identifier: Apache-2.0 */
/* Implements face.h with protocol frames. libringkeep forwards templates unchanged, so duplicates,
 * booleans with value 2 and forged flags reach the member. Parameters, and passwords that the
 * library would refuse, bypass it (raw.h). Private components are sent as key material in the
 * import envelope, as every client does. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/pkcs11/p11.h"
#include "client/include/ringkeep.h"
#include "tests/attacks/raw.h"

#define TLV_LIMIT 262144u

static struct ringkeep_client *client;
static uint8_t keyring[ID_SIZE];
static char own_pin[256];

/* -- templates -- */

static int by_type(const void *a, const void *b)
{
    const CK_ATTRIBUTE *x = a, *y = b;
    return x->type < y->type ? -1 : x->type > y->type;
}

/* Encodes a template as TLV without validating it. CK_ULONGs and booleans already have their wire
 * format. Attributes are sorted by type, as the format requires, and duplicates are kept. */
static void append_tlv(struct face_list list, bool with_material, struct buf *out)
{
    CK_ATTRIBUTE sorted[128];
    uint8_t head[8];
    memcpy(sorted, list.attributes, list.count * sizeof sorted[0]);
    qsort(sorted, list.count, sizeof sorted[0], by_type);
    for (CK_ULONG i = 0; i < list.count; i++) {
        if (!with_material && p11_material_attribute(sorted[i].type)) {
            continue;
        }
        BUF_SCOPED nested = { 0 };
        if (sorted[i].type == CKA_DERIVE_TEMPLATE) { /* its value holds pointers */
            if (p11_attr_to_tlv(sorted[i].pValue, sorted[i].ulValueLen / sizeof sorted[0], NULL,
                                &nested) != CKR_OK) {
                abort();
            }
            sorted[i] = (CK_ATTRIBUTE){ CKA_DERIVE_TEMPLATE, nested.data, nested.size };
        }
        put_u32(head, (uint32_t)sorted[i].type);
        put_u32(head + 4, (uint32_t)sorted[i].ulValueLen);
        if (buf_append(out, bytes_of(head, 8), TLV_LIMIT) != ERR_OK ||
            buf_append(out, bytes_of(sorted[i].pValue, sorted[i].ulValueLen), TLV_LIMIT) !=
                ERR_OK) {
            abort();
        }
    }
}

static bool is_token(struct face_list list)
{
    const CK_ATTRIBUTE *a = p11_attr_find(list.attributes, list.count, CKA_TOKEN);
    return a != NULL && a->ulValueLen == 1 && *(CK_BYTE *)a->pValue != 0;
}

/* -- returned objects -- */

struct collector {
    struct face_object *out;
    unsigned count, capacity;
};

/* Fills `out` from the end: the library returns the private key first, but face.h has it last. */
static bool collect(void *arg, const struct ringkeep_object *object)
{
    struct collector *t = arg;
    struct face_object *out = &t->out[t->capacity - 1 - t->count++ % t->capacity];
    memcpy(out->id, object->object_id, ID_SIZE);
    buf_clear(&out->blob);
    buf_clear(&out->attributes);
    if (object->blob_size > 0 &&
        buf_append(&out->attributes, bytes_of(object->attributes, object->attributes_size),
                   TLV_LIMIT) != ERR_OK) {
        return false;
    }
    return buf_append(&out->blob, bytes_of(object->blob, object->blob_size), TLV_LIMIT) == ERR_OK;
}

static struct ringkeep_key key_of(const struct face_object *o)
{
    struct ringkeep_key k = { 0 };
    if (o->blob.size > 0) {
        k.blob = o->blob.data;
        k.blob_size = o->blob.size;
    } else {
        k.object_id = o->id;
    }
    return k;
}

/* -- the interface ---------------------------------------------------------------------- */

static CK_RV generate(CK_MECHANISM_TYPE mechanism, struct face_list list, struct face_object *out)
{
    BUF_SCOPED tlv = { 0 };
    struct collector t = { out, 0, 1 };
    append_tlv(list, true, &tlv);
    return rv_from_err(ringkeep_generate(client, keyring, mechanism, tlv.data, tlv.size, NULL, 0,
                                         is_token(list), collect, &t));
}

static CK_RV pair(CK_MECHANISM_TYPE mechanism,
                  struct face_list public_list,
                  struct face_list private_list,
                  struct face_object out[2])
{
    BUF_SCOPED private_tlv = { 0 };
    BUF_SCOPED public_tlv = { 0 };
    struct collector t = { out, 0, 2 };
    append_tlv(private_list, true, &private_tlv);
    append_tlv(public_list, true, &public_tlv);
    return rv_from_err(ringkeep_generate(client, keyring, mechanism, private_tlv.data,
                                         private_tlv.size, public_tlv.data, public_tlv.size,
                                         is_token(private_list), collect, &t));
}

static bool is_secret_or_private_key(struct face_list list)
{
    const CK_ATTRIBUTE *a = p11_attr_find(list.attributes, list.count, CKA_CLASS);
    const CK_OBJECT_CLASS class = a == NULL ? CKO_DATA : *(CK_OBJECT_CLASS *)a->pValue;
    return class == CKO_SECRET_KEY || class == CKO_PRIVATE_KEY;
}

static CK_RV create(struct face_list list, struct face_object *out)
{
    BUF_SCOPED tlv = { 0 };
    BUF_SCOPED material = { 0 };
    struct collector t = { out, 0, 1 };
    const CK_ATTRIBUTE *private = p11_attr_find(list.attributes, list.count, CKA_PRIVATE);
    if (!is_secret_or_private_key(list) && private != NULL && *(CK_BYTE *)private->pValue != 0) {
        const CK_ATTRIBUTE *value = p11_attr_find(list.attributes, list.count, CKA_VALUE);
        append_tlv(list, false, &tlv);
        return rv_from_err(ringkeep_import(
            client, keyring, tlv.data, tlv.size, value == NULL ? NULL : value->pValue,
            value == NULL ? 0 : value->ulValueLen, is_token(list), collect, &t));
    }
    if (!is_secret_or_private_key(list)) {
        append_tlv(list, true, &tlv);
        return rv_from_err(
            ringkeep_create_public(client, keyring, tlv.data, tlv.size, collect, &t));
    }
    append_tlv(list, false, &tlv);
    const CK_RV rv = p11_material_encode(list.attributes, list.count, &material);
    return rv != CKR_OK
               ? rv
               : rv_from_err(ringkeep_import(client, keyring, tlv.data, tlv.size, material.data,
                                             material.size, is_token(list), collect, &t));
}

static CK_RV operate(enum face_act act,
                     CK_MECHANISM *mechanism,
                     const struct face_object *object,
                     struct face_data in,
                     struct face_data *out)
{
    static const enum ringkeep_operation operations[] = { [FACE_SIGN] = RINGKEEP_SIGN,
                                                          [FACE_VERIFY] = RINGKEEP_VERIFY,
                                                          [FACE_ENCRYPT] = RINGKEEP_ENCRYPT,
                                                          [FACE_DECRYPT] = RINGKEEP_DECRYPT };
    BUF_SCOPED parameter = { 0 };
    const struct ringkeep_key key = key_of(object);
    const bool verifies = act == FACE_VERIFY;
    size_t size = verifies ? 0 : out->size;
    raw_parameter(mechanism, &parameter);
    const CK_RV rv = rv_from_err(ringkeep_operate(
        client, keyring, operations[act], &key, mechanism->mechanism, parameter.data,
        parameter.size, in.data, in.size, verifies ? out->data : NULL, verifies ? out->size : 0,
        verifies ? NULL : out->data, &size));
    out->size = verifies ? out->size : size;
    return rv;
}

static CK_RV wrap(CK_MECHANISM *mechanism,
                  const struct face_object *wrapping,
                  const struct face_object *object,
                  struct face_data *out)
{
    BUF_SCOPED parameter = { 0 };
    const struct ringkeep_key by = key_of(wrapping), key = key_of(object);
    size_t size = out->size;
    raw_parameter(mechanism, &parameter);
    const CK_RV rv = rv_from_err(ringkeep_wrap(client, keyring, &by, &key, mechanism->mechanism,
                                               parameter.data, parameter.size, out->data, &size));
    out->size = size;
    return rv;
}

static CK_RV unwrap(CK_MECHANISM *mechanism,
                    const struct face_object *object,
                    struct face_data wrapped,
                    struct face_list list,
                    struct face_object *out)
{
    BUF_SCOPED parameter = { 0 };
    BUF_SCOPED tlv = { 0 };
    const struct ringkeep_key by = key_of(object);
    struct collector t = { out, 0, 1 };
    append_tlv(list, true, &tlv);
    raw_parameter(mechanism, &parameter);
    return rv_from_err(ringkeep_unwrap(client, keyring, &by, mechanism->mechanism, parameter.data,
                                       parameter.size, wrapped.data, wrapped.size, tlv.data,
                                       tlv.size, is_token(list), collect, &t));
}

static CK_RV derive(CK_MECHANISM *mechanism,
                    const struct face_object *base,
                    struct face_list list,
                    struct face_object *out)
{
    BUF_SCOPED parameter = { 0 };
    BUF_SCOPED tlv = { 0 };
    const struct ringkeep_key key = key_of(base);
    struct collector t = { out, 0, 1 };
    append_tlv(list, true, &tlv);
    raw_parameter(mechanism, &parameter);
    return rv_from_err(ringkeep_derive(client, keyring, &key, mechanism->mechanism, parameter.data,
                                       parameter.size, tlv.data, tlv.size, is_token(list), collect,
                                       &t));
}

static CK_RV copy(const struct face_object *object, struct face_list list, struct face_object *out)
{
    BUF_SCOPED tlv = { 0 };
    const struct ringkeep_key key = key_of(object);
    struct collector t = { out, 0, 1 };
    append_tlv(list, true, &tlv);
    return rv_from_err(ringkeep_copy(client, keyring, &key, tlv.data, tlv.size,
                                     is_token(list) || object->blob.size == 0, collect, &t));
}

static CK_RV set(const struct face_object *object, struct face_list list)
{
    BUF_SCOPED tlv = { 0 };
    struct face_object ignored = { 0 };
    const struct ringkeep_key key = key_of(object);
    struct collector t = { &ignored, 0, 1 };
    append_tlv(list, true, &tlv);
    const CK_RV rv =
        rv_from_err(ringkeep_change(client, keyring, &key, tlv.data, tlv.size, collect, &t));
    face_object_drop(&ignored);
    return rv;
}

struct attribute_query {
    const uint8_t *id;
    CK_ATTRIBUTE *attribute;
    CK_RV rv;
};

static bool read_attribute(void *arg, const struct ringkeep_object *object)
{
    struct attribute_query *l = arg;
    if (memcmp(object->object_id, l->id, ID_SIZE) != 0) {
        return true;
    }
    l->rv =
        p11_attr_fill(bytes_of(object->attributes, object->attributes_size), false, l->attribute);
    return false;
}

/* Requests key material from the core, and reads any other attribute from the object's list. */
static CK_RV get(const struct face_object *object, CK_ATTRIBUTE *attribute)
{
    if (p11_material_attribute(attribute->type)) {
        const struct ringkeep_key key = key_of(object);
        size_t size = attribute->pValue == NULL ? 0 : attribute->ulValueLen;
        const CK_RV rv =
            rv_from_err(ringkeep_reveal(client, keyring, &key, attribute->pValue, &size));
        attribute->ulValueLen = rv == CKR_OK ? size : CK_UNAVAILABLE_INFORMATION;
        return rv;
    }
    if (object->blob.size > 0) {
        return p11_attr_fill(buf_bytes(&object->attributes), false, attribute);
    }
    struct attribute_query l = { object->id, attribute, CKR_OBJECT_HANDLE_INVALID };
    const CK_RV rv = rv_from_err(ringkeep_find(client, keyring, read_attribute, &l));
    return rv != CKR_OK ? rv : l.rv;
}

static CK_RV destroy(const struct face_object *object)
{
    return rv_from_err(ringkeep_destroy(client, keyring, object->id));
}

static CK_RV logout(void)
{
    return rv_from_err(ringkeep_logout(client, keyring));
}

static CK_RV login_bytes(CK_USER_TYPE user, struct face_data pin)
{
    const unsigned role = user == CKU_SO     ? RINGKEEP_ROLE_KRSO
                          : user == CKU_USER ? RINGKEEP_ROLE_KRCO
                                             : (unsigned)(user & 0xffu);
    (void)ringkeep_logout(client, keyring);
    if (pin.size == 0 || pin.size > LIMIT_PASSWORD) {
        return rv_from_err((int)raw_login(client, keyring, role, pin));
    }
    return rv_from_err(ringkeep_login(client, keyring, role, pin.data, pin.size));
}

static CK_RV login(CK_USER_TYPE user, const char *pin)
{
    const char *text = pin == NULL ? own_pin : pin;
    return login_bytes(user, (struct face_data){ (CK_BYTE *)(uintptr_t)text, strlen(text) });
}

static CK_RV sign_with_login(CK_MECHANISM *mechanism,
                             const struct face_object *object,
                             const char *pin,
                             struct face_data in,
                             struct face_data *out)
{
    const char *text = pin == NULL ? own_pin : pin;
    uint8_t authorization[ID_SIZE];
    struct ringkeep_key key = key_of(object);
    BUF_SCOPED parameter = { 0 };
    size_t size = out->size;
    raw_parameter(mechanism, &parameter);
    CK_RV rv = rv_from_err(
        ringkeep_context_login(client, keyring, object->id, text, strlen(text), authorization));
    if (rv != CKR_OK) {
        return rv;
    }
    key.authorization = authorization;
    rv = rv_from_err(ringkeep_operate(client, keyring, RINGKEEP_SIGN, &key, mechanism->mechanism,
                                      parameter.data, parameter.size, in.data, in.size, NULL, 0,
                                      out->data, &size));
    out->size = size;
    return rv;
}

/* Ignores the seed, because the protocol cannot carry one. */
static CK_RV get_random(struct face_data seed, struct face_data *out)
{
    (void)seed;
    return rv_from_err(ringkeep_random(client, out->data, out->size));
}

static bool count_one(void *arg, const struct ringkeep_object *object)
{
    (void)object;
    (*(CK_ULONG *)arg)++;
    return true;
}

static CK_RV count(CK_ULONG *out)
{
    *out = 0;
    return rv_from_err(ringkeep_find(client, keyring, count_one, out));
}

static CK_RV use_keyring(const char *label)
{
    struct ringkeep_slot slots[64];
    size_t n = 0;
    const CK_RV rv = rv_from_err(ringkeep_slots(client, slots, 64, &n));
    for (size_t i = 0; rv == CKR_OK && i < n && i < 64; i++) {
        if (strcmp(slots[i].label, label) == 0) {
            (void)ringkeep_logout(client, keyring);
            memcpy(keyring, slots[i].keyring_id, ID_SIZE);
            return CKR_OK;
        }
    }
    return rv != CKR_OK ? rv : CKR_SLOT_ID_INVALID;
}

static CK_RV as_client(const char *conf)
{
    const char *text = "";
    ringkeep_close(client);
    client = NULL;
    return rv_from_err(ringkeep_open(conf, &client, &text));
}

static const struct face face = {
    "frames", generate,    pair,   create,   operate,         wrap,       unwrap, derive,
    copy,     set,         get,    destroy,  sign_with_login, get_random, count,  use_keyring,
    login,    login_bytes, logout, as_client
};

const struct face *face_frames_open(const char *conf, const char *pin_file)
{
    const char *text = "";
    const int e = ringkeep_open(conf, &client, &text);
    const CK_RV rv = e != 0 ? CKR_GENERAL_ERROR : use_keyring("demo");
    if (rv != CKR_OK) {
        (void)fprintf(stderr, "error: no keyring for this client: %s %s (0x%lx)\n",
                      ringkeep_error_text(e), text, rv);
        return NULL;
    }
    face_pins_at(pin_file);
    (void)snprintf(own_pin, sizeof own_pin, "%s", face_pin(pin_file));
    if (login(CKU_USER, NULL) != CKR_OK) {
        (void)fprintf(stderr, "error: the keyring does not take the PIN of %s\n", pin_file);
        return NULL;
    }
    return &face;
}

void face_frames_close(void)
{
    ringkeep_close(client);
}
