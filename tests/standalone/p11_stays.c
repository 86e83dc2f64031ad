/* SPDX-License-Identifier: Apache-2.0 */
/* A long-lived PKCS#11 application with one login, one session and one key. Prints "ready", then
 * answers each command on stdin with the module's return value ("0x0" is CKR_OK):
 *   sign    C_SignInit and C_Sign with its key
 *   login   C_Login again
 *   begin   starts a multi-part signature, verification, CBC encryption and GCM encryption
 *   more    sends the next part of each
 *   end     finishes them; 0x0 if each matches the single-part result
 *
 *   p11_stays MODULE LABEL PIN_FILE */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include <p11-kit/pkcs11.h>

#define LABEL 32

static CK_FUNCTION_LIST_PTR p11;
static CK_SLOT_ID slot;
static CK_SESSION_HANDLE session;
static CK_OBJECT_HANDLE key, public_key, aes;
static char pin[256];

static CK_RV find_slot(const char *label)
{
    CK_SLOT_ID list[64];
    CK_ULONG count = 64;
    CK_RV rv = p11->C_GetSlotList(CK_TRUE, list, &count);
    for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++) {
        CK_TOKEN_INFO info;
        rv = p11->C_GetTokenInfo(list[i], &info);
        if (rv == CKR_OK && strncmp((const char *)info.label, label, strlen(label)) == 0 &&
            (strlen(label) == LABEL || info.label[strlen(label)] == ' ')) {
            slot = list[i];
            return CKR_OK;
        }
    }
    return rv == CKR_OK ? CKR_SLOT_ID_INVALID : rv;
}

static CK_RV make_key(void)
{
    static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    CK_MECHANISM m = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
    CK_BBOOL yes = CK_TRUE;
    CK_ATTRIBUTE of_public[] = { { CKA_TOKEN, &yes, sizeof yes },
                                 { CKA_EC_PARAMS, p256, sizeof p256 } };
    CK_ATTRIBUTE of_private[] = { { CKA_TOKEN, &yes, sizeof yes }, { CKA_SIGN, &yes, sizeof yes } };
    return p11->C_GenerateKeyPair(session, &m, of_public, 2, of_private, 2, &public_key, &key);
}

static CK_RV sign_in(CK_SESSION_HANDLE s)
{
    static CK_BYTE hash[32] = { 1, 2, 3 };
    CK_BYTE signature[128];
    CK_ULONG size = sizeof signature;
    CK_MECHANISM m = { CKM_ECDSA, NULL, 0 };
    const CK_RV rv = p11->C_SignInit(s, &m, key);
    return rv != CKR_OK ? rv : p11->C_Sign(s, hash, sizeof hash, signature, &size);
}

static CK_RV sign(void)
{
    return sign_in(session);
}

/* -- multi-part operations -- */

#define PART 50000u /* two parts exceed the size of one request */
#define TAGGED 8000u
#define PARTS 5u

static CK_SESSION_HANDLE other; /* a second session, for the GCM encryption */
static CK_BYTE text[PARTS * PART], sealed[PARTS * PART], tagged[PARTS * TAGGED + 16],
    one_call[PARTS * PART + 16];
static CK_BYTE iv[16] = { 7 }, signature[64];
static CK_GCM_PARAMS with_iv = { iv, 12, 96, NULL, 0, 128 };
static CK_MECHANISM ecdsa = { CKM_ECDSA_SHA256, NULL, 0 }, cbc = { CKM_AES_CBC, iv, 16 },
                    gcm = { CKM_AES_GCM, &with_iv, sizeof with_iv };
static CK_ULONG part, sealed_size, tagged_size;

static CK_RV first(CK_RV before, CK_RV rv)
{
    return before != CKR_OK ? before : rv;
}

/* Uses the login without advancing the operations. */
static CK_RV between(void)
{
    return sign_in(other);
}

static CK_RV more(void)
{
    CK_ULONG out_size = sizeof sealed - sealed_size, tagged_out_size = sizeof tagged - tagged_size;
    CK_RV rv = p11->C_SignUpdate(session, text + part * PART, PART);
    rv = first(rv, p11->C_VerifyUpdate(session, text + part * PART, PART));
    rv = first(rv, p11->C_EncryptUpdate(session, text + part * PART, PART, sealed + sealed_size,
                                        &out_size));
    rv = first(rv, p11->C_EncryptUpdate(other, text + part * TAGGED, TAGGED, tagged + tagged_size,
                                        &tagged_out_size));
    sealed_size += out_size;
    tagged_size += tagged_out_size;
    part++;
    return rv;
}

