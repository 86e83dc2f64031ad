/* SPDX-License-Identifier: Apache-2.0 */
/* Tests CKA_PUBLIC_KEY_INFO, RSA exponents and public session keys without a login. Also provokes
 * refusals, whose RINGKEEP_DEBUG lines a script checks. */
#include <stdio.h>
#include <string.h>

#include "tests/conformance/conformance.h"

static CK_OBJECT_CLASS class_public = CKO_PUBLIC_KEY;
static CK_KEY_TYPE type_ec = CKK_EC, type_rsa = CKK_RSA;
static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
static CK_BYTE text[32] = "signed";

void conf_key_info(void)
{
    CK_OBJECT_HANDLE found[64];
    CK_ULONG count = 0;
    CK_ATTRIBUTE token = YES(CKA_TOKEN);
    want(CKR_OK, f->C_FindObjectsInit(session, &token, 1), "C_FindObjectsInit");
    want(CKR_OK, f->C_FindObjects(session, found, COUNT(found), &count), "C_FindObjects");
    want(CKR_OK, f->C_FindObjectsFinal(session), "C_FindObjectsFinal");
    for (CK_ULONG i = 0; i < count; i++) {
        CK_BYTE info[4096];
        char label[64] = "";
        const CK_ULONG size = conf_bytes(found[i], CKA_PUBLIC_KEY_INFO, info, sizeof(info));
        (void)conf_bytes(found[i], CKA_LABEL, label, sizeof(label) - 1);
        printf("info %s %lu ", label, conf_number(found[i], CKA_CLASS));
        for (CK_ULONG at = 0; at < size; at++) {
            printf("%02x", info[at]);
        }
        puts("");
    }
}

static CK_RV sign(CK_MECHANISM_TYPE type, CK_OBJECT_HANDLE key, CK_BYTE *out, CK_ULONG size)
{
    const CK_RV rv = f->C_SignInit(session, &(CK_MECHANISM){ type, NULL, 0 }, key);
    return rv == CKR_OK ? f->C_Sign(session, text, sizeof(text), out, &size) : rv;
}

static CK_RV verify(CK_MECHANISM_TYPE type, CK_OBJECT_HANDLE key, CK_BYTE *signature, CK_ULONG size)
{
    const CK_RV rv = f->C_VerifyInit(session, &(CK_MECHANISM){ type, NULL, 0 }, key);
    return rv == CKR_OK ? f->C_Verify(session, text, sizeof(text), signature, size) : rv;
}

static CK_RV rsa_pair(CK_ULONG bits, CK_BYTE *e, CK_ULONG size, CK_OBJECT_HANDLE pair[2])
{
    CK_MECHANISM m = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
    CK_ATTRIBUTE list[] = { OF(CKA_MODULUS_BITS, bits), { CKA_PUBLIC_EXPONENT, e, size } };
    return f->C_GenerateKeyPair(session, &m, list, 2, NULL, 0, &pair[0], &pair[1]);
}

static void exponents(void)
{
    static struct {
        CK_BYTE e[8];
        CK_ULONG size;
    } rows[] = { { { 1, 0, 3 }, 3 },
                 { { 1, 0, 0, 0, 1 }, 5 },
                 { { 255, 0, 0, 0, 0, 0, 0, 1 }, 8 } };
    for (size_t i = 0; i < COUNT(rows); i++) {
        CK_OBJECT_HANDLE pair[2] = { 0, 0 };
        CK_BYTE e[8], signature[256];
        want(CKR_OK, rsa_pair(2048, rows[i].e, rows[i].size, pair), "RSA with another exponent");
        check(conf_bytes(pair[0], CKA_PUBLIC_EXPONENT, e, sizeof(e)) == rows[i].size &&
                  memcmp(e, rows[i].e, rows[i].size) == 0,
              "the key has the requested exponent");
        want(CKR_OK, sign(CKM_SHA256_RSA_PKCS, pair[1], signature, 256),
             "a key with a custom exponent signs");
        want(CKR_OK, verify(CKM_SHA256_RSA_PKCS, pair[0], signature, 256),
             "a key with a custom exponent verifies");
    }
}

