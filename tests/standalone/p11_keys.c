/* SPDX-License-Identifier: Apache-2.0 */
/* Tests keys created from other keys, and keys that require their own login. Uses the module's
 * function list, and libringkeep for what PKCS#11 cannot express. Prints "ok NAME" or "not ok
 * NAME".
 *
 *   p11_keys MODULE PIN_FILE CLIENT_CONF */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <p11-kit/pkcs11.h>

#include "client/include/ringkeep.h"

#define KWP 0x210bUL
#define ASSIGNED 0xd24b0001UL

static CK_FUNCTION_LIST_PTR p11;
static CK_SESSION_HANDLE session;
static char pin[256];
static int failed;

static void want(CK_RV wanted, CK_RV rv, const char *name)
{
    const char *verdict = rv == wanted ? "ok" : "not ok";
    printf("%s keys: %s (rv 0x%lx)\n", verdict, name, rv);
    failed |= rv != wanted;
    (void)fflush(stdout);
}

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY, data_class = CKO_DATA;
static CK_KEY_TYPE aes_type = CKK_AES, generic_type = CKK_GENERIC_SECRET;
static CK_ULONG size32 = 32;
static CK_MECHANISM aes_gen = { CKM_AES_KEY_GEN, NULL, 0 };
static CK_MECHANISM ec_gen = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
static CK_MECHANISM ecdsa = { CKM_ECDSA_SHA256, NULL, 0 };
static CK_MECHANISM kwp = { KWP, NULL, 0 };
static CK_BYTE oid256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };

#define BOOL(type, value)                                                                          \
    {                                                                                              \
        type, &(value), sizeof(CK_BBOOL)                                                           \
    }
#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

static CK_RV make_aes(CK_ATTRIBUTE *more, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
    CK_ATTRIBUTE all[8] = { { CKA_VALUE_LEN, &size32, sizeof(size32) } };
    memcpy(all + 1, more, count * sizeof(*more));
    return p11->C_GenerateKey(session, &aes_gen, all, count + 1, out);
}

static void try_wrapping(CK_BBOOL *token)
{
    CK_ATTRIBUTE wraps[] = { { CKA_TOKEN, token, 1 }, BOOL(CKA_WRAP, yes), BOOL(CKA_UNWRAP, yes) };
    CK_ATTRIBUTE both[] = { BOOL(CKA_WRAP, yes), BOOL(CKA_DECRYPT, yes) };
    CK_ATTRIBUTE leaves[] = { { CKA_TOKEN, token, 1 }, BOOL(CKA_EXTRACTABLE, yes) };
    CK_ATTRIBUTE stays[] = { { CKA_TOKEN, token, 1 } };
    CK_ATTRIBUTE back[] = { { CKA_CLASS, &secret_class, sizeof(secret_class) },
                            { CKA_KEY_TYPE, &aes_type, sizeof(aes_type) },
                            { CKA_TOKEN, token, 1 } };
    CK_ATTRIBUTE weaker[] = { back[0], back[1], back[2], BOOL(CKA_SENSITIVE, no) };
    CK_OBJECT_HANDLE kek = 0, key = 0, kept = 0, copy = 0, made = 0;
    CK_BYTE wrapped[128];
    CK_ULONG size = 0;
    CK_ATTRIBUTE reads = { CKA_WRAP, wrapped, 1 };
    want(CKR_OK, make_aes(both, 2, &kek), "a template with CKA_WRAP and CKA_DECRYPT is accepted");
    want(CKR_OK, p11->C_GetAttributeValue(session, kek, &reads, 1), "CKA_WRAP can be read");
    want(0, wrapped[0], "a key that asks to wrap and decrypt does not get CKA_WRAP");
    want(CKR_OK, make_aes(wraps, COUNT(wraps), &kek), "a wrapping key is generated");
    want(CKR_OK, make_aes(leaves, COUNT(leaves), &key), "an extractable key is generated");
    want(CKR_OK, make_aes(stays, COUNT(stays), &kept), "a non-extractable key is generated");
    want(CKR_OK, p11->C_WrapKey(session, &kwp, kek, key, NULL, &size),
         "C_WrapKey returns the size");
    want(CKR_BUFFER_TOO_SMALL, p11->C_WrapKey(session, &kwp, kek, key, wrapped, (size = 3, &size)),
         "C_WrapKey refuses a short buffer");
    size = sizeof(wrapped);
    want(CKR_OK, p11->C_WrapKey(session, &kwp, kek, key, wrapped, &size), "C_WrapKey wraps a key");
    want(CKR_KEY_UNEXTRACTABLE,
         p11->C_WrapKey(session, &kwp, kek, kept, wrapped + 64, &(CK_ULONG){ 64 }),
         "a non-extractable key cannot be wrapped");
    want(CKR_OK, p11->C_UnwrapKey(session, &kwp, kek, wrapped, size, back, COUNT(back), &made),
         "C_UnwrapKey unwraps a key");
    want(CKR_TEMPLATE_INCONSISTENT,
         p11->C_UnwrapKey(session, &kwp, kek, wrapped, size, weaker, COUNT(weaker), &made),
         "a key cannot be unwrapped as non-sensitive");
    wrapped[5] ^= 1;
    want(CKR_WRAPPED_KEY_INVALID,
         p11->C_UnwrapKey(session, &kwp, kek, wrapped, size, back, COUNT(back), &made),
         "a wrapped key with a flipped bit is refused");
    want(CKR_OK, p11->C_CopyObject(session, key, leaves, 1, &copy), "C_CopyObject copies a key");
    want(CKR_ATTRIBUTE_READ_ONLY, p11->C_CopyObject(session, key, wraps + 1, 1, &copy),
         "a copy cannot gain CKA_WRAP");
    want(CKR_OK,
         p11->C_SetAttributeValue(session, key, &(CK_ATTRIBUTE)BOOL(CKA_EXTRACTABLE, no), 1),
         "CKA_EXTRACTABLE can be cleared");
    size = sizeof(wrapped);
    want(CKR_KEY_UNEXTRACTABLE, p11->C_WrapKey(session, &kwp, kek, key, wrapped, &size),
         "clearing CKA_EXTRACTABLE prevents wrapping at once");
}

