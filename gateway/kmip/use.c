/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a key's state, dates, mask and limits, and runs one operation in a core. */
#include "gateway/kmip/use.h"

#include "client/use_notes.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"

#define GROWTH 1024u /* the most that a result exceeds its input, with RSA-8192 */
#define PROTECTS (KMIP_SIGNS | KMIP_ENCRYPTS | KMIP_MAKES_MAC)
#define UNIT_BYTE 1u

static const struct usage {
    unsigned bit;
    const char *name;
    enum ringkeep_operation operation;
    uint32_t attribute;
} usages[] = {
    { KMIP_SIGNS, "signing", RINGKEEP_SIGN, CKA_SIGN },
    { KMIP_VERIFIES, "verification", RINGKEEP_VERIFY, CKA_VERIFY },
    { KMIP_ENCRYPTS, "encryption", RINGKEEP_ENCRYPT, CKA_ENCRYPT },
    { KMIP_DECRYPTS, "decryption", RINGKEEP_DECRYPT, CKA_DECRYPT },
    { KMIP_MAKES_MAC, "MAC generation", RINGKEEP_SIGN, CKA_SIGN },
    { KMIP_VERIFIES_MAC, "MAC verification", RINGKEEP_VERIFY, CKA_VERIFY },
};

static const struct usage *usage_of(unsigned bit)
{
    size_t i = sizeof usages / sizeof usages[0] - 1;
    while (i > 0 && usages[i].bit != bit) {
        i--;
    }
    return &usages[i];
}

unsigned kmip_hash_of(uint64_t algorithm)
{
    static const uint8_t hashes[] = {
        [KMIP_SHA1] = HASH_SHA1,         HASH_SHA224,   HASH_SHA256,   HASH_SHA384,  HASH_SHA512,
        [KMIP_SHA3_224] = HASH_SHA3_224, HASH_SHA3_256, HASH_SHA3_384, HASH_SHA3_512
    };
    if (algorithm >= sizeof hashes) {
        return HASH_NONE;
    }
    return hashes[algorithm];
}

void kmip_use_drop(struct kmip_use *u)
{
    kmip_object_drop(&u->key);
    key_der_drop(&u->parsed);
    ringkeep_data_free(&u->parameter);
    buf_drop(&u->input);
    buf_drop(&u->output);
}

static bool suits(const struct kmip_object *o, unsigned usage)
{
    switch (kmip_number(&o->list, ATTR_TYPE)) {
        case KMIP_SYMMETRIC:
            return o->class != CKO_DATA && (usage & (KMIP_SIGNS | KMIP_VERIFIES)) == 0;
        case KMIP_PRIVATE: return (usage & (KMIP_SIGNS | KMIP_DECRYPTS)) != 0;
        case KMIP_CERTIFICATE:
        case KMIP_PUBLIC: return (usage & (KMIP_VERIFIES | KMIP_ENCRYPTS)) != 0;
        default: return false;
    }
}

static bool mask_allows(const struct kmip_object *o, unsigned usage)
{
    const struct ttlv mask = kmip_value(&o->list, ATTR_USAGE);
    return (mask.tag == 0 && o->class == CKO_DATA) || (ttlv_number(mask) & usage) != 0;
}

enum err kmip_may_use(struct kmip_call *c, const struct kmip_object *o, unsigned usage)
{
    const uint64_t state = kmip_number(&o->list, ATTR_STATE);
    const bool protects = (usage & PROTECTS) != 0;
    const char *use = usage_of(usage)->name;
    if (!suits(o, usage)) {
        return KMIP_FAIL(c, o->class == CKO_DATA ? KMIP_ILLEGAL_OPERATION : KMIP_DENIED,
                         "the object's type or algorithm does not allow %s", use);
    }
    if (protects ? o->below_encryption : o->below_decryption) {
        return KMIP_FAIL(c, KMIP_DENIED, "this version is below the key's minimum %s version",
                         protects ? "encryption" : "decryption");
    }
    /* An HMAC with a readable AES key uses a session key, whose origin the core cannot see. */
    const uint32_t forbidding = protects ? RESTRICTION_USE : RESTRICTION_DISABLED;
    if (state != KMIP_COMPROMISED && (o->guards & forbidding) != 0) {
        return KMIP_FAIL(c, KMIP_DENIED, "the key is disabled for %s: see 'ringkeep key show'",
                         use);
    }
    if (state == KMIP_PRE_ACTIVE) {
        return KMIP_FAIL(c, KMIP_DENIED, "the key is Pre-Active: activate it first");
    }
    if (protects ? state != KMIP_ACTIVE || kmip_passed(&o->list, ATTR_PROTECT_STOP, c->now_s)
                 : (int64_t)kmip_number(&o->list, ATTR_PROCESS_START) > (int64_t)c->now_s) {
        return KMIP_FAIL(c, KMIP_DENIED, "the key's state or dates do not allow %s", use);
    }
    if (!mask_allows(o, usage)) {
        return KMIP_FAIL(c, KMIP_DENIED, "the key's usage mask does not allow %s", use);
    }
    return ERR_OK;
}

