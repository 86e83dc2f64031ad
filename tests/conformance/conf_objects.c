/* SPDX-License-Identifier: Apache-2.0 */
/* Objects: create, find, attributes, copy, change, destroy. */
#include <stdio.h>
#include <string.h>

#include "tests/conformance/conformance.h"

static CK_OBJECT_CLASS class_data = CKO_DATA, class_certificate = CKO_CERTIFICATE,
                       class_secret = CKO_SECRET_KEY;
static CK_CERTIFICATE_TYPE x509 = CKC_X_509;

/* C_GetAttributeValue must fill every attribute that it can, even when it returns an error. */
static void values(void)
{
    CK_OBJECT_CLASS class_found = 0;
    CK_BYTE label[64] = { 0 }, value[64], small[2];
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class_found, sizeof(class_found) },
                            { CKA_MODULUS, value, sizeof(value) },
                            { CKA_LABEL, small, sizeof(small) },
                            { CKA_VALUE, NULL, 0 } };
    const CK_RV rv = f->C_GetAttributeValue(session, keys.data, list, 4);
    check(rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_BUFFER_TOO_SMALL,
          "an attribute that the object lacks, a short buffer");
    check(class_found == CKO_DATA, "a valid attribute is filled despite the error");
    check(list[1].ulValueLen == CK_UNAVAILABLE_INFORMATION, "a missing attribute has no length");
    check(list[2].ulValueLen == CK_UNAVAILABLE_INFORMATION,
          "an attribute with a short buffer has no length");
    check(list[3].ulValueLen == 10, "a length query is answered despite the error");
    CK_ATTRIBUTE one = { CKA_LABEL, NULL, 0 };
    want(CKR_OK, f->C_GetAttributeValue(session, keys.data, &one, 1), "a length query");
    check(one.ulValueLen == 11, "the label's length is correct");
    one.pValue = label;
    one.ulValueLen = sizeof(label);
    want(CKR_OK, f->C_GetAttributeValue(session, keys.data, &one, 1),
         "a read into a larger buffer");
    check(one.ulValueLen == 11 && memcmp(label, "conformance", 11) == 0,
          "the label's length and value are correct");
    one.ulValueLen = 10;
    want(CKR_BUFFER_TOO_SMALL, f->C_GetAttributeValue(session, keys.data, &one, 1),
         "a buffer one byte too small is refused");
    want(CKR_OBJECT_HANDLE_INVALID, f->C_GetAttributeValue(session, 0x7fffff, &one, 1),
         "an invalid object handle is refused");
    want(CKR_OBJECT_HANDLE_INVALID, f->C_GetAttributeValue(session, 0, &one, 1), "handle 0");
    want(CKR_OK, f->C_GetAttributeValue(session, keys.data, &one, 0), "no attribute at all");
}

static void secrets(void)
{
    static const CK_ATTRIBUTE_TYPE of_rsa[] = { CKA_PRIVATE_EXPONENT, CKA_PRIME_1,
                                                CKA_PRIME_2,          CKA_EXPONENT_1,
                                                CKA_EXPONENT_2,       CKA_COEFFICIENT };
    CK_BYTE buffer[1024] = { 0 };
    char name[32];
    for (size_t i = 0; i < sizeof(of_rsa) / sizeof(of_rsa[0]); i++) {
        CK_ATTRIBUTE a = { of_rsa[i], buffer, sizeof(buffer) };
        (void)snprintf(name, sizeof(name), "0x%lx", of_rsa[i]);
        want_of(CKR_ATTRIBUTE_SENSITIVE, f->C_GetAttributeValue(session, keys.rsa_private, &a, 1),
                name, "an RSA private component is unreadable");
        check(a.ulValueLen == CK_UNAVAILABLE_INFORMATION, "a sensitive attribute has no length");
        a.ulValueLen = sizeof(buffer);
        want_of(CKR_ATTRIBUTE_TYPE_INVALID, f->C_GetAttributeValue(session, keys.aes, &a, 1), name,
                "an AES key has no RSA component");
        a.ulValueLen = sizeof(buffer);
        want_of(CKR_ATTRIBUTE_TYPE_INVALID, f->C_GetAttributeValue(session, keys.rsa_public, &a, 1),
                name, "a public key has no private component");
    }
    CK_ATTRIBUTE value = { CKA_VALUE, buffer, sizeof(buffer) };
    want(CKR_ATTRIBUTE_SENSITIVE, f->C_GetAttributeValue(session, keys.aes, &value, 1),
         "an AES key's value is unreadable");
    value.ulValueLen = sizeof(buffer);
    want(CKR_ATTRIBUTE_SENSITIVE, f->C_GetAttributeValue(session, keys.ec_private, &value, 1),
         "an EC private key's value is unreadable");
    CK_ATTRIBUTE mixed[] = { { CKA_VALUE, buffer, sizeof(buffer) },
                             { CKA_KEY_TYPE, buffer, sizeof(CK_ULONG) } };
    want(CKR_ATTRIBUTE_SENSITIVE, f->C_GetAttributeValue(session, keys.aes, mixed, 2),
         "a mixed read reports the sensitive attribute");
    CK_KEY_TYPE type;
    memcpy(&type, buffer, sizeof(type));
    check(type == CKK_AES, "a mixed read fills the nonsensitive attribute");
}

