/* SPDX-License-Identifier: Apache-2.0 */
/* The constants and parameter structures of PKCS#11 3.0 and 3.2 that p11-kit's header lacks, with
 * the standard's names and layouts. Mechanism and attribute numbers are in their own tables. */
#ifndef RINGKEEP_PROTO_KEY_PKCS11_NUMBERS_H
#define RINGKEEP_PROTO_KEY_PKCS11_NUMBERS_H

#include <p11-kit/pkcs11.h>

#include "base/os/abi.h"
#include "proto/table/attribute.def"
#include "proto/table/mechanism.def"

/* Only SHA-1 is spelled differently in some names. These aliases let tables use one spelling. */
#define CKM_SHA1 CKM_SHA_1
#define CKM_SHA1_HMAC CKM_SHA_1_HMAC
#define CKM_SHA1_HMAC_GENERAL CKM_SHA_1_HMAC_GENERAL
#define CKK_SHA1_HMAC CKK_SHA_1_HMAC

/* In an RSA key's CKA_UNWRAP_TEMPLATE: the caller names the type of each unwrapped key. */
#define CKK_RINGKEEP_ANY 0xd24b0001UL

#ifndef CKK_ML_KEM /* p11-kit 0.26 has these */
#define CKK_ML_KEM 0x49UL
#define CKK_ML_DSA 0x4aUL
#define CKK_SLH_DSA 0x4bUL

/* The values of CKA_PARAMETER_SET, such as CKP_ML_KEM_512. */
enum {
#define PQC(name, type, number, ...) CKP_##name = (number),
#include "proto/table/pqc.def"
};
#define CKH_HEDGE_PREFERRED 0UL
#define CKH_HEDGE_REQUIRED 1UL
#define CKH_DETERMINISTIC_REQUIRED 2UL
#endif

#ifndef CKK_EC_MONTGOMERY /* p11-kit 0.25 has it */
#define CKK_EC_MONTGOMERY 0x41UL
#endif
#ifndef CKK_CHACHA20
#define CKK_CHACHA20 0x33UL
#endif

#ifndef CKK_AES_XTS /* p11-kit 0.25.6 has these */
#define CKK_AES_XTS 0x35UL
#define CKK_SHA3_224_HMAC 0x36UL
#define CKK_SHA3_256_HMAC 0x37UL
#define CKK_SHA3_384_HMAC 0x38UL
#define CKK_SHA3_512_HMAC 0x39UL

#define CKG_MGF1_SHA3_224 6UL
#define CKG_MGF1_SHA3_256 7UL
#define CKG_MGF1_SHA3_384 8UL
#define CKG_MGF1_SHA3_512 9UL

#define CKD_SHA3_224_KDF 0x0aUL
#define CKD_SHA3_256_KDF 0x0bUL
#define CKD_SHA3_384_KDF 0x0cUL
#define CKD_SHA3_512_KDF 0x0dUL

struct ck_rsa_aes_key_wrap_params {
    CK_ULONG ulAESKeyBits;
    CK_RSA_PKCS_OAEP_PARAMS *pOAEPParams;
} OS_PKCS11_LAYOUT;

struct ck_eddsa_params {
    CK_BBOOL phFlag;
    CK_ULONG ulContextDataLen;
    CK_BYTE_PTR pContextData;
} OS_PKCS11_LAYOUT;

#define CKF_HKDF_SALT_NULL 1UL
#define CKF_HKDF_SALT_DATA 2UL
#define CKF_HKDF_SALT_KEY 4UL
struct ck_hkdf_params {
    CK_BBOOL bExtract;
    CK_BBOOL bExpand;
    CK_MECHANISM_TYPE prfHashMechanism;
    CK_ULONG ulSaltType;
    CK_BYTE_PTR pSalt;
    CK_ULONG ulSaltLen;
    CK_OBJECT_HANDLE hSaltKey;
    CK_BYTE_PTR pInfo;
    CK_ULONG ulInfoLen;
} OS_PKCS11_LAYOUT;

#define CK_SP800_108_ITERATION_VARIABLE 1UL
#define CK_SP800_108_COUNTER 2UL
#define CK_SP800_108_DKM_LENGTH 3UL
#define CK_SP800_108_BYTE_ARRAY 4UL
#define CK_SP800_108_DKM_LENGTH_SUM_OF_KEYS 1UL
struct ck_prf_data_param {
    CK_ULONG type;
    void *pValue;
    CK_ULONG ulValueLen;
} OS_PKCS11_LAYOUT;
struct ck_sp800_108_counter_format {
    CK_BBOOL bLittleEndian;
    CK_ULONG ulWidthInBits;
} OS_PKCS11_LAYOUT;
struct ck_sp800_108_dkm_length_format {
    CK_ULONG dkmLengthMethod;
    CK_BBOOL bLittleEndian;
    CK_ULONG ulWidthInBits;
} OS_PKCS11_LAYOUT;
struct ck_sp800_108_kdf_params {
    CK_MECHANISM_TYPE prfType;
    CK_ULONG ulNumberOfDataParams;
    struct ck_prf_data_param *pDataParams;
    CK_ULONG ulAdditionalDerivedKeys;
    void *pAdditionalDerivedKeys;
} OS_PKCS11_LAYOUT;
#endif

struct ck_chacha20_poly1305_params {
    CK_BYTE_PTR pNonce;
    CK_ULONG ulNonceLen;
    CK_BYTE_PTR pAAD;
    CK_ULONG ulAADLen;
} OS_PKCS11_LAYOUT;

/* Where p11-kit declares these two, their members do not have the standard's names. */
#define ck_ccm_params standard_ccm_params
#define ck_sp800_108_feedback_kdf_params standard_sp800_108_feedback_kdf_params
struct ck_ccm_params {
    CK_ULONG ulDataLen;
    CK_BYTE_PTR pNonce;
    CK_ULONG ulNonceLen;
    CK_BYTE_PTR pAAD;
    CK_ULONG ulAADLen;
    CK_ULONG ulMACLen;
} OS_PKCS11_LAYOUT;
struct ck_sp800_108_feedback_kdf_params {
    CK_MECHANISM_TYPE prfType;
    CK_ULONG ulNumberOfDataParams;
    struct ck_prf_data_param *pDataParams;
    CK_ULONG ulIVLen;
    CK_BYTE_PTR pIV;
    CK_ULONG ulAdditionalDerivedKeys;
    void *pAdditionalDerivedKeys;
} OS_PKCS11_LAYOUT;

#endif
