/* SPDX-License-Identifier: Apache-2.0 */
/* Regression tests for input from applications that work with other modules. Each test is named
 * after the bug it guards against. */
#include <stdio.h>
#include <string.h>

#include "tests/conformance/conformance.h"

static CK_OBJECT_CLASS class_data = CKO_DATA, class_certificate = CKO_CERTIFICATE,
                       class_private = CKO_PRIVATE_KEY, class_secret = CKO_SECRET_KEY;
static CK_KEY_TYPE type_rsa = CKK_RSA, type_aes = CKK_AES, type_generic = CKK_GENERIC_SECRET;

/* -- templates that name every usage --------------------------------------------------- */

static void every_usage_named(void)
{
    CK_ULONG bits = 2048, size = 32;
    CK_OBJECT_HANDLE pair[2] = { 0, 0 }, key = 0;
    CK_MECHANISM rsa = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 }, aes = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_ATTRIBUTE of_public[] = { OF(CKA_MODULUS_BITS, bits), YES(CKA_ENCRYPT), YES(CKA_VERIFY),
                                 YES(CKA_WRAP) };
    CK_ATTRIBUTE of_private[] = { YES(CKA_DECRYPT), YES(CKA_SIGN), YES(CKA_UNWRAP) };
    CK_ATTRIBUTE secret[] = { OF(CKA_VALUE_LEN, size), YES(CKA_ENCRYPT), YES(CKA_DECRYPT),
                              YES(CKA_WRAP), YES(CKA_UNWRAP) };
    want(CKR_OK,
         f->C_GenerateKeyPair(session, &rsa, of_public, COUNT(of_public), of_private,
                              COUNT(of_private), &pair[0], &pair[1]),
         "an RSA pair with every usage named");
    check(conf_flag(pair[1], CKA_SIGN) == 1 && conf_flag(pair[1], CKA_DECRYPT) == 1,
          "the RSA key keeps CKA_SIGN and CKA_DECRYPT");
    want(CKR_OK, f->C_GenerateKey(session, &aes, secret, COUNT(secret), &key),
         "an AES key with every usage named");
    check(conf_flag(key, CKA_ENCRYPT) == 1 && conf_flag(key, CKA_DECRYPT) == 1,
          "the AES key keeps CKA_ENCRYPT and CKA_DECRYPT");
}

/* A key never both wraps and decrypts (tests/attacks, row 1), so the module drops
 * the wrapping usages, and the key's attributes show that. */
static void wraps_nothing(void)
{
    CK_ULONG size = 32;
    CK_BYTE value[16] = { 7 };
    CK_OBJECT_HANDLE key = 0;
    CK_MECHANISM aes = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_ATTRIBUTE made[] = { OF(CKA_VALUE_LEN, size), YES(CKA_DECRYPT), YES(CKA_WRAP) };
    CK_ATTRIBUTE imported[] = { OF(CKA_CLASS, class_secret), OF(CKA_KEY_TYPE, type_aes),
                                OF(CKA_VALUE, value), YES(CKA_ENCRYPT), YES(CKA_UNWRAP) };
    CK_ATTRIBUTE wraps[] = { OF(CKA_VALUE_LEN, size), YES(CKA_WRAP), YES(CKA_UNWRAP) };
    want(CKR_OK, f->C_GenerateKey(session, &aes, made, COUNT(made), &key),
         "a key to decrypt and wrap");
    check(conf_flag(key, CKA_DECRYPT) == 1 && conf_flag(key, CKA_WRAP) == 0,
          "a key that decrypts loses CKA_WRAP");
    want(CKR_OK, f->C_CreateObject(session, imported, COUNT(imported), &key),
         "a key is imported to encrypt and unwrap");
    check(conf_flag(key, CKA_ENCRYPT) == 1 && conf_flag(key, CKA_UNWRAP) == 0,
          "a key that encrypts loses CKA_UNWRAP");
    want(CKR_OK, f->C_GenerateKey(session, &aes, wraps, COUNT(wraps), &key),
         "a key to wrap and unwrap alone");
    check(conf_flag(key, CKA_WRAP) == 1 && conf_flag(key, CKA_UNWRAP) == 1 &&
              conf_flag(key, CKA_ENCRYPT) == 0,
          "a wrap-only key keeps its wrapping usages");
}

/* -- copies ------------------------------------------------------------------------------ */