static void search(void)
{
    CK_BBOOL flag = CK_TRUE;
    CK_ULONG class_vendor = 0xce534353ul; /* CKO_NETSCAPE_TRUST */
    CK_ATTRIBUTE by_label = CONF_LABEL("conformance");
    CK_ATTRIBUTE two[] = { { CKA_CLASS, &class_data, sizeof(class_data) }, by_label };
    CK_ATTRIBUTE wrong[] = { { CKA_CLASS, &class_secret, sizeof(class_secret) }, by_label };
    CK_ATTRIBUTE vendor = { 0x80001234ul, &flag, 1 }, huge = { ~(CK_ULONG)0xfe, &flag, 1 };
    CK_ATTRIBUTE trust = { CKA_CLASS, &class_vendor, sizeof(class_vendor) };
    CK_ATTRIBUTE empty_id[] = { { CKA_CLASS, &class_secret, sizeof(class_secret) },
                                { CKA_ID, NULL, 0 } };
    CK_ATTRIBUTE odd = { CKA_CLASS, &class_data, 3 };
    CK_BYTE guess[32] = { 0 };
    CK_ATTRIBUTE secret[] = { { CKA_CLASS, &class_secret, sizeof(class_secret) },
                              { CKA_VALUE, guess, 32 } };
    CK_OBJECT_HANDLE o = 0, two_at_once[2];
    CK_ULONG n = 0;
    check(conf_count(&by_label, 1, &o) == 1 && o == keys.data, "search by label");
    check(conf_count(two, 2, &o) == 1 && o == keys.data, "search by class and label");
    check(conf_count(wrong, 2, NULL) == 0, "all search attributes must match");
    check(conf_count(&vendor, 1, NULL) == 0, "an unknown attribute finds nothing");
    check(conf_count(&huge, 1, NULL) == 0, "an out-of-range attribute type finds nothing");
    check(conf_count(&trust, 1, NULL) == 0, "an unknown class finds nothing");
    check(conf_count(&odd, 1, NULL) == 0, "a value of odd length: nothing, no error");
    check(conf_count(empty_id, 2, NULL) >= 2, "an empty value finds what was left empty");
    check(conf_count(secret, 2, NULL) == 0, "a secret value finds nothing");
    check(conf_count(NULL, 0, NULL) >= 9, "no template finds all");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_FindObjects(session, &o, 1, &n),
         "C_FindObjects requires an active search");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_FindObjectsFinal(session), "no search to end");
    want(CKR_OK, f->C_FindObjectsInit(session, NULL, 0), "a search");
    want(CKR_OPERATION_ACTIVE, f->C_FindObjectsInit(session, NULL, 0),
         "a second concurrent search is refused");
    want(CKR_OK, f->C_FindObjects(session, two_at_once, 2, &n), "two at a time");
    check(n == 2 && two_at_once[0] != two_at_once[1], "a batch of two has two distinct objects");
    want(CKR_OK, f->C_FindObjects(session, two_at_once, 0, &n), "none at a time");
    check(n == 0, "a batch of zero is empty");
    want(CKR_OK, f->C_FindObjectsFinal(session), "the search ends");
}

static CK_RV make(CK_ATTRIBUTE *list, CK_ULONG count)
{
    CK_OBJECT_HANDLE o = 0;
    const CK_RV rv = f->C_CreateObject(session, list, count, &o);
    if (rv == CKR_OK) {
        (void)f->C_DestroyObject(session, o);
    }
    return rv;
}

