/* SPDX-License-Identifier: Apache-2.0 */
/* Carries a private or secret key from the source into a session key, and tests that copy. */
#include <string.h>

#include "cli/partition/adopt.h"

#define RECEIVER_BITS 3072u
#define SIGNATURE 1024u
#define HMAC_BLOCK 64u /* the smallest block of any hash */
#define DIFFERS "the copy does not match the original"

/* Keeps the first object, which for a pair is the private key. */
static bool on_key(void *arg, const struct ringkeep_object *o)
{
    struct adopt_key *k = arg;
    return k->blob.size > 0 ||
           (buf_append(&k->attributes, bytes_of(o->attributes, o->attributes_size), LIMIT_BLOB) ==
                ERR_OK &&
            buf_append(&k->blob, bytes_of(o->blob, o->blob_size), LIMIT_BLOB) == ERR_OK);
}

static CK_ATTRIBUTE attribute_of(const struct adopt_key *k, uint32_t type)
{
    const struct bytes value = adopt_get(&k->attributes, type);
    return (CK_ATTRIBUTE){ type, (void *)(uintptr_t)value.data, value.size };
}

/* Creates the key's public half in the source's session. */
static enum err create_public_key(struct adoption *a,
                                  const struct adopt_key *k,
                                  CK_KEY_TYPE type,
                                  CK_ATTRIBUTE_TYPE usage,
                                  CK_OBJECT_HANDLE *out)
{
    CK_OBJECT_CLASS class = CKO_PUBLIC_KEY;
    CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class, sizeof class },
                            { CKA_KEY_TYPE, &type, sizeof type },
                            { CKA_TOKEN, &no, 1 },
                            { usage, &yes, 1 },
                            attribute_of(k, type == CKK_RSA ? CKA_MODULUS : CKA_EC_PARAMS),
                            attribute_of(k, type == CKK_RSA ? CKA_PUBLIC_EXPONENT : CKA_EC_POINT) };
    return adopt_check(a, "create a temporary public key",
                       a->p11->C_CreateObject(a->session, list, ADOPT_COUNT(list), out));
}

static enum err make_receiver(struct adoption *a, const struct adopt_object *o)
{
    BUF_SCOPED own = { 0 };
    BUF_SCOPED open = { 0 };
    BUF_SCOPED accepted = { 0 };
    if (adopt_is_hmac(o)) {
        TRY(template_put_u64(&accepted, CKA_KEY_TYPE, o->type));
        TRY(template_put(&own, CKA_UNWRAP_TEMPLATE, buf_bytes(&accepted)));
    }
    TRY(template_put_bool(&own, CKA_UNWRAP, true));
    TRY(template_put_bool(&open, CKA_WRAP, true));
    TRY(template_put_u64(&open, CKA_MODULUS_BITS, RECEIVER_BITS));
    return (enum err)ringkeep_generate(a->client, a->id, CKM_RSA_PKCS_KEY_PAIR_GEN, own.data,
                                       own.size, open.data, open.size, false, on_key,
                                       &o->route->receiver);
}

static enum err make_carrier(struct adoption *a, const struct adopt_object *o)
{
    CK_MECHANISM generate = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_ULONG length = 32;
    CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
    CK_ATTRIBUTE list[] = { { CKA_VALUE_LEN, &length, sizeof length },
                            { CKA_TOKEN, &no, 1 },
                            { CKA_WRAP, &yes, 1 },
                            { CKA_DECRYPT, &no, 1 },
                            { CKA_SENSITIVE, &yes, 1 },
                            { CKA_EXTRACTABLE, &yes, 1 } };
    return adopt_check(
        a, "generate a temporary AES key",
        a->p11->C_GenerateKey(a->session, &generate, list, ADOPT_COUNT(list), &o->route->carrier));
}

static enum err wrap_carrier(struct adoption *a, const struct adopt_object *o)
{
    CK_RSA_PKCS_OAEP_PARAMS oaep = { CKM_SHA256, CKG_MGF1_SHA256, CKZ_DATA_SPECIFIED, NULL, 0 };
    CK_MECHANISM m = { CKM_RSA_PKCS_OAEP, &oaep, sizeof oaep };
    CK_OBJECT_HANDLE to = 0;
    uint8_t out[RECEIVER_BITS / 8];
    CK_ULONG size = sizeof out;
    if (o->route->receiver.blob.size == 0) {
        TRY(make_receiver(a, o));
    }
    if (o->route->carrier == CK_INVALID_HANDLE) {
        TRY(make_carrier(a, o));
    }
    TRY(create_public_key(a, &o->route->receiver, CKK_RSA, CKA_WRAP, &to));
    CK_RV rv = a->p11->C_WrapKey(a->session, &m, to, o->route->carrier, out, &size);
    if (rv != CKR_OK) { /* SoftHSM2 supports OAEP only with SHA-1 */
        oaep.hashAlg = CKM_SHA_1;
        oaep.mgf = CKG_MGF1_SHA1;
        size = sizeof out;
        rv = a->p11->C_WrapKey(a->session, &m, to, o->route->carrier, out, &size);
    }
    (void)a->p11->C_DestroyObject(a->session, to);
    TRY(adopt_check(a, "wrap with RSA-OAEP", rv));
    TRY(mechanism_rsa_aes_append(&o->route->parameter, &(struct mechanism_rsa_aes){ .bits = 256 }));
    TRY(mechanism_oaep_append(&o->route->parameter,
                              &(struct mechanism_oaep){ oaep.hashAlg, oaep.mgf, { NULL, 0 } }));
    return buf_append(&o->route->wrapped_carrier, bytes_of(out, size), sizeof out);
}

