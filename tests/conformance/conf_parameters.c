/* SPDX-License-Identifier: Apache-2.0 */
/* Mechanism parameters as applications pass them: where none is defined, the forms of EdDSA, and
 * the key schedule of TLS 1.3 by CKM_HKDF_DATA. */
#include <stdlib.h>
#include <string.h>

#include "tests/conformance/conformance.h"

static CK_OBJECT_CLASS class_data = CKO_DATA, class_secret = CKO_SECRET_KEY;

static CK_ULONG unhex(const char *text, CK_BYTE *out)
{
    CK_ULONG size = 0;
    for (; text[2 * size] != '\0'; size++) {
        const char pair[3] = { text[2 * size], text[2 * size + 1], '\0' };
        out[size] = (CK_BYTE)strtoul(pair, NULL, 16);
    }
    return size;
}

static bool equals_hex(const CK_BYTE *value, CK_ULONG size, const char *text)
{
    CK_BYTE wanted[128];
    return unhex(text, wanted) == size && memcmp(value, wanted, size) == 0;
}

/* -- parameters for mechanisms that take none -- */

static void digests_ignore_one(void)
{
    static const CK_MECHANISM_TYPE types[] = { CKM_SHA_1, CKM_SHA256, CKM_SHA384, CKM_SHA3_512 };
    CK_BYTE stray[24] = { 1 }, out[2][64] = { { 0 } };
    for (size_t i = 0; i < COUNT(types); i++) {
        for (CK_ULONG with = 0; with < 2; with++) {
            CK_MECHANISM m = { types[i], with ? stray : NULL, with * (CK_ULONG)sizeof(stray) };
            CK_ULONG size = sizeof(out[0]);
            CK_RV rv = f->C_DigestInit(session, &m);
            rv = rv == CKR_OK ? f->C_Digest(session, stray, 3, out[with], &size) : rv;
            want(CKR_OK, rv, with ? "a digest with a parameter" : "a digest without a parameter");
        }
        check(memcmp(out[0], out[1], sizeof(out[0])) == 0,
              "a stray parameter does not change the digest");
    }
}

static void other_calls_ignore_one(void)
{
    CK_BYTE stray[24] = { 1 }, out[256];
    CK_ULONG size = sizeof(out), length = 16;
    CK_OBJECT_HANDLE key = 0;
    CK_MECHANISM aes = { CKM_AES_KEY_GEN, stray, 24 }, ecdsa = { CKM_ECDSA, stray, 24 };
    CK_ATTRIBUTE list = OF(CKA_VALUE_LEN, length);
    want(CKR_OK, f->C_GenerateKey(session, &aes, &list, 1, &key),
         "C_GenerateKey ignores a stray parameter");
    want(CKR_OK, f->C_SignInit(session, &ecdsa, keys.ec_private),
         "C_SignInit ignores a stray parameter");
    want(CKR_OK, f->C_Sign(session, stray, 24, out, &size), "C_Sign");
    want(CKR_OK, f->C_VerifyInit(session, &ecdsa, keys.ec_public),
         "C_VerifyInit ignores a stray parameter");
    want(CKR_OK, f->C_Verify(session, stray, 24, out, size), "C_Verify");
}

/* -- EdDSA: RFC 8032, 7.2 and 7.3 ------------------------------------------------------------- */

static const struct form {
    const char *name, *seed, *message, *context, *signature;
    CK_BBOOL prehash;
} forms[] = {
    { "Ed25519ctx", "0305334e381af78f141cb666f6199f57bc3495335a256a95bd2a55bf546663f6",
      "f726936d19c800494e3fdaff20b276a8", "666f6f",
      "55a4cc2f70a54e04288c5f4cd1e45a7bb520b36292911876cada7323198dd87a"
      "8b36950b95130022907a7fb7c4e9b2d5f6cca685a587b4b21f4b888e4e7edb0d",
      CK_FALSE },
    { "Ed25519ph", "833fe62409237b9d62ec77587520911e9a759cec1d19755b7da901b96dca3d42", "616263", "",
      "98a70222f0b8121aa9d30f813d683f809e462b469c7ff87639499bb94e6dae41"
      "31f85042463c2a355a2003d062adf5aaa10b8c61e636062aaad11c2a26083406",
      CK_TRUE },
};

static CK_RV verify(CK_MECHANISM *m, CK_OBJECT_HANDLE key, CK_BYTE *signature, CK_ULONG size)
{
    const CK_RV rv = f->C_VerifyInit(session, m, key);
    return rv == CKR_OK ? f->C_Verify(session, (CK_BYTE[]){ "abc" }, 3, signature, size) : rv;
}

