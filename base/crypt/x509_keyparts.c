/* SPDX-License-Identifier: Apache-2.0 */
/* Describes keys and certificates, and builds OpenSSL key objects from components. Thread-safe. */
#include "base/crypt/x509_keyparts.h"

#include <string.h>
#include <time.h>

#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include "base/codec.h"
#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "base/crypt/key_material.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"
#include "base/limits.h"
#include "base/text.h"

#define PART_MAX LIMIT_TEMPLATE

/* Creates a key of OpenSSL's type `kind` from the parameters collected in `parts`. */
static enum err build(const char *kind, OSSL_PARAM_BLD *parts, int selection, EVP_PKEY **out)
{
    PARAMS_SCOPED *params = OSSL_PARAM_BLD_to_param(parts);
    PKEY_CTX_SCOPED *context = EVP_PKEY_CTX_new_from_name(crypt_ossl_library(), kind, NULL);
    const bool good = params != NULL && context != NULL && EVP_PKEY_fromdata_init(context) == 1 &&
                      EVP_PKEY_fromdata(context, out, selection, params) == 1;
    REQUIRE(good, ERR_CRYPTO);
    return ERR_OK;
}

enum err keyparts_seeded(const char *name, struct bytes seed, struct keyfile_item *out)
{
    PKEY_SCOPED *key = NULL;
    if (strncmp(name, "SLH-", 4) == 0) {
        key =
            EVP_PKEY_new_raw_private_key_ex(crypt_ossl_library(), name, NULL, seed.data, seed.size);
    } else {
        BUILDER_SCOPED *parts = OSSL_PARAM_BLD_new();
        if (parts == NULL ||
            OSSL_PARAM_BLD_push_octet_string(parts, KEY_MATERIAL_SEED, seed.data, seed.size) != 1) {
            return ERR_NOMEM;
        }
        (void)!build(name, parts, EVP_PKEY_KEYPAIR, &key);
    }
    REQUIRE(key != NULL, ERR_ALGORITHM);
    return keyparts_key(key, true, out);
}

/* Writes a key whose public value is a plain string of bytes. For an EC key, `params` names the
 * curve, and otherwise the algorithm. This avoids OpenSSL's slow encoders. */
static enum err write_plain_public(const struct keyfile_public *key, bool is_ec, BIO *bio)
{
    const unsigned char *at = key->params.data;
    ASN1_OBJECT *oid = d2i_ASN1_OBJECT(NULL, &at, (long)key->params.size);
    X509_PUBKEY *info = X509_PUBKEY_new();
    unsigned char *point = OPENSSL_memdup(key->point.data, key->point.size);
    const bool set =
        oid != NULL && info != NULL && point != NULL &&
        X509_PUBKEY_set0_param(info, is_ec ? OBJ_nid2obj(NID_X9_62_id_ecPublicKey) : oid,
                               is_ec ? V_ASN1_OBJECT : V_ASN1_UNDEF, is_ec ? oid : NULL, point,
                               (int)key->point.size) == 1;
    if (!set) {
        ASN1_OBJECT_free(oid);
        OPENSSL_free(point);
    }
    const bool good = set && PEM_write_bio_X509_PUBKEY(bio, info) == 1;
    X509_PUBKEY_free(info);
    REQUIRE(good, ERR_CRYPTO);
    return ERR_OK;
}

/* Sets the key's id to the SHA-1 of its public point, or of its PKCS#1 encoding for RSA. */
static enum err make_id(EVP_PKEY *key, struct keyfile_item *out)
{
    unsigned char *der = NULL;
    struct bytes content = buf_bytes(&out->pub.point);
    PKEY_SCOPED *plain = NULL;
    if (EVP_PKEY_is_a(key, "RSA-PSS")) { /* OpenSSL has no PKCS#1 encoding for this type */
        TRY(keyparts_public(&out->pub, &plain));
        key = plain;
    }
    if (content.size == 0) {
        const int size = i2d_PublicKey(key, &der);
        if (size <= 0) {
            return ERR_CRYPTO;
        }
        content = bytes_of(der, (size_t)size);
    }
    struct digest_run *run = digest_run_begin(DIGEST_SHA1);
    digest_run_add(run, content);
    digest_run_end(run, out->id);
    OPENSSL_free(der);
    return ERR_OK;
}

enum err keyparts_key(EVP_PKEY *key, bool private, struct keyfile_item *out)
{
    TRY(key_material_take(key, private, out));
    return make_id(key, out);
}