static enum err wrap(struct adoption *a, struct adopt_object *o)
{
    CK_MECHANISM m = { CKM_AES_KEY_WRAP_KWP, NULL, 0 };
    uint8_t out[LIMIT_WRAPPED];
    CK_ULONG size = sizeof out;
    if (o->route->wrapped_carrier.size == 0) {
        TRY(wrap_carrier(a, o));
    }
    CK_RV rv = a->p11->C_WrapKey(a->session, &m, o->route->carrier, o->handle, out, &size);
    if (rv == CKR_MECHANISM_INVALID) { /* RFC 5649 was KEY_WRAP_PAD before PKCS#11 3.0 */
        m.mechanism = CKM_AES_KEY_WRAP_PAD;
        size = sizeof out;
        rv = a->p11->C_WrapKey(a->session, &m, o->route->carrier, o->handle, out, &size);
    }
    TRY(adopt_check(a, "wrap it with AES-KWP", rv));
    TRY(buf_append(&o->wrapped, buf_bytes(&o->route->wrapped_carrier), LIMIT_WRAPPED));
    return buf_append(&o->wrapped, bytes_of(out, size), LIMIT_WRAPPED);
}

struct ringkeep_unwrapping adopt_unwrapping(const struct adopt_object *o,
                                            const struct buf *template,
                                            bool token)
{
    return (struct ringkeep_unwrapping){ { .blob = o->route->receiver.blob.data,
                                           .blob_size = o->route->receiver.blob.size },
                                         CKM_RSA_AES_KEY_WRAP,
                                         o->route->parameter.data,
                                         o->route->parameter.size,
                                         o->wrapped.data,
                                         o->wrapped.size,
                                         template->data,
                                         template->size,
                                         token };
}

/* -- tests of the copy -- */

struct trial {
    CK_MECHANISM mechanism;
    uint8_t text[32], ours[SIGNATURE], theirs[SIGNATURE];
    size_t our_size;
    CK_ULONG their_size;
};

static enum err compare_aes(struct adoption *a, const struct adopt_object *o, struct trial *t)
{
    if (a->p11->C_EncryptInit(a->session, &t->mechanism, o->handle) == CKR_OK) {
        TRY(adopt_check(
            a, "encrypt",
            a->p11->C_Encrypt(a->session, t->text, sizeof t->text, t->theirs, &t->their_size)));
        if (memcmp(t->ours, t->theirs, sizeof t->text) == 0) {
            return ERR_OK;
        }
        return adopt_refuse(a, DIFFERS);
    }
    if (a->p11->C_DecryptInit(a->session, &t->mechanism, o->handle) == CKR_OK) {
        TRY(adopt_check(
            a, "decrypt",
            a->p11->C_Decrypt(a->session, t->ours, t->our_size, t->theirs, &t->their_size)));
        if (memcmp(t->text, t->theirs, sizeof t->text) == 0) {
            return ERR_OK;
        }
        return adopt_refuse(a, DIFFERS);
    }
    return ERR_OK;
}

static enum err verify(
    struct adoption *a, CK_OBJECT_HANDLE key, struct trial *t, uint8_t *signature, CK_ULONG size)
{
    TRY(adopt_check(a, "test the copy", a->p11->C_VerifyInit(a->session, &t->mechanism, key)));
    return adopt_check(a, "accept a test signature",
                       a->p11->C_Verify(a->session, t->text, sizeof t->text, signature, size));
}

/* SoftHSM2 pads a key with zeros to a multiple of 8 bytes before it wraps it. HMAC pads a key to
 * one block itself, so only a longer key changes its results. */
static enum err check_length(struct adoption *a, const struct adopt_object *o)
{
    const CK_ULONG theirs = adopt_number(a, o->handle, CKA_VALUE_LEN);
    uint64_t ours = 0;
    TRY(template_get_u64(buf_bytes(&o->copy.attributes), CKA_VALUE_LEN, &ours));
    if (theirs > HMAC_BLOCK && theirs < ours) {
        return adopt_refuse(a, "the source pads it when it wraps it, which changes its HMACs");
    }
    return ERR_OK;
}