static CK_RV begin_parts(void)
{
    CK_MECHANISM make = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_BBOOL yes = CK_TRUE;
    CK_ULONG length = 32, size = sizeof signature;
    CK_ATTRIBUTE list[] = { { CKA_VALUE_LEN, &length, sizeof length },
                            { CKA_TOKEN, &yes, sizeof yes } };
    for (size_t i = 0; i < sizeof text; i++) {
        text[i] = (CK_BYTE)(i * 31 >> 4);
    }
    part = sealed_size = tagged_size = 0;
    CK_RV rv = p11->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, &other);
    rv = first(rv, p11->C_GenerateKey(session, &make, list, 2, &aes));
    rv = first(rv, p11->C_SignInit(session, &ecdsa, key));
    rv = first(rv, p11->C_Sign(session, text, sizeof text, signature, &size));
    rv = first(rv, p11->C_SignInit(session, &ecdsa, key));
    rv = first(rv, p11->C_VerifyInit(session, &ecdsa, public_key));
    rv = first(rv, p11->C_EncryptInit(session, &cbc, aes));
    rv = first(rv, p11->C_EncryptInit(other, &gcm, aes));
    return first(rv, more());
}

/* Encrypts in a single call, and returns CKR_GENERAL_ERROR if the result differs from `got`. */
static CK_RV same(CK_MECHANISM *m, CK_ULONG size, const CK_BYTE *got, CK_ULONG got_size)
{
    CK_ULONG out_size = sizeof one_call;
    CK_RV rv = p11->C_EncryptInit(session, m, aes);
    rv = first(rv, p11->C_Encrypt(session, text, size, one_call, &out_size));
    return first(rv, out_size == got_size && memcmp(one_call, got, out_size) == 0
                         ? CKR_OK
                         : CKR_GENERAL_ERROR);
}

static CK_RV end_parts(void)
{
    CK_BYTE made[64];
    CK_ULONG size = sizeof made, out_size = sizeof sealed - sealed_size,
             tagged_out_size = sizeof tagged - tagged_size;
    CK_RV rv = CKR_OK;
    while (rv == CKR_OK && part < PARTS) {
        rv = more();
        out_size = sizeof sealed - sealed_size;
        tagged_out_size = sizeof tagged - tagged_size;
    }
    rv = first(rv, p11->C_SignFinal(session, made, &size));
    rv = first(rv, p11->C_VerifyFinal(session, signature, sizeof signature));
    rv = first(rv, p11->C_EncryptFinal(session, sealed + sealed_size, &out_size));
    rv = first(rv, p11->C_EncryptFinal(other, tagged + tagged_size, &tagged_out_size));
    rv = first(rv, p11->C_VerifyInit(session, &ecdsa, public_key));
    rv = first(rv, p11->C_Verify(session, text, sizeof text, made, size));
    rv = first(rv, same(&cbc, sizeof text, sealed, sealed_size + out_size));
    rv = first(rv, same(&gcm, PARTS * TAGGED, tagged, tagged_size + tagged_out_size));
    return first(rv, p11->C_CloseSession(other));
}

static CK_RV login(void)
{
    return p11->C_Login(session, CKU_USER, (CK_BYTE *)pin, strlen(pin));
}

static CK_RV begin(const char *module, const char *label)
{
    void *library = dlopen(module, RTLD_NOW);
    CK_C_GetFunctionList get = NULL;
    if (library == NULL) {
        return CKR_LIBRARY_LOAD_FAILED;
    }
    *(void **)&get = dlsym(library, "C_GetFunctionList");
    CK_RV rv = get == NULL ? CKR_LIBRARY_LOAD_FAILED : get(&p11);
    rv = rv != CKR_OK ? rv : p11->C_Initialize(NULL);
    rv = rv != CKR_OK ? rv : find_slot(label);
    rv = rv != CKR_OK
             ? rv
             : p11->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &session);
    rv = rv != CKR_OK ? rv : login();
    return rv != CKR_OK ? rv : make_key();
}

static int read_pin(const char *path)
{
    FILE *f = fopen(path, "r");
    if (f == NULL || fgets(pin, sizeof pin, f) == NULL) {
        return 0;
    }
    pin[strcspn(pin, "\n")] = 0;
    (void)fclose(f);
    return 1;
}

static CK_RV answer(const char *line)
{
    static const struct {
        const char *name;
        CK_RV (*call)(void);
    } calls[] = { { "sign", sign }, { "login", login },     { "begin", begin_parts },
                  { "more", more }, { "between", between }, { "end", end_parts } };
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        if (strcmp(line, calls[i].name) == 0) {
            return calls[i].call();
        }
    }
    return CKR_ARGUMENTS_BAD;
}

int main(int argc, char **argv)
{
    char line[64];
    if (argc != 4 || !read_pin(argv[3])) {
        return 2;
    }
    CK_RV rv = begin(argv[1], argv[2]);
    printf(rv == CKR_OK ? "ready\n" : "0x%lx\n", rv);
    (void)fflush(stdout);
    while (rv == CKR_OK && fgets(line, sizeof line, stdin) != NULL) {
        line[strcspn(line, "\n")] = 0;
        printf("0x%lx\n", answer(line));
        (void)fflush(stdout);
    }
    return rv != CKR_OK;
}
