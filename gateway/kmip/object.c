/* SPDX-License-Identifier: Apache-2.0 */
/* Loads, saves, names and erases objects. */
#include "gateway/kmip/object.h"

#include <string.h>

#include "base/parse.h"
#include "client/named/key.h"
#include "proto/key/curve.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/policy.h"

#define SPACE "kmip"
#define FORMAT 0x540001u /* the tag of a record's only item */
#define DATA_SCOPED __attribute__((cleanup(ringkeep_data_free))) struct ringkeep_data

enum { LINK_PUBLIC = 0x102, LINK_PRIVATE };

void kmip_object_drop(struct kmip_object *o)
{
    buf_drop(&o->native);
    ttlv_drop(&o->list);
    *o = (struct kmip_object){ 0 };
}

uint32_t kmip_tag_of_type(uint64_t type)
{
    static const uint32_t tags[] = {
        [KMIP_CERTIFICATE] = TAG_CERTIFICATE, [KMIP_SYMMETRIC] = TAG_SYMMETRIC_KEY,
        [KMIP_PUBLIC] = TAG_PUBLIC_KEY,       [KMIP_PRIVATE] = TAG_PRIVATE_KEY,
        [KMIP_SECRET] = TAG_SECRET_DATA,      [KMIP_OPAQUE] = TAG_OPAQUE_OBJECT,
    };
    return type <= KMIP_OPAQUE ? tags[type] : 0;
}

/* -- attributes ---------------------------------------------------------------------------- */

struct bytes kmip_native(const struct kmip_object *o, uint32_t attribute)
{
    struct bytes value;
    return template_get(buf_bytes(&o->native), attribute, &value) == ERR_OK ? value
                                                                            : bytes_of("", 0);
}

/* Returns a numeric or boolean PKCS#11 attribute, or 0 if it is absent. */
static uint64_t native_number(const struct kmip_object *o, uint32_t attribute)
{
    const struct bytes value = kmip_native(o, attribute);
    return value.size == 8 ? get_u64(value.data) : value.size == 1 && value.data[0] != 0;
}

bool kmip_take(void *arg, const struct ringkeep_object *found)
{
    struct kmip_object *o = arg;
    memcpy(o->id, found->object_id, ID_SIZE);
    (void)hex_from(bytes_of(o->id, ID_SIZE), o->uid);
    buf_clear(&o->native);
    if (buf_append(&o->native, bytes_of(found->attributes, found->attributes_size), LIMIT_BLOB) !=
        ERR_OK) {
        o->list.error = ERR_NOMEM;
    }
    o->class = native_number(o, CKA_CLASS);
    return true;
}

static void set_default(struct kmip_object *o, enum kmip_kind kind, uint64_t number)
{
    if (number != 0 && kmip_value(&o->list, kind).tag == 0) {
        kmip_set_number(&o->list, kind, number);
    }
}

void kmip_describe(struct kmip_object *o)
{
    const struct curve_row *curve = curve_of_params(kmip_native(o, CKA_EC_PARAMS));
    const uint64_t type = native_number(o, CKA_KEY_TYPE);
    const bool secret = o->class == CKO_SECRET_KEY;
    if (o->class == CKO_DATA) {
        return;
    }
    set_default(o, ATTR_TYPE,
                secret                       ? KMIP_SYMMETRIC
                : o->class == CKO_PUBLIC_KEY ? KMIP_PUBLIC
                                             : KMIP_PRIVATE);
    set_default(o, ATTR_ALGORITHM,
                type == CKK_AES   ? KMIP_AES
                : type == CKK_RSA ? KMIP_RSA
                : type == CKK_EC  ? KMIP_ECDSA
                                  : 0);
    set_default(o, ATTR_LENGTH,
                curve != NULL
                    ? curve->bits
                    : 8 * (native_number(o, CKA_VALUE_LEN) + kmip_native(o, CKA_MODULUS).size));
    set_default(o, ATTR_USAGE,
                native_number(o, CKA_SIGN) * (secret ? KMIP_MACS : KMIP_SIGNS) |
                    native_number(o, CKA_VERIFY) * (secret ? 0 : KMIP_VERIFIES) |
                    native_number(o, CKA_ENCRYPT) * KMIP_ENCRYPTS |
                    native_number(o, CKA_DECRYPT) * KMIP_DECRYPTS);
    if (o->class != CKO_PUBLIC_KEY) {
        kmip_set_number(&o->list, ATTR_SENSITIVE, native_number(o, CKA_SENSITIVE));
        kmip_set_number(&o->list, ATTR_EXTRACTABLE, native_number(o, CKA_EXTRACTABLE));
    }
}

