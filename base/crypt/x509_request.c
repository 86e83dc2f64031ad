/* SPDX-License-Identifier: Apache-2.0 */
/* OpenSSL encodes the names. The enclosing structure is assembled here, so that it also works for
 * algorithms that this machine's OpenSSL lacks. */
#include "base/crypt/x509_request.h"

#include <string.h>
#include <strings.h>

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/crypt/crypt.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"
#include "base/crypt/x509_sign.h"

#define FIELD_MAX 1024u

static enum err append(struct buf *out, struct bytes more)
{
    return buf_append(out, more, X509_SIGN_FILE);
}

/* Turns b into a DER value whose contents are prefix || b. Tag 0 stands for [0]. */
static enum err enclose(struct buf *b, int tag, struct bytes prefix)
{
    BUF_SCOPED inner = *b;
    uint8_t head[8], *end = head;
    *b = (struct buf){ 0 };
    ASN1_put_object(&end, tag != V_ASN1_OCTET_STRING && tag != V_ASN1_BIT_STRING,
                    (int)(prefix.size + inner.size), tag,
                    tag == 0 ? V_ASN1_CONTEXT_SPECIFIC : V_ASN1_UNIVERSAL);
    TRY(append(b, bytes_of(head, (size_t)(end - head))));
    TRY(append(b, prefix));
    return append(b, buf_bytes(&inner));
}

/* Copies the text before `stop`, without surrounding spaces, and moves *at past it. */
static bool take_field(const char **at, char stop, char out[FIELD_MAX])
{
    const char *p = *at + strspn(*at, " ");
    size_t size = 0, kept = 0;
    for (; *p != '\0' && *p != stop; p++) {
        const bool escaped = *p == '\\';
        if (escaped) {
            p++;
        }
        if ((unsigned char)*p < ' ' || size + 1 == FIELD_MAX) {
            return false;
        }
        out[size++] = *p;
        if (escaped || *p != ' ') {
            kept = size;
        }
    }
    out[kept] = '\0';
    *at = *p == '\0' ? p : p + 1;
    return kept > 0;
}

enum err x509_request_subject(const char *text, struct buf *out)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    DER_SCOPED *der = NULL;
    char type[FIELD_MAX], value[FIELD_MAX];
    const bool slashes = text[0] == '/';
    TRY(crypt_init());
    X509_NAME *name = X509_NAME_new();
    bool good = name != NULL && text[0] != '\0';
    for (text += slashes ? 1 : 0; good && *text != '\0';) {
        good = take_field(&text, '=', type) && take_field(&text, slashes ? '/' : ',', value) &&
               X509_NAME_add_entry_by_txt(name, type, MBSTRING_UTF8, (const uint8_t *)value, -1,
                                          slashes ? -1 : 0, 0) == 1;
    }
    int size = 0;
    if (good) {
        size = i2d_X509_NAME(name, &der);
    }
    X509_NAME_free(name);
    REQUIRE(size > 0, ERR_DATA_INVALID);
    return append(out, bytes_of(der, (size_t)size));
}

/* Accepts only printable ASCII without commas, so that a list is not taken for a single name. */
static bool is_valid_alt_name(const char *text, int type)
{
    for (const char *p = text; *p != '\0'; p++) {
        if (*p <= ' ' || *p > '~' || *p == ',') {
            return false;
        }
    }
    return text[0] != '\0' && (type != GEN_DNS || strpbrk(text, ":/@") == NULL);
}

enum err x509_request_alt_name(const char *text, struct buf *out)
{
    static const struct {
        const char *prefix;
        int type;
    } kinds[] = { { "DNS:", GEN_DNS }, { "IP:", GEN_IPADD }, { "email:", GEN_EMAIL },
                  { "URI:", GEN_URI }, { "", GEN_IPADD },    { "", GEN_DNS } };
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    DER_SCOPED *der = NULL;
    GENERAL_NAME *name = NULL;
    TRY(crypt_init());
    for (size_t i = 0; name == NULL && i < sizeof kinds / sizeof kinds[0]; i++) {
        const size_t skip = strlen(kinds[i].prefix);
        if (strncasecmp(text, kinds[i].prefix, skip) == 0 &&
            is_valid_alt_name(text + skip, kinds[i].type)) {
            name = a2i_GENERAL_NAME(NULL, NULL, NULL, kinds[i].type, text + skip, 0);
        }
    }
    int size = 0;
    if (name != NULL) {
        size = i2d_GENERAL_NAME(name, &der);
    }
    GENERAL_NAME_free(name);
    REQUIRE(size > 0, ERR_DATA_INVALID);
    return append(out, bytes_of(der, (size_t)size));
}

/* Builds an extensionRequest attribute that holds subjectAltName, innermost value first. */
static enum err request_extension(struct bytes alt_names, struct buf *out)
{
    static const uint8_t alt_name[] = { 6, 3, 0x55, 0x1d, 0x11 };
    static const uint8_t request[] = { 6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 9, 14 };
    const struct bytes none = { NULL, 0 };
    TRY(enclose(out, V_ASN1_SEQUENCE, alt_names));
    TRY(enclose(out, V_ASN1_OCTET_STRING, none));
    TRY(enclose(out, V_ASN1_SEQUENCE, bytes_of(alt_name, sizeof alt_name)));
    TRY(enclose(out, V_ASN1_SEQUENCE, none));
    TRY(enclose(out, V_ASN1_SET, none));
    return enclose(out, V_ASN1_SEQUENCE, bytes_of(request, sizeof request));
}

enum err x509_request_body(struct bytes subject,
                           struct bytes public_pem,
                           struct bytes alt_names,
                           struct buf *out)
{
    static const uint8_t version[] = { V_ASN1_INTEGER, 1, 0 };
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BIO_SCOPED *bio = BIO_new_mem_buf(public_pem.data, (int)public_pem.size);
    DER_SCOPED *key = NULL;
    BUF_SCOPED attributes = { 0 };
    long size = 0;
    if (bio == NULL ||
        PEM_bytes_read_bio(&key, &size, NULL, PEM_STRING_PUBLIC, bio, NULL, NULL) != 1) {
        return ERR_CRYPTO;
    }
    if (alt_names.size > 0) {
        TRY(request_extension(alt_names, &attributes));
    }
    TRY(enclose(&attributes, 0, bytes_of(NULL, 0)));
    TRY(append(out, subject));
    TRY(append(out, bytes_of(key, (size_t)size)));
    TRY(append(out, buf_bytes(&attributes)));
    return enclose(out, V_ASN1_SEQUENCE, bytes_of(version, sizeof version));
}

enum err x509_request_end(struct bytes body,
                          struct bytes algorithm,
                          struct bytes signature,
                          struct buf *pem)
{
    static const uint8_t no_unused_bits = 0;
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    BUF_SCOPED bits = { 0 };
    BUF_SCOPED der = { 0 };
    char *text = NULL;
    TRY(append(&bits, signature));
    TRY(enclose(&bits, V_ASN1_BIT_STRING, bytes_of(&no_unused_bits, 1)));
    TRY(append(&der, algorithm));
    TRY(append(&der, buf_bytes(&bits)));
    TRY(enclose(&der, V_ASN1_SEQUENCE, body));
    if (bio == NULL || PEM_write_bio(bio, PEM_STRING_X509_REQ, "", der.data, (long)der.size) <= 0) {
        return ERR_CRYPTO;
    }
    const long size = BIO_get_mem_data(bio, &text);
    return append(pem, bytes_of(text, (size_t)size));
}
