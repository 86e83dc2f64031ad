/* SPDX-License-Identifier: Apache-2.0 */
/* Reads certificates through an ASN.1 template of its own, which leaves the public key encoded.
 * Decoding the key takes nearly all the time of OpenSSL 3.0's d2i_X509. */
#include "base/crypt/x509_facts.h"

#include <stdlib.h>
#include <time.h>

#include <openssl/asn1t.h>

#include "base/crypt/x509_build.h"
#include "base/os/os.h"
#include "base/string_copy.h"
#include "base/utc.h"

typedef struct {
    X509_ALGOR *algorithm;
    ASN1_BIT_STRING *bits;
} encoded_key;
typedef struct {
    ASN1_INTEGER *version, *serial;
    X509_ALGOR *algorithm;
    X509_NAME *issuer, *subject;
    X509_VAL *validity;
    encoded_key *key;
    ASN1_BIT_STRING *issuer_id, *subject_id;
    X509_EXTENSIONS *extensions;
} outline_body;
typedef struct {
    outline_body *body;
    X509_ALGOR *algorithm;
    ASN1_BIT_STRING *signature;
} outline;

/* clang-format off */
ASN1_SEQUENCE(encoded_key) = {
    ASN1_SIMPLE(encoded_key, algorithm, X509_ALGOR),
    ASN1_SIMPLE(encoded_key, bits, ASN1_BIT_STRING),
} static_ASN1_SEQUENCE_END(encoded_key)

ASN1_SEQUENCE(outline_body) = {
    ASN1_EXP_OPT(outline_body, version, ASN1_INTEGER, 0),
    ASN1_SIMPLE(outline_body, serial, ASN1_INTEGER),
    ASN1_SIMPLE(outline_body, algorithm, X509_ALGOR),
    ASN1_SIMPLE(outline_body, issuer, X509_NAME),
    ASN1_SIMPLE(outline_body, validity, X509_VAL),
    ASN1_SIMPLE(outline_body, subject, X509_NAME),
    ASN1_SIMPLE(outline_body, key, encoded_key),
    ASN1_IMP_OPT(outline_body, issuer_id, ASN1_BIT_STRING, 1),
    ASN1_IMP_OPT(outline_body, subject_id, ASN1_BIT_STRING, 2),
    ASN1_EXP_SEQUENCE_OF_OPT(outline_body, extensions, X509_EXTENSION, 3),
} static_ASN1_SEQUENCE_END(outline_body)

ASN1_SEQUENCE(outline) = {
    ASN1_SIMPLE(outline, body, outline_body),
    ASN1_SIMPLE(outline, algorithm, X509_ALGOR),
    ASN1_SIMPLE(outline, signature, ASN1_BIT_STRING),
} static_ASN1_SEQUENCE_END(outline)

static void outline_drop(outline **o)
{
    ASN1_item_free((ASN1_VALUE *)*o, ASN1_ITEM_rptr(outline));
}
#define OUTLINE_SCOPED __attribute__((cleanup(outline_drop))) outline
/* clang-format on */

/* Moves the text out of `bio`. OpenSSL escapes only ASCII's control characters, so this replaces
 * those from U+0080 to U+009F. */
static enum err take_text(BIO *bio, char **out)
{
    char *text = NULL;
    REQUIRE(BIO_write(bio, "", 1) == 1 && BIO_get_mem_data(bio, &text) > 0, ERR_NOMEM);
    for (char *p = text; *p != '\0'; p++) {
        if ((uint8_t)p[0] == 0xc2 && ((uint8_t)p[1] & 0xe0) == 0x80) {
            p[0] = p[1] = '?';
        }
    }
    *out = string_copy(text, strlen(text));
    REQUIRE(*out != NULL && BIO_reset(bio) == 1, ERR_NOMEM);
    return ERR_OK;
}

static enum err name_text(BIO *bio, const X509_NAME *name, char **out)
{
    const unsigned long form = XN_FLAG_RFC2253 & ~(unsigned long)ASN1_STRFLGS_ESC_MSB;
    REQUIRE(X509_NAME_print_ex(bio, name, 0, form) >= 0, ERR_DATA_INVALID);
    return take_text(bio, out);
}

static void print_ascii(BIO *bio, const char *kind, struct bytes text)
{
    (void)BIO_puts(bio, kind);
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] > ' ' && text.data[i] <= '~') {
            (void)BIO_write(bio, text.data + i, 1);
        } else {
            (void)BIO_printf(bio, "\\%02X", text.data[i]);
        }
    }
}

static void print_address(BIO *bio, struct bytes address)
{
    char text[OS_IP_TEXT] = "invalid";
    if (address.size == 4 || address.size == 16) {
        os_ip_format(address, text);
    }
    (void)BIO_printf(bio, "IP:%s", text);
}

static enum err alt_names_text(BIO *bio, const X509_EXTENSIONS *extensions, char **out)
{
    ALT_NAMES_SCOPED *names = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        (void)BIO_puts(bio, i == 0 ? "" : " ");
        switch (name->type) {
            case GEN_DNS: print_ascii(bio, "DNS:", x509_string(name->d.ia5)); break;
            case GEN_EMAIL: print_ascii(bio, "email:", x509_string(name->d.ia5)); break;
            case GEN_URI: print_ascii(bio, "URI:", x509_string(name->d.ia5)); break;
            case GEN_IPADD: print_address(bio, x509_string(name->d.ip)); break;
            default: (void)BIO_puts(bio, "other"); break;
        }
    }
    return take_text(bio, out);
}

