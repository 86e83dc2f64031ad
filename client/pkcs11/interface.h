/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of PKCS#11 3.0 to 3.2 that p11-kit's header lacks: interfaces, the longer function
 * lists and constants. Names and layouts follow the standard (OASIS, pkcs11f.h 3.2). */
#ifndef RINGKEEP_CLIENT_PKCS11_INTERFACE_H
#define RINGKEEP_CLIENT_PKCS11_INTERFACE_H

#include "proto/key/pkcs11_numbers.h"

#ifndef CKR_PARAMETER_SET_NOT_SUPPORTED
#define CKR_PARAMETER_SET_NOT_SUPPORTED 0x209UL
#endif
#ifndef CKM_HKDF_DATA
#define CKM_HKDF_DATA 0x402bUL
#endif

#ifndef CKF_INTERFACE_FORK_SAFE /* p11-kit 0.25 has all of these, 0.24 ends at 2.40 */
#define CKF_INTERFACE_FORK_SAFE 0x1UL
#define CKF_FIND_OBJECTS 0x40UL
#define CKO_PROFILE 0x9UL
#define CKA_PROFILE_ID 0x601UL
#define CKP_BASELINE_PROVIDER 1UL
#define CKP_EXTENDED_PROVIDER 2UL
#define CKP_AUTHENTICATION_TOKEN 3UL

struct CK_INTERFACE {
    char *pInterfaceName;
    CK_VOID_PTR pFunctionList;
    CK_FLAGS flags;
} OS_PKCS11_LAYOUT;
typedef struct CK_INTERFACE CK_INTERFACE;
typedef CK_INTERFACE *CK_INTERFACE_PTR;
typedef CK_INTERFACE_PTR *CK_INTERFACE_PTR_PTR;

CK_RV C_GetInterfaceList(CK_INTERFACE_PTR list, CK_ULONG_PTR count);
CK_RV C_GetInterface(CK_UTF8CHAR_PTR wanted,
                     CK_VERSION_PTR version,
                     CK_INTERFACE_PTR_PTR out,
                     CK_FLAGS flags);
#endif

