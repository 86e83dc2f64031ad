/* SPDX-License-Identifier: Apache-2.0 */
/* The types of named keys, and the generation and import of their versions. */
#include <stdio.h>
#include <string.h>

#include "client/base/text.h"
#include "client/entry/entry.h"
#include "client/named/import.h"
#include "proto/key/change_times.h"
#include "proto/key/curve.h"
#include "proto/key/key_type.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"
#include "proto/stored/key_limits.h"

#define HMAC_SIZE 32u
#define HMAC_SIZE_MAX 512u
#define SEED_SIZE 32u
#define ED25519_BASE_SIZE 64u /* Vault derives from the seed and the public key */

/* Returns the key type, treating hash-specific HMAC key types as CKK_GENERIC_SECRET. */
static uint64_t family_of(struct bytes list)
{
    const uint64_t type = template_u64_or_zero(list, CKA_KEY_TYPE);
    if (hash_find(HASH_BY_KEY, type) == HASH_NONE) {
        return type;
    }
    return CKK_GENERIC_SECRET;
}

enum err named_set_type(struct named_key *k, const struct ringkeep_named_params *p)
{
    const struct key_type_row *t =
        key_type_named(p->type != NULL ? p->type : KEY_TYPE_DEFAULT_NAMED);
    if (t == NULL) {
        client_text_set("unknown key type; use aes256-gcm96, chacha20-poly1305, hmac, ed25519, "
                        "ecdsa-p256, rsa-3072, mldsa-65 or another size of these");
        return ERR_USAGE;
    }
    const bool pair = key_type_is_pair(t), encrypts = key_type_encrypts(t);
    const bool sized = t->key_type == CKK_GENERIC_SECRET && p->key_size != 0;
    if (sized && (p->key_size < HMAC_SIZE || p->key_size > HMAC_SIZE_MAX)) {
        client_text_set("an hmac key must have %u to %u bytes", HMAC_SIZE, HMAC_SIZE_MAX);
        return ERR_USAGE;
    }
    const bool derives_pairs = p->derived && t->key_type == CKK_EC_EDWARDS;
    if (named_has(&k->shown, KEY_CONVERGENT) && (!p->derived || pair || t->size % 16 != 0)) {
        client_text_set(
            "convergent_encryption requires a derived AES-128, AES-256 or ChaCha20 key");
        return ERR_USAGE;
    }
    if (p->derived && !derives_pairs && (pair || !encrypts)) {
        client_text_set("only AES, ChaCha20 and Ed25519 keys can be derived");
        return ERR_USAGE;
    }
    (void)snprintf(k->shown.type, sizeof k->shown.type, "%s", t->name);
    k->shown.key_type = t->key_type;
    k->shown.derived = p->derived;
    k->shown.encrypts = encrypts;
    k->shown.signs = k->pair = pair;
    if (pair) {
        k->key_size = 0;
    } else if (sized) {
        k->key_size = p->key_size;
    } else {
        k->key_size = t->size;
    }
    if (derives_pairs) {
        k->traits |= KEY_DERIVES_PAIRS;
        k->pair = false;
        k->key_size = ED25519_BASE_SIZE;
    }
    if (t->key_type == CKK_RSA && strcmp(k->shown.name, NAMED_WRAPPING_KEY) == 0) {
        k->shown.encrypts = k->shown.signs = false;
    }
    return ERR_OK;
}

void named_describe(struct named_key *k, struct bytes attributes)
{
    struct bytes params = { 0 };
    const struct curve_row *curve = NULL;
    if (template_get(attributes, CKA_EC_PARAMS, &params) == ERR_OK) {
        curve = curve_of_params(params);
    }
    const uint64_t family = family_of(attributes);
    const struct mechanism_row *generator = mechanism_generator(family);
    uint64_t size;
    if (curve != NULL) {
        size = curve->number;
    } else if (generator != NULL) {
        size = template_u64_or_zero(attributes, generator->needed);
    } else {
        size = 0;
    }
    const bool generic = family == CKK_GENERIC_SECRET,
               signs = template_bool_or(attributes, CKA_SIGN, false);
    const struct key_type_row *t = key_type_find(family, size);
    const char *name = t != NULL && (signs || !generic) ? t->name : "other";
    (void)snprintf(k->shown.type, sizeof k->shown.type, "%s", name);
    k->pair = template_u64_or_zero(attributes, CKA_CLASS) == CKO_PRIVATE_KEY;
    k->key_size = (uint32_t)template_u64_or_zero(attributes, CKA_VALUE_LEN);
    k->lacks_hmac = !(generic && signs);
    k->shown.key_type = family;
    k->shown.imported = !template_bool_or(attributes, CKA_LOCAL, false);
    k->shown.exportable = template_bool_or(attributes, CKA_EXTRACTABLE, false);
    k->shown.encrypts = template_bool_or(attributes, CKA_DECRYPT, false) ||
                        template_bool_or(attributes, CKA_ENCRYPT, false);
    k->shown.signs = k->pair && signs;
}