static void try_derivation(void)
{
    CK_ATTRIBUTE public_one[] = { { CKA_EC_PARAMS, oid256, sizeof(oid256) } };
    CK_ATTRIBUTE derived[] = { { CKA_CLASS, &secret_class, sizeof(secret_class) },
                               { CKA_KEY_TYPE, &generic_type, sizeof(generic_type) } };
    CK_ATTRIBUTE readable[] = { derived[0], derived[1], BOOL(CKA_SENSITIVE, no),
                                BOOL(CKA_EXTRACTABLE, yes) };
    CK_OBJECT_HANDLE pub = 0, priv = 0, made = 0;
    CK_BYTE point[80], value[64];
    CK_ATTRIBUTE get = { CKA_EC_POINT, point, sizeof(point) };
    CK_ATTRIBUTE secret = { CKA_VALUE, value, sizeof(value) };
    want(CKR_OK, p11->C_GenerateKeyPair(session, &ec_gen, public_one, 1, NULL, 0, &pub, &priv),
         "a session key pair is generated");
    want(CKR_OK, p11->C_GetAttributeValue(session, pub, &get, 1), "CKA_EC_POINT can be read");
    CK_ECDH1_DERIVE_PARAMS p = { CKD_NULL, 0, NULL, get.ulValueLen, point };
    CK_MECHANISM ecdh = { CKM_ECDH1_DERIVE, &p, sizeof(p) };
    want(CKR_OK, p11->C_DeriveKey(session, &ecdh, priv, derived, 2, &made),
         "ECDH derives a secret");
    want(CKR_ATTRIBUTE_SENSITIVE, p11->C_GetAttributeValue(session, made, &secret, 1),
         "a derived secret's value cannot be read");
    want(CKR_TEMPLATE_INCONSISTENT, p11->C_DeriveKey(session, &ecdh, priv, readable, 4, &made),
         "a readable secret cannot be derived without policy 48");
    CK_BYTE signature[64], text[] = "text";
    CK_ULONG size = sizeof(signature);
    want(CKR_OK, p11->C_SignInit(session, &ecdsa, priv), "C_SignInit accepts a session key");
    want(CKR_OK, p11->C_Sign(session, text, 4, signature, &size), "the session key signs");
    want(CKR_OK, p11->C_VerifyInit(session, &ecdsa, pub), "C_VerifyInit accepts a session key");
    want(CKR_OK, p11->C_Verify(session, text, 4, signature, size),
         "the session's public key verifies");
}

static CK_RV sign_once(CK_OBJECT_HANDLE key, const char *data)
{
    CK_BYTE signature[64], text[] = "text";
    CK_ULONG size = sizeof(signature);
    CK_RV rv = p11->C_SignInit(session, &ecdsa, key);
    if (rv == CKR_OK && data != NULL) {
        rv = p11->C_Login(session, CKU_CONTEXT_SPECIFIC, (CK_BYTE *)(uintptr_t)data, strlen(data));
    }
    const CK_RV signed_rv = p11->C_Sign(session, text, 4, signature, &size);
    return rv == CKR_OK ? signed_rv : rv;
}

