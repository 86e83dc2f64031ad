/* SPDX-License-Identifier: Apache-2.0 */
/* Loads, saves, names and erases objects. */
#include "gateway/kmip/object.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/parse.h"
#include "base/shell_word.h"
#include "client/named/key.h"
#include "client/named/revocation.h"
#include "client/search.h"
#include "gateway/kmip/names.h"
#include "gateway/kmip/callers.h"
#include "gateway/kmip/state.h"
#include "proto/key/curve.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"
#include "proto/policy.h"

#define SPACE "kmip"
#define FORMAT 0x540001u /* the tag of a record's only item */
#define LEASE_S 3600u
#define DATA_SCOPED __attribute__((cleanup(ringkeep_data_free))) struct ringkeep_data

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
    if (type > KMIP_OPAQUE) {
        return 0;
    }
    return tags[type];
}

/* -- attributes ---------------------------------------------------------------------------- */

struct bytes kmip_native(const struct kmip_object *o, uint32_t attribute)
{
    return template_value_or_empty(buf_bytes(&o->native), attribute);
}

/* Returns a numeric or boolean PKCS#11 attribute, or 0 if it is absent. */
static uint64_t native_number(const struct kmip_object *o, uint32_t attribute)
{
    const struct bytes value = kmip_native(o, attribute);
    if (value.size == 8) {
        return get_u64(value.data);
    }
    return value.size == 1 && value.data[0] != 0;
}

const uint32_t kmip_protecting_usages[] = { CKA_ENCRYPT,      CKA_WRAP,   CKA_SIGN,
                                            CKA_SIGN_RECOVER, CKA_DERIVE, 0 };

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
    o->guards = restriction_effect(restriction_of(buf_bytes(&o->native)).flags &
                                   (RESTRICTION_GUARDS | RESTRICTION_OWN));
    o->protects = false;
    for (const uint32_t *usage = kmip_protecting_usages; *usage != 0 && !o->protects; usage++) {
        o->protects =
            native_number(o, *usage) != 0 && ringkeep_state_of(found) == RINGKEEP_STATE_ENABLED;
    }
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
    set_default(o, ATTR_LEASE, LEASE_S);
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
        kmip_set_number(&o->list, ATTR_ALWAYS_SENSITIVE, native_number(o, CKA_ALWAYS_SENSITIVE));
        kmip_set_number(&o->list, ATTR_NEVER_EXTRACTABLE, native_number(o, CKA_NEVER_EXTRACTABLE));
    }
}

void kmip_link(struct kmip_object *o, unsigned type, const char *uid)
{
    TTLV_SCOPED fields = { 0 };
    ttlv_put_number(&fields, TAG_LINK_TYPE, type);
    ttlv_put_text(&fields, TAG_LINKED_ID, uid);
    struct kmip_attribute link = kmip_attribute_make(ATTR_LINK, buf_bytes(&fields.buf));
    struct bytes rest = buf_bytes(&o->list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (a.kind == ATTR_LINK && ttlv_number_in(a.value, TAG_LINK_TYPE) == type) {
            link.index = a.index;
            break;
        }
        if (a.kind == ATTR_LINK && a.index >= link.index) {
            link.index = a.index + 1;
        }
    }
    if (fields.error != ERR_OK) {
        o->list.error = fields.error;
    }
    kmip_attribute_remove(&o->list, &link);
    kmip_attribute_put(&o->list, &link);
}

bool kmip_is_guarded(const struct kmip_object *o)
{
    const struct ttlv extractable = kmip_value(&o->list, ATTR_EXTRACTABLE);
    return kmip_number(&o->list, ATTR_SENSITIVE) != 0 ||
           (extractable.tag != 0 && ttlv_number(extractable) == 0);
}

