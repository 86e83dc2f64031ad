/* SPDX-License-Identifier: Apache-2.0 */
/* Sets a certificate's extensions from the syntax of OpenSSL's x509v3_config. */
#include <openssl/conf.h>

#include "base/crypt/x509_build.h"
#include "base/parse.h"
#include "base/text.h"

#define TEXT_MAX (64u << 10)
#define SHOWN_MAX 80u

SCOPED_RELEASE(scoped_conf, CONF, NCONF_free)
SCOPED_RELEASE(scoped_extension, X509_EXTENSION, X509_EXTENSION_free)
SCOPED_RELEASE(scoped_object, ASN1_OBJECT, ASN1_OBJECT_free)
#define CONF_SCOPED __attribute__((cleanup(scoped_conf))) CONF
#define EXTENSION_SCOPED __attribute__((cleanup(scoped_extension))) X509_EXTENSION
#define OBJECT_SCOPED __attribute__((cleanup(scoped_object))) ASN1_OBJECT

static enum err refuse(struct x509_draft *d, const char *name, const char *why)
{
    char shown[SHOWN_MAX];
    (void)snprintf(d->why, sizeof d->why, "--extension '%s' %s",
                   text_printable(bytes_of_text(name), shown, sizeof shown), why);
    return ERR_USAGE;
}

void x509_extension_remove(X509 *cert, const ASN1_OBJECT *type)
{
    for (int at = X509_get_ext_by_OBJ(cert, type, -1); at >= 0;
         at = X509_get_ext_by_OBJ(cert, type, at - 1)) {
        X509_EXTENSION_free(X509_delete_ext(cert, at));
    }
}

/* OpenSSL takes any bytes after DER:, and makes empty values of "none" and "email:copy". */
static bool is_well_formed(X509_EXTENSION *e)
{
    const X509V3_EXT_METHOD *known = X509V3_EXT_get(e);
    const struct bytes der = x509_string(X509_EXTENSION_get_data(e));
    if (known == NULL || known->it == NULL) {
        return true;
    }
    void *value = x509_decode(ASN1_ITEM_ptr(known->it), der);
    const bool is_valid = value != NULL && (der.size > 2 || der.data[0] == V_ASN1_NULL ||
                                            known->ext_nid == NID_basic_constraints);
    ASN1_item_free(value, ASN1_ITEM_ptr(known->it));
    return is_valid;
}

enum err x509_extension_set(struct x509_draft *d, X509 *cert, const char *name, const char *value)
{
    CERT_SCOPED *issuer = X509_DECODE(X509, buf_bytes(&d->issuer));
    CONF_SCOPED *no_sections = NCONF_new_ex(crypt_ossl_library(), NULL);
    BIO_SCOPED *empty = BIO_new_mem_buf("", 0);
    X509V3_CTX context = { 0 };
    REQUIRE(no_sections != NULL && empty != NULL, ERR_NOMEM);
    TRY(from_ossl(NCONF_load_bio(no_sections, empty, NULL)));
    X509V3_set_ctx(&context, issuer != NULL ? issuer : cert, cert, NULL, NULL, 0);
    X509V3_set_nconf(&context, no_sections);
    EXTENSION_SCOPED *e = X509V3_EXT_nconf(no_sections, &context, name, value);
    REQUIRE(e != NULL && is_well_formed(e),
            refuse(d, name,
                   "has an invalid value; see 'man x509v3_config', and use DER: or "
                   "'cert sign' for a value that needs a section"));
    const int at = X509_get_ext_by_OBJ(cert, X509_EXTENSION_get_object(e), -1);
    x509_extension_remove(cert, X509_EXTENSION_get_object(e));
    return from_ossl(X509_add_ext(cert, e, at));
}

/* OpenSSL copies other characters into strings that allow only ASCII. */
static bool is_encodable(const char *value)
{
    for (const char *at = value; *at != '\0'; at++) {
        if ((uint8_t)*at > '~') {
            return strstr(value, "FORMAT:UTF8") != NULL;
        }
    }
    return true;
}

static enum err keep(
    struct x509_draft *d, X509 *cert, const X509 *old, const char *name, const ASN1_OBJECT *type)
{
    const int from = old == NULL ? -1 : X509_get_ext_by_OBJ(old, type, -1);
    const int at = X509_get_ext_by_OBJ(cert, type, -1);
    REQUIRE(
        from >= 0,
        refuse(
            d, name,
            "cannot be kept, because no old certificate has it; give its value, or check --from"));
    x509_extension_remove(cert, type);
    return from_ossl(X509_add_ext(cert, X509_get_ext(old, from), at));
}

/* `seen` has the types of the earlier options. */
static enum err apply(struct x509_draft *d,
                      X509 *cert,
                      const X509 *old,
                      const char *text,
                      STACK_OF(ASN1_OBJECT) * seen)
{
    BUF_SCOPED copy = { 0 };
    TRY(buf_append(&copy, bytes_of(text, strlen(text) + 1), TEXT_MAX));
    char *name = NULL, *value = NULL;
    REQUIRE(
        setting_split((char *)copy.data, &name, &value) && !text_has_control(bytes_of_text(text)),
        refuse(d, text, "must be one line, such as crlDistributionPoints=URI:http://host/ca.crl"));
    OBJECT_SCOPED *type = OBJ_txt2obj(name, 0);
    REQUIRE(type != NULL,
            refuse(d, name, "is unknown; give a name of 'man x509v3_config', or an OID"));
    REQUIRE(OBJ_obj2nid(type) != NID_authority_key_identifier,
            refuse(d, name, "comes from the issuer's certificate; omit it"));
    REQUIRE(is_encodable(value), refuse(d, name, "is not ASCII; use Punycode or percent-encoding"));
    for (int i = 0; i < sk_ASN1_OBJECT_num(seen); i++) {
        REQUIRE(OBJ_cmp(type, sk_ASN1_OBJECT_value(seen, i)) != 0,
                refuse(d, name, "is given twice; separate its values with commas in one option"));
    }
    if (strcmp(value, "keep") == 0 && OBJ_obj2nid(type) != NID_netscape_comment) {
        TRY(keep(d, cert, old, name, type));
    } else if (*value != '\0') {
        TRY(x509_extension_set(d, cert, name, value));
    } else if (X509_get_ext_by_OBJ(cert, type, -1) < 0 &&
               (old == NULL || X509_get_ext_by_OBJ(old, type, -1) < 0)) {
        TRY(x509_warn(d, "--extension '%s' has no value, and there is none to remove", name));
    } else {
        x509_extension_remove(cert, type);
    }
    REQUIRE(sk_ASN1_OBJECT_push(seen, type) > 0, ERR_NOMEM);
    type = NULL;
    return ERR_OK;
}

enum err x509_extension_apply(
    struct x509_draft *d, X509 *cert, const X509 *old, const char *const *texts, size_t count)
{
    STACK_OF(ASN1_OBJECT) *seen = sk_ASN1_OBJECT_new_null();
    enum err e = from_ossl(seen != NULL);
    for (size_t i = 0; e == ERR_OK && i < count; i++) {
        e = apply(d, cert, old, texts[i], seen);
    }
    sk_ASN1_OBJECT_pop_free(seen, ASN1_OBJECT_free);
    return e;
}
