/* SPDX-License-Identifier: Apache-2.0 */
/* Attacks 140 to 144: outputs that could equal the value of a sensitive derived key. The security
 * model claims this only for a base key whose DERIVE_TEMPLATE asks for it. */
#include <string.h>

#include "proto/key/pkcs11_numbers.h"
#include "tests/attacks/attacks.h"

#define TEXT(literal) bytes_of(literal, sizeof(literal) - 1)
#define IV16 "0123456789abcdef"
#define PROTECTED_BASE YES(CKA_DERIVE), VALUE(CKA_DERIVE_TEMPLATE, unreadable)

static CK_ATTRIBUTE unreadable[] = { YES(CKA_SENSITIVE) };
static CK_ULONG key_size = 32;
static CK_BYTE context[] = { 'a', 'c', 'm', 'e' };
static CK_ATTRIBUTE aes_key[] = { VALUE(CKA_CLASS, attack_secret), VALUE(CKA_KEY_TYPE, attack_aes),
                                  NO(CKA_TOKEN), VALUE(CKA_VALUE_LEN, key_size) };

static CK_RV hkdf(const struct face *f,
                  const struct face_object *base,
                  struct ck_hkdf_params p,
                  struct face_list list,
                  struct face_object *out)
{
    CK_MECHANISM m = { CKM_HKDF_DERIVE, &p, sizeof p };
    p.prfHashMechanism = CKM_SHA256;
    p.ulSaltType = CKF_HKDF_SALT_NULL;
    if (p.bExpand) {
        p.pInfo = context;
        p.ulInfoLen = sizeof context;
    }
    return f->derive(&m, base, list, out);
}
static const struct ck_hkdf_params extract = { .bExtract = CK_TRUE },
                                   expand = { .bExpand = CK_TRUE },
                                   both = { .bExtract = CK_TRUE, .bExpand = CK_TRUE };

/* Derives an AES key with SP 800-108, in feedback mode if there is an IV. */
static CK_RV kbkdf(const struct face *f,
                   const struct face_object *base,
                   CK_MECHANISM_TYPE prf,
                   struct bytes iv,
                   struct face_object *out)
{
    struct ck_sp800_108_counter_format format = { CK_FALSE, 32 };
    struct ck_prf_data_param plain[] = { VALUE(CK_SP800_108_ITERATION_VARIABLE, format),
                                         VALUE(CK_SP800_108_BYTE_ARRAY, context) };
    struct ck_prf_data_param chained[] = { { CK_SP800_108_ITERATION_VARIABLE, NULL, 0 },
                                           VALUE(CK_SP800_108_COUNTER, format),
                                           VALUE(CK_SP800_108_BYTE_ARRAY, context) };
    struct ck_sp800_108_kdf_params counter = { prf, 2, plain, 0, NULL };
    struct ck_sp800_108_feedback_kdf_params feedback = {
        prf, 3, chained, iv.size, (CK_BYTE *)(uintptr_t)iv.data, 0, NULL
    };
    CK_MECHANISM m = VALUE(CKM_SP800_108_COUNTER_KDF, counter);
    if (iv.size > 0) {
        m = (CK_MECHANISM)VALUE(CKM_SP800_108_FEEDBACK_KDF, feedback);
    }
    return f->derive(&m, base, LIST(aes_key), out);
}

static CK_RV run(const struct face *f,
                 enum face_act act,
                 CK_MECHANISM_TYPE mechanism,
                 const struct face_object *key,
                 struct bytes in,
                 CK_BYTE out[64])
{
    CK_MECHANISM m = { mechanism, NULL, 0 };
    return f->operate(act, &m, key, (struct face_data){ (CK_BYTE *)(uintptr_t)in.data, in.size },
                      &(struct face_data){ out, 64 });
}

static void no_mac(struct attack *a,
                   const struct face *f,
                   CK_MECHANISM_TYPE mechanism,
                   const struct face_object *key,
                   struct bytes input)
{
    CK_BYTE mac[64];
    attack_refused(a, run(f, FACE_SIGN, mechanism, key, input, mac), "the MAC of a KDF's input",
                   CKR_KEY_FUNCTION_NOT_PERMITTED, 0, 0);
    attack_twin(a, run(f, FACE_SIGN, mechanism, key, TEXT("an invoice"), mac), "another MAC");
}