static void try_always(void)
{
    CK_ATTRIBUTE public_one[] = { { CKA_EC_PARAMS, oid256, sizeof(oid256) }, BOOL(CKA_TOKEN, yes) };
    CK_ATTRIBUTE private_one[] = { BOOL(CKA_ALWAYS_AUTHENTICATE, yes), BOOL(CKA_TOKEN, yes) };
    CK_OBJECT_HANDLE pub = 0, priv = 0;
    want(CKR_OK,
         p11->C_GenerateKeyPair(session, &ec_gen, public_one, 2, private_one, 2, &pub, &priv),
         "an always-authenticate key is generated");
    want(CKR_OPERATION_NOT_INITIALIZED,
         p11->C_Login(session, CKU_CONTEXT_SPECIFIC, (CK_BYTE *)pin, strlen(pin)),
         "a context login needs an active operation");
    want(CKR_USER_NOT_LOGGED_IN, sign_once(priv, NULL),
         "always-authenticate needs a context login");
    want(CKR_OK, sign_once(priv, pin), "an always-authenticate key signs after a context login");
    want(CKR_USER_NOT_LOGGED_IN, sign_once(priv, NULL), "a context login is valid only once");
    want(CKR_PIN_INCORRECT, sign_once(priv, "not the password"),
         "a context login refuses a wrong password");
    want(CKR_OK, sign_once(priv, pin), "a correct context login succeeds after a wrong one");
}

/* A context-specific login applies to the operation that was initialized last. */
static void try_two_at_once(void)
{
    CK_ULONG bits = 2048;
    CK_MECHANISM rsa_gen = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 }, rsa = { CKM_RSA_PKCS, NULL, 0 };
    CK_ATTRIBUTE public_one[] = { { CKA_MODULUS_BITS, &bits, sizeof(bits) } };
    CK_ATTRIBUTE private_one[] = { BOOL(CKA_ALWAYS_AUTHENTICATE, yes) };
    CK_OBJECT_HANDLE pub = 0, priv = 0;
    CK_BYTE text[] = "text", sealed[256], back[256], signature[256];
    CK_ULONG size = sizeof(sealed), back_size = sizeof(back), length = sizeof(signature);
    want(CKR_OK,
         p11->C_GenerateKeyPair(session, &rsa_gen, public_one, 1, private_one, 1, &pub, &priv),
         "an always-authenticate RSA key is generated");
    (void)p11->C_EncryptInit(session, &rsa, pub);
    want(CKR_OK, p11->C_Encrypt(session, text, 4, sealed, &size), "the RSA public key encrypts");
    want(CKR_OK, p11->C_SignInit(session, &rsa, priv), "C_SignInit needs no context login yet");
    want(CKR_OK, p11->C_Login(session, CKU_CONTEXT_SPECIFIC, (CK_BYTE *)pin, strlen(pin)),
         "a context login for the signature succeeds");
    want(CKR_OK, p11->C_DecryptInit(session, &rsa, priv), "a decryption starts during a signature");
    want(CKR_OK, p11->C_Login(session, CKU_CONTEXT_SPECIFIC, (CK_BYTE *)pin, strlen(pin)),
         "a second context login for the decryption succeeds");
    want(CKR_OK, p11->C_Decrypt(session, sealed, size, back, &back_size),
         "the later of two authenticated operations decrypts");
    want(CKR_OK, p11->C_Sign(session, text, 4, signature, &length),
         "the earlier of two authenticated operations signs");
}

static void try_private_data(void)
{
    CK_BYTE text[] = "nobody's business", back[64];
    CK_ATTRIBUTE a[] = { { CKA_CLASS, &data_class, sizeof(data_class) },
                         BOOL(CKA_TOKEN, yes),
                         BOOL(CKA_PRIVATE, yes),
                         { CKA_VALUE, text, sizeof(text) } };
    CK_ATTRIBUTE get = { CKA_VALUE, back, sizeof(back) };
    CK_OBJECT_HANDLE made = 0;
    want(CKR_OK, p11->C_CreateObject(session, a, COUNT(a), &made), "a private data object is made");
    want(CKR_OK, p11->C_GetAttributeValue(session, made, &get, 1), "private data can be read");
    want(CKR_OK,
         get.ulValueLen == sizeof(text) && memcmp(back, text, sizeof(text)) == 0
             ? CKR_OK
             : CKR_GENERAL_ERROR,
         "a private data object keeps its value");
}

static bool on_object(void *arg, const struct ringkeep_object *object)
{
    memcpy(arg, object->object_id, 16);
    return false;
}