static void known_answer(const struct form *form, bool supported)
{
    CK_OBJECT_CLASS class_private = CKO_PRIVATE_KEY;
    CK_KEY_TYPE type = CKK_EC_EDWARDS;
    CK_BYTE curve[] = { 6, 3, 0x2b, 0x65, 0x70 }, seed[32], message[16], context[8], out[64];
    CK_ATTRIBUTE list[] = { OF(CKA_CLASS, class_private), OF(CKA_KEY_TYPE, type),
                            OF(CKA_EC_PARAMS, curve), OF(CKA_VALUE, seed) };
    struct ck_eddsa_params p = { form->prehash, unhex(form->context, context), context };
    CK_MECHANISM m = { CKM_EDDSA, &p, sizeof(p) };
    CK_OBJECT_HANDLE key = 0;
    CK_ULONG size = sizeof(out);
    (void)unhex(form->seed, seed);
    want(CKR_OK, f->C_CreateObject(session, list, COUNT(list), &key), "the key of the RFC");
    want_of(CKR_OK, f->C_SignInit(session, &m, key), form->name, "C_SignInit");
    const CK_RV rv = f->C_Sign(session, message, unhex(form->message, message), out, &size);
    want_of(supported ? CKR_OK : CKR_MECHANISM_PARAM_INVALID, rv, form->name, "C_Sign");
    if (supported) {
        check(equals_hex(out, size, form->signature), "the signature is that of the RFC");
    }
}

/* A signature verifies only with the EdDSA variant (prehash, context) that produced it. */
static void forms_differ(CK_BYTE oid_end, bool supported)
{
    CK_BYTE curve[] = { 6, 3, 0x2b, 0x65, oid_end }, context[] = "one", out[114];
    CK_ATTRIBUTE list = OF(CKA_EC_PARAMS, curve);
    CK_MECHANISM generate = { CKM_EC_EDWARDS_KEY_PAIR_GEN, NULL, 0 };
    CK_OBJECT_HANDLE pair[2] = { 0, 0 };
    want(CKR_OK, f->C_GenerateKeyPair(session, &generate, &list, 1, NULL, 0, &pair[0], &pair[1]),
         "an Edwards pair");
    for (CK_ULONG made = 0; made < (supported ? 4 : 1); made++) {
        struct ck_eddsa_params p = { made & 1, made & 2, context };
        CK_MECHANISM m = { CKM_EDDSA, &p, sizeof(p) };
        CK_ULONG size = sizeof(out);
        (void)f->C_SignInit(session, &m, pair[1]);
        want(CKR_OK, f->C_Sign(session, (CK_BYTE[]){ "abc" }, 3, out, &size),
             "the EdDSA variant signs");
        for (CK_ULONG tried = 0; tried < 4; tried++) {
            const CK_RV other = supported ? CKR_SIGNATURE_INVALID : CKR_MECHANISM_PARAM_INVALID;
            p = (struct ck_eddsa_params){ tried & 1, tried & 2, context };
            want(tried == made ? CKR_OK : other, verify(&m, pair[0], out, size),
                 tried == made ? "the same EdDSA variant verifies"
                               : "another EdDSA variant does not verify");
        }
    }
}

/* The caller sets CONFORMANCE_EDDSA_FORMS if the members have OpenSSL 3.2 or later. */
void conf_parameters(void)
{
    const bool supported = getenv("CONFORMANCE_EDDSA_FORMS") != NULL;
    digests_ignore_one();
    other_calls_ignore_one();
    for (size_t i = 0; i < COUNT(forms); i++) {
        known_answer(&forms[i], supported);
    }
    forms_differ(0x70, supported);
    forms_differ(0x71, supported);
}

/* -- CKM_HKDF_DATA: the calls of OpenSSL's pkcs11 provider, the values of RFC 8448, 3 --------- */

#define ZEROS "0000000000000000000000000000000000000000000000000000000000000000"
#define EARLY "33ad0a1c607ec03b09e6cd9893680ce210adf300aa1f2660e1b22e10f170f92a"
#define DERIVED "6f2615a108c702c5678f54fc9dbab69716c076189c48250cebeac3576c3611ba"
#define TRAFFIC "b67b7d690cc16c4e75e54213cb2d37b4e9c912bcded9105d42befd59d391ad38"

static const struct step {
    const char *name, *key, *salt, *info, *result; /* no salt: expand only */
} steps[] = {
    { "early secret", ZEROS, ZEROS, "", EARLY },
    { "derived secret", EARLY, NULL,
      "00200d746c7331332064657269766564"
      "20e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
      DERIVED },
    { "handshake secret", "8bd4054fb55b9d63fdfbacf9f04b9f0d35e6d63f537563efd46272900f89492d",
      DERIVED, "", "1dc826e93606aa6fdc0aadc12f741b01046aa6b99f691ed221a9f0ca043fbeac" },
    { "write key", TRAFFIC, NULL, "001009746c733133206b657900",
      "3fce516009c21727d0f2e4e86ee403bc" },
    { "write IV", TRAFFIC, NULL, "000c08746c73313320697600", "5d313eb2671276ee13000b30" },
};