static void creation(void)
{
    CK_ULONG class_none = 0x1234, type_none = 0x1234;
    CK_BYTE value[16] = { 1 };
    CK_BBOOL two = 2;
    CK_KEY_TYPE aes = CKK_AES;
    CK_ATTRIBUTE c = { CKA_CLASS, &class_data, sizeof(class_data) };
    CK_ATTRIBUTE only_label = CONF_LABEL("x");
    want(CKR_TEMPLATE_INCOMPLETE, make(&only_label, 1), "an object without a class is refused");
    CK_ATTRIBUTE unknown = { CKA_CLASS, &class_none, sizeof(class_none) };
    want(CKR_ATTRIBUTE_VALUE_INVALID, make(&unknown, 1), "an unknown class is refused");
    CK_ATTRIBUTE twice[] = { c, CONF_LABEL("x"), CONF_LABEL("y") };
    want(CKR_TEMPLATE_INCONSISTENT, make(twice, 3), "one attribute with two values");
    CK_ATTRIBUTE bad_flag[] = { c, { CKA_TOKEN, &two, 1 } };
    want(CKR_ATTRIBUTE_VALUE_INVALID, make(bad_flag, 2), "a flag that is neither true nor false");
    CK_ATTRIBUTE long_flag[] = { c, { CKA_PRIVATE, value, 2 } };
    want(CKR_ATTRIBUTE_VALUE_INVALID, make(long_flag, 2), "a flag of two bytes");
    CK_ATTRIBUTE no_value[] = { c, { CKA_LABEL, NULL, 4 } };
    want(CKR_ATTRIBUTE_VALUE_INVALID, make(no_value, 2), "a length without a value");
    CK_ATTRIBUTE modulus[] = { c, { CKA_MODULUS, value, 16 } };
    want(CKR_ATTRIBUTE_TYPE_INVALID, make(modulus, 2), "an attribute that the class lacks");
    CK_ATTRIBUTE vendor[] = { c, { 0x80001234ul, value, 16 } };
    want(CKR_ATTRIBUTE_TYPE_INVALID, make(vendor, 2), "an unknown attribute is refused");
    CK_ATTRIBUTE no_type[] = { { CKA_CLASS, &class_secret, sizeof(class_secret) },
                               { CKA_VALUE, value, 16 } };
    want(CKR_TEMPLATE_INCOMPLETE, make(no_type, 2), "a key without a type");
    CK_ATTRIBUTE key_type[] = { no_type[0],
                                no_type[1],
                                { CKA_KEY_TYPE, &type_none, sizeof(type_none) } };
    want(CKR_ATTRIBUTE_VALUE_INVALID, make(key_type, 3), "an unknown key type is refused");
    CK_ATTRIBUTE no_material[] = { no_type[0], { CKA_KEY_TYPE, &aes, sizeof(aes) } };
    want(CKR_TEMPLATE_INCOMPLETE, make(no_material, 2), "an AES key without its value");
    CK_ATTRIBUTE short_key[] = { no_type[0],
                                 { CKA_KEY_TYPE, &aes, sizeof(aes) },
                                 { CKA_VALUE, value, 15 } };
    const CK_RV rv = make(short_key, 3);
    check(rv == CKR_KEY_SIZE_RANGE || rv == CKR_ATTRIBUTE_VALUE_INVALID, "an AES key of 15 bytes");
    CK_ATTRIBUTE local[] = { no_type[0],
                             { CKA_KEY_TYPE, &aes, sizeof(aes) },
                             { CKA_VALUE, value, 16 },
                             { CKA_LOCAL, &yes, 1 } };
    check(make(local, 4) != CKR_OK, "an imported key cannot claim CKA_LOCAL");
}

static CK_RV generate(CK_MECHANISM_TYPE type, void *parameter, CK_ATTRIBUTE *list, CK_ULONG count)
{
    CK_MECHANISM m = { type, parameter, parameter == NULL ? 0 : 4 };
    CK_OBJECT_HANDLE made[2];
    return type == CKM_AES_KEY_GEN || type == CKM_GENERIC_SECRET_KEY_GEN
               ? f->C_GenerateKey(session, &m, list, count, made)
               : f->C_GenerateKeyPair(session, &m, list, count, NULL, 0, &made[0], &made[1]);
}