/* -- certificates -- */

static enum err put_der(int size, unsigned char *der, struct buf *out)
{
    enum err e = ERR_CRYPTO;
    if (size > 0) {
        e = buf_append(out, bytes_of(der, (size_t)size), PART_MAX);
    }
    OPENSSL_free(der);
    return e;
}

static void take_common_name(const X509_NAME *subject, struct keyfile_item *out)
{
    DER_SCOPED *text = NULL;
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at < 0) {
        return;
    }
    const int size =
        ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    if (size > 0) {
        (void)text_printable(bytes_of(text, (size_t)size), out->name, sizeof(out->name));
    }
}

static int64_t unix_time(const ASN1_TIME *time)
{
    struct tm parts;
    if (ASN1_TIME_to_tm(time, &parts) != 1) {
        return 0;
    }
    return timegm(&parts);
}

enum err keyparts_certificate(X509 *cert, struct keyfile_item *out)
{
    unsigned char *der = NULL, *subject = NULL, *issuer = NULL, *serial = NULL;
    EVP_PKEY *key = X509_get0_pubkey(cert);
    /* A certificate is valid even if Ringkeep does not support its key type. */
    if (key == NULL || keyparts_key(key, false, out) != ERR_OK) {
        unsigned size = 0;
        (void)X509_pubkey_digest(cert, EVP_sha1(), out->id, &size);
        const ASN1_BIT_STRING *bits = X509_get0_pubkey_bitstr(cert);
        x509_keyfile_drop_public(&out->pub);
        TRY(buf_append(&out->pub.point,
                       bytes_of(ASN1_STRING_get0_data(bits), (size_t)ASN1_STRING_length(bits)),
                       PART_MAX));
    }
    out->kind = KEYFILE_CERTIFICATE;
    take_common_name(X509_get_subject_name(cert), out);
    out->not_before_s = unix_time(X509_get0_notBefore(cert));
    out->not_after_s = unix_time(X509_get0_notAfter(cert));
    int size = i2d_X509(cert, &der);
    TRY(put_der(size, der, &out->der));
    size = i2d_X509_NAME(X509_get_subject_name(cert), &subject);
    TRY(put_der(size, subject, &out->subject));
    size = i2d_X509_NAME(X509_get_issuer_name(cert), &issuer);
    TRY(put_der(size, issuer, &out->issuer));
    size = i2d_ASN1_INTEGER(X509_get0_serialNumber(cert), &serial);
    return put_der(size, serial, &out->serial);
}

/* -- building a key from its components ------------------------------------------------ */

static bool push(OSSL_PARAM_BLD *parts, const char *name, const BIGNUM *n)
{
    return n != NULL && OSSL_PARAM_BLD_push_BN(parts, name, n) == 1;
}

static BIGNUM *number_of(struct bytes b)
{
    BIGNUM *n = BN_secure_new();
    if (n == NULL) {
        return NULL;
    }
    return BN_bin2bn(b.data, (int)b.size, n);
}

static const char *curve_name(struct bytes params, int *nid)
{
    const unsigned char *at = params.data;
    ASN1_OBJECT *oid = d2i_ASN1_OBJECT(NULL, &at, (long)params.size);
    if (oid == NULL) {
        *nid = NID_undef;
    } else {
        *nid = OBJ_obj2nid(oid);
    }
    ASN1_OBJECT_free(oid);
    if (*nid == NID_undef) {
        return NULL;
    }
    return OBJ_nid2sn(*nid);
}