/* -- templates ------------------------------------------------------------------------------- */

static enum err secret_template(uint64_t key_type, unsigned size, struct buf *out)
{
    TRY(template_put_u64(out, CKA_KEY_TYPE, key_type));
    return template_put_u64(out, CKA_VALUE_LEN, size);
}

/* Builds a base key's template. Derived keys are sensitive despite policy 48 (readable_derived). */
static enum err base_template(const struct named_key *k, struct buf *out)
{
    BUF_SCOPED derived = { 0 };
    TRY(template_put_bool(&derived, CKA_SENSITIVE, true));
    TRY(template_put_bool(&derived, CKA_EXTRACTABLE, false));
    TRY(template_put(out, CKA_DERIVE_TEMPLATE, buf_bytes(&derived)));
    TRY(template_put_bool(out, CKA_DERIVE, true));
    return secret_template(CKK_GENERIC_SECRET, k->key_size, out);
}

static enum err unwrapping_template(struct buf *out)
{
    BUF_SCOPED unwrapped = { 0 };
    TRY(template_put_u64(&unwrapped, CKA_KEY_TYPE, CKK_RINGKEEP_ANY));
    TRY(template_put(out, CKA_UNWRAP_TEMPLATE, buf_bytes(&unwrapped)));
    return template_put_bool(out, CKA_UNWRAP, true);
}

static enum err first_template(const struct named_key *k, struct buf *out)
{
    uint8_t params[CURVE_PARAMS_MAX];
    const struct key_type_row *t = key_type_named(k->shown.type);
    if (t == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (!k->pair) {
        if (k->shown.derived) {
            return base_template(k, out);
        }
        return secret_template(t->key_type, k->key_size, out);
    }
    TRY(template_put_u64(out, CKA_KEY_TYPE, t->key_type));
    if (k->shown.signs) {
        TRY(template_put_bool(out, CKA_SIGN, true));
    } else {
        TRY(unwrapping_template(out));
    }
    TRY(template_put_bool(out, CKA_DECRYPT, k->shown.encrypts));
    if (t->key_type == CKK_RSA || t->key_type == CKK_ML_DSA) {
        return template_put_u64(out, t->key_type == CKK_RSA ? CKA_MODULUS_BITS : CKA_PARAMETER_SET,
                                t->size);
    }
    return template_put(out, CKA_EC_PARAMS,
                        bytes_of(params, curve_params(curve_find(t->size), params)));
}

/* A new version keeps every attribute of its predecessor that is not listed here. An unknown
 * restriction is thus inherited, or makes the rotation fail, but is never dropped. */
static enum err inherit(const struct record_store *s, const uint8_t *id, struct buf *out)
{
    static const uint32_t individual[] = {
        CKA_UNIQUE_ID,         CKA_VALUE,
        CKA_CHECK_VALUE,       CKA_MODULUS,
        CKA_PUBLIC_EXPONENT,   CKA_EC_POINT,
        PQC_PUBLIC_ATTRIBUTE,  CKA_LOCAL,
        CKA_NEVER_EXTRACTABLE, CKA_ALWAYS_SENSITIVE,
        CKA_KEY_GEN_MECHANISM, CKA_TRUSTED,
        CKA_START_DATE,        CKA_END_DATE,
        CKA_RINGKEEP_ASSIGNED, CHANGE_TIMES_ATTRIBUTE,
        RESTRICTION_ATTRIBUTE, RESTRICTION_MORE_ATTRIBUTE,
        CKA_RINGKEEP_GUARD, /* the core applies these three to the new version itself */
    };
    struct ringkeep_object o;
    TRY(record_find(s, id, 0, out, &o));
    if (template_bool_or(buf_bytes(out), CKA_RINGKEEP_ASSIGNED, false)) {
        client_text_set("a new version would lack the key's authorization data: remove it with "
                        "ringkeep key assign, rotate, and assign both versions");
        return ERR_PROHIBITED;
    }
    for (size_t i = 0; i < sizeof individual / sizeof individual[0]; i++) {
        TRY(template_remove(out, individual[i]));
    }
    return ERR_OK;
}

/* Gives the public key the size and the matching usages of the private key. */
static enum err public_template_of(struct bytes own, struct buf *out)
{
    static const uint32_t pairs[][2] = {
        { CKA_MODULUS_BITS, CKA_MODULUS_BITS },
        { CKA_EC_PARAMS, CKA_EC_PARAMS },
        { CKA_PARAMETER_SET, CKA_PARAMETER_SET },
        { CKA_SIGN, CKA_VERIFY },
        { CKA_DECRYPT, CKA_ENCRYPT },
        { CKA_UNWRAP, CKA_WRAP },
    };
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        struct bytes value;
        const bool present = template_get(own, pairs[i][0], &value) == ERR_OK;
        if (present) {
            TRY(template_put(out, pairs[i][1], value));
        }
    }
    return ERR_OK;
}

