/* SPDX-License-Identifier: Apache-2.0 */
/* Calls every function before C_Initialize, with an invalid session and slot, and with each
 * required pointer NULL. */
#include <stdio.h>
#include <string.h>

#include "tests/conformance/conformance.h"

static struct {
    CK_INFO info;
    CK_SLOT_INFO slot_info;
    CK_TOKEN_INFO token_info;
    CK_MECHANISM_INFO mechanism_info;
    CK_SESSION_INFO session_info;
    CK_SLOT_ID slot;
    CK_SESSION_HANDLE session;
    CK_OBJECT_HANDLE object;
    CK_ULONG size;
    CK_BYTE bytes[512];
    CK_ATTRIBUTE attribute;
    CK_MECHANISM ecb, sha256, rsa, aes_gen, rsa_gen, kdf;
} b;

static CK_OBJECT_CLASS class_data = CKO_DATA;

static void reset_buffers(void)
{
    memset(&b, 0, sizeof(b));
    b.size = sizeof(b.bytes);
    b.attribute = (CK_ATTRIBUTE){ CKA_CLASS, &class_data, sizeof(class_data) };
    b.ecb.mechanism = CKM_AES_ECB;
    b.sha256.mechanism = CKM_SHA256;
    b.rsa.mechanism = CKM_RSA_PKCS;
    b.aes_gen.mechanism = CKM_AES_KEY_GEN;
    b.rsa_gen.mechanism = CKM_RSA_PKCS_KEY_PAIR_GEN;
    b.kdf.mechanism = CKM_ECDH1_DERIVE;
}

#define PLAIN(name, call)                                                                          \
    static CK_RV call_##name(CK_ULONG ignored)                                                     \
    {                                                                                              \
        (void)ignored;                                                                             \
        return call;                                                                               \
    }
#define SLOT(name, call)                                                                           \
    static CK_RV call_##name(CK_SLOT_ID t)                                                         \
    {                                                                                              \
        return call;                                                                               \
    }
#define SESSION(name, call)                                                                        \
    static CK_RV call_##name(CK_SESSION_HANDLE s)                                                  \
    {                                                                                              \
        return call;                                                                               \
    }
#include "tests/conformance/calls.def"
#include "tests/conformance/calls_three.def"
#include "tests/conformance/calls_three_two.def"
#undef PLAIN
#undef SLOT
#undef SESSION

enum takes { TAKES_NOTHING, TAKES_SLOT, TAKES_SESSION };
struct call {
    const char *name;
    enum takes takes;
    CK_RV (*run)(CK_ULONG);
};
#define PLAIN(name, call) { "C_" #name, TAKES_NOTHING, call_##name },
#define SLOT(name, call) { "C_" #name, TAKES_SLOT, call_##name },
#define SESSION(name, call) { "C_" #name, TAKES_SESSION, call_##name },
static const struct call calls[] = {
#include "tests/conformance/calls.def"
};
static const struct call calls_three[] = {
#include "tests/conformance/calls_three.def"
};
static const struct call calls_three_two[] = {
#include "tests/conformance/calls_three_two.def"
};
#undef PLAIN
#undef SLOT
#undef SESSION

static void each(
    const struct call *list, size_t count, enum takes takes, CK_RV wanted, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        reset_buffers();
        if (takes == TAKES_NOTHING || list[i].takes == takes) {
            want_of(wanted, list[i].run(0x5eed5eedul), list[i].name, name);
        }
    }
}

void conf_before(void)
{
    each(calls, COUNT(calls), TAKES_NOTHING, CKR_CRYPTOKI_NOT_INITIALIZED, "not initialised");
    if (f3 != NULL) {
        each(calls_three, COUNT(calls_three), TAKES_NOTHING, CKR_CRYPTOKI_NOT_INITIALIZED,
             "not initialised");
    }
    if (f32 != NULL) {
        each(calls_three_two, COUNT(calls_three_two), TAKES_NOTHING, CKR_CRYPTOKI_NOT_INITIALIZED,
             "not initialised");
    }
}

/* -- NULL ------------------------------------------------------------------------------- */