enum err kmip_may_export(struct kmip_call *c, const struct kmip_object *o)
{
    struct ringkeep_policies policies = { 0 };
    const bool pair = kmip_number(&o->list, ATTR_TYPE) == KMIP_PRIVATE &&
                      kmip_value(&o->list, ATTR_GENERATOR).tag != 0;
    bool enabled;
    if (pair) {
        enabled = c->config->export_private_keys;
    } else {
        enabled = c->config->export_keys;
    }
    if (c->config->applications && !c->fetches) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "this application may not fetch keys: run 'ringkeep app add %s --kmip "
                         "--fetch-keys', which applies to the keys that it stores from then on",
                         SHELL_WORD(c->owner + strcspn(c->owner, ":") + 1, "NAME"));
    }
    if (enabled || c->fetches) {
        TRY((enum err)ringkeep_policies(c->client, c->keyring, &policies));
    }
    if (policies.effective[POLICY_READABLE_DERIVED] == 0) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "readable keys and secrets require both [kmip] %s and a keyring "
                         "created with --policy readable_derived=1",
                         pair ? "export_private_keys" : "export_keys");
    }
    return ERR_OK;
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
    unsigned long number = 1;
    if (stem != 0) {
        number = decimal_prefix(label + stem + 1, &end);
    }
    if (*end != '\0' || number == 0 ||
        !kmip_text(bytes_of(label, stem == 0 ? strlen(label) : stem), name)) {
        return ERR_NOTFOUND;
    }
    TRY(named_get_with_version(&(struct record_store){ c->client, c->keyring }, name, number, flags,
                               &key));
    const bool exists = number <= key->latest_version && !key->derived;
    v->versioned = key->revision != 0;
    v->below_encryption = named_select(key, (uint32_t)number, RINGKEEP_ENCRYPT, &v->ids) != 0;
    v->below_decryption = named_select(key, (uint32_t)number, RINGKEEP_DECRYPT, &v->ids) != 0;
    ringkeep_named_free(key);
    REQUIRE(exists, ERR_NOTFOUND);
    return ERR_OK;
}

enum err kmip_by_label(
    struct kmip_call *c, const char *name, bool is_public, unsigned flags, struct kmip_object *o)
{
    struct version v = { 0 };
    TRY(find_version(c, name, flags, &v));
    if (v.below_decryption) {
        return KMIP_FAIL(c, KMIP_DENIED, "'%s' is below the key's minimum decryption version",
                         name);
    }
    if (is_public && !v.ids.has_public) {
        return ERR_NOTFOUND;
    }
    return kmip_load(c, is_public ? v.ids.public_id : v.ids.key_id, flags, o);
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
    /* several keys have the label */
    REQUIRE(e != ERR_USAGE, ERR_NOTFOUND);
    TRY(e);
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
        kmip_set_fields(&o->list, ATTR_NAME, &name);
        set_default(o, ATTR_CREATED, v.ids.created_s);
        if (v.ids.has_public) {
            char uid[KMIP_UID];
            kmip_link(o, is_public ? KMIP_TO_PRIVATE : KMIP_TO_PUBLIC,
                      hex_from(bytes_of(is_public ? v.ids.key_id : v.ids.public_id, ID_SIZE), uid));
        }
    }
    return ERR_OK;
}

/* -- records ------------------------------------------------------------------------------- */

enum err kmip_check_majority(const struct kmip_call *c)
{
    return record_check_majority(&(struct record_store){ c->client, c->keyring }, SPACE);
}

enum err kmip_catch_up(struct kmip_call *c, bool insist)
{
    static _Atomic uint64_t retry_at_ms;
    if (!insist &&
        (clock_mono_ms(clock_system()) < retry_at_ms || kmip_check_majority(c) != ERR_OK)) {
        return ERR_NO_QUORUM;
    }
    const enum err e = client_catch_up(c->client, c->keyring, insist ? 0 : LIMIT_KMIP_MAJORITY_MS);
    if (e == ERR_OK) {
        retry_at_ms = 0;
    } else {
        retry_at_ms = clock_mono_ms(clock_system()) + LIMIT_KMIP_MINORITY_MS;
    }
    return e;
}

static enum err take_record(struct kmip_call *c,
                            const char *uid,
                            struct bytes value,
                            struct kmip_object *o)
{
    struct ttlv all;
    if (!ttlv_check(value) || !ttlv_next(&value, &all) || all.tag != FORMAT ||
        all.type != TTLV_STRUCTURE) {
        return KMIP_FAIL(c, KMIP_GENERAL_FAILURE,
                         "the attributes of %s have an unknown format: upgrade this gateway", uid);
    }
    return buf_append(&o->list.buf, all.value, RINGKEEP_RECORD_MAX);
}

static enum err load_record(struct kmip_call *c,
                            const uint8_t *id,
                            unsigned flags,
                            struct kmip_object *o)
{
    DATA_SCOPED value = { 0 };
    char uid[KMIP_UID];
    struct ringkeep_record record = { SPACE, hex_from(bytes_of(id, ID_SIZE), uid), 0 };
    TRY((enum err)ringkeep_record_get(c->client, c->keyring, &record, flags, &value));
    TRY(take_record(c, uid, bytes_of(value.data, value.size), o));
    o->revision = record.revision;
    return ERR_OK;
}

