/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes certificates and TLS keys. Files are replaced atomically (write, sync, rename),
 * and private key text is held only in secrets. Stateless and thread-safe. */
#include "base/crypt/x509.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <openssl/bio.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "base/address.h"
#include "base/crypt/digest.h"
#include "base/crypt/fresh.h"
#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"
#include "base/crypt/x509_build.h"
#include "base/crypt/x509_chain.h"
#include "base/crypt/x509_server.h"
#include "base/crypt/x509_spki.h"
#include "base/file.h"
#include "base/syserr.h"

#define FILE_LIMIT 65536u
/* Peers pin the key hash, so the dates do not matter. The end date is RFC 5280's "no expiry". */
#define NOT_BEFORE "20200101000000Z"
#define NOT_AFTER "99991231235959Z"

static enum err read_file(const char *path, struct secret *out)
{
    SECRET_SCOPED contents = { 0 };
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        if (errno == ENOENT) {
            return ERR_NOTFOUND;
        }
        return syserr("open %s", path);
    }
    TRY(secret_alloc(&contents, FILE_LIMIT + 1));
    size_t size = 0;
    if (file_read(fd, contents.data, contents.size, &size) != ERR_OK) {
        return syserr("read %s", path);
    }
    if (size > FILE_LIMIT) {
        return ERR_TOO_LARGE;
    }
    contents.size = size;
    *out = secret_take(&contents);
    return ERR_OK;
}

static enum err write_bio(x509_save_cb save, const char *path, BIO *bio, mode_t mode)
{
    char *data = NULL;
    const long size = BIO_get_mem_data(bio, &data);
    if (size <= 0) {
        return ERR_CRYPTO;
    }
    return save(path, bytes_of(data, (size_t)size), mode);
}

static enum err read_key(const char *path, EVP_PKEY **out)
{
    SECRET_SCOPED text = { 0 };
    TRY(read_file(path, &text));
    BIO_SCOPED *bio = BIO_new_mem_buf(text.data, (int)text.size);
    if (bio == NULL) {
        return ERR_NOMEM;
    }
    EVP_PKEY *key = PEM_read_bio_PrivateKey_ex(bio, NULL, crypt_ossl_no_password, NULL,
                                               crypt_ossl_library(), NULL);
    if (key == NULL) {
        return ERR_MALFORMED;
    }
    *out = key;
    return ERR_OK;
}

static enum err make_key(x509_save_cb save, const char *path, EVP_PKEY **out)
{
    TRY(crypt_stir(crypt_ossl_library(), CRYPT_FOR_KEYS));
    PKEY_SCOPED *key = EVP_PKEY_Q_keygen(crypt_ossl_library(), NULL, "EC", "P-256");
    BIO_SCOPED *bio = BIO_new(BIO_s_mem()); /* wiped when freed */
    if (key == NULL || bio == NULL) {
        return ERR_CRYPTO;
    }
    TRY(from_ossl(
        PEM_write_bio_PKCS8PrivateKey(bio, key, NULL, NULL, 0, crypt_ossl_no_password, NULL)));
    TRY(write_bio(save, path, bio, 0600));
    *out = key;
    key = NULL;
    return ERR_OK;
}

/* Parses one DER certificate and rejects trailing bytes. */
static enum err parse_cert(struct bytes der, X509 **out)
{
    const uint8_t *at = der.data;
    CERT_SCOPED *cert = X509_new_ex(crypt_ossl_library(), NULL);
    if (cert == NULL) {
        return ERR_NOMEM;
    }
    if (der.size == 0 || der.size > FILE_LIMIT || d2i_X509(&cert, &at, (long)der.size) == NULL ||
        at != der.data + der.size) {
        return ERR_MALFORMED;
    }
    *out = cert;
    cert = NULL;
    return ERR_OK;
}

/* `issuer` is needed only for key identifiers. */
static enum err add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer, cert, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    int rc = 0;
    if (extension != NULL) {
        rc = X509_add_ext(cert, extension, -1);
    }
    X509_EXTENSION_free(extension);
    return from_ossl(rc);
}

static enum err set_serial(X509 *cert)
{
    uint8_t serial[16];
    TRY(crypt_random(serial, sizeof(serial)));
    serial[0] = (uint8_t)((serial[0] & 0x7f) | 0x40); /* positive, 16 bytes */
    BIGNUM *number = BN_bin2bn(serial, sizeof(serial), NULL);
    const bool set = number != NULL && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(cert));
    BN_free(number);
    REQUIRE(set, ERR_NOMEM);
    return ERR_OK;
}

