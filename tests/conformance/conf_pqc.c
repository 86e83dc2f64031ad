/* SPDX-License-Identifier: Apache-2.0 */
/* Tests ML-DSA, SLH-DSA and ML-KEM through the 3.2 function list. Unless all members support them,
 * they must be refused as unknown mechanisms. */
#include <string.h>

#include "base/os/abi.h"
#include "tests/conformance/conformance.h"

/* Local definitions of CK_SIGN_ADDITIONAL_CONTEXT and CK_HASH_SIGN_ADDITIONAL_CONTEXT. */
struct OS_PKCS11_LAYOUT context {
    CK_ULONG hedge;
    CK_BYTE *text;
    CK_ULONG size;
};
struct OS_PKCS11_LAYOUT hash_context {
    struct context first;
    CK_MECHANISM_TYPE hash;
};

static CK_BYTE text[100] = "a text that is signed", signature[LIMIT_SIGNATURE];

static CK_RV pair(CK_MECHANISM_TYPE type,
                  CK_ULONG set,
                  CK_OBJECT_HANDLE *public_key,
                  CK_OBJECT_HANDLE *private_key)
{
    CK_MECHANISM m = { type, NULL, 0 };
    const bool kem = type == CKM_ML_KEM_KEY_PAIR_GEN;
    CK_ATTRIBUTE public_list[] = { { CKA_TOKEN, &no, 1 },
                                   { CKA_PARAMETER_SET, &set, sizeof(set) },
                                   { kem ? CKA_ENCAPSULATE : CKA_VERIFY, &yes, 1 } };
    CK_ATTRIBUTE private_list[] = { { CKA_TOKEN, &no, 1 },
                                    { kem ? CKA_DECAPSULATE : CKA_SIGN, &yes, 1 } };
    return f->C_GenerateKeyPair(session, &m, public_list, 3, private_list, 2, public_key,
                                private_key);
}

static void signs(CK_MECHANISM_TYPE generation,
                  CK_MECHANISM_TYPE type,
                  CK_ULONG set,
                  CK_ULONG expected)
{
    CK_OBJECT_HANDLE public_key = 0, private_key = 0;
    CK_BYTE context_text[] = "context";
    struct context c = { CKH_HEDGE_REQUIRED, context_text, 7 },
                   long_one = { CKH_HEDGE_PREFERRED, signature, 256 };
    CK_MECHANISM plain = { type, NULL, 0 }, with = { type, &c, sizeof(c) },
                 too_long = { type, &long_one, sizeof(long_one) };
    CK_ULONG size = 0;
    want(CKR_OK, pair(generation, set, &public_key, &private_key), "C_GenerateKeyPair");
    check(conf_number(public_key, CKA_PARAMETER_SET) == set &&
              conf_number(private_key, CKA_PARAMETER_SET) == set,
          "both have their parameter set");
    want(CKR_MECHANISM_PARAM_INVALID, f->C_SignInit(session, &too_long, private_key),
         "a context of 256 bytes");
    want(CKR_OK, f->C_SignInit(session, &plain, private_key), "C_SignInit without a parameter");
    want(CKR_OK, f->C_Sign(session, text, sizeof(text), NULL, &size), "length query");
    check(size == expected, "the output length matches the standard");
    size = expected - 1;
    want(CKR_BUFFER_TOO_SMALL, f->C_Sign(session, text, sizeof(text), signature, &size),
         "a buffer one byte too small is refused");
    want(CKR_OK, f->C_Sign(session, text, sizeof(text), signature, &size), "C_Sign");
    check(size == expected, "the signature has the reported length");
    (void)f->C_VerifyInit(session, &plain, public_key);
    want(CKR_OK, f->C_Verify(session, text, sizeof(text), signature, size), "C_Verify");
    (void)f->C_VerifyInit(session, &with, public_key);
    want(CKR_SIGNATURE_INVALID, f->C_Verify(session, text, sizeof(text), signature, size),
         "verification with another context fails");
    (void)f->C_VerifyInit(session, &plain, public_key);
    want(CKR_SIGNATURE_LEN_RANGE, f->C_Verify(session, text, sizeof(text), signature, size - 1),
         "a short signature");
    (void)f->C_SignInit(session, &with, private_key);
    want(CKR_OK, f->C_Sign(session, text, sizeof(text), signature, &size),
         "signing with a context");
    want(CKR_OK, f32->C_VerifySignatureInit(session, &with, public_key, signature, size),
         "C_VerifySignatureInit");
    want(CKR_OK, f32->C_VerifySignature(session, text, sizeof(text)), "C_VerifySignature");
}