static CK_RV derive(const struct step *s, CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
    CK_KEY_TYPE generic = CKK_GENERIC_SECRET;
    CK_BYTE value[32], salt[32], info[64];
    CK_OBJECT_HANDLE base = 0;
    CK_ATTRIBUTE key[] = { OF(CKA_CLASS, class_secret),
                           OF(CKA_KEY_TYPE, generic),
                           NO(CKA_TOKEN),
                           YES(CKA_DERIVE),
                           { CKA_VALUE, value, unhex(s->key, value) } };
    struct ck_hkdf_params p = { .bExtract = s->salt != NULL,
                                .bExpand = s->salt == NULL,
                                .prfHashMechanism = CKM_SHA256 };
    CK_MECHANISM m = { CKM_HKDF_DATA, &p, sizeof(p) };
    if (s->salt != NULL) {
        p.ulSaltType = CKF_HKDF_SALT_DATA;
        p.pSalt = salt;
        p.ulSaltLen = unhex(s->salt, salt);
    } else {
        p.pInfo = info;
        p.ulInfoLen = unhex(s->info, info);
    }
    CK_RV rv = f->C_CreateObject(session, key, COUNT(key), &base);
    rv = rv == CKR_OK ? f->C_DeriveKey(session, &m, base, list, count, out) : rv;
    (void)f->C_DestroyObject(session, base);
    return rv;
}

/* The provider copies the transcript hash, finishes neither, and reuses the sessions. */
static void abandoned_digests(void)
{
    CK_MECHANISM m = { CKM_SHA256, NULL, 0 };
    CK_BYTE state[256], out[32];
    CK_ULONG size = sizeof(state), out_size = sizeof(out);
    (void)f->C_DigestInit(session, &m);
    (void)f->C_DigestUpdate(session, (CK_BYTE[]){ "abc" }, 3);
    want(CKR_OPERATION_ACTIVE, f->C_DigestInit(session, &m), "an active digest is not replaced");
    want(CKR_OK, f->C_GetOperationState(session, state, &size), "C_GetOperationState");
    want(CKR_OK, f->C_DigestInit(session, &m), "a saved digest can be replaced");
    want(CKR_OK, f->C_SetOperationState(session, state, size, 0, 0), "C_SetOperationState");
    want(CKR_OK, f->C_DigestInit(session, &m), "a restored digest can be replaced");
    want(CKR_OK, f->C_DigestFinal(session, out, &out_size), "C_DigestFinal");
    check(equals_hex(out, out_size,
                     "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"),
          "the new digest starts empty");
}

void conf_hkdf_data(void)
{
    CK_MECHANISM_INFO info;
    CK_BYTE value[64] = { 0 };
    CK_ULONG size = 0;
    CK_OBJECT_HANDLE o = 0;
    CK_ATTRIBUTE list[] = { OF(CKA_CLASS, class_data), NO(CKA_TOKEN), OF(CKA_VALUE_LEN, size) };
    CK_ATTRIBUTE secrets = OF(CKA_CLASS, class_secret);
    const CK_ULONG before = conf_count(&secrets, 1, NULL);
    want(CKR_OK, f->C_GetMechanismInfo(slot, CKM_HKDF_DATA, &info), "CKM_HKDF_DATA is listed");
    for (size_t i = 0; i < COUNT(steps); i++) {
        size = (CK_ULONG)strlen(steps[i].result) / 2;
        want(CKR_OK, derive(&steps[i], list, COUNT(list), &o), steps[i].name);
        check(conf_number(o, CKA_CLASS) == CKO_DATA, "the result is a data object");
        check(equals_hex(value, conf_bytes(o, CKA_VALUE, value, sizeof(value)), steps[i].result),
              "the derived value matches the RFC");
    }
    check(conf_count(&secrets, 1, NULL) == before, "no secret key is left behind");
    want(CKR_OK, derive(&steps[0], NULL, 0, &o), "without a template");
    check(equals_hex(value, conf_bytes(o, CKA_VALUE, value, sizeof(value)), EARLY),
          "the output defaults to the hash size");
    want(CKR_TEMPLATE_INCONSISTENT, derive(&steps[0], &secrets, 1, &o),
         "a class other than data is refused");
    size = 0;
    want(CKR_KEY_SIZE_RANGE, derive(&steps[1], list, COUNT(list), &o), "0 bytes");
    size = 513;
    want(CKR_KEY_SIZE_RANGE, derive(&steps[1], list, COUNT(list), &o), "513 bytes");
    abandoned_digests();
}

void conf_hkdf_data_refused(void)
{
    CK_OBJECT_HANDLE o = 0;
    struct ck_hkdf_params p = { .bExpand = CK_TRUE, .prfHashMechanism = CKM_SHA256 };
    CK_MECHANISM m = { CKM_HKDF_DERIVE, &p, sizeof(p) };
    CK_ULONG size = 32;
    CK_ATTRIBUTE base[] = { OF(CKA_VALUE_LEN, size), YES(CKA_DERIVE) }, open = NO(CKA_SENSITIVE);
    want(CKR_ACTION_PROHIBITED, derive(&steps[0], NULL, 0, &o),
         "CKM_HKDF_DATA is refused without keyring policy 48");
    (void)f->C_GenerateKey(session, &(CK_MECHANISM){ CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 }, base,
                           COUNT(base), &o);
    want(CKR_TEMPLATE_INCONSISTENT, f->C_DeriveKey(session, &m, o, &open, 1, &o),
         "a readable derived key is refused without policy 48");
}
