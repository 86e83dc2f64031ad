/* SPDX-License-Identifier: Apache-2.0 */
/* The vendor functions and user types of libringkeep-pkcs11.so, with the names and arguments that
 * they have on a Thales Luna 7 (docs/reference/pkcs11.md). Include your PKCS#11 header first. Link
 * with the module, or find each function with dlsym: there is no CA_GetFunctionList. */
#ifndef RINGKEEP_PKCS11_H
#define RINGKEEP_PKCS11_H

#ifdef __cplusplus
extern "C" {
#endif

/* User types for C_Login. */
#ifndef CKU_CRYPTO_USER
#define CKU_CRYPTO_USER 0x80000001UL
#endif
#ifndef CKU_LIMITED_CRYPTO_OFFICER
#define CKU_LIMITED_CRYPTO_OFFICER 0x80000003UL
#endif

/* C_Sign through the functionality module that the key's CKA_RINGKEEP_MODULE names. No parameter.
 */
#define CKM_RINGKEEP_MODULE 0xd24b0070UL
#define CKA_RINGKEEP_MODULE 0xd24b0070UL

/* Values of `form`. Without authorization, n and m are 0. */
#ifndef CKA_SIM_NO_AUTHORIZATION
#define CKA_SIM_NO_AUTHORIZATION 0UL
#define CKA_SIM_PASSWORD 1UL
#endif

/* Seals objects into one blob, which opens with m of the n secrets. count 0 selects all objects. If
 * blob is NULL or too small, only *size is set and nothing is destroyed. */
CK_RV CA_SIMExtract(CK_SESSION_HANDLE session,
                    CK_ULONG count,
                    CK_OBJECT_HANDLE *handles,
                    CK_ULONG n,
                    CK_ULONG m,
                    CK_ULONG form,
                    CK_ULONG *sizes,
                    CK_BYTE **secrets,
                    CK_BBOOL destroy,
                    CK_ULONG *size,
                    CK_BYTE *blob);
/* Inserts a blob's objects, which remain token or session objects, and returns their handles in
 * order. If handles is NULL or too small, only *count is set and nothing is inserted. */
CK_RV CA_SIMInsert(CK_SESSION_HANDLE session,
                   CK_ULONG m,
                   CK_ULONG form,
                   CK_ULONG *sizes,
                   CK_BYTE **secrets,
                   CK_ULONG size,
                   CK_BYTE *blob,
                   CK_ULONG *count,
                   CK_OBJECT_HANDLE *handles);
/* Signs `count` messages with the blob's one private or secret key, and stores nothing.
 * signature_sizes has each buffer's capacity, and receives each signature's size. */
CK_RV CA_SIMMultiSign(CK_SESSION_HANDLE session,
                      CK_MECHANISM *mechanism,
                      CK_ULONG m,
                      CK_ULONG form,
                      CK_ULONG *sizes,
                      CK_BYTE **secrets,
                      CK_ULONG size,
                      CK_BYTE *blob,
                      CK_ULONG count,
                      CK_ULONG *data_sizes,
                      CK_BYTE **data,
                      CK_ULONG *signature_sizes,
                      CK_BYTE **signatures);
/* Starts (1) or ends (0) the replacement of the keyring's masking key, not of the cluster's SMK.
 * After the end, only blobs extracted since the start can be opened. */
CK_RV CA_SMKRollover(CK_SESSION_HANDLE session, CK_ULONG start);

/* Ends the activation of a role with key holders, and every login to the token. Needs no session.
 */
CK_RV CA_Deactivate(CK_SLOT_ID slot, CK_USER_TYPE user);

#ifndef CK_HA_MAX_MEMBERS
#define CK_HA_MAX_MEMBERS 32
typedef struct CK_HA_MEMBER {
    CK_CHAR memberSerial[20]; /* as in CK_TOKEN_INFO, followed by zeros */
    CK_RV memberStatus;
} CK_HA_MEMBER;
typedef struct CK_HA_STATUS {
    CK_CHAR groupSerial[20];
    CK_HA_MEMBER memberList[CK_HA_MAX_MEMBERS];
    CK_ULONG listSize;
} CK_HA_STATUS;
#endif
/* Contacts the members of a virtual slot. Each status is CKR_OK, CKR_TOKEN_NOT_PRESENT,
 * CKR_USER_NOT_LOGGED_IN (it missed the login) or CKR_DEVICE_ERROR (it missed a change). */
CK_RV CA_GetHAState(CK_SLOT_ID slot, CK_HA_STATUS *state);

/* Copies an object to another keyring of the same cloning domain. `type` is ignored. */
CK_RV CA_CloneObject(CK_SESSION_HANDLE target,
                     CK_SESSION_HANDLE source,
                     CK_ULONG type,
                     CK_OBJECT_HANDLE handle,
                     CK_OBJECT_HANDLE *copy);

#ifdef __cplusplus
}
#endif
#endif