static void hashes(void)
{
    CK_OBJECT_HANDLE public_key = 0, private_key = 0;
    CK_BYTE digest[32];
    struct hash_context h = { { CKH_HEDGE_PREFERRED, NULL, 0 }, CKM_SHA256 };
    CK_MECHANISM own = { CKM_HASH_ML_DSA_SHA256, NULL, 0 },
                 of_digest = { CKM_HASH_ML_DSA, &h, sizeof(h) }, sha = { CKM_SHA256, NULL, 0 };
    CK_ULONG size = sizeof(signature), digest_size = sizeof(digest);
    want(CKR_OK, pair(CKM_ML_DSA_KEY_PAIR_GEN, CKP_ML_DSA_44, &public_key, &private_key), "a pair");
    (void)f->C_SignInit(session, &own, private_key);
    want(CKR_OK, f->C_SignUpdate(session, text, 50), "HashML-DSA in parts");
    want(CKR_OK, f->C_SignUpdate(session, text + 50, 50), "HashML-DSA accepts a second part");
    want(CKR_OK, f->C_SignFinal(session, signature, &size), "C_SignFinal");
    (void)f->C_DigestInit(session, &sha);
    (void)f->C_Digest(session, text, sizeof(text), digest, &digest_size);
    want(CKR_OK, f->C_VerifyInit(session, &of_digest, public_key), "CKM_HASH_ML_DSA");
    want(CKR_OK, f->C_Verify(session, digest, digest_size, signature, size),
         "the signature verifies against the digest");
    of_digest.pParameter = NULL;
    of_digest.ulParameterLen = 0;
    want(CKR_MECHANISM_PARAM_INVALID, f->C_VerifyInit(session, &of_digest, public_key),
         "CKM_HASH_ML_DSA requires its hash parameter");
}

static CK_RV mac(CK_OBJECT_HANDLE key, CK_BYTE out[32])
{
    CK_MECHANISM m = { CKM_SHA256_HMAC, NULL, 0 };
    CK_ULONG size = 32;
    const CK_RV rv = f->C_SignInit(session, &m, key);
    return rv == CKR_OK ? f->C_Sign(session, text, sizeof(text), out, &size) : rv;
}

