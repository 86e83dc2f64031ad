/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the functions added in PKCS#11 3.0, and operations with message recovery. */
#include <string.h>

#include "tests/conformance/conformance.h"

void conf_recover(void)
{
    CK_BYTE text[32] = "to be recovered", signature[256], back[256];
    CK_ULONG size = 256, back_size = 256;
    CK_MECHANISM m = { CKM_RSA_PKCS, NULL, 0 }, raw = { CKM_ECDSA, NULL, 0 };
    want(CKR_MECHANISM_INVALID, f->C_SignRecoverInit(session, &raw, keys.ec_private),
         "a mechanism without recovery");
    want(CKR_OK, f->C_SignRecoverInit(session, &m, keys.rsa_private), "C_SignRecoverInit");
    want(CKR_OK, f->C_SignRecover(session, text, 32, NULL, &size), "length query");
    want(CKR_OK, f->C_SignRecover(session, text, 32, signature, &size), "C_SignRecover");
    check(size == 256, "the signature is as long as the modulus");
    want(CKR_OK, f->C_VerifyRecoverInit(session, &m, keys.rsa_public), "C_VerifyRecoverInit");
    back_size = 31;
    want(CKR_BUFFER_TOO_SMALL, f->C_VerifyRecover(session, signature, 256, back, &back_size),
         "a buffer one byte too small is refused");
    want(CKR_OK, f->C_VerifyRecover(session, signature, 256, back, &back_size), "C_VerifyRecover");
    check(back_size == 32 && memcmp(back, text, 32) == 0, "the recovered data matches");
    (void)f->C_VerifyInit(session, &m, keys.rsa_public);
    want(CKR_OK, f->C_Verify(session, text, 32, signature, 256),
         "C_Verify takes the signature, too");
    signature[9] ^= 1;
    (void)f->C_VerifyRecoverInit(session, &m, keys.rsa_public);
    want(CKR_SIGNATURE_INVALID, f->C_VerifyRecover(session, signature, 256, back, &back_size),
         "a corrupted signature is refused");
    want(CKR_OPERATION_NOT_INITIALIZED,
         f->C_VerifyRecover(session, signature, 256, back, &back_size),
         "an error ends the recovery operation");
    (void)f->C_VerifyRecoverInit(session, &m, keys.rsa_public);
    want(CKR_SIGNATURE_LEN_RANGE, f->C_VerifyRecover(session, signature, 255, back, &back_size),
         "a short signature");
    want(CKR_KEY_FUNCTION_NOT_PERMITTED, f->C_SignRecoverInit(session, &m, keys.rsa_public),
         "a key that does not sign");
}

static void cancel(void)
{
    CK_BYTE data[16] = { 0 };
    CK_OBJECT_HANDLE o;
    CK_ULONG n;
    CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 }, sha = { CKM_SHA256, NULL, 0 },
                 hmac = { CKM_SHA256_HMAC, NULL, 0 };
    (void)f->C_EncryptInit(session, &ecb, keys.aes);
    (void)f->C_DigestInit(session, &sha);
    (void)f->C_SignInit(session, &hmac, keys.hmac);
    (void)f->C_FindObjectsInit(session, NULL, 0);
    want(CKR_OK, f3->C_SessionCancel(session, CKF_ENCRYPT | CKF_FIND_OBJECTS),
         "C_SessionCancel of two of four");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_EncryptUpdate(session, data, 16, data, &n),
         "the encryption is over");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_FindObjects(session, &o, 1, &n), "the search is over");
    want(CKR_OK, f->C_DigestUpdate(session, data, 16), "the digest goes on");
    want(CKR_OK, f->C_SignUpdate(session, data, 16), "the signature goes on");
    want(CKR_OK, f3->C_SessionCancel(session, ~0ul), "C_SessionCancel of all");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_DigestUpdate(session, data, 16), "the digest is over");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_SignUpdate(session, data, 16),
         "the signature is over");
    want(CKR_OK, f3->C_SessionCancel(session, CKF_SIGN), "C_SessionCancel of nothing");
    (void)f->C_SignInit(session, &hmac, keys.hmac);
    want(CKR_OK, f->C_SignInit(session, NULL, 0), "C_SignInit with a NULL mechanism cancels");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_SignUpdate(session, data, 16),
         "the operation is no longer active");
}