static enum err fill_cert(X509 *cert, EVP_PKEY *key, const char *name)
{
    NAME_SCOPED *subject = X509_NAME_new();
    const unsigned char *text = (const unsigned char *)name;
    REQUIRE(subject != NULL, ERR_NOMEM);
    TRY(from_ossl(X509_set_version(cert, X509_VERSION_3)));
    TRY(set_serial(cert));
    TRY(from_ossl(
        X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_UTF8, text, -1, -1, 0)));
    TRY(from_ossl(X509_set_subject_name(cert, subject)));
    TRY(from_ossl(X509_set_issuer_name(cert, subject)));
    TRY(from_ossl(ASN1_TIME_set_string(X509_getm_notBefore(cert), NOT_BEFORE)));
    TRY(from_ossl(ASN1_TIME_set_string(X509_getm_notAfter(cert), NOT_AFTER)));
    return from_ossl(X509_set_pubkey(cert, key));
}

static enum err mark_as_leaf(X509 *cert)
{
    TRY(add_extension(cert, NULL, NID_basic_constraints, "critical,CA:FALSE"));
    return add_extension(cert, NULL, NID_key_usage, "critical,digitalSignature");
}

static enum err mark_as_ca(X509 *cert)
{
    TRY(add_extension(cert, NULL, NID_basic_constraints, "critical,CA:TRUE,pathlen:0"));
    TRY(add_extension(cert, NULL, NID_key_usage, "critical,keyCertSign"));
    return add_extension(cert, cert, NID_subject_key_identifier, "hash");
}

typedef enum err (*mark_cb)(X509 *cert);

static enum err make_cert(
    x509_save_cb save, const char *path, EVP_PKEY *key, const char *name, mark_cb mark_as)
{
    CERT_SCOPED *cert = X509_new_ex(crypt_ossl_library(), NULL);
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    if (cert == NULL || bio == NULL) {
        return ERR_NOMEM;
    }
    TRY(fill_cert(cert, key, name));
    TRY(mark_as(cert));
    REQUIRE(X509_sign(cert, key, crypt_ossl_sha256()) > 0, ERR_CRYPTO);
    TRY(from_ossl(PEM_write_bio_X509(bio, cert)));
    return write_bio(save, path, bio, 0644);
}

/* An existing certificate must match this key. */
static enum err check_pair(struct bytes der, const EVP_PKEY *key)
{
    CERT_SCOPED *cert = NULL;
    TRY(parse_cert(der, &cert));
    REQUIRE(X509_check_private_key(cert, key) == 1, ERR_CONFIG);
    return ERR_OK;
}

void x509_spki_hash(struct bytes spki_der, uint8_t out[X509_SPKI_HASH])
{
    digest_sha256(&spki_der, 1, out);
}

static enum err make_identity(x509_save_cb save,
                              const char *key_path,
                              const char *cert_path,
                              const char *name,
                              mark_cb mark_as)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = NULL;
    BUF_SCOPED der = { 0 };
    enum err e = read_key(key_path, &key);
    if (e == ERR_NOTFOUND) {
        TRY(make_key(save, key_path, &key));
        return make_cert(save, cert_path, key, name,
                         mark_as); /* a certificate for an older key is useless */
    }
    TRY(e);
    e = x509_cert_read(cert_path, &der);
    if (e == ERR_NOTFOUND) {
        return make_cert(save, cert_path, key, name, mark_as);
    }
    TRY(e);
    return check_pair(buf_bytes(&der), key);
}

enum err x509_make_identity(const char *key_path, const char *cert_path, const char *name)
{
    return make_identity(file_replace, key_path, cert_path, name, mark_as_leaf);
}

enum err x509_make_identity_with(x509_save_cb save,
                                 const char *key_path,
                                 const char *cert_path,
                                 const char *name)
{
    return make_identity(save, key_path, cert_path, name, mark_as_leaf);
}

enum err x509_key_spki(const char *key_path, struct buf *spki_der, uint8_t hash[X509_SPKI_HASH])
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = NULL;
    DER_SCOPED *der = NULL;
    TRY(read_key(key_path, &key));
    const int size = i2d_PUBKEY(key, &der);
    if (size <= 0) {
        return ERR_CRYPTO;
    }
    const struct bytes spki = bytes_of(der, (size_t)size);
    buf_clear(spki_der);
    TRY(buf_append(spki_der, spki, FILE_LIMIT));
    x509_spki_hash(spki, hash);
    return ERR_OK;
}