static void generations(void)
{
    CK_ULONG size = 32, bits = 2048;
    CK_BYTE some[4] = { 1 };
    CK_ATTRIBUTE aes[] = { { CKA_VALUE_LEN, &size, sizeof(size) }, { 0x80001234ul, some, 4 } };
    CK_ATTRIBUTE rsa[] = { { CKA_MODULUS_BITS, &bits, sizeof(bits) }, { 0x80001234ul, some, 4 } };
    want(CKR_TEMPLATE_INCOMPLETE, generate(CKM_AES_KEY_GEN, NULL, NULL, 0), "AES without a length");
    want(CKR_TEMPLATE_INCOMPLETE, generate(CKM_GENERIC_SECRET_KEY_GEN, NULL, NULL, 0),
         "a secret without a length");
    want(CKR_TEMPLATE_INCOMPLETE, generate(CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, NULL, 0),
         "RSA without a length");
    want(CKR_TEMPLATE_INCOMPLETE, generate(CKM_EC_KEY_PAIR_GEN, NULL, NULL, 0),
         "EC without a curve");
    want(CKR_ATTRIBUTE_TYPE_INVALID, generate(CKM_AES_KEY_GEN, NULL, aes, 2),
         "AES generation refuses an unknown attribute");
    want(CKR_ATTRIBUTE_TYPE_INVALID, generate(CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, rsa, 2),
         "RSA generation refuses an unknown attribute");
    want(CKR_OK, generate(CKM_AES_KEY_GEN, some, aes, 1),
         "AES with a parameter that it does not take");
    want(CKR_OK, generate(CKM_RSA_PKCS_KEY_PAIR_GEN, some, rsa, 1),
         "RSA with a parameter that it does not take");
}

/* C_UnwrapKey and C_DeriveKey each have their own error codes for an unusable key. */
static void keys_from_keys(void)
{
    CK_BYTE wrapped[40] = { 1 };
    CK_KEY_TYPE aes = CKK_AES;
    CK_MECHANISM m = { CKM_AES_KEY_WRAP, NULL, 0 }, ecdh = { CKM_ECDH1_DERIVE, NULL, 0 };
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class_secret, sizeof(class_secret) },
                            { CKA_KEY_TYPE, &aes, sizeof(aes) } };
    CK_OBJECT_HANDLE o = 0;
    want(CKR_UNWRAPPING_KEY_HANDLE_INVALID,
         f->C_UnwrapKey(session, &m, 0x7fffff, wrapped, 40, list, 2, &o),
         "C_UnwrapKey refuses an invalid key handle");
    want(CKR_UNWRAPPING_KEY_TYPE_INCONSISTENT,
         f->C_UnwrapKey(session, &m, keys.rsa_private, wrapped, 40, list, 2, &o),
         "C_UnwrapKey by a key of another type");
    want(CKR_KEY_HANDLE_INVALID, f->C_DeriveKey(session, &ecdh, 0x7fffff, list, 2, &o),
         "C_DeriveKey refuses an invalid key handle");
}

static void allowed_mechanisms(void)
{
    CK_MECHANISM make_it = { CKM_AES_KEY_GEN, NULL, 0 }, ecb = { CKM_AES_ECB, NULL, 0 },
                 cmac = { CKM_AES_CMAC, NULL, 0 };
    CK_MECHANISM_TYPE only[] = { CKM_AES_CMAC };
    CK_ULONG size = 32;
    CK_ATTRIBUTE list[] = { { CKA_VALUE_LEN, &size, sizeof(size) },
                            { CKA_SIGN, &yes, 1 },
                            { CKA_ENCRYPT, &yes, 1 },
                            { CKA_ALLOWED_MECHANISMS, only, sizeof(only) } };
    CK_OBJECT_HANDLE o = 0;
    want(CKR_OK, f->C_GenerateKey(session, &make_it, list, 4, &o), "a key with one mechanism");
    want(CKR_MECHANISM_INVALID, f->C_EncryptInit(session, &ecb, o),
         "a mechanism that the key does not allow is refused");
    want(CKR_OK, f->C_SignInit(session, &cmac, o), "the key's allowed mechanism works");
}