enum err kmip_use_begin(struct kmip_call *c, unsigned usage, struct kmip_use *u)
{
    static const uint32_t fields[] = { TAG_MODE,
                                       TAG_PADDING,
                                       TAG_HASH,
                                       TAG_KEY_ROLE,
                                       TAG_ALGORITHM,
                                       TAG_RANDOM_IV,
                                       TAG_IV_LENGTH,
                                       TAG_TAG_LENGTH,
                                       TAG_MASK_GENERATOR,
                                       TAG_MASK_HASH,
                                       TAG_P_SOURCE,
                                       TAG_SALT_LENGTH,
                                       TAG_SIGNATURE_ALGORITHM,
                                       0 };
    TRY(kmip_target(c, 0, &u->key));
    if (kmip_number(&u->key.list, ATTR_STATE) == KMIP_PRE_ACTIVE) { /* the read may be stale */
        TRY(kmip_target(c, RINGKEEP_LINEARIZABLE, &u->key));
    }
    const enum err e = kmip_may_use(c, &u->key, usage);
    if (e != ERR_OK && suits(&u->key, usage) && mask_allows(&u->key, usage)) { /* so its state */
        use_notes_send(c->client, c->keyring, u->key.id, USE_NOTE_REFUSED);
    }
    TRY(e);
    u->usage = usage;
    u->algorithm = kmip_number(&u->key.list, ATTR_ALGORITHM);
    if (u->algorithm == KMIP_EC) {
        u->algorithm = KMIP_ECDSA;
    }
    if (u->key.class == CKO_DATA) {
        TRY(kmip_read_key(c, &u->key, &u->parsed));
        u->algorithm = u->parsed.parts.pub.modulus.size > 0 ? KMIP_RSA : KMIP_ECDSA;
    }
    u->how = ttlv_find(c->in, TAG_PARAMETERS);
    if (u->how.value.size <= 0) {
        u->how = kmip_value(&u->key.list, ATTR_PARAMETERS);
    }
    ttlv_put_text(&c->out, TAG_ID, u->key.uid);
    return kmip_only(c, u->how, fields);
}

/* Makes a session key from a stored value, or from a readable AES key that is to act as an HMAC
 * key. Leaves `blob` empty if the core can use the object itself. */
static enum err load_session_key(struct kmip_call *c, const struct kmip_use *u, struct buf *blob)
{
    BUF_SCOPED list = { 0 };
    TTLV_SCOPED fields = { 0 };
    struct bytes material = secret_bytes(&u->parsed.parts.material);
    if (u->key.class == CKO_DATA) {
        TRY(kmip_key_template(&u->parsed, &list));
    } else if (u->algorithm == KMIP_AES && (u->usage & KMIP_MACS) != 0) {
        const enum err e = kmip_check_readable(c, &u->key);
        if (e == ERR_REFUSED) {
            TRY(KMIP_FAIL(
                c, KMIP_DENIED,
                "an AES key that Get does not return cannot make an HMAC: use an HMAC key"));
        } else {
            TRY(e);
        }
        TRY(kmip_fields(c, &u->key, 0, &fields));
        material = kmip_material(buf_bytes(&fields.buf)).value;
        TRY(template_put_u64(&list, CKA_CLASS, CKO_SECRET_KEY));
        TRY(template_put_u64(&list, CKA_KEY_TYPE, CKK_GENERIC_SECRET));
    } else {
        return ERR_OK;
    }
    TRY(template_put_bool(&list, usage_of(u->usage)->attribute, true));
    return kmip_session_key(c, buf_bytes(&list), material, blob);
}

static enum err charge(struct kmip_call *c, struct kmip_object *o)
{
    const struct ttlv limits = kmip_value(&o->list, ATTR_LIMITS);
    const uint64_t left = ttlv_number_in(limits, TAG_LIMIT_COUNT);
    uint64_t cost = 1;
    if (ttlv_number_in(limits, TAG_LIMIT_UNIT) == UNIT_BYTE) {
        cost =
            ttlv_find(c->in, TAG_DATA).value.size + ttlv_find(c->in, TAG_DIGESTED_DATA).value.size;
    }
    if ((int64_t)cost > (int64_t)left) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "the request exceeds what is left of the key's Usage Limits");
    }
    kmip_set_allowance(&o->list, left - cost);
    return ERR_OK;
}

enum err kmip_use_run(struct kmip_call *c,
                      struct kmip_use *u,
                      uint64_t mechanism,
                      struct bytes signature)
{
    BUF_SCOPED blob = { 0 };
    uint8_t *out = NULL;
    size_t size = u->input.size + GROWTH;
    TRY(buf_reserve(&u->output, size, size, &out));
    TRY(load_session_key(c, u, &blob));
    const struct ringkeep_use use = { .operation = usage_of(u->usage)->operation,
                                      .key = { .object_id = blob.size > 0 ? NULL : u->key.id,
                                               .blob = blob.data,
                                               .blob_size = blob.size },
                                      .mechanism = mechanism,
                                      .parameter = u->parameter.data,
                                      .parameter_size = u->parameter.size,
                                      .data = u->input.data,
                                      .data_size = u->input.size,
                                      .signature = signature.data,
                                      .signature_size = signature.size };
    TRY((enum err)ringkeep_operate_with(c->client, c->keyring, &use, out, &size));
    u->output.size = size;
    if ((u->usage & PROTECTS) != 0 && kmip_value(&u->key.list, ATTR_LIMITS).tag != 0) {
        return kmip_update(c, &u->key, charge);
    }
    return ERR_OK;
}