enum err x509_key_check(const char *path, uint8_t hash[X509_SPKI_HASH])
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *key = NULL;
    DER_SCOPED *der = NULL;
    TRY(read_key(path, &key));
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(crypt_ossl_library(), key, NULL);
    REQUIRE(context != NULL, ERR_NOMEM);
    const bool paired = EVP_PKEY_pairwise_check(context) == 1;
    EVP_PKEY_CTX_free(context);
    const int size = i2d_PUBKEY(key, &der);
    REQUIRE(paired && size > 0, ERR_CORRUPT);
    x509_spki_hash(bytes_of(der, (size_t)size), hash);
    return ERR_OK;
}

enum err x509_key_compare(const char *path, const char *copy)
{
    SECRET_SCOPED one = { 0 }, other = { 0 };
    TRY(read_file(path, &one));
    TRY(read_file(copy, &other));
    REQUIRE(bytes_equal(bytes_of(one.data, one.size), bytes_of(other.data, other.size)),
            ERR_CORRUPT);
    return ERR_OK;
}

enum err x509_key_copy(const char *from, const char *to)
{
    SECRET_SCOPED text = { 0 };
    TRY(read_file(from, &text));
    return file_replace(to, bytes_of(text.data, text.size), 0600);
}

enum err x509_cert_write(const char *path, struct bytes der)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = NULL;
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    TRY(parse_cert(der, &cert));
    TRY(from_ossl(bio != NULL && PEM_write_bio_X509(bio, cert) == 1));
    return write_bio(file_replace, path, bio, 0644);
}

enum err x509_cert_pem(struct bytes der, struct buf *pem)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = NULL;
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    char *text = NULL;
    TRY(parse_cert(der, &cert));
    TRY(from_ossl(bio != NULL && PEM_write_bio_X509(bio, cert) == 1));
    const size_t size = (size_t)BIO_get_mem_data(bio, &text);
    return buf_append(pem, bytes_of(text, size), pem->size + size);
}

enum err x509_cert_read(const char *path, struct buf *der)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    SECRET_SCOPED text = { 0 };
    DER_SCOPED *out = NULL;
    TRY(read_file(path, &text));
    BIO_SCOPED *bio = BIO_new_mem_buf(text.data, (int)text.size);
    CERT_SCOPED *cert = X509_new_ex(crypt_ossl_library(), NULL);
    if (bio == NULL || cert == NULL) {
        return ERR_NOMEM;
    }
    if (PEM_read_bio_X509(bio, &cert, crypt_ossl_no_password, NULL) == NULL) {
        return ERR_MALFORMED;
    }
    const int size = i2d_X509(cert, &out);
    if (size <= 0) {
        return ERR_CRYPTO;
    }
    buf_clear(der);
    return buf_append(der, bytes_of(out, (size_t)size), FILE_LIMIT);
}