static void info_in_templates(void)
{
    CK_BYTE point[67], info[91];
    CK_OBJECT_HANDLE o = 0;
    CK_ATTRIBUTE list[] = { OF(CKA_CLASS, class_public), OF(CKA_PUBLIC_KEY_INFO, info),
                            OF(CKA_KEY_TYPE, type_ec), OF(CKA_EC_PARAMS, p256),
                            OF(CKA_EC_POINT, point) };
    (void)conf_bytes(keys.ec_public, CKA_EC_POINT, point, sizeof(point));
    (void)conf_bytes(keys.ec_private, CKA_PUBLIC_KEY_INFO, info, sizeof(info));
    check(conf_count(list, 2, &o) == 1 && o == keys.ec_public, "the info finds the public key");
    want(CKR_OK, f->C_CreateObject(session, list, COUNT(list), &o), "a template with the info");
    want(CKR_ATTRIBUTE_READ_ONLY, f->C_SetAttributeValue(session, o, &list[1], 1),
         "CKA_PUBLIC_KEY_INFO is read-only");
    info[90] ^= 1;
    want(CKR_TEMPLATE_INCONSISTENT, f->C_CreateObject(session, list, COUNT(list), &o),
         "a template with the info of another key");
}

static void use_key(CK_OBJECT_HANDLE key, CK_MECHANISM_TYPE type, CK_BYTE *signature)
{
    const CK_ULONG size = type == CKM_ECDSA ? 64 : 256;
    CK_OBJECT_HANDLE copy = 0;
    CK_ATTRIBUTE stored = YES(CKA_TOKEN);
    check(conf_flag(key, CKA_PRIVATE) == 0 && conf_flag(key, CKA_LOCAL) == 0,
          "the key is neither private nor local");
    want(CKR_OK, f->C_CopyObject(session, key, NULL, 0, &copy),
         "a public key is copied without a login");
    want(CKR_OK, f->C_DestroyObject(session, copy), "the copy is destroyed");
    want(CKR_OK, verify(type, key, signature, size), "a public key verifies without a login");
    signature[9] ^= 1;
    want(CKR_SIGNATURE_INVALID, verify(type, key, signature, size),
         "a wrong signature is refused without a login");
    signature[9] ^= 1;
    want(CKR_OK, conf_login(session), "C_Login");
    want(CKR_OK, verify(type, key, signature, size), "the public key verifies after a login");
    want(CKR_OK, f->C_CopyObject(session, key, &stored, 1, &copy),
         "the public key is copied to the token");
    want(CKR_OK, verify(type, copy, signature, size), "the copy verifies");
    want(CKR_OK, f->C_DestroyObject(session, copy), "the token copy is destroyed");
    signature[9] ^= 1;
    want(CKR_SIGNATURE_INVALID, verify(type, key, signature, size), "a wrong signature");
    want(CKR_OK, f->C_Logout(session), "C_Logout");
    check(conf_flag(key, CKA_VERIFY) == 1, "the key outlives the login");
}

/* Signs or verifies data that exceeds one request. */
static CK_RV long_text(CK_OBJECT_HANDLE key, CK_BYTE signature[64], bool verifies)
{
    static CK_BYTE data[200000];
    CK_MECHANISM m = { CKM_ECDSA_SHA256, NULL, 0 };
    const CK_RV rv = (verifies ? f->C_VerifyInit : f->C_SignInit)(session, &m, key);
    if (rv != CKR_OK) {
        return rv;
    }
    return verifies ? f->C_Verify(session, data, sizeof(data), signature, 64)
                    : f->C_Sign(session, data, sizeof(data), signature, &(CK_ULONG){ 64 });
}