enum err keyparts_public(const struct keyfile_public *key, EVP_PKEY **out)
{
    BUILDER_SCOPED *parts = OSSL_PARAM_BLD_new();
    BN_SCOPED *n = number_of(buf_bytes(&key->modulus));
    BN_SCOPED *e = number_of(buf_bytes(&key->exponent));
    int nid = NID_undef;
    if (parts == NULL) {
        return ERR_NOMEM;
    }
    if (key->modulus.size > 0) {
        REQUIRE(push(parts, OSSL_PKEY_PARAM_RSA_N, n) && push(parts, OSSL_PKEY_PARAM_RSA_E, e),
                ERR_CRYPTO);
        return build("RSA", parts, EVP_PKEY_PUBLIC_KEY, out);
    }
    const char *name = curve_name(buf_bytes(&key->params), &nid);
    const char *raw_type = key_material_raw_type(nid);
    if (raw_type != NULL) {
        *out = EVP_PKEY_new_raw_public_key_ex(crypt_ossl_library(), raw_type, NULL, key->point.data,
                                              key->point.size);
        REQUIRE(*out != NULL, ERR_CRYPTO);
        return ERR_OK;
    }
    if (name == NULL) {
        return ERR_CURVE;
    }
    REQUIRE(OSSL_PARAM_BLD_push_utf8_string(parts, OSSL_PKEY_PARAM_GROUP_NAME, name, 0) == 1 &&
                OSSL_PARAM_BLD_push_octet_string(parts, OSSL_PKEY_PARAM_PUB_KEY, key->point.data,
                                                 key->point.size) == 1,
            ERR_CRYPTO);
    return build("EC", parts, EVP_PKEY_PUBLIC_KEY, out);
}

enum err x509_keyfile_public_pem(const struct keyfile_public *key, struct buf *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *pkey = NULL;
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    char *text = NULL;
    TRY(crypt_init());
    if (bio == NULL) {
        return ERR_NOMEM;
    }
    if (key_material_is_pqc_oid(buf_bytes(&key->params))) {
        TRY(write_plain_public(key, false, bio));
    } else {
        TRY(keyparts_public(key, &pkey)); /* this also checks a point */
        if (EVP_PKEY_is_a(pkey, "EC") && key->point.size > 0 &&
            key->point.data[0] == POINT_CONVERSION_UNCOMPRESSED) {
            TRY(write_plain_public(key, true, bio));
        } else {
            REQUIRE(PEM_write_bio_PUBKEY(bio, pkey) == 1, ERR_CRYPTO);
        }
    }
    const long size = BIO_get_mem_data(bio, &text);
    return buf_append(out, bytes_of(text, (size_t)size), PART_MAX);
}

/* -- OpenSSH private keys -- */
/* Reads an SSH string (big-endian u32 size, then bytes). A key file has "openssh-key-v1\0", cipher,
 * KDF, KDF options, u32 1, public key and private part (two equal u32, type, fields). */

static bool next_strings(struct bytes *rest, struct bytes *out, size_t count)
{
    struct byte_reader r = reader_of(*rest);
    for (size_t i = 0; i < count; i++) {
        out[i] = read_be_string(&r);
    }
    *rest = bytes_of(r.at, r.left);
    return !r.bad;
}

/* Builds an RSA key from OpenSSH's fields: n, e, d, 1/q mod p, p and q. */
static enum err build_ssh_rsa(struct bytes rest, EVP_PKEY **out)
{
    struct bytes part[6];
    BUILDER_SCOPED *parts = OSSL_PARAM_BLD_new();
    if (parts == NULL || !next_strings(&rest, part, 6)) {
        return ERR_DATA_INVALID;
    }
    BN_SCOPED *n = number_of(part[0]), *e = number_of(part[1]), *d = number_of(part[2]),
              *qi = number_of(part[3]);
    BN_SCOPED *p = number_of(part[4]), *q = number_of(part[5]), *dp = BN_secure_new(),
              *dq = BN_secure_new();
    BN_SCOPED *less = BN_secure_new();
    BN_CTX *context = BN_CTX_secure_new();
    const bool good = n != NULL && d != NULL && p != NULL && q != NULL && dp != NULL &&
                      dq != NULL && less != NULL && context != NULL &&
                      BN_sub(less, p, BN_value_one()) == 1 && BN_mod(dp, d, less, context) == 1 &&
                      BN_sub(less, q, BN_value_one()) == 1 && BN_mod(dq, d, less, context) == 1;
    BN_CTX_free(context);
    REQUIRE(good && push(parts, OSSL_PKEY_PARAM_RSA_N, n) &&
                push(parts, OSSL_PKEY_PARAM_RSA_E, e) && push(parts, OSSL_PKEY_PARAM_RSA_D, d) &&
                push(parts, OSSL_PKEY_PARAM_RSA_FACTOR1, p) &&
                push(parts, OSSL_PKEY_PARAM_RSA_FACTOR2, q) &&
                push(parts, OSSL_PKEY_PARAM_RSA_EXPONENT1, dp) &&
                push(parts, OSSL_PKEY_PARAM_RSA_EXPONENT2, dq) &&
                push(parts, OSSL_PKEY_PARAM_RSA_COEFFICIENT1, qi),
            ERR_CRYPTO);
    return build("RSA", parts, EVP_PKEY_KEYPAIR, out);
}