bool x509_cert_names(struct bytes der, const char *host)
{
    if (crypt_init() != ERR_OK) {
        return false;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = NULL;
    return parse_cert(der, &cert) == ERR_OK &&
           (X509_check_ip_asc(cert, host, 0) == 1 || X509_check_host(cert, host, 0, 0, NULL) == 1);
}

bool x509_cert_subject_names(struct bytes der, const char *host)
{
    if (crypt_init() != ERR_OK) {
        return false;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = NULL;
    return parse_cert(der, &cert) == ERR_OK &&
           X509_check_host(cert, host, 0, X509_CHECK_FLAG_ALWAYS_CHECK_SUBJECT, NULL) == 1;
}

unsigned x509_cert_name_count(struct bytes der)
{
    if (crypt_init() != ERR_OK) {
        return 0;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = NULL;
    if (parse_cert(der, &cert) != ERR_OK) {
        return 0;
    }
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    unsigned count = 0;
    if (names != NULL) {
        count = (unsigned)sk_GENERAL_NAME_num(names);
    }
    GENERAL_NAMES_free(names);
    return count;
}

/* Seconds from now to a date of the certificate. */
static enum err seconds_to(struct bytes der,
                           const ASN1_TIME *(*date)(const X509 *cert),
                           uint64_t now_s,
                           int64_t *out)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = NULL;
    struct tm at = { 0 };
    assert(now_s <= INT64_MAX / 2);
    TRY(parse_cert(der, &cert));
    if (ASN1_TIME_to_tm(date(cert), &at) != 1) {
        return ERR_MALFORMED;
    }
    *out = (int64_t)timegm(&at) - (int64_t)now_s;
    return ERR_OK;
}

enum err x509_cert_remaining_s(struct bytes der, uint64_t now_s, int64_t *out)
{
    return seconds_to(der, X509_get0_notAfter, now_s, out);
}

enum err x509_cert_peek_remaining_s(struct bytes der, uint64_t now_s, int64_t *out)
{
    /* Enters the certificate and its body; skips version, serial number, algorithm and issuer;
     * enters the validity; skips notBefore. */
    static const bool enters[] = { true, true, false, false, false, false, true, false };
    REQUIRE(der.size != 0, ERR_MALFORMED);
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    const uint8_t *at = der.data, *end = der.data + der.size;
    struct tm date = { 0 };
    for (size_t i = 0; i < sizeof enters / sizeof enters[0]; i++) {
        long size = 0;
        int tag = 0, tag_class = 0;
        if ((ASN1_get_object(&at, &size, &tag, &tag_class, (long)(end - at)) & 0x80) != 0) {
            return x509_cert_remaining_s(der, now_s, out);
        }
        if (!enters[i]) {
            at += size;
        }
    }
    ASN1_TIME *not_after = d2i_ASN1_TIME(NULL, &at, (long)(end - at));
    const bool valid = not_after != NULL && ASN1_TIME_to_tm(not_after, &date) == 1;
    ASN1_TIME_free(not_after);
    if (!valid) {
        return x509_cert_remaining_s(der, now_s, out);
    }
    *out = (int64_t)timegm(&date) - (int64_t)now_s;
    return ERR_OK;
}

enum err x509_cert_since_s(struct bytes der, uint64_t now_s, int64_t *out)
{
    TRY(seconds_to(der, X509_get0_notBefore, now_s, out));
    *out = -*out;
    return ERR_OK;
}

bool x509_cert_is_current(struct bytes der, uint64_t now_s)
{
    int64_t since_s = 0, left_s = 0;
    return x509_cert_since_s(der, now_s, &since_s) == ERR_OK && since_s >= 0 &&
           x509_cert_remaining_s(der, now_s, &left_s) == ERR_OK && left_s > 0;
}

enum err x509_cert_spki(struct bytes der, struct buf *out)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = NULL;
    DER_SCOPED *spki = NULL;
    TRY(parse_cert(der, &cert));
    const int size = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(cert), &spki);
    REQUIRE(size > 0, ERR_CRYPTO);
    return buf_append(out, bytes_of(spki, (size_t)size), FILE_LIMIT);
}

enum err x509_cert_spki_hash(struct bytes der, uint8_t hash[X509_SPKI_HASH])
{
    BUF_SCOPED spki = { 0 };
    TRY(x509_cert_spki(der, &spki));
    x509_spki_hash(buf_bytes(&spki), hash);
    return ERR_OK;
}

bool x509_cert_same_key(struct bytes one, struct bytes other)
{
    BUF_SCOPED a = { 0 }, b = { 0 };
    return x509_cert_spki(one, &a) == ERR_OK && x509_cert_spki(other, &b) == ERR_OK &&
           bytes_equal(buf_bytes(&a), buf_bytes(&b));
}

static bool is_signed(struct bytes der, struct bytes issuer, bool as_ca)
{
    if (crypt_init() != ERR_OK) {
        return false;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERT_SCOPED *cert = NULL;
    CERT_SCOPED *ca = NULL;
    return parse_cert(der, &cert) == ERR_OK && parse_cert(issuer, &ca) == ERR_OK &&
           X509_verify(cert, X509_get0_pubkey(ca)) == 1 && (!as_ca || X509_check_ca(cert) == 1);
}

bool x509_cert_signed_by(struct bytes der, struct bytes issuer)
{
    return is_signed(der, issuer, false);
}

bool x509_cert_links(struct bytes link, struct bytes previous, struct bytes next)
{
    return is_signed(link, previous, true) && is_signed(next, next, true) &&
           x509_cert_same_key(link, next);
}

enum err x509_chain_write(const char *path, const struct bytes *der, size_t count, bool *changed)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    SECRET_SCOPED old = { 0 };
    char *text = NULL;
    REQUIRE(bio != NULL, ERR_NOMEM);
    for (size_t i = 0; i < count; i++) {
        CERT_SCOPED *cert = NULL;
        if (der[i].size == 0) {
            continue;
        }
        TRY(parse_cert(der[i], &cert));
        TRY(from_ossl(PEM_write_bio_X509(bio, cert)));
    }
    const long size = BIO_get_mem_data(bio, &text);
    if (size > 0 && read_file(path, &old) == ERR_OK &&
        bytes_equal(bytes_of(old.data, old.size), bytes_of(text, (size_t)size))) {
        return ERR_OK;
    }
    *changed = true;
    return write_bio(file_replace, path, bio, 0644);
}