void conf_signed_first(void)
{
    CK_BYTE data[64] = "signed first", signature[256];
    CK_ULONG size = sizeof(signature);
    CK_MECHANISM m = { CKM_SHA256_RSA_PKCS, NULL, 0 };
    if (f32 == NULL) {
        return;
    }
    (void)f->C_SignInit(session, &m, keys.rsa_private);
    want(CKR_OK, f->C_Sign(session, data, 64, signature, &size), "a signature");
    want(CKR_ARGUMENTS_BAD, f32->C_VerifySignatureInit(session, &m, keys.rsa_public, NULL, 256),
         "C_VerifySignatureInit refuses a NULL signature");
    want(CKR_OK, f32->C_VerifySignatureInit(session, &m, keys.rsa_public, signature, size),
         "C_VerifySignatureInit");
    want(CKR_OPERATION_ACTIVE, f->C_VerifyInit(session, &m, keys.rsa_public),
         "one verification at a time");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_Verify(session, data, 64, signature, size),
         "C_Verify cannot follow C_VerifySignatureInit");
    want(CKR_OK, f32->C_VerifySignature(session, data, 64), "C_VerifySignature");
    want(CKR_OPERATION_NOT_INITIALIZED, f32->C_VerifySignature(session, data, 64),
         "the operation is no longer active");
    want(CKR_OK, f32->C_VerifySignatureInit(session, &m, keys.rsa_public, signature, size),
         "a multi-part verification starts");
    want(CKR_OK, f32->C_VerifySignatureUpdate(session, data, 10), "C_VerifySignatureUpdate");
    want(CKR_OK, f32->C_VerifySignatureUpdate(session, data + 10, 54),
         "C_VerifySignatureUpdate accepts a second part");
    want(CKR_OK, f32->C_VerifySignatureFinal(session), "C_VerifySignatureFinal");
    (void)f32->C_VerifySignatureInit(session, &m, keys.rsa_public, signature, size);
    want(CKR_SIGNATURE_INVALID, f32->C_VerifySignature(session, data, 63),
         "verification of other data fails");
    (void)f32->C_VerifySignatureInit(session, &m, keys.rsa_public, signature, 255);
    want(CKR_SIGNATURE_LEN_RANGE, f32->C_VerifySignature(session, data, 64), "a short signature");
    (void)f32->C_VerifySignatureInit(session, &m, keys.rsa_public, signature, size);
    want(CKR_OK, f32->C_VerifySignatureInit(session, NULL, 0, NULL, 0),
         "a NULL mechanism cancels the verification");
    (void)f->C_VerifyInit(session, &m, keys.rsa_public);
    want(CKR_OPERATION_NOT_INITIALIZED, f32->C_VerifySignature(session, data, 64),
         "C_VerifySignature cannot follow C_VerifyInit");
}

static void messages(void)
{
    CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 };
    want(CKR_FUNCTION_NOT_SUPPORTED, f3->C_MessageEncryptInit(session, &ecb, keys.aes),
         "C_MessageEncryptInit");
    want(CKR_FUNCTION_NOT_SUPPORTED, f3->C_MessageDecryptInit(session, &ecb, keys.aes),
         "C_MessageDecryptInit");
    want(CKR_FUNCTION_NOT_SUPPORTED, f3->C_MessageSignInit(session, &ecb, keys.aes),
         "C_MessageSignInit");
    want(CKR_FUNCTION_NOT_SUPPORTED, f3->C_MessageVerifyInit(session, &ecb, keys.aes),
         "C_MessageVerifyInit");
    want(CKR_FUNCTION_NOT_SUPPORTED, f3->C_MessageSignFinal(session), "C_MessageSignFinal");
}

void conf_three(void)
{
    CK_INFO info;
    if (f3 == NULL) {
        return;
    }
    want(CKR_OK, f3->first.C_GetInfo(&info), "C_GetInfo of 3.x");
    check(info.cryptokiVersion.major == 3 && info.cryptokiVersion.minor == f3->first.version.minor,
          "C_GetInfo reports its function list's version");
    CK_UTF8CHAR krco[] = "krco", other[] = "somebody";
    want(CKR_USER_ALREADY_LOGGED_IN, f3->C_LoginUser(session, CKU_USER, pin, pin_size, NULL, 0),
         "C_LoginUser without a name is C_Login");
    want(CKR_USER_ALREADY_LOGGED_IN, f3->C_LoginUser(session, CKU_USER, pin, pin_size, krco, 4),
         "C_LoginUser by the role's name");
    want(CKR_USER_TYPE_INVALID, f3->C_LoginUser(session, CKU_USER, pin, pin_size, other, 8),
         "an unknown user name is refused");
    want(CKR_USER_TYPE_INVALID, f3->C_LoginUser(session, CKU_SO, pin, pin_size, krco, 4),
         "a user name must match the user type");
    want(CKR_ARGUMENTS_BAD, f3->C_LoginUser(session, CKU_USER, pin, pin_size, NULL, 4),
         "a NULL user name with a length is refused");
    cancel();
    messages();
}