/* A public key encrypts without a login. Logs in only to create the pair and to decrypt. */
static void encrypts_without_login(void)
{
    CK_BYTE n[256], e[] = { 1, 0, 1 }, out[256], back[256];
    CK_ULONG bits = 2048, size = sizeof(out), back_size = sizeof(back);
    CK_OBJECT_HANDLE pair[2] = { 0, 0 }, key = 0;
    CK_MECHANISM generate = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 }, m = { CKM_RSA_PKCS, NULL, 0 };
    CK_ATTRIBUTE stored[] = { YES(CKA_TOKEN), OF(CKA_MODULUS_BITS, bits) };
    CK_ATTRIBUTE list[] = { OF(CKA_CLASS, class_public), OF(CKA_KEY_TYPE, type_rsa),
                            OF(CKA_MODULUS, n), OF(CKA_PUBLIC_EXPONENT, e) };
    (void)conf_login(session);
    (void)f->C_GenerateKeyPair(session, &generate, stored, 2, stored, 1, &pair[0], &pair[1]);
    (void)conf_bytes(pair[0], CKA_MODULUS, n, sizeof(n));
    want(CKR_OK, f->C_Logout(session), "C_Logout");
    (void)f->C_CreateObject(session, list, COUNT(list), &key);
    (void)f->C_EncryptInit(session, &m, key);
    want(CKR_OK, f->C_Encrypt(session, text, sizeof(text), out, &size),
         "a public key encrypts without a login");
    m.mechanism = CKM_RSA_PKCS_OAEP;
    want(CKR_USER_NOT_LOGGED_IN, f->C_WrapKey(session, &m, key, key, NULL, &back_size),
         "wrapping requires a login");
    m.mechanism = CKM_RSA_PKCS;
    (void)conf_login(session);
    (void)f->C_DecryptInit(session, &m, pair[1]);
    want(CKR_OK, f->C_Decrypt(session, out, size, back, &back_size), "the private key decrypts");
    check(back_size == sizeof(text) && memcmp(back, text, sizeof(text)) == 0,
          "decryption returns the plaintext");
    (void)f->C_DestroyObject(session, pair[0]);
    (void)f->C_DestroyObject(session, pair[1]);
    (void)f->C_Logout(session);
}

static void without_login(void)
{
    CK_BYTE point[67], n[256], e[] = { 1, 0, 1 }, by_ec[64], of_long[64], by_rsa[256];
    CK_OBJECT_HANDLE ec = 0, rsa = 0, o = 0;
    CK_ATTRIBUTE of_ec[] = { OF(CKA_CLASS, class_public), OF(CKA_KEY_TYPE, type_ec),
                             OF(CKA_EC_PARAMS, p256), OF(CKA_EC_POINT, point), YES(CKA_TOKEN) };
    CK_ATTRIBUTE of_rsa[] = { OF(CKA_CLASS, class_public), OF(CKA_KEY_TYPE, type_rsa),
                              OF(CKA_MODULUS, n), OF(CKA_PUBLIC_EXPONENT, e), YES(CKA_PRIVATE) };
    CK_ATTRIBUTE derive = YES(CKA_DERIVE);
    (void)conf_bytes(keys.ec_public, CKA_EC_POINT, point, sizeof(point));
    (void)conf_bytes(keys.rsa_public, CKA_MODULUS, n, sizeof(n));
    want(CKR_OK, sign(CKM_ECDSA, keys.ec_private, by_ec, 64), "an ECDSA signature");
    want(CKR_OK, sign(CKM_RSA_PKCS, keys.rsa_private, by_rsa, 256), "an RSA signature");
    want(CKR_OK, long_text(keys.ec_private, of_long, false), "a signature of a long text");
    want(CKR_OK, f->C_Logout(session), "C_Logout");
    want(CKR_OK, f->C_CreateObject(session, of_ec, 4, &ec), "an EC key without a login");
    want(CKR_OK, f->C_CreateObject(session, of_rsa, 4, &rsa), "an RSA key without a login");
    check(conf_number(rsa, CKA_MODULUS_BITS) == 2048, "the imported RSA key reports its size");
    check(conf_count(of_ec, 4, &o) == 1 && o == ec, "a search finds the imported EC key");
    want(CKR_ATTRIBUTE_READ_ONLY, f->C_SetAttributeValue(session, ec, &derive, 1),
         "a usage cannot be added");
    want(CKR_USER_NOT_LOGGED_IN, f->C_CreateObject(session, of_ec, 5, &o),
         "a token object requires a login");
    want(CKR_USER_NOT_LOGGED_IN, f->C_CreateObject(session, of_rsa, 5, &o),
         "a private object requires a login");
    want(CKR_TEMPLATE_INCOMPLETE, f->C_CreateObject(session, of_ec, 3, &o),
         "an EC key without a point is refused");
    of_ec[3].ulValueLen = 33;
    want(CKR_ATTRIBUTE_VALUE_INVALID, f->C_CreateObject(session, of_ec, 4, &o), "a short point");
    of_ec[3].ulValueLen = sizeof(point);
    point[66] ^= 1;
    (void)f->C_CreateObject(session, of_ec, 4, &o);
    want(CKR_ATTRIBUTE_VALUE_INVALID, verify(CKM_ECDSA, o, by_ec, 64), "a point off the curve");
    want(CKR_OK, long_text(ec, of_long, true), "a long text is verified");
    use_key(ec, CKM_ECDSA, by_ec);
    use_key(rsa, CKM_RSA_PKCS, by_rsa);
}