void x509_chain_expiry(const char *path, int64_t *first_s, int64_t *earliest_s)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    BIO_SCOPED *file = BIO_new_fd(fd, BIO_NOCLOSE);
    for (bool first = true; file != NULL; first = false) {
        CERT_SCOPED *cert = X509_new_ex(crypt_ossl_library(), NULL);
        struct tm end;
        if (cert == NULL ||
            PEM_read_bio_X509_AUX(file, &cert, crypt_ossl_no_password, NULL) == NULL ||
            ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end) != 1) {
            return;
        }
        const int64_t end_s = timegm(&end);
        if (first) {
            *first_s = end_s;
        }
        if (first || end_s < *earliest_s) {
            *earliest_s = end_s;
        }
    }
}

/* -- a CA for servers -- */

static void drop_certs(STACK_OF(X509) * *certs)
{
    sk_X509_pop_free(*certs, X509_free);
}
#define CERTS_SCOPED __attribute__((cleanup(drop_certs))) STACK_OF(X509)
SCOPED_RELEASE(drop_hosts, GENERAL_NAMES, GENERAL_NAMES_free)

enum err x509_server_make_ca(struct x509_files ca)
{
    uint8_t id[8]; /* clients find a CA by its name, and may trust several */
    char hex[2 * sizeof id + 1], name[ub_common_name];
    TRY(crypt_random(id, sizeof id));
    (void)snprintf(name, sizeof name, "Ringkeep gateway CA %s",
                   hex_from(bytes_of(id, sizeof id), hex));
    return make_identity(file_replace, ca.key, ca.certificate, name, mark_as_ca);
}

static enum err read_cert(const char *path, X509 **out)
{
    BUF_SCOPED der = { 0 };
    TRY(x509_cert_read(path, &der));
    return parse_cert(buf_bytes(&der), out);
}

/* Moves the host to the end of the list, which drops its oldest names. */
static enum err add_host(GENERAL_NAMES *hosts, const char *host)
{
    GENERAL_NAME *name =
        a2i_GENERAL_NAME(NULL, NULL, NULL, address_is_ip(host) ? GEN_IPADD : GEN_DNS, host, 0);
    REQUIRE(name != NULL, ERR_CRYPTO);
    for (int i = sk_GENERAL_NAME_num(hosts) - 1; i >= 0; i--) {
        if (GENERAL_NAME_cmp(sk_GENERAL_NAME_value(hosts, i), name) == 0) {
            GENERAL_NAME_free(sk_GENERAL_NAME_delete(hosts, i));
        }
    }
    while (sk_GENERAL_NAME_num(hosts) >= X509_SERVER_NAMES) {
        GENERAL_NAME_free(sk_GENERAL_NAME_shift(hosts));
    }
    if (sk_GENERAL_NAME_push(hosts, name) <= 0) {
        GENERAL_NAME_free(name);
        return ERR_NOMEM;
    }
    return ERR_OK;
}

static enum err add_hosts(X509 *cert, const char *replaced_path, const char *host)
{
    CERT_SCOPED *replaced = NULL;
    __attribute__((cleanup(drop_hosts))) GENERAL_NAMES *hosts = NULL;
    if (read_cert(replaced_path, &replaced) == ERR_OK) {
        hosts = X509_get_ext_d2i(replaced, NID_subject_alt_name, NULL, NULL);
    }
    if (hosts == NULL) {
        hosts = GENERAL_NAMES_new();
    }
    REQUIRE(hosts != NULL, ERR_NOMEM);
    TRY(add_host(hosts, "localhost"));
    TRY(add_host(hosts, "127.0.0.1"));
    TRY(add_host(hosts, host));
    return from_ossl(X509_add1_ext_i2d(cert, NID_subject_alt_name, hosts, 0, X509V3_ADD_DEFAULT));
}