static enum err serial_text(BIO *bio, const ASN1_INTEGER *serial, char **out)
{
    const struct bytes number = x509_string(serial);
    if (ASN1_STRING_type(serial) == V_ASN1_NEG_INTEGER) {
        (void)BIO_puts(bio, "-");
    }
    for (size_t i = 0; i < number.size; i++) {
        (void)BIO_printf(bio, "%02X", number.data[i]);
    }
    return take_text(bio, out);
}

static enum err read_date(const ASN1_TIME *date, int64_t *unix_s, char text[X509_DATE])
{
    struct tm at = { 0 };
    REQUIRE(ASN1_TIME_to_tm(date, &at) == 1, ERR_DATA_INVALID);
    *unix_s = (int64_t)timegm(&at);
    const uint64_t shown_s = *unix_s < 0 ? 0 : (uint64_t)*unix_s;
    REQUIRE(utc_format(shown_s, UTC_RFC3339, text, X509_DATE), ERR_DATA_INVALID);
    return ERR_OK;
}

enum err x509_facts_read(struct bytes der, struct x509_facts *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    OUTLINE_SCOPED *o = X509_DECODE(outline, der);
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    REQUIRE(o != NULL, ERR_DATA_INVALID);
    REQUIRE(bio != NULL, ERR_NOMEM);
    const outline_body *b = o->body;
    BASIC_CONSTRAINTS *basic = X509V3_get_d2i(b->extensions, NID_basic_constraints, NULL, NULL);
    out->is_ca = basic != NULL && basic->ca != 0;
    BASIC_CONSTRAINTS_free(basic);
    TRY(read_date(b->validity->notBefore, &out->starts_s, out->starts));
    TRY(read_date(b->validity->notAfter, &out->ends_s, out->ends));
    TRY(name_text(bio, b->subject, &out->subject));
    TRY(name_text(bio, b->issuer, &out->issuer));
    TRY(serial_text(bio, b->serial, &out->serial));
    return alt_names_text(bio, b->extensions, &out->names);
}

void x509_facts_drop(struct x509_facts *f)
{
    free(f->subject);
    free(f->issuer);
    free(f->serial);
    free(f->names);
    *f = (struct x509_facts){ 0 };
}

static bool is_rare_ec_form(const encoded_key *k)
{
    const ASN1_TYPE *curve = k->algorithm->parameter;
    const struct bytes point = x509_string(k->bits);
    return OBJ_obj2nid(k->algorithm->algorithm) == NID_X9_62_id_ecPublicKey &&
           (curve == NULL || curve->type != V_ASN1_OBJECT || point.size == 0 ||
            point.data[0] != POINT_CONVERSION_UNCOMPRESSED);
}

bool x509_facts_has_rare_ec_form(struct bytes der)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    OUTLINE_SCOPED *o = X509_DECODE(outline, der);
    return o != NULL && is_rare_ec_form(o->body->key);
}

static bool has_decoded_key(struct bytes der, struct bytes key)
{
    CERT_SCOPED *cert = X509_DECODE(X509, der);
    SPKI_SCOPED *wanted = X509_DECODE(X509_PUBKEY, key);
    const EVP_PKEY *a = X509_get0_pubkey(cert), *b = X509_PUBKEY_get0(wanted);
    return a != NULL && b != NULL && EVP_PKEY_eq(a, b) == 1;
}

bool x509_facts_has_key(struct bytes der, struct bytes key)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    OUTLINE_SCOPED *o = X509_DECODE(outline, der);
    encoded_key *k = X509_DECODE(encoded_key, key);
    const bool same = o != NULL && k != NULL && ASN1_STRING_cmp(o->body->key->bits, k->bits) == 0;
    ASN1_item_free((ASN1_VALUE *)k, ASN1_ITEM_rptr(encoded_key));
    return same || (o != NULL && is_rare_ec_form(o->body->key) && has_decoded_key(der, key));
}

bool x509_is_for_key(struct bytes der, const X509_PUBKEY *key)
{
    BUF_SCOPED encoded = { 0 };
    return X509_ENCODE(X509_PUBKEY, key, &encoded) == ERR_OK &&
           x509_facts_has_key(der, buf_bytes(&encoded));
}

bool x509_facts_has_subject(struct bytes der, struct bytes name)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    OUTLINE_SCOPED *o = X509_DECODE(outline, der);
    NAME_SCOPED *wanted = X509_DECODE(X509_NAME, name);
    return o != NULL && wanted != NULL && X509_NAME_cmp(o->body->subject, wanted) == 0;
}

bool x509_facts_names_serial(struct bytes der, struct bytes ca)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    OUTLINE_SCOPED *o = X509_DECODE(outline, der);
    OUTLINE_SCOPED *issuer = X509_DECODE(outline, ca);
    if (o == NULL || issuer == NULL || X509_NAME_cmp(o->body->issuer, issuer->body->subject) != 0) {
        return false;
    }
    AUTHORITY_SCOPED *id =
        X509V3_get_d2i(o->body->extensions, NID_authority_key_identifier, NULL, NULL);
    return id != NULL && id->serial != NULL &&
           ASN1_INTEGER_cmp(id->serial, issuer->body->serial) == 0;
}

bool x509_facts_names_server_purpose(struct bytes der)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = X509_DECODE(X509, der);
    return cert != NULL && x509_has_extension(cert, NID_ext_key_usage) &&
           (X509_get_extended_key_usage(cert) & XKU_SSL_SERVER) != 0;
}