static void copies_that_forbid(void)
{
    static const CK_ATTRIBUTE_TYPE flags[] = { CKA_MODIFIABLE, CKA_DESTROYABLE };
    CK_OBJECT_HANDLE copy = 0;
    const CK_OBJECT_HANDLE of[] = { keys.ec_public, keys.ec_private, keys.aes, keys.data };
    for (unsigned i = 0; i < 2 * COUNT(of); i++) {
        CK_ATTRIBUTE off = { flags[i % 2], &no, 1 };
        want(CKR_OK, f->C_CopyObject(session, of[i / 2], &off, 1, &copy),
             i % 2 == 0 ? "a copy that is not modifiable" : "a copy that is not destroyable");
        check(conf_flag(copy, flags[i % 2]) == 0, "the copy reports the cleared flag");
    }
}

static void copies_elsewhere(void)
{
    CK_OBJECT_HANDLE copy = 0;
    CK_ATTRIBUTE other = OF(CKA_CLASS, class_certificate), same = OF(CKA_CLASS, class_data),
                 hidden = YES(CKA_PRIVATE);
    CK_BYTE value[32];
    CK_ATTRIBUTE read = OF(CKA_VALUE, value);
    const CK_RV rv = f->C_CopyObject(session, keys.data, &other, 1, &copy);
    check(rv == CKR_ATTRIBUTE_READ_ONLY || rv == CKR_TEMPLATE_INCONSISTENT,
          "a copy of another class is refused");
    want(CKR_OK, f->C_CopyObject(session, keys.data, &same, 1, &copy),
         "a copy that names its own class");
    want(CKR_OK, f->C_CopyObject(session, keys.data, &hidden, 1, &copy),
         "a private copy of a public object");
    check(conf_flag(copy, CKA_PRIVATE) == 1, "the copy is private");
    want(CKR_OK, f->C_GetAttributeValue(session, copy, &read, 1), "the copy's value is read");
    check(read.ulValueLen == 10 && memcmp(value, "some data", 10) == 0,
          "the copy has the original's value");
}

/* -- mechanisms ----------------------------------------------------------------------------- */

static void probed_mechanisms(void)
{
    CK_MECHANISM m = { 0x1234, NULL, 0 };
    CK_BYTE bytes[16] = { 0 };
    CK_ULONG size = sizeof(bytes);
    CK_OBJECT_HANDLE o = 0;
    CK_ATTRIBUTE strange[] = { { 0x80001234ul, bytes, 4 }, { CKA_MODULUS, bytes, 4 } };
    want(CKR_MECHANISM_INVALID, f->C_GenerateKey(session, &m, strange, 2, &o),
         "C_GenerateKey reports an unknown mechanism first");
    want(CKR_MECHANISM_INVALID, f->C_GenerateKeyPair(session, &m, strange, 2, strange, 2, &o, &o),
         "C_GenerateKeyPair reports an unknown mechanism first");
    want(CKR_MECHANISM_INVALID, f->C_DeriveKey(session, &m, 0x7fffff, strange, 2, &o),
         "C_DeriveKey reports an unknown mechanism first");
    want(CKR_MECHANISM_INVALID, f->C_UnwrapKey(session, &m, 0x7fffff, bytes, 16, strange, 2, &o),
         "C_UnwrapKey reports an unknown mechanism first");
    want(CKR_MECHANISM_INVALID, f->C_WrapKey(session, &m, 0x7fffff, 0x7fffff, bytes, &size),
         "C_WrapKey reports an unknown mechanism first");
}

static void parameters_that_nobody_wants(void)
{
    CK_BYTE iv[16] = { 1 }, text[16] = { 2 }, out[16], bare[16];
    CK_ULONG size = sizeof(out);
    CK_MECHANISM m = { CKM_AES_ECB, iv, sizeof(iv) };
    want(CKR_OK, f->C_EncryptInit(session, &m, keys.aes), "ECB accepts a stray IV");
    want(CKR_OK, f->C_Encrypt(session, text, sizeof(text), out, &size),
         "ECB with a stray IV encrypts");
    m.pParameter = NULL;
    m.ulParameterLen = 0;
    (void)f->C_EncryptInit(session, &m, keys.aes);
    (void)f->C_Encrypt(session, text, sizeof(text), bare, &size);
    check(memcmp(out, bare, sizeof(out)) == 0, "a stray IV does not change ECB's output");
}

/* -- keys ------------------------------------------------------------------------------------ */