enum err x509_server_issue(struct x509_files ca, struct x509_files server, const char *host)
{
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    PKEY_SCOPED *ca_key = NULL;
    PKEY_SCOPED *key = NULL;
    CERT_SCOPED *issuer = NULL;
    CERT_SCOPED *cert = X509_new_ex(crypt_ossl_library(), NULL);
    BIO_SCOPED *bio = BIO_new(BIO_s_mem());
    REQUIRE(cert != NULL && bio != NULL, ERR_NOMEM);
    TRY(read_key(ca.key, &ca_key));
    TRY(read_cert(ca.certificate, &issuer));
    REQUIRE(X509_check_private_key(issuer, ca_key) == 1, ERR_CONFIG);
    enum err e = read_key(server.key, &key);
    if (e == ERR_NOTFOUND) {
        e = make_key(file_replace, server.key, &key);
    }
    TRY(e);
    const char *name = strlen(host) <= ub_common_name ? host : "localhost";
    TRY(fill_cert(cert, key, name));
    TRY(from_ossl(X509_set_issuer_name(cert, X509_get_subject_name(issuer))));
    TRY(mark_as_leaf(cert));
    TRY(add_extension(cert, NULL, NID_ext_key_usage, "serverAuth"));
    TRY(add_extension(cert, issuer, NID_subject_key_identifier, "hash"));
    TRY(add_extension(cert, issuer, NID_authority_key_identifier, "keyid,issuer"));
    TRY(add_hosts(cert, server.certificate, host));
    REQUIRE(X509_sign(cert, ca_key, crypt_ossl_sha256()) > 0, ERR_CRYPTO);
    TRY(from_ossl(PEM_write_bio_X509(bio, cert)));
    TRY(from_ossl(PEM_write_bio_X509(bio, issuer)));
    return write_bio(file_replace, server.certificate, bio, 0644);
}

/* Returns the certificates before the first damaged one, or NULL if out of memory. */
static STACK_OF(X509) * read_certs(struct bytes pem)
{
    STACK_OF(X509) *certs = sk_X509_new_null();
    BIO_SCOPED *bio = BIO_new_mem_buf(pem.data, (int)pem.size);
    while (certs != NULL && bio != NULL) {
        CERT_SCOPED *cert = X509_new_ex(crypt_ossl_library(), NULL);
        if (cert == NULL ||
            PEM_read_bio_X509_AUX(bio, &cert, crypt_ossl_no_password, NULL) == NULL ||
            X509_add_cert(certs, cert, X509_ADD_FLAG_UP_REF) != 1) {
            break;
        }
    }
    return certs;
}

/* Any trusted certificate may end the chain, as it may for curl, Go and Java. */
const char *x509_server_flaw(const char *chain_path, struct bytes trusted)
{
    SECRET_SCOPED text = { 0 }; /* the file may also have the key */
    if (crypt_init() != ERR_OK || read_file(chain_path, &text) != ERR_OK) {
        return "the certificate cannot be read";
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERTS_SCOPED *chain = read_certs(bytes_of(text.data, text.size));
    CERTS_SCOPED *anchors = read_certs(trusted);
    if (sk_X509_num(chain) <= 0 || sk_X509_num(anchors) <= 0) {
        return "one of the files has no PEM certificate";
    }
    X509_STORE_CTX *path = X509_STORE_CTX_new_ex(crypt_ossl_library(), NULL);
    const char *flaw = "out of memory";
    if (path != NULL && X509_STORE_CTX_init(path, NULL, sk_X509_value(chain, 0), chain) == 1 &&
        X509_STORE_CTX_set_purpose(path, X509_PURPOSE_SSL_SERVER) == 1) {
        X509_STORE_CTX_set0_trusted_stack(path, anchors);
        X509_STORE_CTX_set_flags(path, X509_V_FLAG_PARTIAL_CHAIN);
        flaw = NULL;
        if (X509_verify_cert(path) != 1) {
            flaw = X509_verify_cert_error_string(X509_STORE_CTX_get_error(path));
        }
    }
    X509_STORE_CTX_free(path);
    return flaw;
}

bool x509_server_is_listed(struct bytes der, struct bytes trusted)
{
    if (crypt_init() != ERR_OK) {
        return false;
    }
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CERTS_SCOPED *anchors = read_certs(trusted);
    CERT_SCOPED *cert = NULL;
    if (parse_cert(der, &cert) != ERR_OK) {
        return false;
    }
    for (int i = 0; i < sk_X509_num(anchors); i++) {
        if (X509_cmp(sk_X509_value(anchors, i), cert) == 0) {
            return true;
        }
    }
    return false;
}