static void encapsulates(CK_ULONG set, CK_ULONG expected)
{
    CK_OBJECT_HANDLE public_key = 0, private_key = 0, here = 0, there = 0;
    CK_OBJECT_CLASS secret = CKO_SECRET_KEY;
    CK_KEY_TYPE generic = CKK_GENERIC_SECRET;
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &secret, sizeof(secret) },
                            { CKA_KEY_TYPE, &generic, sizeof(generic) },
                            { CKA_SIGN, &yes, 1 },
                            { CKA_TOKEN, &no, 1 } };
    CK_MECHANISM m = { CKM_ML_KEM, NULL, 0 }, other = { CKM_SHA256, NULL, 0 };
    CK_BYTE sent[LIMIT_ENCAPSULATED], a[32], b[32];
    CK_ULONG size = 0;
    want(CKR_OK, pair(CKM_ML_KEM_KEY_PAIR_GEN, set, &public_key, &private_key), "a pair of ML-KEM");
    want(CKR_OK, f32->C_EncapsulateKey(session, &m, public_key, list, 4, NULL, &size, NULL),
         "length query");
    check(size == expected, "the output length matches the standard");
    size--;
    want(CKR_BUFFER_TOO_SMALL,
         f32->C_EncapsulateKey(session, &m, public_key, list, 4, sent, &size, &here),
         "a buffer one byte too small is refused");
    want(CKR_OK, f32->C_EncapsulateKey(session, &m, public_key, list, 4, sent, &size, &here),
         "C_EncapsulateKey");
    want(CKR_OK, f32->C_DecapsulateKey(session, &m, private_key, list, 4, sent, size, &there),
         "C_DecapsulateKey");
    check(conf_flag(there, CKA_ALWAYS_SENSITIVE) == 0 &&
              conf_flag(there, CKA_NEVER_EXTRACTABLE) == 0,
          "the sender knows a decapsulated secret");
    check(conf_flag(here, CKA_ALWAYS_SENSITIVE) == 0 && conf_flag(here, CKA_NEVER_EXTRACTABLE) == 0,
          "the receiver knows an encapsulated secret");
    want(CKR_OK, mac(here, a), "the encapsulated secret computes a MAC");
    want(CKR_OK, mac(there, b), "the decapsulated secret computes a MAC");
    check(memcmp(a, b, sizeof(a)) == 0, "both secrets give the same MAC");
    sent[7] ^= 1;
    want(CKR_OK, f32->C_DecapsulateKey(session, &m, private_key, list, 4, sent, size, &there),
         "a corrupted ciphertext decapsulates");
    (void)mac(there, b);
    check(memcmp(a, b, sizeof(a)) != 0, "a corrupted ciphertext gives another secret");
    want(CKR_WRAPPED_KEY_LEN_RANGE,
         f32->C_DecapsulateKey(session, &m, private_key, list, 4, sent, size - 1, &there),
         "a truncated ciphertext is refused");
    want(CKR_KEY_FUNCTION_NOT_PERMITTED,
         f32->C_EncapsulateKey(session, &m, private_key, list, 4, sent, &size, &here),
         "the private key encapsulates nothing");
    want(CKR_MECHANISM_INVALID,
         f32->C_EncapsulateKey(session, &other, public_key, list, 4, sent, &size, &here),
         "encapsulation refuses another mechanism");
    want(CKR_KEY_TYPE_INCONSISTENT,
         f32->C_EncapsulateKey(session, &m, keys.rsa_public, list, 4, sent, &size, &here),
         "encapsulation refuses an RSA key");
    list[3].pValue = &yes;
    want(CKR_OK, f32->C_EncapsulateKey(session, &m, public_key, list, 4, sent, &size, &here),
         "a secret of the token");
    check(conf_flag(here, CKA_TOKEN) == 1, "the secret is a token object");
    want(CKR_OK, f->C_DestroyObject(session, here), "the token secret is destroyed");
}