static void copies(void)
{
    CK_OBJECT_HANDLE o = 0, copy = 0;
    CK_ATTRIBUTE other = CONF_LABEL("copied");
    CK_BYTE label[16];
    CK_ATTRIBUTE read = { CKA_LABEL, label, sizeof(label) };
    want(CKR_OK, conf_data("to copy", &no, &o), "an object");
    want(CKR_OK, f->C_CopyObject(session, o, &other, 1, &copy), "C_CopyObject with another label");
    check(copy != o, "the copy has its own handle");
    want(CKR_OK, f->C_GetAttributeValue(session, copy, &read, 1), "the label is read");
    check(read.ulValueLen == 6 && memcmp(label, "copied", 6) == 0, "the copy has the new label");
    want(CKR_OK, f->C_DestroyObject(session, o), "the original is destroyed");
    want(CKR_OK, f->C_GetAttributeValue(session, copy, &read, 1), "the copy outlives the original");
    want(CKR_OBJECT_HANDLE_INVALID, f->C_CopyObject(session, o, NULL, 0, &copy),
         "a destroyed object cannot be copied");
    want(CKR_OBJECT_HANDLE_INVALID, f->C_DestroyObject(session, o),
         "an object cannot be destroyed twice");
    CK_ATTRIBUTE weaker = { CKA_SENSITIVE, &no, 1 };
    CK_RV rv = f->C_CopyObject(session, keys.aes, &weaker, 1, &o);
    check(rv == CKR_ATTRIBUTE_READ_ONLY || rv == CKR_TEMPLATE_INCONSISTENT,
          "no copy is less sensitive");
    rv = f->C_CopyObject(session, keys.aes, NULL, 0, &o);
    want(CKR_OK, rv, "a copy of a key");
    CK_BYTE text[16] = { 0 }, a[16], b[16];
    CK_ULONG size = 16;
    CK_MECHANISM m = { CKM_AES_ECB, NULL, 0 };
    (void)f->C_EncryptInit(session, &m, keys.aes);
    (void)f->C_Encrypt(session, text, 16, a, &size);
    (void)f->C_EncryptInit(session, &m, o);
    want(CKR_OK, f->C_Encrypt(session, text, 16, b, &size), "the copied key encrypts");
    check(memcmp(a, b, 16) == 0, "copy and original give the same ciphertext");
}

/* A session copy of a token's public key verifies signatures like the original. */
static void copy_of_a_public_key(void)
{
    CK_OBJECT_HANDLE public_key = 0, private_key = 0, copy = 0;
    CK_BYTE hash[32] = { 3 }, signature[64], label[16];
    CK_ULONG size = sizeof(signature);
    CK_MECHANISM m = { CKM_ECDSA, NULL, 0 };
    CK_ATTRIBUTE out_of_token[] = { { CKA_TOKEN, &no, 1 }, CONF_LABEL("outside") },
                 read = { CKA_LABEL, label, sizeof(label) };
    want(CKR_OK, conf_token_pair("to copy", &public_key, &private_key), "a key pair of the token");
    want(CKR_OK, f->C_CopyObject(session, public_key, out_of_token, 2, &copy),
         "its public key, copied to the session");
    check(conf_flag(copy, CKA_TOKEN) == 0, "the copy is a session object");
    want(CKR_OK, f->C_GetAttributeValue(session, copy, &read, 1), "the label is read");
    check(read.ulValueLen == 7 && memcmp(label, "outside", 7) == 0, "the copy has the new label");
    (void)f->C_SignInit(session, &m, private_key);
    want(CKR_OK, f->C_Sign(session, hash, 32, signature, &size), "the private key signs");
    want(CKR_OK, f->C_VerifyInit(session, &m, copy), "the copy is taken for a verification");
    want(CKR_OK, f->C_Verify(session, hash, 32, signature, size), "the copied public key verifies");
    want(CKR_OK, f->C_DestroyObject(session, private_key), "the private key is destroyed");
    want(CKR_OK, f->C_DestroyObject(session, public_key), "the public key is destroyed");
}