static enum err compare_hmac(struct adoption *a, const struct adopt_object *o, struct trial *t)
{
    TRY(check_length(a, o));
    if (a->p11->C_SignInit(a->session, &t->mechanism, o->handle) == CKR_OK) {
        TRY(adopt_check(
            a, "sign",
            a->p11->C_Sign(a->session, t->text, sizeof t->text, t->theirs, &t->their_size)));
        if (bytes_equal(bytes_of(t->ours, t->our_size), bytes_of(t->theirs, t->their_size))) {
            return ERR_OK;
        }
        return adopt_refuse(a, DIFFERS);
    }
    if (a->p11->C_VerifyInit(a->session, &t->mechanism, o->handle) == CKR_OK) {
        return adopt_check(
            a, "accept a test signature",
            a->p11->C_Verify(a->session, t->text, sizeof t->text, t->ours, t->our_size));
    }
    return ERR_OK;
}

static CK_MECHANISM_TYPE test_mechanism(const struct adopt_object *o)
{
    switch (o->type) {
        case CKK_AES: return CKM_AES_ECB;
        case CKK_RSA: return CKM_SHA256_RSA_PKCS;
        case CKK_EC: return CKM_ECDSA;
        case CKK_EC_EDWARDS: return CKM_EDDSA;
        case CKK_GENERIC_SECRET: return CKM_SHA256_HMAC;
        default: return hash_row(hash_find(HASH_BY_KEY, o->type))->number[HASH_BY_HMAC];
    }
}

/* The copy's public key must verify the copy's signature and, where possible, the original's. */
static enum err compare_private(struct adoption *a, const struct adopt_object *o, struct trial *t)
{
    CK_OBJECT_HANDLE key = 0;
    TRY(create_public_key(a, &o->copy, o->type, CKA_VERIFY, &key));
    enum err e = verify(a, key, t, t->ours, t->our_size);
    if (e == ERR_OK && o->type != CKK_RSA && !adopt_flag(a, o->handle, CKA_ALWAYS_AUTHENTICATE) &&
        a->p11->C_SignInit(a->session, &t->mechanism, o->handle) == CKR_OK) {
        e = adopt_check(
            a, "sign",
            a->p11->C_Sign(a->session, t->text, sizeof t->text, t->theirs, &t->their_size));
        if (e == ERR_OK) {
            e = verify(a, key, t, t->theirs, t->their_size);
        }
    }
    (void)a->p11->C_DestroyObject(a->session, key);
    return e;
}

static enum err test_copy(struct adoption *a, const struct adopt_object *o)
{
    BUF_SCOPED known = { 0 };
    const bool aes = o->type == CKK_AES;
    const struct ringkeep_key key = { .blob = o->copy.blob.data, .blob_size = o->copy.blob.size };
    struct trial t = { .text = "ringkeep keyring adopt key test",
                       .our_size = SIGNATURE,
                       .their_size = SIGNATURE };
    t.mechanism.mechanism = test_mechanism(o);
    if (o->type == CKK_RSA) {
        TRY(adopt_bytes(a, o->handle, CKA_MODULUS, &known));
    }
    if (!bytes_equal(adopt_get(&known, CKA_MODULUS), adopt_get(&o->copy.attributes, CKA_MODULUS))) {
        return adopt_refuse(a, DIFFERS);
    }
    const enum ringkeep_operation operation = aes ? RINGKEEP_ENCRYPT : RINGKEEP_SIGN;
    TRY((enum err)ringkeep_operate(a->client, a->id, operation, &key, t.mechanism.mechanism, NULL,
                                   0, t.text, sizeof t.text, NULL, 0, t.ours, &t.our_size));
    if (aes) {
        return compare_aes(a, o, &t);
    }
    if (adopt_is_hmac(o)) {
        return compare_hmac(a, o, &t);
    }
    return compare_private(a, o, &t);
}

enum err adopt_try_key(struct adoption *a, struct adopt_object *o)
{
    BUF_SCOPED list = { 0 };
    if (!adopt_flag(a, o->handle, CKA_EXTRACTABLE)) {
        return adopt_refuse(a, "it is not extractable");
    }
    o->route = &a->route[adopt_is_hmac(o) ? hash_find(HASH_BY_KEY, o->type) : HASH_COUNT];
    TRY(wrap(a, o));
    TRY(template_put_u64(&list, CKA_CLASS, o->class));
    TRY(template_put_u64(&list, CKA_KEY_TYPE, o->type));
    const uint32_t usage = o->type == CKK_AES ? CKA_ENCRYPT : CKA_SIGN;
    TRY(template_put_bool(&list, usage, true));
    const struct ringkeep_unwrapping with = adopt_unwrapping(o, &list, false);
    const enum err e = (enum err)ringkeep_unwrap_with(a->client, a->id, &with, on_key, &o->copy);
    if (e == ERR_WRAPPED_KEY) {
        return adopt_refuse(a, "its size, curve or encoding is not supported");
    }
    TRY(e);
    return test_copy(a, o);
}
