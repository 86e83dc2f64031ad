/* SPDX-License-Identifier: Apache-2.0 */
/* Transit's import of wrapped keys. Its format is that of CKM_RSA_AES_KEY_WRAP, so the gateway
 * passes the ciphertext to a core unchanged. Everything here blocks. */
#include "gateway/transit/transit.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define WRAPPING_BYTES 512u
#define TEMPORARY_BITS 256u

static enum err find_wrapping_key(struct call *c, struct ringkeep_named_version *out)
{
    NAMED_SCOPED *key = NULL;
    BUF_SCOPED attributes = { 0 };
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    struct ringkeep_object o;
    struct bytes list = { 0 };
    bool unwraps = false; /* implies that a core generated the key, and that it cannot decrypt */
    TRY((enum err)ringkeep_named_get(store.client, store.keyring_id, NAMED_WRAPPING_KEY, 0, &key));
    TRY((enum err)ringkeep_named_select(key, 0, RINGKEEP_DECRYPT, out));
    TRY(record_find(&store, out->key_id, 0, &attributes, &o));
    (void)!template_get_bool(buf_bytes(&attributes), CKA_UNWRAP, &unwraps);
    (void)!template_get(buf_bytes(&attributes), CKA_UNWRAP_TEMPLATE, &list);
    if (unwraps && template_u64_or_zero(list, CKA_KEY_TYPE) == CKK_RINGKEEP_ANY &&
        strcmp(key->type, "rsa-4096") == 0) {
        return ERR_OK;
    }
    return call_fail(c, 400,
                     "the key labeled " NAMED_WRAPPING_KEY
                     " was not generated for imports: relabel or destroy it");
}

enum err transit_wrapping_key(struct call *c)
{
    static const struct ringkeep_named_params params = { .type = "rsa-4096" };
    PUBLIC_PARTS_SCOPED parts = { 0 };
    BUF_SCOPED pem = { 0 };
    struct ringkeep_named_version version;
    enum err e = find_wrapping_key(c, &version);
    if (e == ERR_NOTFOUND) {
        e = (enum err)ringkeep_named_create(c->mount->client, c->mount->keyring_id,
                                            NAMED_WRAPPING_KEY, &params, NULL);
        if (e == ERR_OK || e == ERR_EXISTS) {
            e = find_wrapping_key(c, &version);
        }
    }
    TRY(e);
    TRY(transit_public_key(c->mount, &version, &parts));
    TRY(x509_keyfile_public_pem(&parts, &pem));
    return call_data(c, json_pack("{ss%}", "public_key", (const char *)pem.data, pem.size));
}

void unwrapping_drop(struct unwrapping *u)
{
    buf_drop(&u->oaep);
    buf_drop(&u->parameter);
}

enum err transit_unwrapping(struct call *c, const struct hash_row *hash, struct unwrapping *out)
{
    const struct mechanism_oaep oaep = { .hash = hash->number[HASH_BY_DIGEST],
                                         .mgf = hash->number[HASH_BY_MGF] };
    const enum err e = find_wrapping_key(c, &out->by);
    if (e == ERR_NOTFOUND) {
        TRY(call_fail(c, 400, "wrap the key for this mount's wrapping_key"));
    } else {
        TRY(e);
    }
    TRY(mechanism_oaep_append(&out->oaep, &oaep));
    TRY(mechanism_rsa_aes_append(
        &out->parameter, &(struct mechanism_rsa_aes){ TEMPORARY_BITS, buf_bytes(&out->oaep) }));
    out->with = (struct ringkeep_unwrapping){ .by.object_id = out->by.key_id,
                                              .mechanism = CKM_RSA_AES_KEY_WRAP,
                                              .parameter = out->parameter.data,
                                              .parameter_size = out->parameter.size };
    return ERR_OK;
}

struct arrival {
    struct named_import import;
    struct named_material material;
    struct unwrapping wrapping;
};
static void arrival_drop(struct arrival *a)
{
    buf_drop(&a->material.key);
    unwrapping_drop(&a->wrapping);
}
#define ARRIVAL_SCOPED __attribute__((cleanup(arrival_drop))) struct arrival