/* Continues once `o` has its PKCS#11 attributes and its record, if they exist. */
static enum err finish_load(struct kmip_call *c, unsigned flags, struct kmip_object *o)
{
    enum err e;
    TRY(o->list.error);
    if (o->uid[0] == '\0' || (o->revision != 0 && native_number(o, CKA_PRIVATE) == 0)) {
        if (ringkeep_logged_in(c->client, c->keyring)) {
            return ERR_NOTFOUND;
        }
        return ERR_LOGIN_REQUIRED;
    }
    if (flags == KMIP_UNVERSIONED && o->revision != 0) {
        e = ERR_OK;
    } else {
        e = apply_version(c, flags & RINGKEEP_LINEARIZABLE, o);
    }
    if (e != ERR_NOTFOUND || o->revision == 0) {
        TRY(e);
    }
    kmip_describe(o);
    const struct bytes imported = kmip_value(&o->list, ATTR_IMPORTED_ID).value;
    if (imported.size > 0) {
        (void)snprintf(o->uid, sizeof o->uid, "%.*s", (int)imported.size,
                       (const char *)imported.data);
    }
    if (o->revision != 0 && kmip_value(&o->list, ATTR_OWNER).tag == 0) {
        kmip_set(&o->list, ATTR_OWNER, bytes_of_text(""));
    }
    kmip_set(&o->list, ATTR_ID, bytes_of_text(o->uid));
    kmip_update_state(o, c->now_s);
    return o->list.error;
}

/* The object lookup needs no `flags`: it sees a state at least as new as the record read did. */
enum err kmip_load(struct kmip_call *c,
                   const uint8_t id[ID_SIZE],
                   unsigned flags,
                   struct kmip_object *o)
{
    kmip_object_drop(o);
    enum err e = load_record(c, id, flags & RINGKEEP_LINEARIZABLE, o);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    TRY((enum err)ringkeep_find_object(c->client, c->keyring, id, kmip_take, o));
    return finish_load(c, flags, o);
}

enum err kmip_load_listed(struct kmip_call *c,
                          const struct ringkeep_object *listed,
                          uint64_t revision,
                          unsigned flags,
                          struct kmip_object *o)
{
    BUF_SCOPED value = { 0 };
    uint8_t record[ID_SIZE];
    kmip_object_drop(o);
    (void)kmip_take(o, listed);
    kmip_state_id(o->id, record);
    const enum err e = record_read_value(&(struct record_store){ c->client, c->keyring }, record,
                                         bytes_of(NULL, 0), &value);
    if (e == ERR_NOTFOUND) { /* it has changed since the listing */
        return kmip_load(c, listed->object_id, flags, o);
    }
    TRY(e);
    TRY(take_record(c, o->uid, buf_bytes(&value), o));
    o->revision = revision;
    return finish_load(c, flags, o);
}

bool kmip_is_user(const struct kmip_object *o, const char *subject)
{
    const struct kmip_attribute a = kmip_attribute_make(ATTR_OWNER, bytes_of_text(subject));
    return kmip_contains(&o->list, &a);
}

const char *kmip_isolation(const struct kmip_call *c)
{
    if (c->config->isolation_stated == 0) {
        return "clients are isolated unless [kmip] has isolate_clients = no";
    }
    return c->config->applications ? "an application can use only its own objects"
                                   : "[kmip] isolate_clients is set";
}

enum err kmip_check_owner(struct kmip_call *c, const struct kmip_object *o)
{
    const struct bytes owner = kmip_value(&o->list, ATTR_OWNER).value;
    if (!c->config->isolate_clients || bytes_equal(owner, bytes_of_text(c->owner))) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_DENIED, "%s, and the object %s", kmip_isolation(c),
                     o->revision == 0  ? "was not created through KMIP"
                     : owner.size == 0 ? "has no owner: run ringkeep-gateway kmip-assign"
                                       : "belongs to another client");
}

