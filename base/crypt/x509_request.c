/* SPDX-License-Identifier: Apache-2.0 */
/* Collects a certificate's names, and drafts a request for them. */
#include "base/crypt/x509_request.h"

#include <strings.h>

#include "base/crypt/x509_build.h"

void x509_names_drop(struct x509_names *n)
{
    buf_drop(&n->subject);
    buf_drop(&n->alt_names);
    buf_drop(&n->extensions);
}

static bool is_ascii_without(struct bytes text, const char *excluded)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~' || strchr(excluded, text.data[i]) != NULL) {
            return false;
        }
    }
    return text.size > 0;
}

static bool is_ascii_with(struct bytes text, char required)
{
    return is_ascii_without(text, "") && memchr(text.data + 1, required, text.size - 1) != NULL;
}

/* Refuses an empty label, and a mistyped address. */
static bool is_host_name(struct bytes text)
{
    bool is_numeric = true;
    uint8_t last = '.';
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '.' && last == '.') {
            return false;
        }
        last = text.data[i];
        is_numeric = is_numeric && (last == '.' || (last >= '0' && last <= '9'));
    }
    return is_ascii_without(text, ",:/@") && !(is_numeric && is_ascii_with(text, '.'));
}

bool x509_alt_name_is_valid(const GENERAL_NAME *name)
{
    switch (name->type) {
        case GEN_DNS: return is_host_name(x509_string(name->d.ia5));
        case GEN_EMAIL: return is_ascii_with(x509_string(name->d.ia5), '@');
        case GEN_URI: return is_ascii_with(x509_string(name->d.ia5), ':');
        case GEN_IPADD:
            return ASN1_STRING_length(name->d.ip) == 4 || ASN1_STRING_length(name->d.ip) == 16;
        default: return false;
    }
}

static GENERAL_NAME *parse_alt_name(const char *text)
{
    static const struct {
        const char *prefix;
        int type;
    } kinds[] = { { "DNS:", GEN_DNS }, { "IP:", GEN_IPADD }, { "email:", GEN_EMAIL },
                  { "URI:", GEN_URI }, { "", GEN_IPADD },    { "", GEN_DNS } };
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const size_t skip = strlen(kinds[i].prefix);
        if (strncasecmp(text, kinds[i].prefix, skip) != 0) {
            continue;
        }
        GENERAL_NAME *name = a2i_GENERAL_NAME(NULL, NULL, NULL, kinds[i].type, text + skip, 0);
        if (name != NULL && x509_alt_name_is_valid(name)) {
            return name;
        }
        GENERAL_NAME_free(name);
    }
    return NULL;
}

enum err x509_request_alt_name(const char *text, struct buf *alt_names)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    ALT_NAMES_SCOPED *names = X509_DECODE(GENERAL_NAMES, buf_bytes(alt_names));
    if (alt_names->size == 0) {
        names = GENERAL_NAMES_new();
    }
    REQUIRE(names != NULL, ERR_NOMEM);
    /* A list must not be taken for a single name. */
    REQUIRE(is_ascii_without(bytes_of_text(text), ","), ERR_DATA_INVALID);
    GENERAL_NAME *name = parse_alt_name(text);
    REQUIRE(name != NULL, ERR_DATA_INVALID);
    if (sk_GENERAL_NAME_push(names, name) <= 0) {
        GENERAL_NAME_free(name);
        return ERR_NOMEM;
    }
    return X509_ENCODE(GENERAL_NAMES, names, alt_names);
}

static enum err copy_names(const X509_NAME *subject,
                           const X509_EXTENSIONS *extensions,
                           struct x509_names *n)
{
    int found = -1;
    ALT_NAMES_SCOPED *names = X509V3_get_d2i(extensions, NID_subject_alt_name, &found, NULL);
    if (n->subject.size == 0) {
        TRY(X509_ENCODE(X509_NAME, subject, &n->subject));
    }
    if (n->alt_names.size > 0 || found == -1) {
        return ERR_OK;
    }
    REQUIRE(sk_GENERAL_NAME_num(names) > 0, ERR_DATA_INVALID);
    return X509_ENCODE(GENERAL_NAMES, names, &n->alt_names);
}

void x509_claims_drop(struct x509_claims *c)
{
    X509_NAME_free(c->subject);
    scoped_extensions(&c->extensions);
}

enum err x509_claims_read(struct bytes der, struct x509_claims *out)
{
    CERT_SCOPED *cert = X509_DECODE(X509, der);
    CSR_SCOPED *request = X509_DECODE(X509_REQ, der);
    out->is_request = request != NULL;
    if (cert != NULL) {
        out->subject = X509_NAME_dup(X509_get_subject_name(cert));
        out->extensions = x509_copy_extensions(cert);
        REQUIRE(out->extensions != NULL, ERR_NOMEM);
    } else {
        REQUIRE(request != NULL, ERR_DATA_INVALID);
        out->subject = X509_NAME_dup(X509_REQ_get_subject_name(request));
        out->extensions = X509_REQ_get_extensions(request);
        REQUIRE(out->extensions != NULL || X509_REQ_get_attr_by_NID(request, NID_ext_req, -1) < 0,
                ERR_DATA_INVALID);
    }
    return from_ossl(out->subject != NULL);
}

enum err x509_names_copy(struct bytes der, struct x509_names *n)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    X509_CLAIMS_SCOPED c = { 0 };
    TRY(x509_claims_read(der, &c));
    /* The identifier belongs to the old key. */
    X509_EXTENSION_free(X509v3_delete_ext(
        c.extensions, X509v3_get_ext_by_NID(c.extensions, NID_subject_key_identifier, -1)));
    if (c.is_request && sk_X509_EXTENSION_num(c.extensions) > 0) {
        TRY(X509_ENCODE(X509_EXTENSIONS, c.extensions, &n->extensions));
    }
    return copy_names(c.subject, c.extensions, n);
}

enum err x509_request_draft(struct x509_draft *d, const struct x509_names *n)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    SPKI_SCOPED *key = X509_DECODE(X509_PUBKEY, buf_bytes(&d->key));
    NAME_SCOPED *subject = X509_DECODE(X509_NAME, buf_bytes(&n->subject));
    ALT_NAMES_SCOPED *names = X509_DECODE(GENERAL_NAMES, buf_bytes(&n->alt_names));
    EXTENSIONS_SCOPED *extensions = X509_DECODE(X509_EXTENSIONS, buf_bytes(&n->extensions));
    CSR_SCOPED *request = X509_REQ_new();
    DER_SCOPED *der = NULL;
    REQUIRE(request != NULL, ERR_NOMEM);
    TRY(from_ossl(X509_REQ_set_version(request, X509_REQ_VERSION_1)));
    TRY(x509_copy_key(X509_REQ_get_X509_PUBKEY(request), key));
    if (n->subject.size > 0) {
        TRY(from_ossl(X509_REQ_set_subject_name(request, subject)));
    }
    if (n->alt_names.size > 0) {
        const bool critical = X509_NAME_entry_count(subject) == 0;
        TRY(from_ossl(X509V3_add1_i2d(&extensions, NID_subject_alt_name, names, critical,
                                      X509V3_ADD_REPLACE)));
    }
    if (extensions != NULL) {
        TRY(from_ossl(X509_REQ_add_extensions(request, extensions)));
    }
    d->kind = X509_KIND_REQUEST;
    const int size = i2d_re_X509_REQ_tbs(request, &der);
    return x509_set_body(d, der, size);
}