static const struct hash_row *read_hash(struct fields *f)
{
    static const struct {
        const char *name;
        unsigned hash;
    } hashes[] = { { "sha1", HASH_SHA1 },
                   { "sha224", HASH_SHA224 },
                   { "sha256", HASH_SHA256 },
                   { "sha384", HASH_SHA384 },
                   { "sha512", HASH_SHA512 } };
    char word[FIELD_WORD];
    (void)fields_word(f, FIELD_HASH_FUNCTION, word);
    for (size_t i = 0; i < sizeof(hashes) / sizeof(hashes[0]); i++) {
        if (strcmp(word, hashes[i].name) == 0) {
            return hash_row(hashes[i].hash);
        }
    }
    fields_refuse(f, FIELD_HASH_FUNCTION, "must be SHA1, SHA224, SHA256, SHA384 or SHA512");
    return hash_row(HASH_SHA256);
}

static enum err read_arrival(struct call *c, struct arrival *a)
{
    struct fields *f = &c->fields;
    const struct hash_row *hash = read_hash(f);
    fields_base64(f, FIELD_CIPHERTEXT, &a->material.key);
    if (a->material.key.size == 0 && fields_has(f, FIELD_PUBLIC_KEY)) {
        fields_refuse(f, FIELD_PUBLIC_KEY, "is not supported: every version needs its private key");
    }
    if (a->material.key.size <= WRAPPING_BYTES) {
        fields_refuse(
            f, FIELD_CIPHERTEXT,
            "is missing or too short: expected 512 bytes of RSA-OAEP, then the key under AES-KWP");
    }
    TRY(call_check_fields(c));
    TRY(transit_unwrapping(c, hash, &a->wrapping));
    a->import.wrapping = &a->wrapping.with;
    a->import.versions = &a->material;
    a->import.count = 1;
    return ERR_OK;
}

static enum err explain(struct call *c, enum err e)
{
    c->warns_in_body = false; /* as in OpenBao, a warning does not give the response a body */
    if (e == ERR_WRAPPED_KEY || e == ERR_TEMPLATE) {
        return call_fail(c, 400,
                         "ciphertext does not unwrap to a key of this type: check the type, "
                         "hash_function and wrapping key; a private key must be PKCS#8 DER");
    }
    if (e == ERR_EXISTS) {
        return call_fail(c, 400, "key %s already exists: use import_version, or another name",
                         c->argument[0]);
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return call_fail(c, 400, "key not found: %s", c->argument[0]);
}

enum err transit_import(struct call *c)
{
    ARRIVAL_SCOPED a = { .import.settings.min_decryption_version = 1 };
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    struct fields *f = &c->fields;
    char type[FIELD_WORD];
    a.import.params.type = fields_word(f, FIELD_TYPE, type);
    a.import.params.derived = fields_flag(f, FIELD_DERIVED);
    a.import.params.rotate_period_s = fields_duration(f, FIELD_ROTATE_PERIOD);
    a.import.traits = fields_flag(f, FIELD_ALLOW_ROTATION) ? 0 : KEY_NO_ROTATION;
    if (a.import.traits != 0 && a.import.params.rotate_period_s != 0) {
        fields_refuse(f, FIELD_ROTATE_PERIOD, "requires allow_rotation");
    }
    TRY(read_arrival(c, &a));
    const enum err e = named_import(&store, c->argument[0], &a.import, NULL);
    if (e == ERR_OK && a.import.params.derived) {
        call_warn(c, "the key derives with HKDF, like one that Vault generated; a key that was "
                     "imported into Vault uses the counter KDF, and its data does not decrypt: "
                     "move it with vault-copy or 'ringkeep key import'");
    }
    return explain(c, e);
}

enum err transit_import_version(struct call *c)
{
    ARRIVAL_SCOPED a = { .import.count = 0 };
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    a.import.binds_context = transit_asks_to_bind(c);
    TRY(read_arrival(c, &a));
    return explain(c, named_import_version(&store, c->argument[0], &a.import));
}