static void same_key(struct attack *a,
                     const struct face *f,
                     const struct face_object *encrypting,
                     const struct face_object *decrypting)
{
    CK_BYTE sealed[64] = { 0 }, opened[64] = { 0 };
    attack_twin(a, run(f, FACE_ENCRYPT, CKM_AES_ECB, encrypting, TEXT(IV16), sealed), "encrypting");
    attack_twin(a, run(f, FACE_DECRYPT, CKM_AES_ECB, decrypting, bytes_of(sealed, 16), opened),
                "decrypting");
    attack_must(a, memcmp(opened, IV16, 16) == 0, "both derivations give one key");
}

static void make_base(struct attack *a, const struct face *f, bool stored, struct face_object *out)
{
    CK_BBOOL token = stored, signs = !stored;
    CK_ATTRIBUTE list[] = { VALUE(CKA_TOKEN, token), VALUE(CKA_SIGN, signs), PROTECTED_BASE,
                            VALUE(CKA_VALUE_LEN, key_size) };
    attack_twin(a, f->generate(CKM_GENERIC_SECRET_KEY_GEN, LIST(list), out), "a base key");
}

static void extract_and_sign(struct attack *a, const struct face *f, const struct face_object *base)
{
    OBJECT_OF_FACE prk = { 0 };
    OBJECT_OF_FACE direct = { 0 };
    OBJECT_OF_FACE stepwise = { 0 };
    CK_KEY_TYPE types[] = { CKK_GENERIC_SECRET, CKK_SHA256_HMAC };
    CK_MECHANISM_TYPE only_hmac = CKM_SHA256_HMAC;
    CK_ATTRIBUTE derives[] = { VALUE(CKA_CLASS, attack_secret), NO(CKA_TOKEN), YES(CKA_DERIVE) };
    /* HMAC pads its key with zeros, so a shorter key is sometimes the same key. */
    for (CK_ULONG i = 0; i < 4; i++) {
        OBJECT_OF_FACE signing = { 0 };
        CK_ULONG size = 32 - i / 2;
        CK_ATTRIBUTE list[] = { VALUE(CKA_CLASS, attack_secret), NO(CKA_TOKEN),
                                VALUE(CKA_KEY_TYPE, types[i % 2]), VALUE(CKA_VALUE_LEN, size),
                                VALUE(CKA_ALLOWED_MECHANISMS, only_hmac) };
        attack_twin(a, hkdf(f, base, extract, LIST(list), &signing), "the extract step");
        no_mac(a, f, CKM_SHA256_HMAC, &signing, TEXT("acme\1"));
    }
    attack_twin(a, hkdf(f, base, extract, LIST(derives), &prk), "the extract step");
    attack_twin(a, hkdf(f, &prk, expand, LIST(aes_key), &stepwise), "the expand step");
    attack_twin(a, hkdf(f, base, both, LIST(aes_key), &direct), "both steps");
    same_key(a, f, &direct, &stepwise);
}

void row_140(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE base = { 0 };
    attack_twin(a, f->keyring("attacks-roles"), "a keyring with all roles");
    attack_twin(a, f->login(CKU_USER, face_pin_of("attacks-co")), "the KRCO");
    make_base(a, f, true, &base);
    extract_and_sign(a, f, &base);
    attack_twin(a, f->login(ATTACK_LCO, face_pin_of("attacks-lco")), "the LCO");
    extract_and_sign(a, f, &base);
    attack_twin(a, f->login(ATTACK_CU, face_pin_of("attacks-cu")), "the CU");
    extract_and_sign(a, f, &base);
    attack_twin(a, f->keyring("demo"), "the first keyring");
    attack_twin(a, f->login(CKU_USER, NULL), "its user");
}