void conf_public_keys(void)
{
    exponents();
    info_in_templates();
    without_login();
    encrypts_without_login();
}

/* -- refusals -------------------------------------------------------------------------------- */

static void refused_imports(void)
{
    CK_OBJECT_CLASS class_secret = CKO_SECRET_KEY, class_private = CKO_PRIVATE_KEY;
    CK_KEY_TYPE aes = CKK_AES, ml_dsa = CKK_ML_DSA;
    CK_BYTE value[20] = { 1 }, p192[] = { 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 1 };
    CK_ULONG set = 99;
    CK_OBJECT_HANDLE o = 0;
    CK_ATTRIBUTE of_aes[] = { OF(CKA_CLASS, class_secret), OF(CKA_KEY_TYPE, aes),
                              OF(CKA_VALUE, value) };
    CK_ATTRIBUTE of_ec[] = { OF(CKA_CLASS, class_private), OF(CKA_KEY_TYPE, type_ec),
                             OF(CKA_EC_PARAMS, p192), OF(CKA_VALUE, value) };
    CK_ATTRIBUTE of_pqc[] = { OF(CKA_CLASS, class_public), OF(CKA_KEY_TYPE, ml_dsa),
                              OF(CKA_PARAMETER_SET, set), OF(CKA_VALUE, value) };
    want(CKR_KEY_SIZE_RANGE, f->C_CreateObject(session, of_aes, 3, &o), "AES of 20 bytes");
    want(CKR_CURVE_NOT_SUPPORTED, f->C_CreateObject(session, of_ec, 4, &o), "P-192");
    want(CKR_PARAMETER_SET_NOT_SUPPORTED, f->C_CreateObject(session, of_pqc, 4, &o),
         "an unknown parameter set is refused");
}

void conf_reasons(void)
{
    CK_OBJECT_HANDLE pair[2];
    CK_BYTE three[] = { 3 }, usual[] = { 1, 0, 1 }, given[CONF_PIN + 2];
    want(CKR_ATTRIBUTE_VALUE_INVALID, rsa_pair(2048, three, 1, pair), "exponent 3");
    want(CKR_KEY_SIZE_RANGE, rsa_pair(1024, usual, 3, pair), "1024 bits");
    refused_imports();
    want(CKR_PIN_INVALID, f->C_SetPIN(session, pin, pin_size, pin, pin_size), "an unchanged PIN");
    want(CKR_OK, f->C_Logout(session), "C_Logout");
    want(CKR_USER_NOT_LOGGED_IN, conf_aes(pair), "a key without a login");
    memcpy(given, pin, pin_size);
    given[pin_size] = ' ';
    want(CKR_PIN_INCORRECT, f->C_Login(session, CKU_USER, given, pin_size + 1),
         "a PIN with a trailing space is refused");
    given[pin_size] = '\n';
    given[pin_size + 1] = '#';
    want(CKR_PIN_INCORRECT, f->C_Login(session, CKU_USER, given, pin_size + 2),
         "a PIN with a second line is refused");
    want(CKR_OK, f->C_Login(session, CKU_USER, given, pin_size + 1), "a line end is ignored");
}