static void set_structure(struct kmip_object *o,
                          enum kmip_kind kind,
                          const struct ttlv_writer *fields)
{
    o->list.error = fields->error == ERR_OK ? o->list.error : fields->error;
    kmip_set(&o->list, kind, buf_bytes(&fields->buf));
}

void kmip_link(struct kmip_object *o, const uint8_t other_half[ID_SIZE])
{
    TTLV_SCOPED link = { 0 };
    char uid[KMIP_UID];
    ttlv_put_number(&link, TAG_LINK_TYPE, o->class == CKO_PUBLIC_KEY ? LINK_PRIVATE : LINK_PUBLIC);
    ttlv_put_text(&link, TAG_LINKED_ID, hex_from(bytes_of(other_half, ID_SIZE), uid));
    set_structure(o, ATTR_LINK, &link);
}

bool kmip_is_guarded(const struct kmip_object *o)
{
    const struct ttlv extractable = kmip_value(&o->list, ATTR_EXTRACTABLE);
    return kmip_number(&o->list, ATTR_SENSITIVE) != 0 ||
           (extractable.tag != 0 && ttlv_number(extractable) == 0);
}

enum err kmip_may_export(struct kmip_call *c)
{
    struct ringkeep_policies policies = { 0 };
    TRY(c->exports ? (enum err)ringkeep_policies(c->client, c->keyring, &policies) : ERR_OK);
    if (policies.effective[POLICY_READABLE_DERIVED] == 0) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "readable keys and secrets require both [kmip] export_keys and a keyring "
                         "created with --policy readable_derived=1");
    }
    return ERR_OK;
}

static unsigned state_of(const struct kmip_object *o, uint64_t now_s)
{
    if (kmip_value(&o->list, ATTR_COMPROMISE).tag != 0) {
        return KMIP_COMPROMISED;
    }
    if (o->below_encryption || kmip_value(&o->list, ATTR_REVOCATION).tag != 0 ||
        kmip_passed(&o->list, ATTR_DEACTIVATION, now_s)) {
        return KMIP_DEACTIVATED;
    }
    /* The gateway that activated the object may have a clock that is ahead of ours. */
    const uint64_t changed_s = kmip_number(&o->list, ATTR_CHANGED);
    const bool active = o->revision == 0 || kmip_passed(&o->list, ATTR_ACTIVATION,
                                                        changed_s > now_s ? changed_s : now_s);
    return active ? KMIP_ACTIVE : KMIP_PRE_ACTIVE;
}

/* -- named keys ---------------------------------------------------------------------------- */

struct version {
    struct ringkeep_named_version ids; /* not set if below_decryption */
    bool versioned, below_encryption, below_decryption;
};

/* Resolves NAME to version 1 and NAME@N to version N. Clients expect a name to keep its key. */
static enum err find_version(struct kmip_call *c,
                             const char *label,
                             unsigned flags,
                             struct version *v)
{
    char name[RINGKEEP_NAME_MAX + 1] = "", *end = name;
    struct ringkeep_named *key = NULL;
    const size_t stem = named_label_stem(label);
    const unsigned long number = stem == 0 ? 1 : decimal_prefix(label + stem + 1, &end);
    if (*end != '\0' || number == 0 ||
        !kmip_text(bytes_of(label, stem == 0 ? strlen(label) : stem), name)) {
        return ERR_NOTFOUND;
    }
    TRY((enum err)ringkeep_named_get(c->client, c->keyring, name, flags, &key));
    const bool exists = number <= key->latest_version && !key->derived;
    v->versioned = key->revision != 0;
    v->below_encryption =
        ringkeep_named_select(key, (uint32_t)number, RINGKEEP_ENCRYPT, &v->ids) != 0;
    v->below_decryption =
        ringkeep_named_select(key, (uint32_t)number, RINGKEEP_DECRYPT, &v->ids) != 0;
    ringkeep_named_free(key);
    return exists ? ERR_OK : ERR_NOTFOUND;
}