/* ROW(name, setup call or CKR_OK, call): each call has a bad pointer argument, usually NULL. */
#define NULL_ROWS                                                                                  \
    ROW("GetInfo", CKR_OK, f->C_GetInfo(NULL))                                                     \
    ROW("GetSlotList", CKR_OK, f->C_GetSlotList(CK_TRUE, NULL, NULL))                              \
    ROW("GetSlotInfo", CKR_OK, f->C_GetSlotInfo(slot, NULL))                                       \
    ROW("GetTokenInfo", CKR_OK, f->C_GetTokenInfo(slot, NULL))                                     \
    ROW("WaitForSlotEvent", CKR_OK, f->C_WaitForSlotEvent(CKF_DONT_BLOCK, NULL, NULL))             \
    ROW("WaitForSlotEvent, reserved", CKR_OK, f->C_WaitForSlotEvent(CKF_DONT_BLOCK, &b.slot, &b))  \
    ROW("GetMechanismList", CKR_OK, f->C_GetMechanismList(slot, NULL, NULL))                       \
    ROW("GetMechanismInfo", CKR_OK, f->C_GetMechanismInfo(slot, CKM_RSA_PKCS, NULL))               \
    ROW("OpenSession", CKR_OK, f->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, NULL))       \
    ROW("GetSessionInfo", CKR_OK, f->C_GetSessionInfo(session, NULL))                              \
    ROW("GetOperationState", f->C_DigestInit(session, &b.sha256),                                  \
        f->C_GetOperationState(session, NULL, NULL))                                               \
    ROW("SetOperationState", CKR_OK, f->C_SetOperationState(session, NULL, 24, 0, 0))              \
    ROW("CreateObject, template", CKR_OK, f->C_CreateObject(session, NULL, 1, &b.object))          \
    ROW("CreateObject, handle", CKR_OK, f->C_CreateObject(session, &b.attribute, 1, NULL))         \
    ROW("CopyObject, template", CKR_OK, f->C_CopyObject(session, keys.data, NULL, 1, &b.object))   \
    ROW("CopyObject, handle", CKR_OK, f->C_CopyObject(session, keys.data, NULL, 0, NULL))          \
    ROW("GetObjectSize", CKR_OK, f->C_GetObjectSize(session, keys.data, NULL))                     \
    ROW("GetAttributeValue", CKR_OK, f->C_GetAttributeValue(session, keys.data, NULL, 1))          \
    ROW("SetAttributeValue", CKR_OK, f->C_SetAttributeValue(session, keys.data, NULL, 1))          \
    ROW("FindObjectsInit", CKR_OK, f->C_FindObjectsInit(session, NULL, 1))                         \
    ROW("FindObjects, handles", f->C_FindObjectsInit(session, NULL, 0),                            \
        f->C_FindObjects(session, NULL, 1, &b.size))                                               \
    ROW("FindObjects, count", f->C_FindObjectsInit(session, NULL, 0),                              \
        f->C_FindObjects(session, &b.object, 1, NULL))                                             \
    ROW("EncryptInit", CKR_OK, f->C_EncryptInit(session, NULL, keys.aes))                          \
    ROW("Encrypt, data", f->C_EncryptInit(session, &b.ecb, keys.aes),                              \
        f->C_Encrypt(session, NULL, 16, b.bytes, &b.size))                                         \
    ROW("Encrypt, size", f->C_EncryptInit(session, &b.ecb, keys.aes),                              \
        f->C_Encrypt(session, b.bytes, 16, b.bytes, NULL))                                         \
    ROW("EncryptUpdate, data", f->C_EncryptInit(session, &b.ecb, keys.aes),                        \
        f->C_EncryptUpdate(session, NULL, 16, b.bytes, &b.size))                                   \
    ROW("EncryptUpdate, size", f->C_EncryptInit(session, &b.ecb, keys.aes),                        \
        f->C_EncryptUpdate(session, b.bytes, 16, b.bytes, NULL))                                   \
    ROW("EncryptFinal", f->C_EncryptInit(session, &b.ecb, keys.aes),                               \
        f->C_EncryptFinal(session, b.bytes, NULL))                                                 \
    ROW("DecryptInit", CKR_OK, f->C_DecryptInit(session, NULL, keys.aes))                          \
    ROW("Decrypt, data", f->C_DecryptInit(session, &b.ecb, keys.aes),                              \
        f->C_Decrypt(session, NULL, 16, b.bytes, &b.size))                                         \
    ROW("Decrypt, size", f->C_DecryptInit(session, &b.ecb, keys.aes),                              \
        f->C_Decrypt(session, b.bytes, 16, b.bytes, NULL))                                         \
    ROW("DecryptUpdate, data", f->C_DecryptInit(session, &b.ecb, keys.aes),                        \
        f->C_DecryptUpdate(session, NULL, 16, b.bytes, &b.size))                                   \
    ROW("DecryptUpdate, size", f->C_DecryptInit(session, &b.ecb, keys.aes),                        \
        f->C_DecryptUpdate(session, b.bytes, 16, b.bytes, NULL))                                   \
    ROW("DecryptFinal", f->C_DecryptInit(session, &b.ecb, keys.aes),                               \
        f->C_DecryptFinal(session, b.bytes, NULL))                                                 \
    ROW("DigestInit", CKR_OK, f->C_DigestInit(session, NULL))                                      \
    ROW("Digest, data", f->C_DigestInit(session, &b.sha256),                                       \
        f->C_Digest(session, NULL, 16, b.bytes, &b.size))                                          \
    ROW("Digest, size", f->C_DigestInit(session, &b.sha256),                                       \
        f->C_Digest(session, b.bytes, 16, b.bytes, NULL))                                          \
    ROW("DigestUpdate", f->C_DigestInit(session, &b.sha256), f->C_DigestUpdate(session, NULL, 16)) \
    ROW("DigestFinal", f->C_DigestInit(session, &b.sha256),                                        \
        f->C_DigestFinal(session, b.bytes, NULL))                                                  \
    ROW("SignInit", CKR_OK, f->C_SignInit(session, NULL, keys.rsa_private))                        \
    ROW("Sign, data", f->C_SignInit(session, &b.rsa, keys.rsa_private),                            \
        f->C_Sign(session, NULL, 16, b.bytes, &b.size))                                            \
    ROW("Sign, size", f->C_SignInit(session, &b.rsa, keys.rsa_private),                            \
        f->C_Sign(session, b.bytes, 16, b.bytes, NULL))                                            \
    ROW("SignUpdate", f->C_SignInit(session, &b.rsa, keys.rsa_private),                            \
        f->C_SignUpdate(session, NULL, 16))                                                        \
    ROW("SignFinal", f->C_SignInit(session, &b.rsa, keys.rsa_private),                             \
        f->C_SignFinal(session, b.bytes, NULL))                                                    \
    ROW("SignRecoverInit", CKR_OK, f->C_SignRecoverInit(session, NULL, keys.rsa_private))          \
    ROW("SignRecover, size", f->C_SignRecoverInit(session, &b.rsa, keys.rsa_private),              \
        f->C_SignRecover(session, b.bytes, 16, b.bytes, NULL))                                     \
    ROW("VerifyInit", CKR_OK, f->C_VerifyInit(session, NULL, keys.rsa_public))                     \
    ROW("Verify, data", f->C_VerifyInit(session, &b.rsa, keys.rsa_public),                         \
        f->C_Verify(session, NULL, 16, b.bytes, 256))                                              \
    ROW("Verify, signature", f->C_VerifyInit(session, &b.rsa, keys.rsa_public),                    \
        f->C_Verify(session, b.bytes, 16, NULL, 256))                                              \
    ROW("VerifyUpdate", f->C_VerifyInit(session, &b.rsa, keys.rsa_public),                         \
        f->C_VerifyUpdate(session, NULL, 16))                                                      \
    ROW("VerifyFinal", f->C_VerifyInit(session, &b.rsa, keys.rsa_public),                          \
        f->C_VerifyFinal(session, NULL, 256))                                                      \
    ROW("VerifyRecoverInit", CKR_OK, f->C_VerifyRecoverInit(session, NULL, keys.rsa_public))       \
    ROW("VerifyRecover, signature", f->C_VerifyRecoverInit(session, &b.rsa, keys.rsa_public),      \
        f->C_VerifyRecover(session, NULL, 256, b.bytes, &b.size))                                  \
    ROW("VerifyRecover, size", f->C_VerifyRecoverInit(session, &b.rsa, keys.rsa_public),           \
        f->C_VerifyRecover(session, b.bytes, 256, b.bytes, NULL))                                  \
    ROW("GenerateKey, mechanism", CKR_OK, f->C_GenerateKey(session, NULL, NULL, 0, &b.object))     \
    ROW("GenerateKey, template", CKR_OK,                                                           \
        f->C_GenerateKey(session, &b.aes_gen, NULL, 1, &b.object))                                 \
    ROW("GenerateKey, handle", CKR_OK, f->C_GenerateKey(session, &b.aes_gen, NULL, 0, NULL))       \
    ROW("GenerateKeyPair, mechanism", CKR_OK,                                                      \
        f->C_GenerateKeyPair(session, NULL, NULL, 0, NULL, 0, &b.object, &b.object))               \
    ROW("GenerateKeyPair, public template", CKR_OK,                                                \
        f->C_GenerateKeyPair(session, &b.rsa_gen, NULL, 1, NULL, 0, &b.object, &b.object))         \
    ROW("GenerateKeyPair, private template", CKR_OK,                                               \
        f->C_GenerateKeyPair(session, &b.rsa_gen, NULL, 0, NULL, 1, &b.object, &b.object))         \
    ROW("GenerateKeyPair, handles", CKR_OK,                                                        \
        f->C_GenerateKeyPair(session, &b.rsa_gen, NULL, 0, NULL, 0, NULL, NULL))                   \
    ROW("WrapKey, mechanism", CKR_OK,                                                              \
        f->C_WrapKey(session, NULL, keys.aes, keys.hmac, b.bytes, &b.size))                        \
    ROW("WrapKey, size", CKR_OK,                                                                   \
        f->C_WrapKey(session, &b.ecb, keys.aes, keys.hmac, b.bytes, NULL))                         \
    ROW("UnwrapKey, mechanism", CKR_OK,                                                            \
        f->C_UnwrapKey(session, NULL, keys.aes, b.bytes, 16, NULL, 0, &b.object))                  \
    ROW("UnwrapKey, wrapped", CKR_OK,                                                              \
        f->C_UnwrapKey(session, &b.ecb, keys.aes, NULL, 16, NULL, 0, &b.object))                   \
    ROW("UnwrapKey, handle", CKR_OK,                                                               \
        f->C_UnwrapKey(session, &b.ecb, keys.aes, b.bytes, 16, NULL, 0, NULL))                     \
    ROW("DeriveKey, mechanism", CKR_OK,                                                            \
        f->C_DeriveKey(session, NULL, keys.ec_private, NULL, 0, &b.object))                        \
    ROW("DeriveKey, handle", CKR_OK,                                                               \
        f->C_DeriveKey(session, &b.kdf, keys.ec_private, NULL, 0, NULL))                           \
    ROW("SeedRandom", CKR_OK, f->C_SeedRandom(session, NULL, 16))                                  \
    ROW("GenerateRandom", CKR_OK, f->C_GenerateRandom(session, NULL, 16))