static enum err next_templates(const struct record_store *s,
                               const struct named_key *k,
                               uint32_t version,
                               struct buf *own,
                               struct buf *public_part)
{
    const struct ringkeep_named_version before = named_version(k, version - 1);
    struct ringkeep_record record = named_record(k);
    enum err e = inherit(s, before.key_id, own);
    if (e == ERR_NOTFOUND) {
        TRY((enum err)ringkeep_record_get(s->client, s->keyring_id, &record, 0, NULL));
        client_text_set("version %u of the key was destroyed: restore it from a backup",
                        before.version);
        if (record.revision == k->shown.revision) {
            return ERR_KEY_VERSION;
        }
        return ERR_CONFLICT;
    }
    TRY(e);
    if (before.has_public) {
        e = inherit(s, before.public_id, public_part);
    } else {
        e = ERR_OK;
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* -- generating ------------------------------------------------------------------------------ */

/* The objects of a new key cannot inherit its rules, because its record is not stored yet. */
static enum err put_identity(struct buf *list,
                             const struct named_key *k,
                             uint32_t version,
                             const char *label,
                             const uint8_t *id)
{
    const struct key_state state = named_state(k);
    TRY(restriction_put(list,
                        key_limits_apply((struct restriction){ 0 }, &state, k->rules, version)));
    TRY(template_put(list, CKA_LABEL, bytes_of_text(label)));
    return template_put(list, CKA_ID, bytes_of(id, ID_SIZE));
}

/* Whether `found` has the wanted label and module, which determine the guards on a key. */
static bool has_guards_of(struct bytes found, struct bytes wanted)
{
    static const uint32_t compared[] = { CKA_LABEL, CKA_RINGKEEP_MODULE };
    for (size_t i = 0; i < sizeof compared / sizeof compared[0]; i++) {
        struct bytes a, b;
        if (template_get(wanted, compared[i], &a) == ERR_OK &&
            (template_get(found, compared[i], &b) != ERR_OK || !bytes_equal(a, b))) {
            return false;
        }
    }
    return true;
}

static enum err refuse_occupied(const uint8_t *id)
{
    char hex[2 * ID_SIZE + 1];
    client_text_set("object %s occupies the new version's id: remove it with ringkeep key destroy",
                    hex_from(bytes_of(id, ID_SIZE), hex));
    return ERR_WRONG_STATE;
}

/* Generates a key with this id, or accepts one from a concurrent or interrupted rotation. */
static enum err generate(const struct record_store *s,
                         const struct named_key *k,
                         struct bytes own,
                         struct bytes public_part,
                         const uint8_t *id,
                         const uint8_t *public_id)
{
    BUF_SCOPED found = { 0 };
    struct ringkeep_object o;
    const struct ringkeep_record guard = named_record(k);
    const struct mechanism_row *row = mechanism_generator(family_of(own));
    if (row == NULL) {
        return ERR_KEY_TYPE;
    }
    const struct ringkeep_keygen_params params = { row->number,      own.data,         own.size,
                                                   public_part.data, public_part.size, true };
    for (unsigned evicted = 0; evicted <= 2; evicted++) { /* a pair has two ids */
        enum err e = record_generate(s, &guard, &params, id, public_id);
        if (e != ERR_EXISTS) {
            return e;
        }
        e = record_find(s, id, RINGKEEP_LINEARIZABLE, &found, &o);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
        if (e == ERR_OK && o.is_private && template_bool_or(buf_bytes(&found), CKA_LOCAL, false) &&
            family_of(buf_bytes(&found)) == family_of(own) &&
            has_guards_of(buf_bytes(&found), own)) {
            return ERR_OK;
        }
        const uint8_t *occupied = e == ERR_OK ? id : public_id;
        REQUIRE(record_evict(s, occupied) == ERR_OK, refuse_occupied(occupied));
    }
    return ERR_CONFLICT;
}

static enum err templates(const struct record_store *s,
                          const struct named_key *k,
                          uint32_t version,
                          struct buf *own,
                          struct buf *public_part)
{
    char label[KEY_LABEL_SIZE];
    const struct ringkeep_named_version v = named_version(k, version);
    key_part_label(k->shown.name, version, KEY_PART_KEY, label);
    if (version == 1 || named_has(&k->shown, KEY_IMPORTING)) {
        TRY(first_template(k, own));
    } else {
        TRY(next_templates(s, k, version, own, public_part));
    }
    TRY(put_identity(own, k, version, label, v.key_id));
    if (!k->pair) {
        return ERR_OK;
    }
    if (public_part->size == 0) {
        TRY(public_template_of(buf_bytes(own), public_part));
    }
    return put_identity(public_part, k, version, label, v.key_id);
}

enum err named_generate_key(const struct record_store *s,
                            const struct named_key *k,
                            uint32_t version)
{
    BUF_SCOPED own = { 0 };
    BUF_SCOPED public_part = { 0 };
    const struct ringkeep_named_version v = named_version(k, version);
    TRY(templates(s, k, version, &own, &public_part));
    if (version == 1 && k->shown.key_type == CKK_EC) { /* it gets the default usages */
        const struct entry_store store = { .client = s->client, .keyring_id = s->keyring_id };
        TRY(template_remove(&own, CKA_SIGN));
        TRY(entry_fit_usages(&store, &own));
    }
    return generate(s, k, buf_bytes(&own), buf_bytes(&public_part), v.key_id,
                    k->pair ? v.public_id : v.key_id);
}

enum err named_generate_hmac(const struct record_store *s,
                             const struct named_key *k,
                             uint32_t version)
{
    BUF_SCOPED list = { 0 };
    char label[RINGKEEP_NAME_MAX + 32];
    const struct ringkeep_named_version v = named_version(k, version);
    if (memcmp(v.hmac_id, v.key_id, ID_SIZE) == 0) {
        return ERR_OK;
    }
    (void)snprintf(label, sizeof label, "%s@%u/hmac", k->shown.name, version);
    TRY(secret_template(CKK_GENERIC_SECRET, HMAC_SIZE, &list));
    TRY(put_identity(&list, k, version, label, v.hmac_id));
    return generate(s, k, buf_bytes(&list), bytes_of(NULL, 0), v.hmac_id, v.hmac_id);
}

/* -- importing ------------------------------------------------------------------------------- */

static enum err import_templates(const struct record_store *s,
                                 const struct named_key *k,
                                 uint32_t version,
                                 struct buf *own,
                                 struct buf *public_part)
{
    TRY(templates(s, k, version, own, public_part));
    const uint64_t class = k->pair ? CKO_PRIVATE_KEY : CKO_SECRET_KEY;
    TRY(template_put_u64(own, CKA_CLASS, class));
    TRY(template_put_bool(own, CKA_SENSITIVE, true));
    TRY(template_put_bool(own, CKA_EXTRACTABLE, false));
    if (strcmp(k->shown.type, "hmac") != 0) {
        return ERR_OK;
    }
    return template_remove(own, CKA_VALUE_LEN);
}

/* Completes the template from the stored private key's attributes, and stores the public key. */
static enum err store_public(const struct record_store *s,
                             const struct named_key *k,
                             const struct ringkeep_named_version *v,
                             struct bytes private_key,
                             struct buf *list)
{
    static const uint32_t shared[] = { CKA_KEY_TYPE, CKA_MODULUS, CKA_PUBLIC_EXPONENT,
                                       CKA_EC_POINT };
    const struct ringkeep_record guard = named_record(k);
    for (size_t i = 0; i < sizeof shared / sizeof shared[0]; i++) {
        struct bytes value;
        if (template_get(private_key, shared[i], &value) == ERR_OK) {
            TRY(template_put(list, shared[i], value));
        }
    }
    TRY(template_put_u64(list, CKA_CLASS, CKO_PUBLIC_KEY));
    const enum err e =
        record_create(s, &guard, &(struct record_object){ .list = buf_bytes(list) }, v->public_id);
    if (e != ERR_EXISTS) {
        return e;
    }
    return named_check_public(s, v);
}

enum err named_store_key(const struct record_store *s,
                         struct named_key *k,
                         uint32_t version,
                         struct record_object object)
{
    BUF_SCOPED own = { 0 };
    BUF_SCOPED public_part = { 0 };
    struct ringkeep_object o;
    const struct ringkeep_record guard = named_record(k);
    const struct ringkeep_named_version v = named_version(k, version);
    const struct bytes material = object.material;
    if (object.wrapping != NULL &&
        (pqc_is_type(k->shown.key_type) || named_has(&k->shown, KEY_DERIVES_PAIRS))) {
        client_text_set("ML-DSA and derived Ed25519 keys cannot be imported wrapped: use 'ringkeep "
                        "key import'");
        return ERR_USAGE;
    }
    TRY(import_templates(s, k, version, &own, &public_part));
    if (k->shown.key_type == CKK_ML_DSA && material.size > SEED_SIZE) {
        TRY(template_put(&public_part, CKA_VALUE,
                         bytes_of(material.data + SEED_SIZE, material.size - SEED_SIZE)));
    }
    object.list = buf_bytes(&own);
    TRY(record_create(s, &guard, &object, v.key_id));
    const enum err e = record_find(s, v.key_id, 0, &own, &o);
    /* another caller is removing the key */
    REQUIRE(e != ERR_NOTFOUND, ERR_CONFLICT);
    TRY(e);
    if (named_has(&k->shown, KEY_IMPORTING)) {
        k->key_size = (uint32_t)template_u64_or_zero(buf_bytes(&own), CKA_VALUE_LEN);
    }
    if (!k->pair) {
        return ERR_OK;
    }
    return store_public(s, k, &v, buf_bytes(&own), &public_part);
}

/* Whether a stored key has the template's type, size, usages and restrictions. */
static bool has_all_of(struct bytes found, struct bytes wanted)
{
    struct template_entry entry = { 0 };
    for (size_t at = 0; template_next(wanted, &at, &entry) == ERR_OK;) {
        struct bytes value;
        if (template_get(found, entry.type, &value) != ERR_OK || !bytes_equal(value, entry.value)) {
            return false;
        }
    }
    return true;
}

enum err named_accept_key(const struct record_store *s, const struct named_key *k, uint32_t version)
{
    BUF_SCOPED own = { 0 };
    BUF_SCOPED public_part = { 0 };
    BUF_SCOPED found = { 0 };
    struct ringkeep_object o;
    const struct ringkeep_named_version v = named_version(k, version);
    TRY(import_templates(s, k, version, &own, &public_part));
    const enum err e = record_find(s, v.key_id, RINGKEEP_LINEARIZABLE, &found, &o);
    if (e == ERR_NOTFOUND) {
        TRY(refuse_occupied(v.public_id));
    } else {
        TRY(e);
    }
    if (!o.is_private || !has_all_of(buf_bytes(&found), buf_bytes(&own))) {
        return refuse_occupied(v.key_id);
    }
    if (!k->pair) {
        return ERR_OK;
    }
    return store_public(s, k, &v, buf_bytes(&found), &public_part);
}

enum err named_store_hmac(const struct record_store *s,
                          const struct named_key *k,
                          uint32_t version,
                          struct bytes secret)
{
    BUF_SCOPED list = { 0 };
    char label[KEY_LABEL_SIZE];
    const struct ringkeep_record guard = named_record(k);
    const struct ringkeep_named_version v = named_version(k, version);
    if (secret.size == 0 || id_equal(v.hmac_id, v.key_id)) {
        return named_generate_hmac(s, k, version);
    }
    key_part_label(k->shown.name, version, KEY_PART_HMAC, label);
    TRY(template_put_u64(&list, CKA_CLASS, CKO_SECRET_KEY));
    TRY(secret_template(CKK_GENERIC_SECRET, (unsigned)secret.size, &list));
    TRY(put_identity(&list, k, version, label, v.hmac_id));
    return record_create(s, &guard, &(struct record_object){ buf_bytes(&list), secret, NULL },
                         v.hmac_id);
}