static void check_values(void)
{
    static const CK_BYTE of_zeros[3] = { 0x66, 0xe9,
                                         0x4b }; /* AES-128 of a zero block under a zero key */
    CK_BYTE value[16] = { 0 }, good[3], read[8], bad[3] = { 1, 2, 3 };
    CK_OBJECT_HANDLE o = 0;
    CK_ATTRIBUTE list[] = { OF(CKA_CLASS, class_secret), OF(CKA_KEY_TYPE, type_aes),
                            OF(CKA_VALUE, value), YES(CKA_ENCRYPT), OF(CKA_CHECK_VALUE, good) };
    CK_ATTRIBUTE asked = OF(CKA_CHECK_VALUE, read);
    memcpy(good, of_zeros, sizeof(good));
    want(CKR_OK, f->C_CreateObject(session, list, 5, &o),
         "a key with CKA_CHECK_VALUE in its template");
    want(CKR_OK, f->C_GetAttributeValue(session, o, &asked, 1), "CKA_CHECK_VALUE can be read");
    check(asked.ulValueLen == 3 && memcmp(read, of_zeros, 3) == 0, "the check value is correct");
    list[4].pValue = bad;
    want(CKR_ATTRIBUTE_VALUE_INVALID, f->C_CreateObject(session, list, 5, &o),
         "a wrong check value is refused");
}

static void keys_for_one_hmac(void)
{
    CK_KEY_TYPE type = CKK_SHA256_HMAC;
    CK_BYTE value[32] = { 3 }, mac[64], again[64];
    CK_ULONG size = sizeof(mac);
    CK_OBJECT_HANDLE special = 0, generic = 0;
    CK_ATTRIBUTE list[] = { OF(CKA_CLASS, class_secret), OF(CKA_KEY_TYPE, type),
                            OF(CKA_VALUE, value), YES(CKA_SIGN) };
    CK_MECHANISM m = { CKM_SHA256_HMAC, NULL, 0 }, other = { CKM_SHA512_HMAC, NULL, 0 };
    want(CKR_OK, f->C_CreateObject(session, list, 4, &special), "a key of type CKK_SHA256_HMAC");
    check(conf_number(special, CKA_KEY_TYPE) == CKK_SHA256_HMAC, "the key reports CKK_SHA256_HMAC");
    list[1].pValue = &type_generic;
    (void)f->C_CreateObject(session, list, 4, &generic);
    (void)f->C_SignInit(session, &m, generic);
    (void)f->C_Sign(session, value, sizeof(value), again, &size);
    want(CKR_OK, f->C_SignInit(session, &m, special), "a typed HMAC key accepts its own mechanism");
    want(CKR_OK, f->C_Sign(session, value, sizeof(value), mac, &size),
         "a typed HMAC key computes a MAC");
    check(memcmp(mac, again, 32) == 0, "typed and generic keys give the same MAC");
    size = sizeof(mac);
    CK_RV rv = f->C_SignInit(session, &other, special);
    rv = rv == CKR_OK ? f->C_Sign(session, value, sizeof(value), mac, &size) : rv;
    want(CKR_KEY_TYPE_INCONSISTENT, rv, "a typed HMAC key refuses another hash");
}

enum { N, E, D, P, Q, DP, DQ, QI, PARTS };
#define PART(name, ...) static CK_BYTE part_##name[] = { __VA_ARGS__ };
#include "tests/conformance/rsa_key.def"
#undef PART

static CK_RV import_parts(unsigned parts, CK_OBJECT_HANDLE *out)
{
    static const CK_ATTRIBUTE all[PARTS] = {
        OF(CKA_MODULUS, part_N),          OF(CKA_PUBLIC_EXPONENT, part_E),
        OF(CKA_PRIVATE_EXPONENT, part_D), OF(CKA_PRIME_1, part_P),
        OF(CKA_PRIME_2, part_Q),          OF(CKA_EXPONENT_1, part_DP),
        OF(CKA_EXPONENT_2, part_DQ),      OF(CKA_COEFFICIENT, part_QI)
    };
    CK_ATTRIBUTE list[4 + PARTS] = { OF(CKA_CLASS, class_private), OF(CKA_KEY_TYPE, type_rsa),
                                     YES(CKA_SIGN) };
    CK_ULONG count = 3;
    for (unsigned i = 0; i < PARTS; i++) {
        if ((parts & 1u << i) != 0) {
            list[count++] = all[i];
        }
    }
    return f->C_CreateObject(session, list, count, out);
}

static CK_RV signs(CK_OBJECT_HANDLE key)
{
    CK_MECHANISM m = { CKM_SHA256_RSA_PKCS, NULL, 0 };
    CK_BYTE signature[1024];
    CK_ULONG size = sizeof(signature);
    const CK_RV rv = f->C_SignInit(session, &m, key);
    return rv == CKR_OK ? f->C_Sign(session, part_E, 3, signature, &size) : rv;
}