/* Imports an ML-DSA public key from its value, and a private key from its seed. */
static void imports(void)
{
    static CK_BYTE value[1952];
    CK_OBJECT_HANDLE public_key = 0, private_key = 0, again = 0;
    CK_OBJECT_CLASS public_class = CKO_PUBLIC_KEY, private_class = CKO_PRIVATE_KEY;
    CK_KEY_TYPE type = CKK_ML_DSA;
    CK_ULONG set = CKP_ML_DSA_65, size = sizeof(signature);
    CK_BYTE seed[32] = { 1, 2, 3 };
    CK_MECHANISM m = { CKM_ML_DSA, NULL, 0 };
    CK_ATTRIBUTE read = { CKA_VALUE, value, sizeof(value) },
                 hidden = { CKA_SEED, seed, sizeof(seed) };
    CK_ATTRIBUTE public_list[] = { { CKA_CLASS, &public_class, sizeof(public_class) },
                                   { CKA_KEY_TYPE, &type, sizeof(type) },
                                   { CKA_PARAMETER_SET, &set, sizeof(set) },
                                   { CKA_VALUE, value, sizeof(value) },
                                   { CKA_VERIFY, &yes, 1 } };
    CK_ATTRIBUTE private_list[] = { { CKA_CLASS, &private_class, sizeof(private_class) },
                                    { CKA_KEY_TYPE, &type, sizeof(type) },
                                    { CKA_PARAMETER_SET, &set, sizeof(set) },
                                    { CKA_SEED, seed, sizeof(seed) },
                                    { CKA_SIGN, &yes, 1 } };
    want(CKR_OK, pair(CKM_ML_DSA_KEY_PAIR_GEN, set, &public_key, &private_key), "a pair");
    want(CKR_OK, f->C_GetAttributeValue(session, public_key, &read, 1),
         "the public key's CKA_VALUE");
    check(read.ulValueLen == sizeof(value), "the public key has 1952 bytes");
    want(CKR_ATTRIBUTE_SENSITIVE, f->C_GetAttributeValue(session, private_key, &hidden, 1),
         "the seed is unreadable");
    want(CKR_OK, f->C_CreateObject(session, public_list, 5, &again), "the public key is imported");
    (void)f->C_SignInit(session, &m, private_key);
    want(CKR_OK, f->C_Sign(session, text, sizeof(text), signature, &size), "the pair signs");
    (void)f->C_VerifyInit(session, &m, again);
    want(CKR_OK, f->C_Verify(session, text, sizeof(text), signature, size),
         "the imported public key verifies");
    want(CKR_OK, f->C_CreateObject(session, private_list, 5, &private_key),
         "a private key by its seed");
    (void)f->C_SignInit(session, &m, private_key);
    size = sizeof(signature);
    want(CKR_OK, f->C_Sign(session, text, sizeof(text), signature, &size),
         "the imported private key signs");
    private_list[3].type = CKA_VALUE;
    want(CKR_TEMPLATE_INCOMPLETE, f->C_CreateObject(session, private_list, 5, &private_key),
         "a private key without a seed is refused");
}

void conf_pqc(void)
{
    CK_MECHANISM_INFO info;
    CK_OBJECT_HANDLE a = 0, b = 0;
    if (f32 == NULL) {
        return;
    }
    want(CKR_PARAMETER_SET_NOT_SUPPORTED, pair(CKM_ML_DSA_KEY_PAIR_GEN, 99, &a, &b),
         "an unknown parameter set");
    if (f->C_GetMechanismInfo(slot, CKM_ML_KEM, &info) != CKR_OK) {
        CK_MECHANISM m = { CKM_ML_KEM, NULL, 0 };
        CK_BYTE sent[LIMIT_ENCAPSULATED];
        CK_ULONG size = sizeof(sent);
        want(CKR_MECHANISM_INVALID, pair(CKM_ML_DSA_KEY_PAIR_GEN, CKP_ML_DSA_65, &a, &b),
             "ML-DSA is refused if a member lacks it");
        want(CKR_MECHANISM_INVALID,
             f32->C_EncapsulateKey(session, &m, keys.rsa_public, NULL, 0, sent, &size, &a),
             "ML-KEM is refused if a member lacks it");
        return;
    }
    check((info.flags & (CKF_ENCAPSULATE | CKF_DECAPSULATE)) == (CKF_ENCAPSULATE | CKF_DECAPSULATE),
          "CKM_ML_KEM encapsulates and decapsulates");
    want(CKR_TEMPLATE_INCOMPLETE,
         f->C_GenerateKeyPair(session, &(CK_MECHANISM){ CKM_ML_DSA_KEY_PAIR_GEN, NULL, 0 }, NULL, 0,
                              NULL, 0, &a, &b),
         "a pair of no parameter set");
    signs(CKM_ML_DSA_KEY_PAIR_GEN, CKM_ML_DSA, CKP_ML_DSA_65, 3309);
    signs(CKM_SLH_DSA_KEY_PAIR_GEN, CKM_SLH_DSA, CKP_SLH_DSA_SHA2_128F, 17088);
    hashes();
    encapsulates(CKP_ML_KEM_768, 1088);
    imports();
}