/* Adds what a named key records about this version. Returns ERR_NOTFOUND for other objects. */
static enum err apply_version(struct kmip_call *c, unsigned flags, struct kmip_object *o)
{
    TTLV_SCOPED name = { 0 };
    char label[RINGKEEP_NAME_MAX + 1];
    struct version v = { 0 };
    const struct bytes text = kmip_native(o, CKA_LABEL);
    const bool is_public = o->class == CKO_PUBLIC_KEY;
    if ((!is_public && o->class != CKO_PRIVATE_KEY && o->class != CKO_SECRET_KEY) ||
        !kmip_text(bytes_of(text.data, strnlen((const char *)text.data, text.size)), label)) {
        return ERR_NOTFOUND;
    }
    const enum err e = find_version(c, label, flags, &v);
    TRY(e == ERR_USAGE ? ERR_NOTFOUND : e); /* several keys have the label */
    if (!v.below_decryption &&
        memcmp(o->id, is_public ? v.ids.public_id : v.ids.key_id, ID_SIZE) != 0) {
        return ERR_NOTFOUND;
    }
    o->versioned = v.versioned;
    o->below_decryption = v.below_decryption;
    o->below_encryption = v.below_encryption || v.below_decryption;
    if (o->revision == 0) {
        ttlv_put_text(&name, TAG_NAME_VALUE, label);
        ttlv_put_number(&name, TAG_NAME_TYPE, 1); /* uninterpreted text */
        set_structure(o, ATTR_NAME, &name);
        set_default(o, ATTR_CREATED, v.ids.created_s);
        if (v.ids.has_public) {
            kmip_link(o, is_public ? v.ids.key_id : v.ids.public_id);
        }
    }
    return ERR_OK;
}

/* -- records ------------------------------------------------------------------------------- */

static enum err load_record(struct kmip_call *c,
                            const uint8_t *id,
                            unsigned flags,
                            struct kmip_object *o)
{
    DATA_SCOPED value = { 0 };
    char uid[KMIP_UID];
    struct ringkeep_record record = { SPACE, hex_from(bytes_of(id, ID_SIZE), uid), 0 };
    struct ttlv all;
    TRY((enum err)ringkeep_record_get(c->client, c->keyring, &record, flags, &value));
    struct bytes rest = bytes_of(value.data, value.size);
    if (!ttlv_check(rest) || !ttlv_next(&rest, &all) || all.tag != FORMAT ||
        all.type != TTLV_STRUCTURE) {
        return KMIP_FAIL(c, KMIP_GENERAL_FAILURE,
                         "the attributes of %s have an unknown format: upgrade this gateway", uid);
    }
    o->revision = record.revision;
    return buf_append(&o->list.buf, all.value, RINGKEEP_RECORD_MAX);
}

/* The object lookup needs no `flags`: it sees a state at least as new as the record read did. */
enum err kmip_load(struct kmip_call *c,
                   const uint8_t id[ID_SIZE],
                   unsigned flags,
                   struct kmip_object *o)
{
    kmip_object_drop(o);
    enum err e = load_record(c, id, flags, o);
    TRY(e == ERR_NOTFOUND ? ERR_OK : e);
    TRY((enum err)ringkeep_find_object(c->client, c->keyring, id, kmip_take, o));
    TRY(o->list.error);
    if (o->uid[0] == '\0' || (o->revision != 0 && native_number(o, CKA_PRIVATE) == 0)) {
        return ringkeep_logged_in(c->client, c->keyring) ? ERR_NOTFOUND : ERR_LOGIN_REQUIRED;
    }
    e = apply_version(c, flags, o);
    TRY(e == ERR_NOTFOUND && o->revision != 0 ? ERR_OK : e);
    kmip_describe(o);
    kmip_set(&o->list, ATTR_ID, bytes_of_text(o->uid));
    kmip_set_number(&o->list, ATTR_STATE, state_of(o, c->now_s));
    return o->list.error;
}

enum err kmip_target(struct kmip_call *c, unsigned flags, struct kmip_object *o)
{
    char text[RINGKEEP_NAME_MAX + 1];
    uint8_t id[ID_SIZE];
    const struct ttlv given = ttlv_find(c->in, TAG_ID);
    enum err e = ERR_NOTFOUND;
    if (given.tag == 0 && c->placeholder[0] == '\0') {
        return KMIP_FAIL(c, KMIP_NOT_FOUND,
                         "no Unique Identifier, and no earlier batch item yielded exactly one");
    }
    if (kmip_text(given.tag == 0 ? bytes_of_text(c->placeholder) : given.value, text) &&
        hex_to(text, id, ID_SIZE) == ERR_OK) {
        (void)hex_from(bytes_of(id, ID_SIZE), c->current->uid);
        e = kmip_load(c, id, flags, o);
        /* This member may be behind another gateway's creation, so confirm the miss. */
        if (flags == 0 && e == ERR_NOTFOUND) {
            e = kmip_load(c, id, RINGKEEP_LINEARIZABLE, o);
        }
    }
    return e == ERR_NOTFOUND ? KMIP_FAIL(c, KMIP_NOT_FOUND, "no object has this Unique Identifier")
                             : e;
}

