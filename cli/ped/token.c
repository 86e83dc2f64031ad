/* SPDX-License-Identifier: Apache-2.0 */
/* Protects a holder's key with an RSA key on a PKCS#11 token, which decrypts a random factor. */
#include <dlfcn.h>
#include <string.h>

#include <p11-kit/pkcs11.h>

#include "base/crypt/oaep.h"
#include "cli/ped/ped.h"

#define SLOTS 64u

struct token {
    struct cli *s;
    struct ped_key_file *file;
    CK_FUNCTION_LIST *p11;
    CK_SESSION_HANDLE session;
    CK_OBJECT_HANDLE key;
};

static enum err check(const struct token *t, const char *function, CK_RV rv)
{
    switch (rv) {
        case CKR_OK: return ERR_OK;
        case CKR_PIN_INCORRECT:
            return cli_error(
                t->s, ERR_PIN_INCORRECT,
                "wrong token PIN; the token counts attempts, so check it before you try again");
        case CKR_PIN_LOCKED:
            return cli_error(t->s, ERR_PIN_LOCKED,
                             "the token's PIN is locked: unblock it, or use a duplicate key");
        default:
            return cli_error(t->s, ERR_REFUSED,
                             "%s failed with PKCS#11 error 0x%lx: check that %s is the right key "
                             "and can decrypt with RSA-OAEP",
                             function, rv, t->file->label);
    }
}

static enum err open_session(struct token *t)
{
    CK_SLOT_ID slot[SLOTS];
    CK_ULONG count = SLOTS;
    CK_TOKEN_INFO info;
    char padded[sizeof t->file->label];
    const int size = (int)strcspn(t->file->label, "/");
    (void)snprintf(padded, sizeof padded, "%-32.*s", size, t->file->label);
    TRY(check(t, "C_GetSlotList", t->p11->C_GetSlotList(CK_TRUE, slot, &count)));
    for (CK_ULONG i = 0; i < count && i < SLOTS; i++) {
        if (t->p11->C_GetTokenInfo(slot[i], &info) == CKR_OK &&
            memcmp(info.label, padded, sizeof info.label) == 0) {
            return check(
                t, "C_OpenSession",
                t->p11->C_OpenSession(slot[i], CKF_SERIAL_SESSION, NULL, NULL, &t->session));
        }
    }
    return cli_error(t->s, ERR_NOTFOUND,
                     "no token has the label '%.*s': insert it, or check --module", size,
                     t->file->label);
}

static enum err find_key(struct token *t)
{
    char *slash = strchr(t->file->label, '/');
    char *label = slash != NULL ? slash + 1 : t->file->label;
    CK_OBJECT_CLASS class = CKO_PRIVATE_KEY;
    CK_KEY_TYPE type = CKK_RSA;
    CK_ATTRIBUTE wanted[] = { { CKA_CLASS, &class, sizeof class },
                              { CKA_KEY_TYPE, &type, sizeof type },
                              { CKA_LABEL, label, strlen(label) } };
    CK_OBJECT_HANDLE found[2] = { 0 };
    CK_ULONG count = 0;
    TRY(check(t, "C_FindObjectsInit", t->p11->C_FindObjectsInit(t->session, wanted, 3)));
    TRY(check(t, "C_FindObjects", t->p11->C_FindObjects(t->session, found, 2, &count)));
    TRY(check(t, "C_FindObjectsFinal", t->p11->C_FindObjectsFinal(t->session)));
    t->key = found[0];
    REQUIRE(count == 1,
            cli_error(t->s, ERR_NOTFOUND,
                      "the token must have exactly one RSA private key with the label '%s'",
                      label));
    return ERR_OK;
}

static enum err make_locator(const struct token *t, uint8_t factor[CRYPT_KEY])
{
    uint8_t n[sizeof t->file->locator], e[32];
    CK_ATTRIBUTE part[] = { { CKA_MODULUS, n, sizeof n }, { CKA_PUBLIC_EXPONENT, e, sizeof e } };
    size_t size = sizeof n;
    TRY(check(t, "C_GetAttributeValue", t->p11->C_GetAttributeValue(t->session, t->key, part, 2)));
    TRY(crypt_random(factor, CRYPT_KEY));
    if (oaep_encrypt(bytes_of(n, part[0].ulValueLen), bytes_of(e, part[1].ulValueLen),
                     bytes_of(factor, CRYPT_KEY), t->file->locator, &size) != ERR_OK) {
        return cli_error(t->s, ERR_REFUSED,
                         "cannot encrypt to %s: use an RSA key of 2048 to 8192 bits",
                         t->file->label);
    }
    put_u16(t->file->locator_size, (uint16_t)size);
    return ERR_OK;
}

/* Decrypts the factor on the token. A new one is decrypted too, to prove that the file opens. */
static enum err use_token(struct token *t, const char *pin, uint8_t factor[CRYPT_KEY])
{
    SECRET_SCOPED plain = { 0 };
    CK_RSA_PKCS_OAEP_PARAMS oaep = { CKM_SHA_1, CKG_MGF1_SHA1, CKZ_DATA_SPECIFIED, NULL, 0 };
    CK_MECHANISM mechanism = { CKM_RSA_PKCS_OAEP, &oaep, sizeof oaep };
    CK_ULONG size = sizeof t->file->locator;
    const bool is_new = ped_key_locator(t->file).size == 0;
    TRY(secret_alloc(&plain, size));
    TRY(open_session(t));
    TRY(check(t, "C_Login",
              t->p11->C_Login(t->session, CKU_USER, (CK_UTF8CHAR *)(uintptr_t)pin, strlen(pin))));
    TRY(find_key(t));
    if (is_new) {
        TRY(make_locator(t, factor));
    }
    TRY(check(t, "C_DecryptInit", t->p11->C_DecryptInit(t->session, &mechanism, t->key)));
    TRY(check(t, "C_Decrypt",
              t->p11->C_Decrypt(t->session, t->file->locator, ped_key_locator(t->file).size,
                                plain.data, &size)));
    if (size != CRYPT_KEY ||
        (is_new && !secret_equal(bytes_of(plain.data, size), bytes_of(factor, CRYPT_KEY)))) {
        return check(t, "C_Decrypt", CKR_ENCRYPTED_DATA_INVALID);
    }
    memcpy(factor, plain.data, CRYPT_KEY);
    return ERR_OK;
}

/* The library is never unloaded, because some PKCS#11 libraries register exit handlers. */
enum err ped_token_factor(struct cli *s, const struct ped_device *d, uint8_t factor[CRYPT_KEY])
{
    struct token t = { .s = s, .file = d->file };
    CK_C_GetFunctionList get = NULL;
    void *module = dlopen(d->path, RTLD_NOW | RTLD_LOCAL);
    void *symbol = NULL;
    if (module != NULL) {
        symbol = dlsym(module, "C_GetFunctionList");
    }
    if (symbol == NULL) {
        return cli_error(s, ERR_USAGE, "cannot load --module: %s", dlerror());
    }
    memcpy((void *)&get, (const void *)&symbol, sizeof get);
    TRY(check(&t, "C_GetFunctionList", get(&t.p11)));
    TRY(check(&t, "C_Initialize", t.p11->C_Initialize(NULL)));
    const enum err e = use_token(&t, d->pin, factor);
    (void)t.p11->C_Finalize(NULL);
    return e;
}