/* Generates a key through libringkeep, and assigns it `data` as its authorization data. */
static int assign(const char *conf, const char *data, uint8_t id[16])
{
    struct ringkeep_client *c = NULL;
    struct ringkeep_slot slot;
    const char *text = NULL;
    size_t count = 0;
    /* An encoded template that holds only CKA_EC_PARAMS. */
    uint8_t params[18] = { 0x80, 0x01, 0, 0, 10, 0, 0, 0 };
    memcpy(params + 8, oid256, 10);
    int e = ringkeep_open(conf, &c, &text);
    e = e == 0 ? ringkeep_slots(c, &slot, 1, &count) : e;
    e = e == 0 ? ringkeep_login(c, slot.keyring_id, RINGKEEP_ROLE_KRCO, pin, strlen(pin)) : e;
    e = e == 0 ? ringkeep_generate(c, slot.keyring_id, CKM_EC_KEY_PAIR_GEN, NULL, 0, params,
                                   sizeof(params), true, on_object, id)
               : e;
    if (e == 0) {
        const struct ringkeep_key key = { .object_id = id };
        e = ringkeep_key_assign(c, slot.keyring_id, &key, data, strlen(data));
    }
    if (c != NULL) {
        ringkeep_close(c);
    }
    return e;
}

/* Polls for the assigned key: another client created it, so the module's member may lag behind. */
static CK_OBJECT_HANDLE find_assigned(void)
{
    CK_ATTRIBUTE a[] = { BOOL(ASSIGNED, yes) };
    CK_OBJECT_HANDLE found = 0;
    CK_ULONG count = 0;
    for (unsigned i = 0; i < 300 && count == 0; i++) {
        (void)usleep(i == 0 ? 0 : 100000);
        (void)p11->C_FindObjectsInit(session, a, 1);
        (void)p11->C_FindObjects(session, &found, 1, &count);
        (void)p11->C_FindObjectsFinal(session);
    }
    return count == 1 ? found : 0;
}

static void try_assigned(const char *conf)
{
    static const char data[] = "the owner's code";
    uint8_t id[16] = { 0 };
    want(0, (CK_RV)assign(conf, data, id), "a key is assigned authorization data");
    const CK_OBJECT_HANDLE key = find_assigned();
    want(CKR_OK, key != 0 ? CKR_OK : CKR_GENERAL_ERROR, "the module finds the assigned key");
    want(CKR_USER_NOT_LOGGED_IN, sign_once(key, NULL), "an assigned key needs authorization");
    want(CKR_PIN_INCORRECT, sign_once(key, "another's code"), "an assigned key refuses wrong data");
    want(CKR_OK, sign_once(key, data), "an assigned key signs with its authorization data");
    for (unsigned i = 0; i < 6; i++) {
        want(CKR_OK, sign_once(key, NULL), "an assigned key stays authorized for later calls");
    }
    for (unsigned i = 0; i < 12; i++) {
        (void)sign_once(key, "another's code");
    }
    want(CKR_OK, sign_once(key, data), "repeating the same wrong data does not lock a key");
    unsigned guesses = 0;
    CK_RV rv = CKR_PIN_INCORRECT;
    while (rv == CKR_PIN_INCORRECT && guesses < 20) {
        char guess[32];
        (void)snprintf(guess, sizeof guess, "guess number %u", guesses++);
        rv = sign_once(key, guess);
    }
    want(CKR_PIN_LOCKED, guesses > 10 ? rv : CKR_OK, "ten wrong attempts delay the next");
}

static int begin(const char *module, const char *pin_file)
{
    CK_RV (*list)(CK_FUNCTION_LIST_PTR_PTR) = NULL;
    void *library = dlopen(module, RTLD_NOW);
    void *symbol = library == NULL ? NULL : dlsym(library, "C_GetFunctionList");
    FILE *f = fopen(pin_file, "r");
    CK_SLOT_ID slot = 0;
    CK_ULONG count = 1;
    if (symbol == NULL || f == NULL || fgets(pin, sizeof(pin), f) == NULL) {
        return 1;
    }
    (void)fclose(f);
    pin[strcspn(pin, "\n")] = '\0';
    memcpy(&list, &symbol, sizeof(list));
    return list(&p11) != CKR_OK || p11->C_Initialize(NULL) != CKR_OK ||
           p11->C_GetSlotList(CK_TRUE, &slot, &count) != CKR_OK ||
           p11->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &session) !=
               CKR_OK ||
           p11->C_Login(session, CKU_USER, (CK_BYTE *)pin, strlen(pin)) != CKR_OK;
}

int main(int argc, char **argv)
{
    if (argc != 4 || begin(argv[1], argv[2]) != 0) {
        printf("not ok keys: the module cannot be used\n");
        return 1;
    }
    try_wrapping(&yes);
    try_wrapping(&no);
    try_derivation();
    try_private_data();
    try_always();
    try_two_at_once();
    try_assigned(argv[3]);
    want(CKR_OK, p11->C_Finalize(NULL), "C_Finalize succeeds");
    return failed;
}
