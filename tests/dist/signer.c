/* SPDX-License-Identifier: Apache-2.0 */
/* signer MODULE <PIN: generates a key in the first token, signs and verifies, and finds each
 * function by its name. Linked with -rdynamic, it also acts as a module that was loaded first. */
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void *module;

CK_RV C_GetFunctionList(CK_FUNCTION_LIST_PTR_PTR list)
{
    (void)list;
    return CKR_GENERAL_ERROR;
}

CK_RV C_Initialize(CK_VOID_PTR arguments)
{
    (void)arguments;
    return CKR_GENERAL_ERROR;
}

static void *loaded(void *result)
{
    if (result == NULL) {
        (void)puts(dlerror());
        exit(1);
    }
    return result;
}

static void check(const char *name, CK_RV rv)
{
    if (rv != CKR_OK) {
        (void)printf("%s returned 0x%lx\n", name, rv);
        exit(1);
    }
}

#define CALL(name, ...) check(#name, ((CK_##name)loaded(dlsym(module, #name)))(__VA_ARGS__))

int main(int argc, char **argv)
{
    CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    CK_BYTE digest[32] = { 1 }, signature[64];
    CK_BBOOL yes = CK_TRUE;
    CK_ATTRIBUTE verifies[] = { { CKA_EC_PARAMS, p256, sizeof p256 }, { CKA_VERIFY, &yes, 1 } };
    CK_ATTRIBUTE signs = { CKA_SIGN, &yes, 1 };
    CK_MECHANISM generate = { CKM_EC_KEY_PAIR_GEN, NULL, 0 }, ecdsa = { CKM_ECDSA, NULL, 0 };
    CK_ULONG slots = 1, size = sizeof signature;
    CK_OBJECT_HANDLE public_key = 0, private_key = 0;
    CK_SESSION_HANDLE session = 0;
    CK_FUNCTION_LIST *list = NULL;
    CK_SLOT_ID slot = 0;
    char pin[256];
    if (argc != 2 || fgets(pin, sizeof pin, stdin) == NULL) {
        return 2;
    }
    module = loaded(dlopen(argv[1], RTLD_NOW));
    CALL(C_GetFunctionList, &list);
    check("the list's C_GetFunctionList", list->C_GetFunctionList(&list));
    check("the list's C_Initialize", list->C_Initialize(NULL));
    CALL(C_GetSlotList, CK_TRUE, &slot, &slots);
    CALL(C_OpenSession, slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &session);
    CALL(C_Login, session, CKU_USER, (CK_BYTE *)pin, strcspn(pin, "\n"));
    CALL(C_GenerateKeyPair, session, &generate, verifies, 2, &signs, 1, &public_key, &private_key);
    CALL(C_SignInit, session, &ecdsa, private_key);
    CALL(C_Sign, session, digest, sizeof digest, signature, &size);
    CALL(C_VerifyInit, session, &ecdsa, public_key);
    CALL(C_Verify, session, digest, sizeof digest, signature, size);
    CALL(C_Finalize, NULL);
    return 0;
}