enum err kmip_save(struct kmip_call *c, struct kmip_object *o)
{
    TTLV_SCOPED value = { 0 };
    struct ringkeep_record record = { SPACE, o->uid, o->revision };
    const uint64_t changed_s = kmip_number(&o->list, ATTR_CHANGED);
    kmip_set_number(&o->list, ATTR_CHANGED, changed_s > c->now_s ? changed_s : c->now_s);
    TRY(o->list.error);
    ttlv_put(&value, FORMAT, TTLV_STRUCTURE, buf_bytes(&o->list.buf));
    TRY(value.error);
    TRY((enum err)ringkeep_record_put(c->client, c->keyring, &record, value.buf.data,
                                      value.buf.size));
    o->revision = record.revision;
    return ERR_OK;
}

/* -- names --------------------------------------------------------------------------------- */

static struct ringkeep_record name_record(const char *name, bool is_public)
{
    return (struct ringkeep_record){ is_public ? "kmip-public-name" : "kmip-name", name, 0 };
}

static bool is_public_key(const struct kmip_object *o)
{
    return kmip_number(&o->list, ATTR_TYPE) == KMIP_PUBLIC;
}

static enum err read_owner(struct kmip_call *c,
                           struct ringkeep_record *name,
                           unsigned flags,
                           uint8_t id[ID_SIZE])
{
    DATA_SCOPED value = { 0 };
    TRY((enum err)ringkeep_record_get(c->client, c->keyring, name, flags, &value));
    if (value.size != ID_SIZE) {
        return ERR_BAD_CONTENT;
    }
    memcpy(id, value.data, ID_SIZE);
    return ERR_OK;
}

/* Loads the object that owns a name. Returns ERR_NOTFOUND if it was destroyed, freeing the name. */
static enum err load_owner(struct kmip_call *c,
                           struct ringkeep_record *name,
                           unsigned flags,
                           struct kmip_object *o)
{
    uint8_t id[ID_SIZE];
    TRY(read_owner(c, name, flags, id));
    return kmip_load(c, id, flags, o);
}

enum err kmip_by_name(
    struct kmip_call *c, const char *name, bool is_public, unsigned flags, struct kmip_object *o)
{
    struct ringkeep_record record = name_record(name, is_public);
    struct version v = { 0 };
    const enum err e = load_owner(c, &record, flags, o);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(find_version(c, name, flags, &v));
    if (v.below_decryption) {
        return KMIP_FAIL(c, KMIP_DENIED, "'%s' is below the key's minimum decryption version",
                         name);
    }
    return is_public && !v.ids.has_public
               ? ERR_NOTFOUND
               : kmip_load(c, is_public ? v.ids.public_id : v.ids.key_id, flags, o);
}

enum err kmip_claim(struct kmip_call *c, const char *name, const struct kmip_object *o)
{
    KMIP_OBJECT_SCOPED owner = { 0 };
    struct ringkeep_record record = name_record(name, is_public_key(o));
    if (named_label_stem(name) > 0) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "names that end in @ and a number are reserved for versions");
    }
    enum err e = load_owner(c, &record, RINGKEEP_LINEARIZABLE, &owner);
    if (e == ERR_OK && memcmp(owner.id, o->id, ID_SIZE) == 0) {
        return ERR_OK;
    }
    if (e == ERR_NOTFOUND) {
        struct ringkeep_named *key = NULL;
        e = (enum err)ringkeep_named_get(c->client, c->keyring, name, RINGKEEP_LINEARIZABLE, &key);
        ringkeep_named_free(key);
    }
    if (e == ERR_NOTFOUND) {
        e = (enum err)ringkeep_record_put(c->client, c->keyring, &record, o->id, ID_SIZE);
    } else if (e == ERR_OK || e == ERR_USAGE) {
        e = ERR_CONFLICT;
    }
    return e == ERR_CONFLICT
               ? KMIP_FAIL(c, KMIP_INVALID_FIELD, "another object has the name '%s'", name)
               : e;
}

/* Destroys the object first. Orphaned records are ignored, so failing to delete them is
 * harmless. */
enum err kmip_erase(struct kmip_call *c, const struct kmip_object *o)
{
    char name[RINGKEEP_NAME_MAX + 1] = "";
    uint8_t owner[ID_SIZE];
    struct bytes rest = buf_bytes(&o->list.buf);
    TRY((enum err)ringkeep_destroy(c->client, c->keyring, o->id));
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        struct ringkeep_record record = name_record(name, is_public_key(o));
        if (kmip_unique_name(&a, name) && read_owner(c, &record, 0, owner) == ERR_OK &&
            memcmp(owner, o->id, ID_SIZE) == 0) {
            (void)ringkeep_record_delete(c->client, c->keyring, &record);
        }
    }
    (void)ringkeep_record_delete(c->client, c->keyring,
                                 &(struct ringkeep_record){ SPACE, o->uid, 0 });
    return ERR_OK;
}