/* Builds an ECDSA key from OpenSSH's fields: curve name, public point and private scalar. */
static enum err build_ssh_ecdsa(struct bytes rest, EVP_PKEY **out)
{
    static const struct {
        const char *ssh, *name;
    } curves[] = { { "nistp256", "prime256v1" },
                   { "nistp384", "secp384r1" },
                   { "nistp521", "secp521r1" } };
    struct bytes part[3];
    BUILDER_SCOPED *parts = OSSL_PARAM_BLD_new();
    if (parts == NULL || !next_strings(&rest, part, 3)) {
        return ERR_DATA_INVALID;
    }
    BN_SCOPED *d = number_of(part[2]);
    for (size_t i = 0; i < sizeof(curves) / sizeof(curves[0]); i++) {
        if (bytes_equal(part[0], bytes_of_text(curves[i].ssh))) {
            REQUIRE(OSSL_PARAM_BLD_push_utf8_string(parts, OSSL_PKEY_PARAM_GROUP_NAME,
                                                    curves[i].name, 0) == 1 &&
                        OSSL_PARAM_BLD_push_octet_string(parts, OSSL_PKEY_PARAM_PUB_KEY,
                                                         part[1].data, part[1].size) == 1 &&
                        push(parts, OSSL_PKEY_PARAM_PRIV_KEY, d),
                    ERR_CRYPTO);
            return build("EC", parts, EVP_PKEY_KEYPAIR, out);
        }
    }
    return ERR_CURVE;
}

/* Builds an Ed25519 key from OpenSSH's two fields: the public key, and seed || public key. */
static enum err build_ssh_ed25519(struct bytes rest, EVP_PKEY **out)
{
    struct bytes part[2];
    uint8_t public[32];
    size_t size = sizeof(public);
    if (!next_strings(&rest, part, 2) || part[0].size != 32 || part[1].size != 64) {
        return ERR_DATA_INVALID;
    }
    *out = EVP_PKEY_new_raw_private_key_ex(crypt_ossl_library(), "ED25519", NULL, part[1].data, 32);
    if (*out == NULL || EVP_PKEY_get_raw_public_key(*out, public, &size) != 1) {
        return ERR_CRYPTO;
    }
    const bool same =
        memcmp(public, part[0].data, 32) == 0 && memcmp(public, part[1].data + 32, 32) == 0;
    REQUIRE(same, ERR_DATA_INVALID);
    return ERR_OK;
}

static enum err build_ssh(struct bytes private, EVP_PKEY **out)
{
    struct bytes type = { NULL, 0 };
    if (private.size < 8 || memcmp(private.data, private.data + 4, 4) != 0) {
        return ERR_DATA_INVALID;
    }
    struct bytes rest = bytes_of(private.data + 8, private.size - 8);
    if (!next_strings(&rest, &type, 1)) {
        return ERR_DATA_INVALID;
    }
    if (bytes_equal(type, bytes_of_text("ssh-rsa"))) {
        return build_ssh_rsa(rest, out);
    }
    if (bytes_equal(type, bytes_of_text("ssh-ed25519"))) {
        return build_ssh_ed25519(rest, out);
    }
    REQUIRE(type.size > 6 && memcmp(type.data, "ecdsa-", 6) == 0, ERR_KEY_TYPE);
    return build_ssh_ecdsa(rest, out);
}

enum err keyparts_openssh(struct bytes data, EVP_PKEY **out)
{
    static const char magic[] = "openssh-key-v1";
    struct bytes head[3], body[2];
    if (data.size < sizeof(magic) || memcmp(data.data, magic, sizeof(magic)) != 0) {
        return ERR_DATA_INVALID;
    }
    struct bytes rest = bytes_of(data.data + sizeof(magic), data.size - sizeof(magic));
    if (!next_strings(&rest, head, 3) || rest.size < 4 || memcmp(rest.data, "\0\0\0\1", 4) != 0) {
        return ERR_DATA_INVALID;
    }
    REQUIRE(bytes_equal(head[0], bytes_of_text("none")), ERR_UNSUPPORTED);
    rest = bytes_of(rest.data + 4, rest.size - 4);
    REQUIRE(next_strings(&rest, body, 2), ERR_DATA_INVALID);
    return build_ssh(body[1], out);
}
