/* SPDX-License-Identifier: Apache-2.0 */
/* Signs the drafts of x509_issue.h and x509_request.h with a key in this process. */
#include "base/crypt/x509_client.h"

#include <openssl/pem.h>
#include <stdio.h>

#include "base/crypt/crypt.h"
#include "base/crypt/fresh.h"
#include "base/crypt/x509_build.h"
#include "base/crypt/x509_issue.h"

#define PART_MAX 65536u
#define SIGNATURE_MAX 80u

static const uint8_t ecdsa_with_sha256[] = { 0x30, 0x0a, 0x06, 0x08, 0x2a, 0x86,
                                             0x48, 0xce, 0x3d, 0x04, 0x03, 0x02 };

static enum err generate(EVP_PKEY **out)
{
    TRY(crypt_stir(crypt_ossl_library(), CRYPT_FOR_KEYS));
    *out = EVP_PKEY_Q_keygen(crypt_ossl_library(), NULL, "EC", "P-256");
    REQUIRE(*out != NULL, ERR_CRYPTO);
    return ERR_OK;
}

static EVP_PKEY *read_key(struct bytes pem)
{
    BIO_SCOPED *bio = BIO_new_mem_buf(pem.data, (int)pem.size);
    if (bio == NULL) {
        return NULL;
    }
    return PEM_read_bio_PrivateKey_ex(bio, NULL, crypt_ossl_no_password, NULL, crypt_ossl_library(),
                                      NULL);
}

static enum err begin(struct x509_draft *d, const EVP_PKEY *key)
{
    DER_SCOPED *spki = NULL;
    const int size = i2d_PUBKEY(key, &spki);
    REQUIRE(size > 0, ERR_CRYPTO);
    TRY(buf_append(&d->key, bytes_of(spki, (size_t)size), PART_MAX));
    return buf_append(&d->algorithm, bytes_of(ecdsa_with_sha256, sizeof ecdsa_with_sha256),
                      PART_MAX);
}

static enum err sign(const struct x509_draft *d, EVP_PKEY *key, struct buf *der)
{
    MD_SCOPED *md = EVP_MD_CTX_new();
    uint8_t signature[SIGNATURE_MAX];
    size_t size = sizeof signature;
    REQUIRE(md != NULL, ERR_NOMEM);
    TRY(from_ossl(
        EVP_DigestSignInit_ex(md, NULL, "SHA256", crypt_ossl_library(), NULL, key, NULL)));
    TRY(from_ossl(EVP_DigestSign(md, signature, &size, d->body.data, d->body.size)));
    return x509_sign_finish(d, bytes_of(signature, size), der);
}

static enum err set_name(const char *name, struct x509_names *out)
{
    NAME_SCOPED *subject = X509_NAME_new();
    REQUIRE(subject != NULL, ERR_NOMEM);
    TRY(from_ossl(X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_UTF8,
                                             (const unsigned char *)name, -1, -1, 0)));
    return X509_ENCODE(X509_NAME, subject, &out->subject);
}

enum err x509_client_key(struct buf *pem)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = NULL;
    BIO_SCOPED *bio = BIO_new(BIO_s_mem()); /* wiped when freed */
    char *text = NULL;
    TRY(generate(&key));
    TRY(from_ossl(bio != NULL && PEM_write_bio_PKCS8PrivateKey(bio, key, NULL, NULL, 0,
                                                               crypt_ossl_no_password, NULL) == 1));
    const size_t size = (size_t)BIO_get_mem_data(bio, &text);
    return buf_append(pem, bytes_of(text, size), PART_MAX);
}

enum err x509_client_request(struct bytes key_pem, const char *name, struct buf *der)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    X509_DRAFT_SCOPED d = { .kind = X509_KIND_NONE };
    X509_NAMES_SCOPED names = { 0 };
    PKEY_SCOPED *key = read_key(key_pem);
    REQUIRE(key != NULL && EVP_PKEY_is_a(key, "EC") && EVP_PKEY_get_bits(key) == 256,
            ERR_DATA_INVALID);
    TRY(begin(&d, key));
    TRY(set_name(name, &names));
    TRY(x509_request_draft(&d, &names));
    return sign(&d, key, der);
}

bool x509_client_key_fits(struct bytes key_pem, struct bytes certificate)
{
    if (crypt_init() != ERR_OK) {
        return false;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = read_key(key_pem);
    CERT_SCOPED *cert = X509_DECODE(X509, certificate);
    return key != NULL && cert != NULL && X509_check_private_key(cert, key) == 1;
}

/* Its name is unique, because a device may keep several such CAs. */
static enum err make_issuer(EVP_PKEY *key, struct x509_order o, struct buf *der)
{
    X509_DRAFT_SCOPED d = { .kind = X509_KIND_NONE };
    X509_NAMES_SCOPED names = { 0 };
    uint8_t random[8];
    char hex[2 * sizeof random + 1], name[64];
    TRY(crypt_random(random, sizeof random));
    (void)snprintf(name, sizeof name, "Ringkeep client issuer %s",
                   hex_from(bytes_of(random, sizeof random), hex));
    TRY(set_name(name, &names));
    TRY(begin(&d, key));
    o.names = &names;
    o.profile = x509_profile_named("ca");
    TRY(x509_issue_draft(&d, &o));
    return sign(&d, key, der);
}

enum err x509_client_issue(struct bytes request,
                           int64_t now_s,
                           int64_t ends_s,
                           struct x509_client *out)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    X509_DRAFT_SCOPED d = { .kind = X509_KIND_NONE };
    PKEY_SCOPED *key = NULL;
    const struct x509_names requested = { 0 };
    struct x509_order o = { .names = &requested, .now_s = now_s, .ends_s = ends_s };
    TRY(generate(&key));
    TRY(make_issuer(key, o, &out->issuer));
    TRY(begin(&d, key));
    TRY(buf_append(&d.issuer, buf_bytes(&out->issuer), PART_MAX));
    o.profile = x509_profile_named("client");
    o.request = request;
    const enum err e = x509_issue_draft(&d, &o);
    memcpy(out->why, d.why, sizeof out->why);
    TRY(e);
    return sign(&d, key, &out->certificate);
}
