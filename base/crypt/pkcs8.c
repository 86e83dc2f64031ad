/* SPDX-License-Identifier: Apache-2.0 */
/* Reads private keys with OpenSSL. */
#include "base/crypt/pkcs8.h"

#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/key_material.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"

#define REQUIRED_FIELDS 3 /* version, algorithm and key */
#define ATTRIBUTES_TAG (V_ASN1_CONTEXT_SPECIFIC | V_ASN1_CONSTRUCTED)

SCOPED_RELEASE(scoped_info, PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free)

void pkcs8_drop(struct pkcs8 *p)
{
    EVP_PKEY_free(p->key);
    p->key = NULL;
}

static void free_field(ASN1_TYPE *field)
{
    if (field->type == V_ASN1_OCTET_STRING) {
        ASN1_STRING_clear_free(field->value.octet_string);
        field->value.octet_string = NULL;
    }
    ASN1_TYPE_free(field);
}

static void free_fields(ASN1_SEQUENCE_ANY **fields)
{
    sk_ASN1_TYPE_pop_free(*fields, free_field);
}

/* OpenSSL keeps a field with a context-specific tag in its entire encoding. */
static bool is_attributes(const ASN1_TYPE *field)
{
    return field != NULL && field->type == V_ASN1_OTHER &&
           ASN1_STRING_get0_data(field->value.asn1_string)[0] == ATTRIBUTES_TAG;
}

/* Version 2 appends the public key, which follows from the private one. OpenSSL 3.0 reads only
 * version 1, so the common fields are encoded again. */
static enum err read_info(struct bytes der, size_t *size, PKCS8_PRIV_KEY_INFO **out)
{
    const uint8_t *at = der.data;
    uint8_t *first_version = NULL;
    __attribute__((cleanup(free_fields))) ASN1_SEQUENCE_ANY *fields =
        d2i_ASN1_SEQUENCE_ANY(NULL, &at, (long)der.size);
    REQUIRE(sk_ASN1_TYPE_num(fields) >= REQUIRED_FIELDS, ERR_NOTFOUND);
    *size = (size_t)(at - der.data);
    const ASN1_TYPE *version = sk_ASN1_TYPE_value(fields, 0);
    if (version->type == V_ASN1_INTEGER && ASN1_INTEGER_get(version->value.integer) == 1) {
        const bool has_attributes = is_attributes(sk_ASN1_TYPE_value(fields, REQUIRED_FIELDS));
        while (sk_ASN1_TYPE_num(fields) > REQUIRED_FIELDS + (has_attributes ? 1 : 0)) {
            free_field(sk_ASN1_TYPE_pop(fields));
        }
        TRY(from_ossl(ASN1_INTEGER_set(version->value.integer, 0)));
    }
    const int first_size = i2d_ASN1_SEQUENCE_ANY(fields, &first_version);
    REQUIRE(first_size > 0, ERR_NOTFOUND);
    at = first_version;
    *out = d2i_PKCS8_PRIV_KEY_INFO(NULL, &at, first_size);
    OPENSSL_clear_free(first_version, (size_t)first_size);
    REQUIRE(*out != NULL, ERR_NOTFOUND);
    return ERR_OK;
}

/* A usage that cannot be read must not count as none, which would allow all. */
static enum err read_usage(const PKCS8_PRIV_KEY_INFO *info, struct pkcs8 *out)
{
    const STACK_OF(X509_ATTRIBUTE) *attributes = PKCS8_pkey_get0_attrs(info);
    if (X509at_get_attr_by_NID(attributes, NID_key_usage, -1) < 0) {
        return ERR_OK;
    }
    const int only_value = -3; /* of the only such attribute */
    const ASN1_BIT_STRING *bits = X509at_get0_data_by_OBJ(attributes, OBJ_nid2obj(NID_key_usage),
                                                          only_value, V_ASN1_BIT_STRING);
    REQUIRE(bits != NULL, ERR_NOTFOUND);
    out->has_usage = true;
    if (ASN1_STRING_length(bits) > 0) {
        out->usage = ASN1_STRING_get0_data(bits)[0];
    }
    return ERR_OK;
}

static bool is_post_quantum(const ASN1_OBJECT *algorithm)
{
    DER_SCOPED *oid = NULL;
    const int size = i2d_ASN1_OBJECT(algorithm, &oid);
    return size > 0 && key_material_is_pqc_oid(bytes_of(oid, (size_t)size));
}

static bool is_classical(const ASN1_OBJECT *algorithm)
{
    const int nid = OBJ_obj2nid(algorithm);
    return nid == NID_rsaEncryption || nid == NID_rsassaPss || nid == NID_X9_62_id_ecPublicKey ||
           key_material_raw_type(nid) != NULL;
}

enum err pkcs8_read(struct bytes der, struct pkcs8 *out)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    __attribute__((cleanup(scoped_info))) PKCS8_PRIV_KEY_INFO *info = NULL;
    const ASN1_OBJECT *algorithm = NULL;
    REQUIRE(der.size > 0, ERR_NOTFOUND);
    TRY(read_info(der, &out->size, &info));
    TRY(from_ossl(PKCS8_pkey_get0(&algorithm, NULL, NULL, NULL, info)));
    /* Decoding a DSA or DH key exponentiates with the sender's numbers, and would stall a core. */
    REQUIRE(is_classical(algorithm) || is_post_quantum(algorithm), ERR_NOTFOUND);
    TRY(read_usage(info, out));
    out->key = EVP_PKCS82PKEY_ex(info, crypt_ossl_library(), NULL);
    REQUIRE(out->key != NULL, is_classical(algorithm) ? ERR_NOTFOUND : ERR_ALGORITHM);
    return ERR_OK;
}

enum err pkcs8_read_any(struct bytes der, struct pkcs8 *out)
{
    const enum err e = pkcs8_read(der, out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    out->key = d2i_AutoPrivateKey_ex(NULL, &der.data, (long)der.size, crypt_ossl_library(), NULL);
    REQUIRE(out->key != NULL, ERR_NOTFOUND);
    return ERR_OK;
}

size_t pkcs8_padding_size(struct bytes rest)
{
    static const char padding[] = " \t\n\v\f\r"; /* and its NUL */
    size_t size = 0;
    while (size < rest.size && memchr(padding, rest.data[size], sizeof padding) != NULL) {
        size++;
    }
    return size;
}