enum err kmip_target(struct kmip_call *c, unsigned flags, struct kmip_object *o)
{
    char text[RINGKEEP_NAME_MAX + 1];
    const struct ttlv given = ttlv_find(c->in, TAG_ID);
    enum err e = ERR_NOTFOUND;
    if (given.tag == 0 && c->placeholder[0] == '\0') {
        return KMIP_FAIL(c, KMIP_NOT_FOUND,
                         "no Unique Identifier, and no earlier batch item yielded exactly one");
    }
    if (kmip_text(given.tag == 0 ? bytes_of_text(c->placeholder) : given.value, text) &&
        strlen(text) < KMIP_UID) {
        memcpy(c->current->uid, text, strlen(text) + 1);
        e = kmip_by_uid(c, text, kmip_seeker(c), flags, o);
        /* This member may be behind another gateway's creation, so confirm the miss. */
        if (flags == 0 && e == ERR_NOTFOUND) {
            TRY(kmip_check_majority(c));
            e = kmip_by_uid(c, text, kmip_seeker(c), RINGKEEP_LINEARIZABLE, o);
        }
    }
    if (e == ERR_OK) {
        kmip_callers_note(c, o);
    }
    if (e == ERR_OK && c->config->isolate_clients && !kmip_is_user(o, c->owner)) {
        TRY(kmip_check_owner(c, o));
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return KMIP_FAIL(c, KMIP_NOT_FOUND, "no object has this Unique Identifier");
}

bool kmip_is_staging(const struct kmip_call *c)
{
    return transaction_is_staging(&(struct record_store){ c->client, c->keyring });
}

unsigned kmip_attempts(const struct kmip_call *c)
{
    return kmip_is_staging(c) ? 1 : LIMIT_KMIP_ATTEMPTS;
}

enum err kmip_transact(struct kmip_call *c, struct transaction t)
{
    enum err e = ERR_CONFLICT;
    t.store = (struct record_store){ c->client, c->keyring };
    for (unsigned i = 0; i < kmip_attempts(c) && e == ERR_CONFLICT; i++) {
        e = transaction_run(&t);
    }
    return e;
}

enum err kmip_save(struct kmip_call *c, struct kmip_object *o)
{
    TTLV_SCOPED value = { 0 };
    char hex[2 * ID_SIZE + 1];
    struct ringkeep_record record = { SPACE, hex_from(bytes_of(o->id, ID_SIZE), hex), o->revision };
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

enum err kmip_update(struct kmip_call *c, struct kmip_object *o, kmip_edit *edit)
{
    uint8_t id[ID_SIZE];
    enum err e = ERR_CONFLICT;
    memcpy(id, o->id, ID_SIZE);
    for (unsigned i = 0; i < kmip_attempts(c) && e == ERR_CONFLICT; i++) {
        if (i != 0) {
            TRY(kmip_load(c, id, RINGKEEP_LINEARIZABLE, o));
        }
        if (o->revision == 0) {
            return KMIP_FAIL(c, KMIP_DENIED,
                             "the key was not created through KMIP: manage it with ringkeep key");
        }
        e = edit(c, o);
        if (e == ERR_OK) {
            e = kmip_save(c, o);
        }
    }
    return e;
}

/* -- revocation and destruction ------------------------------------------------------------ */

bool kmip_mark_revocation(struct kmip_call *c, const struct kmip_object *o)
{
    const struct record_store store = { c->client, c->keyring };
    char hex[2 * ID_SIZE + 1];
    uint8_t id[ID_SIZE];
    kmip_state_id(o->id, id);
    const enum err e =
        named_mark_revocation(&store, id, kmip_revocation_in(buf_bytes(&o->list.buf)));
    if (e != ERR_OK) {
        log_warn("kmip: cannot record the revocation of object %s for restores (%s): take a backup",
                 hex_from(bytes_of(o->id, ID_SIZE), hex), err_text(e));
    }
    return e == ERR_OK;
}

struct erasure {
    struct kmip_call *call;
    const struct kmip_object *object;
    bool keeps_state;
};

/* The object goes first, because records that single writes leave behind are ignored. */
static enum err erase(void *arg)
{
    KMIP_OBJECT_SCOPED now = { 0 };
    const struct erasure *x = arg;
    struct kmip_call *c = x->call;
    const struct kmip_object *o = x->object;
    char hex[2 * ID_SIZE + 1];
    struct ringkeep_record state = { SPACE, hex_from(bytes_of(o->id, ID_SIZE), hex), 0 };
    TRY((enum err)ringkeep_destroy(c->client, c->keyring, o->id));
    /* Nothing keeps a rename from overtaking single writes. */
    const bool reloaded = !kmip_is_staging(c) && load_record(c, o->id, 0, &now) == ERR_OK;
    kmip_release(c, reloaded ? &now : o, bytes_of(NULL, 0));
    if (x->keeps_state) {
        return ERR_OK;
    }
    if (!kmip_is_staging(c)) {
        (void)ringkeep_record_delete(c->client, c->keyring, &state);
        return ERR_OK;
    }
    state.revision = o->revision; /* it may have been activated or revoked since */
    return (enum err)ringkeep_record_delete(c->client, c->keyring, &state);
}

enum err kmip_erase(struct kmip_call *c, const struct kmip_object *o)
{
    return erase(&(struct erasure){ c, o, false });
}

/* A revocation is marked again, since it may have arrived with a copy of the key. */
enum err kmip_destroy_object(struct kmip_call *c, const struct kmip_object *o)
{
    const struct record_store store = { c->client, c->keyring };
    struct erasure x = { .call = c, .object = o };
    x.keeps_state = !kmip_mark_revocation(c, o) ||
                    named_keeps_revocation(&store, kmip_revocation_in(buf_bytes(&o->list.buf)));
    return transaction_run(&(struct transaction){ .store = store, .build = erase, .arg = &x });
}