static void rsa_keys_without_primes(void)
{
    static const struct {
        const char *name;
        unsigned parts;
    } attempts[] = {
        { "RSA from n, e, d", 1u << N | 1u << E | 1u << D },
        { "RSA from n, e, d, p, q", 31u },
        { "RSA from n, d", 1u << N | 1u << D },
        { "RSA from n, e, p, q", 1u << N | 1u << E | 1u << P | 1u << Q },
        { "RSA from n, e, d, p", 1u << N | 1u << E | 1u << D | 1u << P },
    };
    CK_OBJECT_HANDLE key = 0;
    for (unsigned i = 0; i < COUNT(attempts); i++) {
        want(CKR_OK, import_parts(attempts[i].parts, &key), attempts[i].name);
        want(CKR_OK, signs(key), "the RSA key signs");
    }
    part_D[sizeof(part_D) - 1] ^= 2;
    want(CKR_ATTRIBUTE_VALUE_INVALID, import_parts(attempts[0].parts, &key),
         "a d that belongs to another key is refused");
    part_D[sizeof(part_D) - 1] ^= 2;
}

static void rsa_sizes_between(void)
{
    static const CK_ULONG sizes[] = { 2560, 2688, 3000 };
    CK_MECHANISM m = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
    for (unsigned i = 0; i < COUNT(sizes); i++) {
        CK_ULONG bits = sizes[i];
        CK_OBJECT_HANDLE pair[2] = { 0, 0 };
        CK_ATTRIBUTE list[] = { OF(CKA_MODULUS_BITS, bits) };
        char name[32];
        (void)snprintf(name, sizeof(name), "%lu bits", bits);
        want_of(CKR_OK, f->C_GenerateKeyPair(session, &m, list, 1, NULL, 0, &pair[0], &pair[1]),
                name, "an RSA pair");
        check(conf_number(pair[0], CKA_MODULUS_BITS) == bits, "the modulus has the requested size");
        want(CKR_OK, signs(pair[1]), "the RSA key signs");
    }
}

/* -- data that exceeds one request -- */

static void much_under_gcm(void)
{
    static CK_BYTE much[300001], sealed[300001 + 16 + 12], back[300001 + 28];
    CK_BYTE iv[12] = { 5 }, more[1000] = { 6 };
    CK_GCM_PARAMS p = { iv, 12, 96, more, sizeof(more), 128 };
    CK_MECHANISM m = { CKM_AES_GCM, &p, sizeof(p) };
    CK_ULONG size = sizeof(sealed), back_size = sizeof(back), part = 0;
    for (size_t i = 0; i < sizeof(much); i++) {
        much[i] = (CK_BYTE)(i * 7 + i / 251);
    }
    (void)f->C_EncryptInit(session, &m, keys.aes);
    want(CKR_OK, f->C_Encrypt(session, much, sizeof(much), sealed, &size),
         "AES-GCM over 300,001 bytes");
    check(size == sizeof(much) + 16, "the GCM output is 16 bytes longer");
    (void)f->C_DecryptInit(session, &m, keys.aes);
    want(CKR_OK, f->C_Decrypt(session, sealed, size, back, &back_size),
         "long GCM data is decrypted");
    check(back_size == sizeof(much) && memcmp(back, much, sizeof(much)) == 0,
          "long GCM data decrypts to the original");
    (void)f->C_DecryptInit(session, &m, keys.aes);
    (void)f->C_DecryptUpdate(session, sealed, 200000, back, &part);
    part = sizeof(back);
    (void)f->C_DecryptUpdate(session, sealed + 200000, size - 200000, back, &part);
    back_size = (CK_ULONG)sizeof(back) - part;
    memset(back, 0, sizeof(back));
    want(CKR_OK, f->C_DecryptFinal(session, back + part, &back_size),
         "long GCM data is decrypted in parts");
    sealed[10] ^= 1;
    memset(back, 0, sizeof(back));
    back_size = sizeof(back);
    (void)f->C_DecryptInit(session, &m, keys.aes);
    check(f->C_Decrypt(session, sealed, size, back, &back_size) != CKR_OK,
          "a changed byte is found");
    check(back[0] == 0 && back[1] == 0 && back[200] == 0, "corrupted GCM data yields no plaintext");
}

void conf_programs(void)
{
    every_usage_named();
    wraps_nothing();
    copies_that_forbid();
    copies_elsewhere();
    probed_mechanisms();
    parameters_that_nobody_wants();
    check_values();
    keys_for_one_hmac();
    rsa_keys_without_primes();
    rsa_sizes_between();
    much_under_gcm();
}