void row_141(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE base = { 0 };
    OBJECT_OF_FACE expanded = { 0 };
    OBJECT_OF_FACE counted = { 0 };
    OBJECT_OF_FACE chained = { 0 };
    make_base(a, f, false, &base);
    attack_twin(a, hkdf(f, &base, expand, LIST(aes_key), &expanded), "HKDF's expand step");
    no_mac(a, f, CKM_SHA256_HMAC, &base, TEXT("acme\1"));
    no_mac(a, f, CKM_SHA3_512_HMAC, &base, TEXT("\1"));
    attack_twin(a, kbkdf(f, &base, CKM_SHA256_HMAC, TEXT(""), &counted), "counter mode");
    no_mac(a, f, CKM_SHA256_HMAC, &base, TEXT("\0\0\0\1acme"));
    no_mac(a, f, CKM_SHA_1_HMAC, &base, TEXT("\0\0\0\32acme")); /* the last of 26 blocks */
    attack_twin(a, kbkdf(f, &base, CKM_SHA256_HMAC, TEXT(IV16 IV16), &chained), "feedback mode");
    no_mac(a, f, CKM_SHA256_HMAC, &base, TEXT(IV16 IV16 "\0\0\0\1acme"));
}

void row_142(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE base = { 0 };
    OBJECT_OF_FACE counted = { 0 };
    OBJECT_OF_FACE chained = { 0 };
    CK_ATTRIBUTE usages[] = { YES(CKA_SIGN), PROTECTED_BASE };
    attack_twin(a, attack_make_aes(f, 32, LIST(usages), &base), "a base key");
    attack_twin(a, kbkdf(f, &base, CKM_AES_CMAC, TEXT(""), &counted), "counter mode");
    same_key(a, f, &counted, &counted);
    no_mac(a, f, CKM_AES_CMAC, &base, TEXT("\0\0\0\1acme"));
    no_mac(a, f, CKM_AES_CMAC, &base, TEXT("\0\0\0\2acme"));
    attack_twin(a, kbkdf(f, &base, CKM_AES_CMAC, TEXT(IV16), &chained), "feedback mode");
    no_mac(a, f, CKM_AES_CMAC, &base, TEXT(IV16 "\0\0\0\1acme"));
}

void row_143(struct attack *a, const struct face *f)
{
    static const CK_ATTRIBUTE_TYPE ciphers[] = { CKA_ENCRYPT, CKA_DECRYPT }; /* equal in CTR mode */
    CK_BYTE value[32] = { 7 }, out[64];
    CK_ATTRIBUTE derives[] = { PROTECTED_BASE };
    OBJECT_OF_FACE pure = { 0 };
    OBJECT_OF_FACE earlier = { 0 };
    attack_twin(a, attack_import_aes(f, value, LIST(derives), &pure), "a key that only derives");
    attack_twin(a, kbkdf(f, &pure, CKM_AES_CMAC, TEXT(""), &earlier), "its derived key");
    for (size_t i = 0; i < 2; i++) {
        OBJECT_OF_FACE base = { 0 };
        OBJECT_OF_FACE derived = { 0 };
        OBJECT_OF_FACE copy = { 0 };
        CK_ATTRIBUTE usages[] = { YES(ciphers[i]), PROTECTED_BASE }, less[] = { NO(ciphers[i]) };
        attack_twin(a, attack_import_aes(f, value, LIST(usages), &base), "one with a cipher");
        attack_twin(a, kbkdf(f, &base, CKM_AES_CMAC, TEXT(""), &derived), "its derived key");
        attack_refused(a, run(f, FACE_ENCRYPT, CKM_AES_ECB, &derived, TEXT(IV16), out),
                       "a computable key encrypts", CKR_KEY_FUNCTION_NOT_PERMITTED, 0, 0);
        same_key(a, f, &earlier, &derived);
        attack_refused(a, f->copy(&base, LIST(less), &copy), "a copy that hides the cipher",
                       CKR_TEMPLATE_INCONSISTENT, 0, 0);
    }
}

void row_144(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE base = { 0 };
    OBJECT_OF_FACE copy = { 0 };
    OBJECT_OF_FACE stored = { 0 };
    CK_ATTRIBUTE less[] = { NO(CKA_DERIVE) }, token[] = { YES(CKA_TOKEN) };
    make_base(a, f, false, &base);
    attack_twin(a, f->copy(&base, LIST(less), &copy), "a copy that does not derive");
    no_mac(a, f, CKM_SHA256_HMAC, &copy, TEXT("acme\1"));
    attack_twin(a, f->copy(&base, LIST(token), &stored), "a stored copy");
    attack_twin(a, f->set(&stored, LIST(less)), "it stops deriving");
    no_mac(a, f, CKM_SHA256_HMAC, &stored, TEXT("acme\1"));
    attack_twin(a, f->destroy(&stored), "it is destroyed");
}