static void changes(void)
{
    CK_BYTE label[16];
    CK_ATTRIBUTE to = CONF_LABEL("changed"), read = { CKA_LABEL, label, sizeof(label) };
    CK_ATTRIBUTE fixed = { CKA_CLASS, &class_data, sizeof(class_data) };
    CK_ATTRIBUTE vendor = { 0x80001234ul, label, 1 };
    CK_ATTRIBUTE sensitive = { CKA_SENSITIVE, &no, 1 }, extractable = { CKA_EXTRACTABLE, &yes, 1 };
    CK_OBJECT_HANDLE o = 0;
    want(CKR_OK, conf_data("to change", &no, &o), "an object");
    want(CKR_OK, f->C_SetAttributeValue(session, o, &to, 1), "C_SetAttributeValue");
    want(CKR_OK, f->C_GetAttributeValue(session, o, &read, 1), "the label is read");
    check(read.ulValueLen == 7 && memcmp(label, "changed", 7) == 0, "the label has changed");
    want(CKR_ATTRIBUTE_READ_ONLY, f->C_SetAttributeValue(session, o, &fixed, 1),
         "CKA_CLASS is read-only");
    want(CKR_ATTRIBUTE_TYPE_INVALID, f->C_SetAttributeValue(session, o, &vendor, 1),
         "an unknown attribute is refused");
    want(CKR_OBJECT_HANDLE_INVALID, f->C_SetAttributeValue(session, 0x7fffff, &to, 1),
         "an invalid object handle is refused");
    want(CKR_ATTRIBUTE_READ_ONLY, f->C_SetAttributeValue(session, keys.aes, &sensitive, 1),
         "CKA_SENSITIVE cannot be cleared");
    want(CKR_ATTRIBUTE_READ_ONLY, f->C_SetAttributeValue(session, keys.aes, &extractable, 1),
         "CKA_EXTRACTABLE cannot be set");
    want(CKR_OK, f->C_DestroyObject(session, o), "C_DestroyObject");
    want(CKR_OBJECT_HANDLE_INVALID, f->C_GetAttributeValue(session, o, &read, 1),
         "a destroyed object cannot be read");
}

static void certificates(void)
{
    CK_BYTE subject[] = { 0x30, 0x00 }, serial[] = { 0x02, 0x01, 0x07 },
            value[] = { 0x30, 0x03, 0x02, 0x01, 0x01 };
    CK_BYTE id[] = { 1, 2, 3, 4 };
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class_certificate, sizeof(class_certificate) },
                            { CKA_CERTIFICATE_TYPE, &x509, sizeof(x509) },
                            { CKA_TOKEN, &no, 1 },
                            { CKA_PRIVATE, &no, 1 },
                            CONF_LABEL("certificate"),
                            { CKA_ID, id, sizeof(id) },
                            { CKA_SUBJECT, subject, sizeof(subject) },
                            { CKA_ISSUER, subject, sizeof(subject) },
                            { CKA_SERIAL_NUMBER, serial, sizeof(serial) },
                            { CKA_VALUE, value, sizeof(value) } };
    CK_OBJECT_HANDLE o = 0, found = 0;
    want(CKR_OK, f->C_CreateObject(session, list, 10, &o), "a certificate");
    CK_ATTRIBUTE by_issuer[] = { list[7], list[8] };
    check(conf_count(by_issuer, 2, &found) == 1 && found == o,
          "a certificate is found by issuer and serial number");
    check(conf_count(&list[9], 1, &found) == 1 && found == o, "a certificate is found by value");
    check(conf_count(&list[5], 1, &found) == 1 && found == o, "a certificate is found by id");
    check(conf_number(o, CKA_CERTIFICATE_CATEGORY) == 0,
          "a certificate's category defaults to unspecified");
    check(conf_flag(o, CKA_TRUSTED) == 0, "a new certificate is not trusted");
    check(conf_flag(o, CKA_PRIVATE) == 0, "the certificate is public");
    want(CKR_OK, f->C_DestroyObject(session, o), "the certificate is destroyed");
}

void conf_objects(void)
{
    CK_ULONG size = 0;
    values();
    secrets();
    search();
    conf_reopen_session();
    creation();
    conf_reopen_session();
    generations();
    keys_from_keys();
    allowed_mechanisms();
    conf_reopen_session();
    copies();
    copy_of_a_public_key();
    conf_reopen_session();
    changes();
    certificates();
    want(CKR_OK, f->C_GetObjectSize(session, keys.data, &size), "C_GetObjectSize");
    check(size > 0, "the object size is positive");
    want(CKR_OBJECT_HANDLE_INVALID, f->C_GetObjectSize(session, 0x7fffff, &size),
         "C_GetObjectSize refuses an invalid handle");
}