static void nulls(void)
{
#define ROW(what, begin, call)                                                                     \
    reset_buffers();                                                                               \
    if ((begin) == CKR_OK) {                                                                       \
        want_of(CKR_ARGUMENTS_BAD, call, "C_" what, "NULL");                                       \
    } else {                                                                                       \
        check(false, "NULL: C_" what ": could not begin");                                         \
    }                                                                                              \
    conf_reopen_session();
    NULL_ROWS
#undef ROW
}

/* Checks that an error terminates the active operation. */
static void errors_end_operations(void)
{
    reset_buffers();
    (void)f->C_SignInit(session, &b.rsa, keys.rsa_private);
    (void)f->C_Sign(session, b.bytes, 16, b.bytes, NULL);
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_SignUpdate(session, b.bytes, 1),
         "C_Sign: an error ends the operation");
    conf_reopen_session();
    (void)f->C_DigestInit(session, &b.sha256);
    (void)f->C_DigestUpdate(session, NULL, 16);
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_DigestUpdate(session, b.bytes, 1),
         "C_DigestUpdate: an error ends the operation");
    conf_reopen_session();
    (void)f->C_EncryptInit(session, &b.ecb, keys.aes);
    want(CKR_DATA_LEN_RANGE, f->C_Encrypt(session, b.bytes, 15, b.bytes, &b.size),
         "C_Encrypt: a partial block is refused");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_Encrypt(session, b.bytes, 16, b.bytes, &b.size),
         "C_Encrypt: an error ends the operation");
    (void)f->C_VerifyInit(session, &b.rsa, keys.rsa_public);
    want(CKR_SIGNATURE_LEN_RANGE, f->C_Verify(session, b.bytes, 16, b.bytes, 255),
         "C_Verify: a short signature");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_Verify(session, b.bytes, 16, b.bytes, 256),
         "C_Verify: an error ends the operation");
}

void conf_calls(void)
{
    each(calls, COUNT(calls), TAKES_SESSION, CKR_SESSION_HANDLE_INVALID, "no session");
    each(calls, COUNT(calls), TAKES_SLOT, CKR_SLOT_ID_INVALID, "no slot");
    if (f3 != NULL) {
        each(calls_three, COUNT(calls_three), TAKES_SESSION, CKR_SESSION_HANDLE_INVALID,
             "no session");
    }
    if (f32 != NULL) {
        each(calls_three_two, COUNT(calls_three_two), TAKES_SESSION, CKR_SESSION_HANDLE_INVALID,
             "no session");
    }
    nulls();
    errors_end_operations();
}