/* Asserts the standard's size of a structure on 64-bit Unix, 32-bit Unix and 64-bit Windows. */
#define P11_ASSERT_SIZE(name, unix64, unix32, windows)                                             \
    _Static_assert(sizeof(struct name) == (sizeof(long) == 8) * (unix64) +                         \
                                              (sizeof(void *) == 4) * (unix32) +                   \
                                              (sizeof(long) < sizeof(void *)) * (windows),         \
                   "wrong layout of " #name)

/* Types of the message-based functions. */
typedef CK_RV p11_message_init(CK_SESSION_HANDLE, CK_MECHANISM_PTR, CK_OBJECT_HANDLE);
typedef CK_RV p11_message_crypt(CK_SESSION_HANDLE,
                                CK_VOID_PTR,
                                CK_ULONG,
                                CK_BYTE_PTR,
                                CK_ULONG,
                                CK_BYTE_PTR,
                                CK_ULONG,
                                CK_BYTE_PTR,
                                CK_ULONG_PTR);
typedef CK_RV p11_message_crypt_begin(
    CK_SESSION_HANDLE, CK_VOID_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG);
typedef CK_RV p11_message_crypt_next(CK_SESSION_HANDLE,
                                     CK_VOID_PTR,
                                     CK_ULONG,
                                     CK_BYTE_PTR,
                                     CK_ULONG,
                                     CK_BYTE_PTR,
                                     CK_ULONG_PTR,
                                     CK_FLAGS);
typedef CK_RV p11_message_sign(
    CK_SESSION_HANDLE, CK_VOID_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG_PTR);
typedef CK_RV p11_message_verify(
    CK_SESSION_HANDLE, CK_VOID_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG);
typedef CK_RV p11_message_begin(CK_SESSION_HANDLE, CK_VOID_PTR, CK_ULONG);
typedef CK_RV p11_message_final(CK_SESSION_HANDLE);

/* CK_FUNCTION_LIST_3_0, which extends the 2.40 list. */
struct p11_functions_three {
    CK_FUNCTION_LIST first;
    CK_RV (*C_GetInterfaceList)(CK_INTERFACE_PTR, CK_ULONG_PTR);
    CK_RV (*C_GetInterface)(CK_UTF8CHAR_PTR, CK_VERSION_PTR, CK_INTERFACE_PTR_PTR, CK_FLAGS);
    CK_RV(*C_LoginUser)
    (CK_SESSION_HANDLE, CK_USER_TYPE, CK_UTF8CHAR_PTR, CK_ULONG, CK_UTF8CHAR_PTR, CK_ULONG);
    CK_RV (*C_SessionCancel)(CK_SESSION_HANDLE, CK_FLAGS);
    p11_message_init *C_MessageEncryptInit;
    p11_message_crypt *C_EncryptMessage;
    p11_message_crypt_begin *C_EncryptMessageBegin;
    p11_message_crypt_next *C_EncryptMessageNext;
    p11_message_final *C_MessageEncryptFinal;
    p11_message_init *C_MessageDecryptInit;
    p11_message_crypt *C_DecryptMessage;
    p11_message_crypt_begin *C_DecryptMessageBegin;
    p11_message_crypt_next *C_DecryptMessageNext;
    p11_message_final *C_MessageDecryptFinal;
    p11_message_init *C_MessageSignInit;
    p11_message_sign *C_SignMessage;
    p11_message_begin *C_SignMessageBegin;
    p11_message_sign *C_SignMessageNext;
    p11_message_final *C_MessageSignFinal;
    p11_message_init *C_MessageVerifyInit;
    p11_message_verify *C_VerifyMessage;
    p11_message_begin *C_VerifyMessageBegin;
    p11_message_verify *C_VerifyMessageNext;
    p11_message_final *C_MessageVerifyFinal;
} OS_PKCS11_LAYOUT;

/* CK_FUNCTION_LIST_3_2, which extends the 3.0 list. */
struct p11_functions_three_two {
    struct p11_functions_three three;
    CK_RV(*C_EncapsulateKey)
    (CK_SESSION_HANDLE,
     CK_MECHANISM_PTR,
     CK_OBJECT_HANDLE,
     CK_ATTRIBUTE_PTR,
     CK_ULONG,
     CK_BYTE_PTR,
     CK_ULONG_PTR,
     CK_OBJECT_HANDLE_PTR);
    CK_RV(*C_DecapsulateKey)
    (CK_SESSION_HANDLE,
     CK_MECHANISM_PTR,
     CK_OBJECT_HANDLE,
     CK_ATTRIBUTE_PTR,
     CK_ULONG,
     CK_BYTE_PTR,
     CK_ULONG,
     CK_OBJECT_HANDLE_PTR);
    CK_RV(*C_VerifySignatureInit)
    (CK_SESSION_HANDLE, CK_MECHANISM_PTR, CK_OBJECT_HANDLE, CK_BYTE_PTR, CK_ULONG);
    CK_RV (*C_VerifySignature)(CK_SESSION_HANDLE, CK_BYTE_PTR, CK_ULONG);
    CK_RV (*C_VerifySignatureUpdate)(CK_SESSION_HANDLE, CK_BYTE_PTR, CK_ULONG);
    CK_RV (*C_VerifySignatureFinal)(CK_SESSION_HANDLE);
    CK_RV (*C_GetSessionValidationFlags)(CK_SESSION_HANDLE, CK_ULONG, CK_FLAGS *);
    CK_RV (*C_AsyncComplete)(CK_SESSION_HANDLE, CK_UTF8CHAR_PTR, CK_VOID_PTR);
    CK_RV (*C_AsyncGetID)(CK_SESSION_HANDLE, CK_UTF8CHAR_PTR, CK_ULONG_PTR);
    CK_RV (*C_AsyncJoin)(CK_SESSION_HANDLE, CK_UTF8CHAR_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG);
    CK_RV(*C_WrapKeyAuthenticated)
    (CK_SESSION_HANDLE,
     CK_MECHANISM_PTR,
     CK_OBJECT_HANDLE,
     CK_OBJECT_HANDLE,
     CK_BYTE_PTR,
     CK_ULONG,
     CK_BYTE_PTR,
     CK_ULONG_PTR);
    CK_RV(*C_UnwrapKeyAuthenticated)
    (CK_SESSION_HANDLE,
     CK_MECHANISM_PTR,
     CK_OBJECT_HANDLE,
     CK_BYTE_PTR,
     CK_ULONG,
     CK_ATTRIBUTE_PTR,
     CK_ULONG,
     CK_BYTE_PTR,
     CK_ULONG,
     CK_OBJECT_HANDLE_PTR);
} OS_PKCS11_LAYOUT;

#endif
